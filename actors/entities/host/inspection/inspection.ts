/**
 * What an operator learns about one entity. `inspect` answers the request `INSPECT`, and
 * `troublesOf` finds what belongs in the list of stuck entities. Both read the entity's record.
 */

import type { AwaitedPromise } from '../../../../protocol/entities/history.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { Context } from '../../../../src/runtime/index.ts'
import type { JobOwner } from '../../jobs/owner.ts'
import { decodeData } from '../../store/data.ts'
import { type EntityRecord, messageIdOf } from '../../store/record.ts'
import { positionOf } from '../../store/state-index.ts'
import { headOf, isMessage } from '../../store/stored-messages.ts'
import { inlineName } from '../../xstate/chart.ts'
import type { StoredTree } from '../../xstate/stored.ts'
import type { Slots } from '../invocations/slots.ts'
import type { Deliveries } from '../mail/deliveries.ts'
import type { Instance } from '../turns/instance.ts'
import { promisesOf } from './awaited.ts'
import { decoded } from './queries.ts'
import { type Finding, HOLDS_MESSAGES } from './troubles.ts'

/**
 * A timer or an invocation counts as stuck from its third failure on. One or two failures may well
 * pass by themselves, and would only distract an operator.
 */
const FAILURES_MIN = 3
/**
 * A callback may run for months after its last failure, and keeps its count of failures. The
 * longest pause between two attempts is 5 minutes. So an invocation that has not failed for twice
 * that time is running again, and no longer counts as stuck.
 */
const RECOVERED_MS = 600_000

/** What `INSPECT` answers. */
export interface Inspection {
  /** The node that has answered. */
  readonly node: string
  /** The version of the entity's type that the record carries. */
  readonly version: number
  /** The decoded snapshot. Absent if the entity does not exist. */
  readonly state?: unknown
  /** The paths of the active states of the entity's machine. */
  readonly active?: readonly string[]
  /**
   * When the machine entered the `active` states. For a table, which is a type without a machine,
   * when the snapshot last changed. May be absent for a record of format 8 or lower.
   */
  readonly since_ms?: number
  /** Why the entity cannot be loaded, or is set aside. */
  readonly problem?: string
  readonly is_set_aside?: boolean
  /** The timers that have a deadline. `error` says why a timer has failed, or is a misfit. */
  readonly timers: ReadonlyArray<{
    readonly id: string
    readonly at_ms: number
    readonly failures?: number
    readonly error?: string
  }>
  /** The number of invocations. */
  readonly invocations: number
  /** Each invocation, if there are any and the request has asked for them. */
  readonly promises?: readonly AwaitedPromise[]
  /** The invocations that have failed, if any. */
  readonly failing_invocations?: ReadonlyArray<{
    readonly id: string
    readonly failures: number
    readonly error: string
    readonly is_given_up: boolean
  }>
  /** The types of the messages that wait until the machine enters a state that takes them. */
  readonly deferred: readonly string[]
}

/**
 * Describes an entity, also one that has a problem, since that is when an operator needs to look.
 * @param body an encoded `true` asks for `promises`. They are left out otherwise, because their
 *   inputs may be large
 */
export function inspect(
  instance: Instance,
  { misfits }: Deliveries,
  host: { readonly cx: Context; readonly slots: Slots; readonly jobs: JobOwner },
  body: Uint8Array,
): Inspection {
  const { record, problem, type } = instance
  const since_ms = sinceOf(record)
  let state: unknown
  let promises: AwaitedPromise[] | undefined
  try {
    state = record.snapshot && decodeData(record.snapshot)
    if (record.running.length > 0 && !problem && decoded(body) === true)
      promises = promisesOf(instance, state as StoredTree, host)
    // `shown` shortens the snapshot for people. An entity with a problem shows all of its snapshot,
    // because the author of a migration needs every field.
    if (state && !problem) state = type.logic.shown?.(state) ?? state
  } catch {
    // The snapshot cannot be decoded. `problem` has the reason, and the other fields still help.
  }
  return {
    node: host.cx.node,
    version: record.version,
    ...(state !== undefined && { state }),
    ...(type.machine &&
      record.snapshot &&
      !problem && { active: positionOf(instance, record).active }),
    ...(since_ms !== undefined && { since_ms }),
    ...(problem && { problem: problem.message }),
    ...(problem?.code === 'ENTITY_SET_ASIDE' && { is_set_aside: true }),
    timers: record.timers.flatMap(({ id, at_ms, event, failures, error: thrown }) => {
      const error = misfits.get(event)?.misfit ?? thrown
      if (at_ms === undefined) return []
      return { id, at_ms, ...(failures && { failures }), ...(error && { error }) }
    }),
    invocations: record.running.length,
    ...(promises && { promises }),
    ...(record.failing && {
      failing_invocations: record.failing.map(
        ({ run, name, failed_ms, again_ms, has_succeeded, failed_jobs, job_run, ...shown }) =>
          shown,
      ),
    }),
    deferred: record.deferred.map(({ type }) => type),
  }
}

