/**
 * Finds the *starved* drivers, so that the list of the queue can show them. A driver
 * (driver-admission.ts) registers a framework of its own, which starts the driver's *executors*. A
 * driver is starved if its framework is active and wants offers, but has no resources at all.
 *
 * Example: a Spark driver runs and wants 2 executors, but other work fills the cluster. The
 * driver's task looks healthy, and yet it makes no progress.
 */

import { ExplainOffers, GetFrameworks } from '../../../../protocol/operator/index.ts'
import type { Reply } from '../../../../protocol/schemas/message.ts'
import { readList } from '../../core/requests.ts'
import { afterEach, type Core } from '../../core/state.ts'
import { executorsOf } from '../driver-admission.ts'
import { parentTaskOf } from '../survey.ts'

/** The most drivers that are examined, because each costs a call to the master. */
const ASKED_MAX = 100

/**
 * Calls `then` with the framework id of each starved driver, by the driver's task id. A driver
 * about which the master does not answer is left out.
 */
export function findStarved(
  { cx, tasks }: Core,
  then: (starved: ReadonlyMap<string, string>) => void,
): void {
  const starved = new Map<string, string>()
  const drivers = new Map(
    [...tasks].filter(([, { workload, task }]) => executorsOf(workload.templateOf(task))),
  )
  const finish = () => then(starved)
  if (drivers.size === 0) return void finish()
  readList(cx, GetFrameworks, finish, ({ get_frameworks: { frameworks } }) => {
    const idle = frameworks.flatMap(
      ({ framework_info: info, allocated_resources = [], active }) => {
        const task = drivers.get(parentTaskOf(info) ?? '')?.task
        return task && info.id && active && allocated_resources.length === 0
          ? { task, framework_id: info.id }
          : []
      },
    )
    const check = ({ task, framework_id }: (typeof idle)[number], done: () => void) => {
      const fields = { explain_offers: { framework_id, agent_id: { value: task.agent_id } } }
      const take = ({ explain_offers: { explanations } }: Reply<typeof ExplainOffers>) => {
        // A driver that has no work suppresses its offers, and is not starved.
        if (explanations.some(({ reason }) => reason !== 'SUPPRESSED'))
          starved.set(task.task_id, framework_id.value)
        done()
      }
      readList(cx, ExplainOffers, done, take, { fields })
    }
    afterEach(idle.slice(0, ASKED_MAX), check, finish)
  })
}
