/**
 * Lists the invocations that an entity waits for, so that an operator can inspect them. The list is
 * read from the stored snapshot of the entity's machine, so none of the entity's code runs.
 *
 * The snapshot is a tree of child actors. A child that stands for an invocation has a `run`.
 */
import type { AwaitedPromise } from '../../../../protocol/entities/history.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { JobOwner } from '../../jobs/owner.ts'
import { jobOf } from '../../store/jobs.ts'
import { ticketOf } from '../../store/queue.ts'
import { inlineName } from '../../xstate/chart.ts'
import { isStoredReference, replaced } from '../../xstate/references.ts'
import type { StoredChild, StoredSnapshot, StoredTree } from '../../xstate/stored.ts'
import { failureOf } from '../invocations/attempts.ts'
import type { Slots } from '../invocations/slots.ts'
import type { Instance } from '../turns/instance.ts'

/**
 * Describes each invocation that the record lists as running. The first status that applies counts:
 * - `given-up`: the invocation has failed, and waits for an operator;
 * - `pausing`: the invocation has failed, and starts again at `next_ms`;
 * - `queued`: the invocation shares a limit with others, and has no slot, which is the right to
 *   run;
 * - `running`: any other invocation.
 *
 * Example: a promise has failed twice, and may start again at 12:00:02. At 12:00:01 the promise is
 * `pausing`. At 12:00:03 the promise is `running`, or `queued` if all slots of its limit are taken.
 */
export function promisesOf(
  { record, name, nowMs, type }: Instance,
  stored: StoredTree,
  { slots, jobs }: { readonly slots: Slots; readonly jobs: Pick<JobOwner, 'obstacleOf'> },
): AwaitedPromise[] {
  // Unlisted actors are children that no parent lists, but that may still run.
  const unlisted = (stored.unlisted ?? []).flatMap((child) => withDescendants('', child))
  return [...descendantsOf(stored), ...unlisted].flatMap(([id, { src, snapshot }]) => {
    const { run, input } = Object(snapshot) as { run: string; input?: unknown }
    // Child machines have no run, and an invocation that has ended is not in `running`.
    if (!record.running.includes(run)) return []
    const {
      failures = 0,
      error,
      again_ms = 0,
      is_given_up,
      has_succeeded,
      failed_jobs,
      job_run,
    } = failureOf(record, run) ?? {}
    const job = jobOf(record, run)
    const queued = record.queued?.find((each) => each.run === run)
    const isQueued = queued !== undefined && !slots.isHolding(ticketOf(queued, name))
    const isPausing = !is_given_up && again_ms > nowMs
    const unpaused = isQueued ? 'queued' : 'running'
    // XState makes up a name such as `xstate.invoke.0.order.paying` for inline logic.
    const isNamed = src !== undefined && !src.startsWith('xstate.')
    return defined({
      id,
      name: isNamed ? src : inlineName(id, type.machine),
      // A reference to an actor is shown without its session, which means nothing to an operator.
      input: replaced(input, isStoredReference, ({ session, ...reference }) => reference),
      status: is_given_up ? 'given-up' : isPausing ? 'pausing' : unpaused,
      failures,
      error,
      has_succeeded,
      next_ms: isPausing ? again_ms : undefined,
      is_job: job !== undefined || failed_jobs !== undefined || undefined,
      // While an attempt is being submitted, the run of the former one would mislead.
      job_run: job?.id ?? (is_given_up || isPausing ? job_run : undefined),
      obstacle: job && jobs.obstacleOf(job),
    } as const)
  })
}

/**
 * All actors below a snapshot, each with its id. Custom logic may persist any value as its
 * snapshot, such as 7 or null, so nothing here assumes an object.
 */
function descendantsOf(snapshot: StoredSnapshot | undefined): Array<[string, StoredChild]> {
  return Object.entries(snapshot?.children ?? {}).flatMap(([key, child]) =>
    withDescendants(key, Object(child)),
  )
}

/**
 * A child and all actors below it. A child that stores no id has its key in `children` as its id.
 */
function withDescendants(key: string, child: StoredChild): Array<[string, StoredChild]> {
  return [[child.id ?? key, child], ...descendantsOf(child.snapshot)]
}
