/** Measures what fills the disk of an agent, so that an operator knows what to delete. */
import type { DiskContents } from '../../../protocol/agent/disk-space.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { isLive } from '../phases.ts'
import { type AgentState, executorsOf } from '../state.ts'
import { queuesOf } from './due.ts'
import { runOf } from './paths.ts'
import { bytesIn } from './sandbox-files.ts'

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
