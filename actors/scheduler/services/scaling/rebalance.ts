/**
 * Chooses the instances to move so that a service is spread evenly. The reconciler then replaces
 * them within the budget, and placement takes each replacement to the place with the fewest.
 */

import { roleOfName } from '../../../../protocol/work/names.ts'
import { placesOf } from '../../../../src/workloads/fit/attributes.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { usesStorage } from '../../../../src/workloads/storage.ts'
import { pathsOf } from '../../../../src/workloads/uses.ts'
import type { Core } from '../../core/state.ts'
import { idOf } from '../../core/survey.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { trialsOf } from '../../placement/explain/trial.ts'
import { type RemainingOffer, trialRequest } from '../../placement/fit.ts'
import type { Service } from '../service.ts'
import { documentOf } from '../updates/versions.ts'

/** Call this after a survey. */
export function rebalance(state: Core, service: Service): void {
  const trials = trialsOf(state)
  const document = documentOf(service)
  if (trials === undefined || document.place.same_host !== undefined || usesStorage(document))
    return
  if (document.place.sticky !== false && pathsOf(document).length > 0) return
  const constraints = new Constraints(document.place, state.master.region)
  const role = roleOfName(service.name) ?? state.roles.main
  const instances = service.members.filter(
    (task) => task.ending !== true && trials.agent(task.agent_id),
  )
  // The rules may name other attributes than when the instance was launched.
  for (const task of instances)
    task.places = placesOf(constraints.attributes, trials.agent(task.agent_id)!.agent_info)
  const open = trials.survey.agents
    .filter((agent) => !state.maintenance.has(idOf(agent)))
    .map((agent) => trials.room('free', role, agent).copy())

  const staying = new Set(instances)
  const arriving: Array<Pick<TaskRecord, 'places'>> = []
  while (staying.size > 0) {
    const counts = new SpreadCounts([...staying, ...arriving])
    const siblings = (value = '') => counts.of(constraints.spread, value)
    const atTask = ({ places }: TaskRecord) => siblings(places[constraints.spread])
    const atAgent = (room: RemainingOffer) => siblings(room.valueOf(constraints.spread))
    const source = [...staying].reduce((most, task) => (atTask(task) >= atTask(most) ? task : most))
    // A difference of one would only move to the other side.
    let least = atTask(source) - 1
    const request = trialRequest(document, constraints, counts)
    let target: RemainingOffer | undefined
    for (const each of open) {
      if (least === 0) break
      if (atAgent(each) >= least) continue
      if (each.placementFailure(request) !== undefined) continue
      target = each
      least = atAgent(each)
    }
    if (target === undefined) return
    staying.delete(source)
    arriving.push({ places: target.take(request).places })
    // Each move gets as much time as a step of an update.
    source.moves_until_ms = state.cx.now() + arriving.length * document.update.deadline * 1000
  }
}
