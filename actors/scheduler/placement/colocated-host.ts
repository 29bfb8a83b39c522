/**
 * Chooses the host of a *colocation*: services and jobs that must all run on one host, because they
 * share named storage or a `same_host` label (../data/colocation.ts). Those services and jobs are
 * the colocation's *members*.
 *
 * The first task to start fixes the host for all members, so the choice looks at all of them.
 * Example: a web server of 1 cpu and a database of 4 cpus share a volume. The web server starts
 * first, and takes an agent with 8 free cpus rather than one with 2.
 */
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import type { Obstacle } from '../../../src/workloads/fit/obstacles.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import type { TaskGroup } from '../core/groups.ts'
import type { Colocation, Member } from '../data/colocation.ts'
import type { DataState } from '../data/state.ts'
import type { Host } from '../data/subjects.ts'
import { storageNeeds, type Tie } from '../data/ties.ts'
import { type RemainingOffer, trialRequest } from './fit.ts'

/** The most tasks of one member that a trial places. This bounds the time of a trial. */
const TRIED_MAX = 100

/**
 * Tries to place all tasks of the members on one offer, and returns the members that do not fit,
 * each with the reason. The trial uses up `room`, so pass a copy. Tasks that already run on the
 * agent, or have their storage there, need no further room: a member with 3 instances, of which 1
 * runs there, needs room for 2.
 * @param isPlaced names further instances that need no room. If it is given, the named storage is
 *   taken to have its room too.
 */
export function tryMembers(
  state: DataState,
  members: readonly Member[],
  room: RemainingOffer,
  isPlaced?: (member: Member, index: number) => boolean,
): Map<Member, Obstacle> {
  const agentId = room.offer.agent_id.value
  const unfit = new Map<Member, Obstacle>()
  for (const member of members) {
    const { name, template, place, tasks, homes } = member
    const there = tasks.filter(({ agent_id }) => agent_id === agentId)
    const needs = isPlaced === undefined ? storageNeeds(state, name, template) : []
    const storage = needs.filter(({ binding }) => binding?.used !== true)
    const constraints = new Constraints(place, state.master.region)
    const counts = new SpreadCounts(there)
    const request = trialRequest(template, constraints, counts, { storage, isTrial: true })
    for (let index = there.length; index < Math.min(member.count, TRIED_MAX); index++) {
      if (homes[index]?.agent_id === agentId || isPlaced?.(member, index)) continue
      const reason = room.placementFailure(request)
      if (reason !== undefined) {
        unfit.set(member, reason)
        break
      }
      counts.add(room.take(request).places)
    }
  }
  return unfit
}

/**
 * Chooses the hosts of colocations that have none yet, and remembers the choices until the current
 * offers are answered.
 */
export class FirstHosts {
  readonly #state: DataState
  readonly #chosen = new Map<Colocation | string, Host>()

  constructor(state: DataState) {
    this.#state = state
  }

  /**
   * The host that the group must use. Undefined if the group has none, and `choose` has not found
   * one either.
   */
  known(group: TaskGroup, tie: Tie): Host | undefined {
    return tie.host ?? this.#chosen.get(tie.colocation ?? group.record)
  }

  /**
   * Chooses the agent with the highest score. Undefined if there is no offer, or if the best agent
   * is among `unoffered` and so is worth waiting for. In a tie, an agent with an offer wins. An
   * agent gets:
   * - one point for each member that fits;
   * - one more for each member that still fits after other colocations on the agent have started
   *   all their instances;
   * - one point if the agent has no GPUs, or if a member needs GPUs.
   *
   * With 2 members the best score is 5. An agent where the members have left data scores 6, and so
   * always wins.
   * @param fitting the offers that the group's next task fits
   * @param unoffered the agents that have room but no such offer. Empty once the group has waited
   *   long enough.
   */
  choose(
    group: TaskGroup,
    { colocation }: Tie,
    fitting: readonly RemainingOffer[],
    unoffered: readonly RemainingOffer[],
  ): Host | undefined {
    const members = colocation?.members ?? []
    const former = this.#formerHosts(members)
    const perfect = 2 * members.length + 1
    const scoreOf = (each: RemainingOffer) => {
      if (former.has(each.offer.agent_id.value)) return perfect + 1
      const fit = (room: RemainingOffer) =>
        members.length - tryMembers(this.#state, members, room).size
      const needsGpus = members.some(({ template }) => template.gpus)
      return (
        fit(each.copy()) + fit(this.#withoutPromised(each)) + Number(needsGpus || !each.hasGpus)
      )
    }
    let best: { readonly candidate: RemainingOffer; readonly score: number } | undefined
    for (const candidate of [...fitting, ...unoffered]) {
      const isFormer = former.has(candidate.offer.agent_id.value)
      if (best !== undefined && best.score >= perfect && !isFormer) continue
      const score = scoreOf(candidate)
      if (best === undefined || score > best.score) best = { candidate, score }
    }
    if (best === undefined || !fitting.includes(best.candidate)) return undefined
    const { agent_id, hostname } = best.candidate.offer
    const host = { agent_id: agent_id.value, host: hostname }
    this.#chosen.set(colocation ?? group.record, host)
    return host
  }

  /**
   * A copy of the offer without the room for the missing instances of colocations that have this
   * agent as their host. Those instances can run nowhere else. If such a service wants 3 instances
   * of 1 cpu and runs 1, the copy has 2 cpus less.
   */
  #withoutPromised(candidate: RemainingOffer): RemainingOffer {
    const room = candidate.copy()
    for (const other of this.#state.colocations.all) {
      const host = other.host ?? this.#chosen.get(other)
      if (host?.agent_id !== room.offer.agent_id.value) continue
      for (const { isLasting, template, count, tasks, homes } of other.members) {
        const present = Math.max(tasks.length, Object.keys(homes).length)
        for (let left = isLasting ? Math.min(count, TRIED_MAX) - present : 0; left > 0; left--)
          room.occupy(lastingAmounts(template), [])
      }
    }
    return room
  }

  /**
   * The ids of the agents where removed members have left data, or where a volume of the members
   * may already exist.
   */
  #formerHosts(members: readonly Member[]): Set<string> {
    const { namedStorage, retainedVolumes } = this.#state
    const labels = new Set(members.flatMap((member) => member.labels))
    const names = new Set(members.flatMap((member) => member.storage))
    const isOurs = (name: string, label: string | undefined) =>
      label !== undefined && labels.has(qualifyName(label, roleOfName(name)))
    const bindings = [
      ...[...namedStorage.values()].flatMap(({ name, same_host, binding }) =>
        binding && (names.has(name) || isOurs(name, same_host)) ? binding : [],
      ),
      ...[...retainedVolumes].flatMap(([name, homes]) =>
        Object.values(homes).filter(({ same_host }) => isOurs(name, same_host)),
      ),
    ]
    return new Set(bindings.map(({ agent_id }) => agent_id))
  }
}
