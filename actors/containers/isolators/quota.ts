/**
 * Keeps a container within its disk limit by a project quota of XFS: the kernel counts what it
 * writes in its sandbox and its image, and writes beyond the limit fail. Other containers measure
 * from time to time instead (disk.ts).
 */

import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { claimExclusive, claimedBy, releaseClaims } from '../host/claims.ts'
import { mountsOf } from '../host/mounting.ts'
import type { Quotas } from '../host/support.ts'
import type { Isolator } from '../isolator.ts'
import { imageChanges } from '../paths.ts'
import {
  destroyProgram,
  forgetProgram,
  hostCommand,
  outputOf,
  runAgain,
  runProgram,
} from '../programs.ts'
import { limitMbOf } from './disk.ts'

interface QuotaConfig extends Quotas {
  readonly limitMb: number
  /**
   * The folders that count: its sandbox and its changes to an image. The agent must be able to write
   * its own records of a container that is full.
   */
  readonly folders: readonly string[]
}

const program = 'quota'

export const quota: Isolator<QuotaConfig> = {
  name: program,
  plan(containerConfig, { disk }, run) {
    const limitMb = disk.quotas && limitMbOf(containerConfig, disk)
    if (disk.quotas === undefined || limitMb === undefined) return ok(undefined)
    const hasImage = containerConfig.container?.mesos?.image !== undefined
    const folders = [run.sandbox, ...(hasImage ? imageChanges(run) : [])]
    return ok({ ...disk.quotas, limitMb, folders })
  },
  async prepare({ place, first, last, claims, limitMb, folders }, context) {
    const { run, ports } = context
    const numbers = Array.from({ length: last - first + 1 }, (_, index) => String(first + index))
    const [project] = await claimExclusive(numbers, 1, claims, run, ports.disk)
    if (project === undefined)
      throw new Error(`all ${numbers.length} project numbers for disk quotas are in use`)
    // What is created there later belongs to the same project.
    const begin = `
      xfs_quota -x -c "$2" "$3" || exit
      project=$1; shift 3
      mkdir -p "$@" && chattr -p "$project" +P "$@"`
    const args = ['-c', begin, 'sh', project, limitCommand(project, limitMb), place, ...folders]
    await runProgram(program, hostCommand('/bin/sh', ...args), context)
    return {}
  },
  async update({ place, claims, limitMb }, run, ports) {
    const [project] = await claimedBy(claims, run, ports.disk)
    if (project === undefined) return
    const command = hostCommand('xfs_quota', '-x', '-c', limitCommand(project, limitMb), place)
    await runAgain(program, command, { run, ports })
  },
  async usage({ limitMb, place, claims }, run, ports) {
    const [project] = await claimedBy(claims, run, ports.disk)
    if (project === undefined) return {}
    await forgetProgram(program, run, ports)
    const command = hostCommand('xfs_quota', '-x', '-c', `quota -p -N -b -v ${project}`, place)
    const { output } = await outputOf(program, command, { run, ports })
    const used = Number(/^\S+\s+(\d+)\s/.exec(output)?.[1] ?? 0)
    return {
      disk_limit_bytes: limitMb * 2 ** 20,
      ...(used > 0 && { disk_used_bytes: used * 1024 }),
    }
  },
  async destroy({ place, claims, folders }, run, ports) {
    await destroyProgram(program, run, ports)
    const [project] = await claimedBy(claims, run, ports.disk)
    if (project === undefined) return
    // The sandbox stays for a while, and must not count for the next container with this number.
    const end = `
      xfs_quota -x -c "$1" "$2" || exit
      shift 2
      for folder in "$@"; do
        [ -d "$folder" ] || continue
        find "$folder" -xdev -type d -exec chattr -p 0 -P {} + -o -type f -exec chattr -p 0 {} + || exit
      done`
    const args = ['-c', end, 'sh', limitCommand(project, 0), place, ...folders]
    await runAgain(program, hostCommand('/bin/sh', ...args), { run, ports })
    await releaseClaims(claims, run, ports.disk)
  },
}

/** 0: unlimited. */
function limitCommand(project: string, limitMb: number): string {
  return `limit -p bhard=${Math.ceil(limitMb)}m ${project}`
}

/** Finds the quotas for a work directory, or says what they lack. */
export async function findQuotas(
  directory: string,
  range: string,
  ports: Ports,
): Promise<Result<Quotas>> {
  const [, first, last] = /^\s*\[?\s*(\d+)\s*-\s*(\d+)\s*\]?\s*$/.exec(range) ?? []
  if (first === undefined || Number(first) < 1 || Number(last) < Number(first))
    return err(`xfs_project_range: '${range}' must be a range of numbers, as in 5000-10000`)
  const around = (await mountsOf('self', ports)).filter(({ point }) =>
    `${directory}/`.startsWith(point.replace(/\/?$/, '/')),
  )
  // Of several mounts at one mount point, only the last is visible.
  const found = around.sort((a, b) => a.point.length - b.point.length).at(-1)
  if (found?.type !== 'xfs' || !found.superOptions.some((each) => /^(prjquota|pquota)$/.test(each)))
    return err('disk/xfs needs a work directory on XFS that is mounted with the option prjquota')
  const claims = `${directory}/projects`
  return ok({ place: found.point, first: Number(first), last: Number(last), claims })
}
