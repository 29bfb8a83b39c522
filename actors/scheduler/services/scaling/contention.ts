/** Finds out whether another role could use what a service gives back. */

import { GetMetrics } from '../../../../protocol/operator/index.ts'
import { readList } from '../../core/requests.ts'
import { rolesOfName } from '../../core/roles.ts'
import { OUTDATED_MS } from '../../core/survey.ts'
import { explainQuota } from '../../placement/explain/failures.ts'
import type { PlacementState } from '../../placement/state.ts'

const waitingGauge = /^allocator\/mesos\/roles\/(.+)\/tasks_waiting_for_room$/

/** Only a master that preempts knows the waiting tasks of other frameworks. */
export function doesAnotherRoleWait(
  state: PlacementState,
  service: string,
  then: (waits: boolean) => void,
): void {
  const { main, storage } = rolesOfName(state.roles, service)
  const isOther = (role: string | undefined) => ![undefined, main, storage].includes(role)
  if (isInQueue(state, isOther)) return void then(true)
  if (!state.master.isPreempting) return void then(false)
  const failed = () => then(false)
  readList(state.cx, GetMetrics, failed, ({ get_metrics: { metrics } }) =>
    then(metrics.some(({ name, value = 0 }) => value > 0 && isOther(waitingGauge.exec(name)?.[1]))),
  )
}

/** Whether a service or job of such a role waits, and lacks nothing but room. */
function isInQueue(state: PlacementState, isOther: (role: string) => boolean): boolean {
  const { waits, roles, workloads, feasibility, surveyor } = state
  const groups = [...waits.values()]
    .map(({ group }) => group)
    .filter(({ name }) => isOther(rolesOfName(roles, name).main) && !feasibility.reasons.has(name))
    // The class "spare" takes only what nobody wants, and an instance with data has its reservation.
    .filter(({ record }) => workloads.get(record)?.rank !== 0)
    .filter(({ pending }) => pending.some(({ binding }) => binding?.used !== true))
  if (groups.length === 0) return false
  surveyor.keepFresh()
  // Until then the quotas are unknown.
  if (!surveyor.isFresh(OUTDATED_MS)) return false
  return groups.some((group) => explainQuota(state, group) === undefined)
}
