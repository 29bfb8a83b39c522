/** Finds the drivers that run, want executors, and have none (placement/headroom.ts). */
import { ExplainOffers, GetFrameworks } from '../../../protocol/operator/index.ts'
import { readMasterList } from '../core/requests.ts'
import type { SchedulerState } from '../state.ts'
import { headroomOf } from './headroom.ts'
import { parentTaskOf } from './survey.ts'

/** Each costs a call to the master. */
const ASKED_MAX = 100

/** Calls `then` with the ids of their frameworks, by task id. Those that no master tells about are missing. */
export function findStarved(
  { cx, tasks }: SchedulerState,
  then: (starved: ReadonlyMap<string, string>) => void,
): void {
  const starved = new Map<string, string>()
  const drivers = new Map(
    [...tasks].filter(([, { workload, task }]) => headroomOf(workload.templateOf(task))),
  )
  let left = 1
  const done = () => {
    if (--left === 0) then(starved)
  }
  if (drivers.size === 0) {
    done()
    return
  }
  readMasterList(cx, GetFrameworks, done, ({ get_frameworks: { frameworks } }) => {
    const idle = frameworks.flatMap(
      ({ framework_info: info, allocated_resources = [], active }) => {
        const task = drivers.get(parentTaskOf(info) ?? '')?.task
        return task && info.id && active && allocated_resources.length === 0
          ? { task, framework_id: info.id }
          : []
      },
    )
    for (const { task, framework_id } of idle.slice(0, ASKED_MAX)) {
      left++
      readMasterList(
        cx,
        ExplainOffers,
        done,
        ({ explain_offers: { explanations } }) => {
          // A driver without work wants no offers.
          if (explanations.some(({ reason }) => reason !== 'SUPPRESSED'))
            starved.set(task.task_id, framework_id.value)
          done()
        },
        { explain_offers: { framework_id, agent_id: { value: task.agent_id } } },
      )
    }
    done()
  })
}
