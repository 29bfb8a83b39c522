/**
 * Offers idle resources as revocable. At regular intervals the estimator determines the amount, the
 * master is told of changes, and the controller decides which revocable tasks must end.
 */
import { UpdateOversubscribed } from '../../../protocol/agent/index.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  add,
  equals,
  formatFault,
  isReserved,
  isRevocable,
  type Resources,
  resources,
  validateResources,
} from '../../../src/resources/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { isEnding } from '../phases.ts'
import type { AgentState } from '../state.ts'
import { end } from '../tasks/orders.ts'
import { noopEstimator } from './estimators.ts'
import { usageOf } from './held.ts'
import { type HostSample, sampleHost, usageBetween } from './host-usage.ts'
import { type Correction, noopController } from './qos.ts'

/** Starts the checks, if they are enabled. */
export function watchUsage(state: AgentState, cx: Context): void {
  const { estimator, controller } = state
  if (estimator === noopEstimator && controller === noopController) return
  sampleUsage(state, undefined, cx)
}

function sampleUsage(state: AgentState, before: HostSample | undefined, cx: Context): void {
  const { estimator, controller, options } = state
  cx.job(
    async () => {
      const now = await sampleHost(cx.ports.disk)
      const usage = usageOf(state, before && now && usageBetween(before, now))
      const [estimate, corrections] = await Promise.all([
        estimator.estimate(usage),
        controller.corrections(usage),
      ])
      return { now, estimate, corrections, held: usage.revocable }
    },
    (outcome) => {
      const next = outcome.ok ? outcome.value.now : undefined
      cx.after('usage', options.oversubscribed_resources_interval_ms, () =>
        sampleUsage(state, next, cx),
      )
      if (!outcome.ok) {
        // After an error of a plug-in, nothing more is offered or taken away.
        cx.log('error', 'oversubscription failed', { reason: outcome.error.message })
        return
      }
      const { estimate, corrections, held } = outcome.value
      updateRevocable(state, estimate, held, cx)
      for (const correction of corrections) preempt(state, correction, cx)
    },
  )
}

/** The new total of revocable resources: those in use, and the estimate. */
function updateRevocable(
  state: AgentState,
  estimate: readonly Resource[],
  held: Resources,
  cx: Context,
) {
  const problem = problemOf(estimate)
  if (problem !== undefined) {
    cx.log('error', `ignoring the estimator ${state.estimator.name}: ${problem}`)
    return
  }
  const oversubscribed = add(held, resources(estimate))
  if (equals(state.ledger.oversubscribed, oversubscribed)) return
  state.ledger.oversubscribed = oversubscribed
  if (state.phase === 'RUNNING') reportRevocable(state, cx)
}

/**
 * Also once after each registration, because an estimate made while the agent's report was on its
 * way is not part of it.
 */
export function reportRevocable({ estimator, leader, ledger }: AgentState, cx: Context): void {
  if (estimator === noopEstimator || leader === undefined) return
  cx.send(leader.pid as Pid, UpdateOversubscribed, { resources: [...ledger.oversubscribed] })
}

function problemOf(estimate: readonly Resource[]): string | undefined {
  const fault = validateResources(estimate, 'resources')
  if (fault !== undefined) return formatFault(fault)
  return estimate.every((each) => isRevocable(each) && !isReserved(each))
    ? undefined
    : 'resources: must be revocable and not reserved'
}

/** Its tasks end as preempted when its container is gone. */
function preempt(state: AgentState, correction: Correction, cx: Context): void {
  const { framework_id, executor_id, container_id } = correction
  const executor = state.frameworks.get(framework_id)?.executors.get(executor_id)
  if (executor === undefined || (container_id ?? executor.container) !== executor.container) return
  // An executor that is still being checkpointed may be chosen at the next check.
  if (isEnding(executor) || executor.pid === undefined) return
  cx.log('warn', 'preempting an executor on revocable resources', { framework_id, executor_id })
  executor.preempted = true
  state.counts['slave/executors_preempted']++
  end(state, executor, cx)
}