/**
 * When the entity reached its present state. Formats up to 8 have only `entered`, with a time for
 * each active state. The latest counts: of 12:00 for `open` and 12:05 for `open.paying`, 12:05.
 */
function sinceOf({ since_ms, entered }: EntityRecord): number | undefined {
  return since_ms ?? (entered && Math.max(...entered.map(([, sinceMs]) => sinceMs)))
}

/**
 * What is stuck in the record of an entity:
 * - the record itself, if it is unreadable;
 * - a reminder or a deferred message that is a misfit, at once, because waiting will not help;
 * - a timer that has failed 3 times or more;
 * - an invocation that is given up, or that has failed 3 times or more, most recently within the
 *   last 10 minutes. A callback whose fifth failure was at 12:00 is listed until 12:10;
 * - a job that the node cannot submit, stop or read, because of an obstacle that has lasted;
 * - a job whose run cannot start until somebody acts.
 *
 * The result also has `HOLDS_MESSAGES` if deferred or failing messages wait in the record. That is
 * not a trouble, but lets sent.ts find those messages.
 */
export function troublesOf(
  { record, problem, nowMs, type }: Instance,
  { misfits }: Deliveries,
  jobs: JobOwner,
): Finding[] {
  const holds =
    record.deferred.length > 0 || record.timers.some((each) => each.failures && isMessage(each))
  const troubles: Finding[] = holds ? [HOLDS_MESSAGES] : []
  if (problem?.code === 'ENTITY_UNREADABLE')
    troubles.push({ kind: 'unreadable', reason: (problem.details as { reason: string }).reason })
  // An entity with a problem takes no turns, so its timers and invocations are not the cause.
  if (problem !== undefined) return troubles
  for (const timer of record.timers) {
    const { id, event, failures = 0, error } = timer
    const misfit = misfits.get(event)?.misfit
    if (misfit === undefined && failures < FAILURES_MIN) continue
    const reason = misfit ? `the reminder ${id} waits: ${misfit}` : `${failures} times: ${error}`
    troubles.push({
      kind: 'failing',
      reason,
      ...(isMessage(timer) && defined({ message: messageIdOf(timer), from: headOf(event).from })),
    })
  }
  for (const { id, name, failures, failed_ms, error, is_given_up } of record.failing ?? []) {
    const what = name ?? inlineName(id, type.machine)
    const reason = `${what} ${is_given_up ? 'was given up' : 'has failed'} at attempt ${failures}: ${error}`
    if (is_given_up || (failures >= FAILURES_MIN && nowMs < failed_ms + RECOVERED_MS))
      troubles.push({ kind: 'failing', reason })
  }
  for (const obstacle of new Set(record.jobs?.flatMap((job) => jobs.obstacleOf(job) ?? [])))
    troubles.push({ kind: 'failing', reason: `its job waits: ${obstacle}` })
  for (const deferred of record.deferred) {
    const misfit = misfits.get(deferred.event)?.misfit
    if (misfit === undefined) continue
    const reason = `a deferred message waits: ${misfit}`
    troubles.push({ kind: 'failing', reason, message: messageIdOf(deferred) })
  }
  return troubles
}
