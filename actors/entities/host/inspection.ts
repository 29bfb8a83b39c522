/** What an entity tells an operator about itself. */
import type { Trouble } from '../../../protocol/entities.ts'
import { decodeData } from '../store/data.ts'
import { isMessage } from '../store/letters.ts'
import { messageIdOf } from '../store/record.ts'
import { positionOf } from '../store/state-index.ts'
import type { Deliveries } from './deliveries.ts'
import type { Instance } from './instance.ts'

/** Fewer failures than these may well pass by themselves. */
const FAILURES_MIN = 3
/** An invocation that has not failed for twice the longest pause is running again. */
const RECOVERED_MS = 600_000

/** What `INSPECT` answers. */
export interface Inspection {
  readonly node: string
  readonly version: number
  /** Absent if the entity does not exist. */
  readonly state?: unknown
  /** The paths of the active states of its machine. */
  readonly active?: readonly string[]
  /** Why it cannot be loaded, or is set aside. */
  readonly problem?: string
  readonly is_set_aside?: boolean
  readonly timers: ReadonlyArray<{
    readonly id: string
    readonly at_ms: number
    readonly failures?: number
    readonly error?: string
  }>
  readonly invocations: number
  /** Those among them that have failed, if any. */
  readonly failing_invocations?: ReadonlyArray<{
    readonly id: string
    readonly failures: number
    readonly error: string
    readonly is_given_up: boolean
  }>
  readonly deferred: readonly string[]
}

export function inspect(instance: Instance, { misfits }: Deliveries, node: string): Inspection {
  const { record, problem, type } = instance
  let state: unknown
  try {
    state = record.snapshot && decodeData(record.snapshot)
    // The author of a migration needs all of it.
    if (state && !problem) state = type.logic.shown?.(state) ?? state
  } catch {
    // `problem` has the reason.
  }
  return {
    node,
    version: record.version,
    ...(state !== undefined && { state }),
    ...(type.machine &&
      record.snapshot &&
      !problem && { active: positionOf(instance, record).active }),
    ...(problem && { problem: problem.message }),
    ...(problem?.code === 'ENTITY_SET_ASIDE' && { is_set_aside: true }),
    timers: record.timers.flatMap(({ id, at_ms, event, failures, error: thrown }) => {
      const error = misfits.get(event)?.misfit ?? thrown
      if (at_ms === undefined) return []
      return { id, at_ms, ...(failures && { failures }), ...(error && { error }) }
    }),
    invocations: record.running.length,
    ...(record.failing && {
      failing_invocations: record.failing.map(({ run, failed_ms, again_ms, ...shown }) => shown),
    }),
    deferred: record.deferred.map(({ type }) => type),
  }
}

/** What is stuck in the record of an entity. */
export function troublesOf(
  { record, problem, nowMs }: Instance,
  { misfits }: Deliveries,
): Trouble[] {
  if (problem?.code === 'ENTITY_UNREADABLE')
    return [{ kind: 'unreadable', reason: (problem.details as { reason: string }).reason }]
  if (problem !== undefined) return []
  const troubles: Trouble[] = []
  for (const timer of record.timers) {
    const { id, event, failures = 0, error } = timer
    const misfit = misfits.get(event)?.misfit
    if (misfit === undefined && failures < FAILURES_MIN) continue
    const reason = misfit ? `the reminder ${id} waits: ${misfit}` : `${failures} times: ${error}`
    troubles.push({
      kind: 'failing',
      reason,
      ...(isMessage(timer) && { message: messageIdOf(timer) }),
    })
  }
  for (const { id, failures, failed_ms, error, is_given_up } of record.failing ?? []) {
    const reason = `${id} ${is_given_up ? 'was given up' : 'has failed'} at attempt ${failures}: ${error}`
    if (is_given_up || (failures >= FAILURES_MIN && nowMs < failed_ms + RECOVERED_MS))
      troubles.push({ kind: 'failing', reason })
  }
  for (const deferred of record.deferred) {
    const misfit = misfits.get(deferred.event)?.misfit
    if (misfit === undefined) continue
    const reason = `a deferred message waits: ${misfit}`
    troubles.push({ kind: 'failing', reason, message: messageIdOf(deferred) })
  }
  return troubles
}
