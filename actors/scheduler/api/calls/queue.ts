/** Tells who waits, in what order, and why. */
import type { QueueEntry, Reason } from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { because, explained, maybe } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import type { Workload } from '../../core/workload.ts'
import { JobWorkload } from '../../jobs/workload.ts'
import { explainWait } from '../../placement/explain/failures.ts'
import { explainPreemption } from '../../placement/explain/reserved.ts'
import { findStarved } from '../../placement/explain/starved.ts'
import { whenSurveyed } from '../../placement/explain/trial.ts'
import { promisedStartMs } from '../../placement/queue/findings.ts'
import { inOrder } from '../../placement/queue/order.ts'
import { Shares } from '../../placement/queue/shares.ts'
import type { PlacementState } from '../../placement/state.ts'
import { waitersOf } from '../../placement/waiters.ts'
import { frameworksSeenBy, maySee } from '../access.ts'
import type { Caller, Handlers } from '../handlers.ts'

export const queueCalls: Handlers<PlacementState, 'GET_QUEUE'> = {
  GET_QUEUE(state, _call, answer, caller) {
    whenSurveyed(state, false, () =>
      findStarved(state, (starved) =>
        answer.listed({ get_queue: { queue: queueOf(state, caller, starved) } }),
      ),
    )
  },
}

function queueOf(
  state: PlacementState,
  caller: Caller | undefined,
  starved: ReadonlyMap<string, string>,
): QueueEntry[] {
  const shares = new Shares(state)
  const isSeen = (workload: Workload) => maySee(caller, workload)
  const why = (all: ReadonlyArray<Reason | undefined>) => explained(all) ?? { reason: '' }
  const about = (workload: Workload, run: number | undefined, submittedMs: number) => {
    const { name, owner } = workload.document
    const role = rolesOfName(state.roles, name).main
    const kind: QueueEntry['kind'] = workload.isLasting ? 'service' : 'job'
    return {
      ...defined({ kind, name, run, role, owner }),
      // Tasks on agents that are away count, but the resources of those agents do not.
      share: Math.min(1, shares.ofRole(role)),
      weight: state.surveyor.last?.weights.get(role) ?? 1,
      submitted: submittedMs / 1000,
    }
  }
  const inLine = inOrder(waitersOf(state), shares, state.decision.entries).flatMap(
    (waiter, index): QueueEntry[] => {
      const { group, workload, wait } = waiter
      if (!isSeen(workload)) return []
      // The queue expects an ending task to end at any moment, which is no time to promise.
      const startMs = promisedStartMs(state.decision, wait) ?? 0
      const preemption = explainPreemption(state, wait)
      const known = explainWait(state, group, frameworksSeenBy(caller))
      const reasons =
        known.length > 0 ? known : [because('AWAITS_OFFER', 'waits for free resources')]
      const entry = {
        position: index + 1,
        ...about(workload, group.run, wait.submittedMs),
        waiting: group.waiting ?? group.pending.length,
        running: group.members.filter((task) => task.state !== 'unreachable').length,
        ...(group.together && { together: true }),
        ...(startMs > state.cx.now() && { starts_by: startMs / 1000 }),
        ...defined({ preempts_at: preemption?.at }),
        ...why([maybe('PREEMPTED', group.preempted), ...reasons, preemption?.reason]),
      }
      return [entry]
    },
  )
  const held = [...state.workloads.values()].filter(isSeen).flatMap((workload) =>
    (workload.held?.(state.cx.now()) ?? []).map(
      ({ run, submittedMs, tasks, running = 0, reasons }) => {
        return { ...about(workload, run, submittedMs), waiting: tasks, running, ...why(reasons) }
      },
    ),
  )
  const drivers = [...starved].flatMap(([taskId, frameworkId]) => {
    const { workload, task } = state.tasks.get(taskId) ?? {}
    if (!(workload instanceof JobWorkload) || task === undefined || !isSeen(workload)) return []
    const run = workload.document.runs.find(({ members }) => members.includes(task))
    const message = `its driver waits for an executor; see: meseta framework why ${frameworkId}`
    const reasons = [because('AWAITS_HEADROOM', message)]
    return {
      ...about(workload, run?.number, task.launched_ms),
      waiting: 1,
      running: 1,
      ...why(reasons),
    }
  })
  return [...inLine, ...[...held, ...drivers].sort((a, b) => a.submitted - b.submitted)]
}
