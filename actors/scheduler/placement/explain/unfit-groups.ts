/**
 * Warns in a *plan*, the preview of an `apply`, that workloads which must share a host will not all
 * fit there, and says what would help.
 *
 * Such workloads are the members of a colocation (colocated-host.ts), which messages call a group.
 *
 * An instance's *successor* is the task that replaces it. A member's `homes` say on which agent
 * each instance has its own storage.
 *
 * Example: two services of 3 cpus share a volume, and each agent has 4 cpus free. Each service fits
 * by itself, so no other check objects. The warning says that the group needs 6 cpus, and that 4
 * are free on the best agent.
 */
import type { Finding } from '../../../../protocol/work/index.ts'
import { type Amounts, addAmounts, noAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { type Obstacle, obstacleText, shortageOf } from '../../../../src/workloads/fit/obstacles.ts'
import { launchAmounts } from '../../../../src/workloads/parts.ts'
import type { WorkloadDocuments } from '../../../../src/workloads/spec.ts'
import { rolesOfName } from '../../core/roles.ts'
import { FRESH_MS, idOf } from '../../core/survey.ts'
import type { Change } from '../../core/workload.ts'
import type { Colocation, Member } from '../../data/colocation.ts'
import { colocationsAfter, withSizesOf } from '../../data/documents.ts'
import { commandFor } from '../../data/subjects.ts'
import { storageNeeds } from '../../data/ties.ts'
import { tryMembers } from '../colocated-host.ts'
import { newVolumesMb } from '../fit.ts'
import type { PlacementState } from '../state.ts'
import { type Trials, trialsOf } from './trial.ts'

/**
 * The warnings for the changed workloads of a plan. Empty without a *survey*, the master's answer
 * about all agents, from the last 10 s, because the warnings state what is free now.
 */
export function groupWarnings(
  state: PlacementState,
  documents: WorkloadDocuments,
  changes: readonly Change[],
): Finding[] {
  const after = state.surveyor.isFresh(FRESH_MS) ? colocationsAfter(state.data, changes) : undefined
  const trials = after && trialsOf(state)
  if (after === undefined || trials === undefined) return []
  const data = { ...state.data, namedStorage: withSizesOf(state.data, documents) }
  const groups = new Set(changes.flatMap(({ workload }) => after.get(workload.record) ?? []))
  const texts = new Map([...groups].flatMap((each) => unfitIn({ ...state, data }, trials, each)))
  return changes.flatMap(({ workload, summary: { kind, name } }) => {
    const message = texts.get(workload.record)
    return message === undefined ? [] : { code: 'GROUP_UNFIT', message, kind, name }
  })
}

/**
 * The members that do not fit, each with its record and the text of its warning. A colocation with
 * a host is tried there. Otherwise every agent without planned maintenance is tried, and the texts
 * are about the agent where the most members fit. Empty if all members fit on one agent.
 */
function unfitIn(
  state: PlacementState,
  trials: Trials,
  { members, host, data }: Colocation,
): Array<readonly [record: string, text: string]> {
  const role = rolesOfName(state.roles, members[0]?.name ?? '').storage
  const tried = []
  for (const agent of trials.agents(host?.agent_id)) {
    if (state.maintenance.has(idOf(agent))) continue
    const room = trials.room('free', role, agent).copy()
    const free = room.amounts()
    const unfit = tryMembers(state.data, members, room)
    // Data ties the colocation to this host, so each member's rules must allow the host.
    // `tryMembers` does not object to an instance that already runs here, but its successor could
    // not start.
    for (const member of data.length > 0 ? members : []) {
      const constraints = new Constraints(member.place, state.master.region)
      const broken = constraints.broken(room, new SpreadCounts([]))
      if (broken !== undefined) unfit.set(member, broken)
    }
    if (unfit.size === 0) return []
    tried.push({ agentId: idOf(agent), hostname: room.offer.hostname, free, unfit })
  }
  const [best] = tried.sort((a, b) => a.unfit.size - b.unfit.size)
  if (best === undefined) return []
  const where =
    host === undefined
      ? `must be on one host with its group, and none has room for all; the best is ${best.hostname}`
      : `must run with its group on ${host.host}`
  const needed = amountsToPlace(state, members, best.agentId)
  const move =
    data[0] &&
    `. Change its placement, or move the data with "${commandFor('move', data[0].holder)}"`
  return [...best.unfit].map(([member, obstacle]) => {
    const isRule = ['attribute', 'excluded', 'region'].includes(obstacle.kind)
    const why =
      obstacle.kind === 'amounts'
        ? shortageAdvice(shortageOf(needed, best.free) ?? obstacle)
        : obstacleText(obstacle) + ((isRule && move) || '')
    return [member.record, `${where}: ${why}`]
  })
}

/**
 * What the members need on the agent beyond what they have there, including the disk for new
 * volumes. A member with 3 instances of 2 cpus, of which instance 0 runs there and instance 1 is
 * down with its storage there, needs 2 cpus. The count assumes that the running instances have the
 * lowest indices, and can be too low otherwise.
 */
function amountsToPlace(
  state: PlacementState,
  members: readonly Member[],
  agentId: string,
): Amounts {
  const sum = noAmounts()
  const named = new Map<string, number>()
  for (const { name, template, count, tasks, homes } of members) {
    const running = tasks.filter(({ agent_id }) => agent_id === agentId).length
    const reserved = Object.entries(homes).filter(
      ([index, { agent_id }]) => agent_id === agentId && +index >= running && +index < count,
    )
    const missing = count - running - reserved.length
    if (missing <= 0) continue
    addAmounts(sum, launchAmounts(template), missing)
    sum.disk += missing * newVolumesMb(template)
    for (const need of storageNeeds(state.data, name, template))
      if (need.binding?.used !== true) named.set(need.name, need.size)
  }
  for (const size of named.values()) sum.disk += size
  return sum
}

function shortageAdvice(obstacle: Obstacle): string {
  const lacksDisk =
    obstacle.kind === 'amounts' && obstacle.shortages.some(({ name }) => name === 'disk')
  const less = lacksDisk
    ? 'Give its storage a smaller size (in a Compose file, "x-meseta: { size: 200M }" on a named volume)'
    : 'Ask for less'
  return `${obstacleText(obstacle)} for the rest of the group. ${less}, or make room on the agent.`
}
