/** Measures what fills the disk of an agent, so that an operator knows what to delete. */
import type { DiskContents } from '../../../protocol/disk-space.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { isLive } from '../phases.ts'
import { type AgentState, executorsOf } from '../state.ts'
import { queuesOf } from './due.ts'
import { runOf } from './paths.ts'

/** For each kind. The tasks need the disk too. */
const FILES_MAX = 200_000
/** The least that a file takes on a disk. */
const BLOCK_BYTES = 4096

export type Trees = Readonly<Record<keyof DiskContents, readonly string[]>>

export function treesOf(state: AgentState): Trees {
  const { options, support } = state
  return {
    ended_sandboxes: queuesOf(state).flatMap((queue) => Array.from(queue, ([path]) => path)),
    running_sandboxes: executorsOf(state)
      .filter(isLive)
      .map((executor) => runOf(state, executor).sandbox),
    volumes: [`${options.work_dir}/volumes/roles`],
    replaced_data: [`${options.work_dir}/volumes/snapshots`],
    images: [support.images.store],
  }
}

export async function measure(disk: Disk, trees: Trees): Promise<DiskContents> {
  const sizes: Array<readonly [string, number]> = []
  for (const [kind, roots] of Object.entries(trees)) sizes.push([kind, await bytesIn(disk, roots)])
  return Object.fromEntries(sizes) as DiskContents
}

async function bytesIn(disk: Disk, roots: readonly string[]): Promise<number> {
  const paths = roots.slice(-FILES_MAX)
  let bytes = 0
  for (const path of paths) {
    const stat = await disk.stat(path).catch(() => undefined)
    if (stat === undefined) continue
    const isDirectory = stat.kind === 'directory'
    bytes += Math.max(BLOCK_BYTES, stat.size) / (isDirectory ? 1 : Math.max(1, stat.links))
    const names = isDirectory ? await disk.list(path).catch(() => []) : []
    for (const name of names.slice(0, FILES_MAX - paths.length)) paths.push(`${path}/${name}`)
  }
  return Math.round(bytes)
}
