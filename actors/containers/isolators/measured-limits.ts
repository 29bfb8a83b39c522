/**
 * The limits of a team on a host without control groups. The agent measures the container, and ends it
 * when it is beyond them. The kernel only counts the processes of each user, which stops a fork bomb
 * between two measurements. RLIMIT_DATA cannot stand in for a memory limit, because runtimes such as
 * Java's reserve far more than they use.
 */

import { basename } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import { type Ports, type Rights, recordSuffixes } from '../../../src/runtime/index.ts'
import { relaxing } from '../../../src/security/acl/index.ts'
import { teamLimits } from '../confinement.ts'
import { exactMemoryMb, processesOf, threadsOfUser } from '../host/processes.ts'
import type { Isolator } from '../isolator.ts'
import { memoryLimitExceeded } from '../memory-kills.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { readIdentity, readText, writeText } from '../record.ts'
import { memoryMinMb } from './limits.ts'

export interface MeasuredConfig {
  readonly limitMb?: number
  readonly processes?: number
  /** The container that it counts toward. */
  readonly within?: ContainerPaths
}

const watchMs = 200
/** The kernel's limit has room for this many full tasks of a user, within a share of the host's processes. */
const tasksPerUser = 16
const shareOfHost = 1 / 4

export const measuredLimits: Isolator<MeasuredConfig> = {
  name: 'measured-limits',
  plan(containerConfig, { missing, rights }) {
    const { team, within } = containerConfig.confinement ?? {}
    const { mem, pids } = teamLimits(containerConfig)
    const config = {
      ...(mem !== undefined &&
        missing.mem !== undefined && { limitMb: Math.max(memoryMinMb, mem) }),
      ...(pids !== undefined && missing.pids !== undefined && { processes: pids }),
    }
    if (team === undefined || Object.keys(config).length === 0) return ok(undefined)
    if (Object.keys(rights.limitsMax ?? {}).length > 0)
      return ok({ ...config, ...(within && { within }) })
    return err(
      `this agent cannot enforce the limits of the team ${team.name}, because its host has neither control groups nor /proc; ${relaxing(team, '--no-memory-limit --processes none')}`,
    )
  },
  async prepare({ processes, within }, { run, user, ports, support }, { rights = {} }) {
    if (within !== undefined) await ports.disk.symlink(pidPath(run), nestedLink(within, run))
    if (processes === undefined) return {}
    // The user's other tasks must not count against this one, whether they start before it or later.
    const uid = user.ids?.uid ?? (await ports.host.user())?.uid ?? 0
    const wanted = Math.max(
      processes + (await threadsOfUser(uid, ports)),
      await ceilingOfUser(processes, ports),
    )
    const most = Math.min(wanted, support.rights.limitsMax?.nproc ?? wanted)
    await writeText(ports.disk, rlimitPath(run), String(most))
    return { rights: withProcessLimit(rights, most) }
  },
  // Running processes must not be killed for memory that they were allowed to use.
  change: (config, next) => ((next.limitMb ?? 0) >= (config.limitMb ?? 0) ? next : config),
  watch: {
    everyMs: () => watchMs,
    atEnd: false,
    async exceeded({ limitMb = Infinity, processes = Infinity, within }, run, ports) {
      if (within !== undefined) return undefined
      const all = await processesOf(await firstProcesses(run, ports), ports)
      const threads = all.reduce((sum, each) => sum + each.threads, 0)
      if (threads > processes) {
        const message = `Process limit exceeded: limit ${processes}, running ${threads}`
        return { reason: 'REASON_CONTAINER_LIMITATION', message }
      }
      if (all.reduce((sum, each) => sum + each.memoryMb, 0) <= limitMb) return undefined
      const usedMb = await exactMemoryMb(all, ports)
      return usedMb > limitMb ? memoryLimitExceeded(limitMb, Math.ceil(usedMb)) : undefined
    },
  },
  async destroy({ within }, run, { disk }) {
    if (within !== undefined) await disk.removeTree(nestedLink(within, run))
  },
}

async function ceilingOfUser(processes: number, ports: Ports): Promise<number> {
  const ofHost = await Promise.all(
    ['pid_max', 'threads-max'].map((name) => readText(`/proc/sys/kernel/${name}`, ports)),
  )
  return Math.min(
    tasksPerUser * processes,
    Math.floor(shareOfHost * Math.min(...ofHost.map(Number))),
  )
}

/** For another process in the container. */
export async function nestedRights(
  rights: Rights,
  run: ContainerPaths,
  ports: Ports,
): Promise<Rights> {
  const most = Number(await readText(rlimitPath(run), ports))
  return most > 0 ? withProcessLimit(rights, most) : rights
}

function withProcessLimit(rights: Rights, most: number): Rights {
  const { soft = most, hard = most } = rights.limits?.nproc ?? {}
  const nproc = { soft: Math.min(soft, most), hard: Math.min(hard, most) }
  return { ...rights, limits: { ...rights.limits, nproc } }
}

/** The command, its checks and sessions, and the containers nested in it. */
async function firstProcesses(run: ContainerPaths, ports: Ports) {
  const others = (await ports.disk.list(setupPath(run)))
    .filter(
      (name) => /^(session-|nested-|health|check)/.test(name) && name.endsWith(recordSuffixes.pid),
    )
    .map((name) => `${setupPath(run)}/${name}`)
  const found = await Promise.all(
    [pidPath(run), ...others].map((path) => readIdentity(path, ports)),
  )
  return found.filter((each) => each !== undefined)
}

function pidPath({ control }: ContainerPaths): string {
  return `${control}${recordSuffixes.pid}`
}

function nestedLink(within: ContainerPaths, run: ContainerPaths): string {
  return `${setupPath(within)}/nested-${basename(pidPath(run))}`
}

function rlimitPath(run: ContainerPaths): string {
  return `${setupPath(run)}/nproc`
}
