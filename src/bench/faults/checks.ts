/**
 * The faults of `meseta bench framework --faults`, and what a framework must do about each. A check
 * judges only messages, so it holds for any language and any policy of placing tasks.
 */
import { atMostOnceLabel } from '../../../protocol/v1/task.ts'
import type { Verdict } from './observations.ts'
import { leavesBroker, loseAccept, restartProgram, returnsAfter } from './subscription-checks.ts'
import { failTasks, killHosts, loseAgents, repeatUpdates, rescindOffers } from './task-checks.ts'
import type { ClusterShape, Trial } from './trial.ts'

export interface Check {
  readonly name: string
  readonly fault: string
  readonly should: string
  readonly cluster?: ClusterShape
  /** Must begin before the program does. Resolves with undefined if no task was launched. */
  run(trial: Trial): Promise<Verdict | undefined>
}

export const checks: readonly Check[] = [
  {
    name: 'failover',
    fault: 'The master is killed while tasks run, and another one is elected.',
    should: 'Subscribe again with the same id, and then reconcile.',
    run: (trial) => returnsAfter(trial, () => trial.failOver()),
  },
  {
    name: 'broker-restart',
    fault: 'The broker is killed while tasks run, and starts again.',
    should: 'Reconnect, subscribe again with the same id, and then reconcile.',
    run: (trial) => returnsAfter(trial, () => trial.restartBroker()),
  },
  {
    name: 'lost-accept',
    fault: 'The connection breaks, and the first ACCEPT is lost with it.',
    should: 'Name its tasks in a RECONCILE. One without tasks does not mention them.',
    run: loseAccept,
  },
  {
    name: 'lost-agent',
    fault: 'The agents of its tasks are gone for good, and new ones join.',
    should:
      'Launch new tasks, after REVIVE if it has stopped its offers. Or give up with TEARDOWN.',
    run: loseAgents,
  },
  {
    name: 'rescinded-offers',
    fault: 'All its offers are rescinded just before the first ACCEPT arrives.',
    should:
      'Forget those offers, and launch the dropped tasks on new ones, after REVIVE if it has stopped its offers.',
    run: rescindOffers,
  },
  {
    name: 'repeated-updates',
    fault:
      'The status of a running task is repeated. The task is killed, and its end is repeated too.',
    should: 'Acknowledge every copy, and act only on the first.',
    run: repeatUpdates,
  },
  {
    name: 'failed-task',
    fault: 'Every task fails after a second.',
    should: 'Acknowledge TASK_FAILED, and launch another task. Or give up with TEARDOWN.',
    cluster: { failsTasks: true },
    run: failTasks,
  },
  {
    name: 'dead-host',
    fault: 'The hosts of its tasks lose power, no operator marks them as gone, and new ones join.',
    should: `Count a task as lost 30 s after TASK_UNREACHABLE, and launch another or give up with TEARDOWN. Only a task with a volume or the label ${atMostOnceLabel} may wait for its agent. If your framework waits longer, raise --timeout.`,
    cluster: { givesUpOnAgents: true },
    run: killHosts,
  },
  {
    name: 'program-restart',
    fault: 'The program is killed while tasks run, and starts again. One task ends meanwhile.',
    should:
      'Subscribe with the same id, reconcile before it launches, and keep or kill its earlier tasks. With a new id at each start, keep failover_timeout at 60 s or less.',
    run: restartProgram,
  },
  {
    name: 'lost-broker',
    fault: 'The host of its broker loses power for good, so the connection falls silent.',
    should:
      'Ping the broker every 5 s, move to another address of MESETA_NATS_URL (commas separate them), subscribe again with the same id, and reconcile.',
    cluster: { hasThreeBrokers: true },
    run: (trial) =>
      leavesBroker(trial, () => trial.brokers.loseOuter(), 'It stayed with the dead broker.'),
  },
  {
    name: 'cut-off-broker',
    fault:
      'Its broker loses the route to the rest of the cluster for good, but still answers pings.',
    should:
      'When heartbeats stop and no master answers SUBSCRIBE, move to another address of MESETA_NATS_URL. Subscribe again with the same id, and reconcile.',
    cluster: { hasThreeBrokers: true },
    run: (trial) =>
      leavesBroker(
        trial,
        () => trial.brokers.cutOffOuter(),
        'It stayed with the broker that reaches no master.',
      ),
  },
]
