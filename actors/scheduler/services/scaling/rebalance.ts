/**
 * Chooses the instances to move so that a service is spread evenly. The reconciler then replaces
 * them within the budget, and placement takes each replacement to the place with the fewest.
 */

import type { AgentState } from '../../../../protocol/v1/state.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { needsOf, Vacancy } from '../../../../src/workloads/fit/vacancy.ts'
import { usesStorage } from '../../../../src/workloads/storage.ts'
import { pathsOf } from '../../../../src/workloads/uses.ts'
import type { Core } from '../../core/state.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Service } from '../service.ts'
import { documentOf } from '../updates/versions.ts'

export function rebalance(state: Core, service: Service, agents: readonly AgentState[]): void {
  const document = documentOf(service)
  if (document.place.same_host !== undefined || usesStorage(document)) return
  if (document.place.sticky !== false && pathsOf(document).length > 0) return
  const constraints = new Constraints(document.place, state.master.region)
  const role = roleOfName(service.name) ?? state.roles.main
  const needs = needsOf(document)
  const all = new Map(
    agents.map((agent) => [agent.agent_info.id?.value, new Vacancy(agent, { role })]),
  )
  const placesOf = (vacancy: Vacancy) =>
    Object.fromEntries(constraints.attributes.map((name) => [name, vacancy.valueOf(name) ?? '']))
  const instances = service.members.filter((task) => task.ending !== true && all.has(task.agent_id))
  // The rules may name other attributes than when the instance was launched.
  for (const task of instances) task.places = placesOf(all.get(task.agent_id) as Vacancy)
  const open = [...all].flatMap(([id = '', vacancy]) =>
    vacancy.isActive && !state.maintenance.has(id) ? vacancy : [],
  )

  const staying = new Set(instances)
  const arriving: Array<Pick<TaskRecord, 'places'>> = []
  while (staying.size > 0) {
    const counts = new SpreadCounts([...staying, ...arriving])
    const siblings = (value = '') => counts.of(constraints.spread, value)
    const atTask = ({ places }: TaskRecord) => siblings(places[constraints.spread])
    const atAgent = (vacancy: Vacancy) => siblings(vacancy.valueOf(constraints.spread))
    const source = [...staying].reduce((most, task) => (atTask(task) >= atTask(most) ? task : most))
    // A difference of one would only move to the other side.
    let least = atTask(source) - 1
    let target: Vacancy | undefined
    for (const each of open) {
      if (least === 0) break
      if (atAgent(each) >= least) continue
      if (constraints.broken(each, counts) !== undefined || each.fit(needs).count === 0) continue
      target = each
      least = atAgent(each)
    }
    if (target === undefined) return
    target.take(needs)
    staying.delete(source)
    arriving.push({ places: placesOf(target) })
    // Each move gets as much time as a step of an update.
    source.moves_until_ms = state.cx.now() + arriving.length * document.update.deadline * 1000
  }
}
