/** Answers the master's pings, with the time and whether the disk is full. */

import {
  type DiskContents,
  type DiskSpace,
  diskSpace,
  isFull,
} from '../../../protocol/agent/disk-space.ts'
import { Pong } from '../../../protocol/agent/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { measure, treesOf } from '../disk/contents.ts'
import { hasUsage } from '../meter/index.ts'
import type { AgentState } from '../state.ts'

const MEASURE_AGAIN_MS = 60_000

interface FullDisk {
  space: DiskSpace
  contents?: DiskContents
  /** Monotonic. Infinite while the contents are being measured. */
  measuredMs: number
}

/** The last measurement of each agent whose disk is full. */
const fullDisks = new WeakMap<AgentState, FullDisk>()

/** The answer does not wait for the disk, which may hang. Another one follows if there is news. */
export function answerPing(state: AgentState, cx: Context): void {
  const { from, ports } = cx
  const { work_dir } = state.options
  const pong = () => {
    const { space, contents } = fullDisks.get(state) ?? {}
    cx.send(from, Pong, {
      time_ms: ports.clock.now(),
      has_usage: hasUsage(state),
      ...(space && { full_disk: { ...space, ...(contents && { contents }) } }),
    })
  }
  pong()
  cx.job(
    () => ports.disk.space(work_dir),
    (outcome) => {
      if (!outcome.ok) return
      const space = diskSpace(work_dir, outcome.value)
      const known = fullDisks.get(state)
      const full = isFull(space) ? (known ?? { space, measuredMs: -Infinity }) : undefined
      if (full === undefined) fullDisks.delete(state)
      else fullDisks.set(state, Object.assign(full, { space }))
      if (full !== known) pong()
      if (full !== undefined) measureIfDue(state, full, cx, pong)
    },
  )
}

function measureIfDue(state: AgentState, full: FullDisk, cx: Context, then: () => void): void {
  if (cx.monotonic() - full.measuredMs < MEASURE_AGAIN_MS) return
  full.measuredMs = Number.POSITIVE_INFINITY
  const trees = treesOf(state)
  cx.job(
    () => measure(cx.ports.disk, trees),
    (outcome) => {
      full.measuredMs = cx.monotonic()
      if (!outcome.ok) return
      full.contents = outcome.value
      then()
    },
  )
}
