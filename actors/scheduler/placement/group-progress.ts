/**
 * Tracks how far one group has got while its tasks are fitted into the current offers (assign.ts),
 * and builds the request for each of its tasks.
 *
 * The group's waiting tasks are in `group.pending`, and are tried in that order. A task is *placed*
 * if it has got an offer, and *skipped* if it waits for another host while the tasks behind it go
 * on. With 2 placed and 1 skipped, the next task is `pending[3]`.
 *
 * The requests also keep a job off bad hosts. A retry *avoids* the agents where it has failed. A
 * *barred* agent fails every task of the role (failing-hosts.ts). Neither rule makes a task wait if
 * no other agent could ever run the task.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { idPrefixOf } from '../../../protocol/work/names.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import {
  type Amounts,
  addAmounts,
  amountsIn,
  atLeastNothing,
  noAmounts,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { attributeOf } from '../../../src/workloads/fit/attributes.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { featuresOf } from '../../../src/workloads/fit/features.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { type PendingTask, siblingsOf, type TaskGroup, type VolumeBinding } from '../core/groups.ts'
import { roleOfTask } from '../core/roles.ts'
import { type ClusterSurvey, idOf } from '../core/survey.ts'
import { barredAgents, stickyHostOfTask, storageNeeds, tieOf } from '../data/ties.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'
import type { FirstHosts } from './colocated-host.ts'
import { newVolumesMb, type PlacementRequest } from './fit.ts'
import type { FreeAgents } from './free-agents.ts'
import type { Want } from './queue/model.ts'
import { type OfferPool, OfferSearch, placeAll } from './search.ts'
import { getsStorage } from './spread.ts'
import type { PlacementState } from './state.ts'
import { wholeAgent } from './survey.ts'
import type { Waiter } from './waiter.ts'

/**
 * Whether the waiter is a job that avoids agents or has barred ones. Such a job needs a survey,
 * which tells whether other agents could run its tasks.
 */
export function avoidsHosts({ failingHosts }: PlacementState, waiter: Waiter): boolean {
  const { group, role, isLasting } = waiter
  const isRetry = group.pending.some((each) => group.agentsToAvoid?.(each).length)
  return !isLasting && (isRetry || failingHosts.barred(role, group.members).size > 0)
}

interface GroupSearch {
  readonly pool: OfferPool
  /** The request with which the search began. */
  readonly request: PlacementRequest
  readonly offers: OfferSearch
  /** A second search, for the tasks that only avoid agents where the role's tasks keep failing. */
  readonly unsuspected: () => OfferSearch
  readonly hasRival: ReturnType<FreeAgents['rivalsOf']>
}

export class GroupProgress {
  /** Number of the group's tasks that have got an offer. */
  placed = 0
  /**
   * Number of the group's tasks that wait for another host, and that the tasks behind them have
   * gone past.
   */
  skipped = 0
  /** A task of the group has found no offer. */
  hasFailed = false
  /**
   * The tasks that are placed, and the retries that wait for another host. The queue books no room
   * for either.
   */
  readonly #settled = new Set<PendingTask>()
  readonly #state: PlacementState
  readonly #waiter: Waiter
  readonly #firstHosts: FirstHosts
  readonly #constraints: Constraints
  readonly #counts: SpreadCounts
  /** The barred agents. Undefined if there are none, or if no other agent could run the group. */
  readonly #barred: ReadonlySet<string> | undefined
  /**
   * By a list of avoided agents: whether another agent could run the task. A cache for
   * `awaitsOtherHost`.
   */
  readonly #hasOthers = new Map<string, boolean>()
  /** The search for the previous task. */
  #search: GroupSearch | undefined

  constructor(state: PlacementState, waiter: Waiter, firstHosts: FirstHosts) {
    const { group, role, wait, isLasting } = waiter
    this.#state = state
    this.#waiter = waiter
    this.#firstHosts = firstHosts
    this.#constraints = new Constraints(group.place, state.master.region)
    this.#counts = countsOf(state, group)
    const barred = isLasting ? undefined : state.failingHosts.barred(role, group.members)
    if (barred?.size && this.#fitsWithout(barred)) {
      this.#barred = barred
      wait.avoidsHost = true
      state.failingHosts.avoided(role, barred)
    }
  }

  request(pendingTask: PendingTask, counts = this.#counts): PlacementRequest {
    const { cx, data, isRouted } = this.#state
    const { group, workload } = this.#waiter
    const template = group.template(pendingTask.version)
    const tie = tieOf(data, group, pendingTask)
    const barredByData = barredAgents(data, group.record, template)
    const barring = (offer: Offer) =>
      this.#barred?.has(offer.agent_id.value) ? 'fails every task' : barredByData?.(offer)
    return {
      template,
      features: featuresOf(template),
      constraints: this.#constraints,
      counts,
      barred: this.#barred ? barring : barredByData,
      binding: bindingFor(group, pendingTask),
      agentId:
        tie === undefined ? pendingTask.agentId : this.#firstHosts.known(group, tie)?.agent_id,
      ...(tie && { storage: storageNeeds(data, group.name, template) }),
      random: cx.random.next(),
      isRouted,
      isSpare: workload.rank === 0,
      owner: group.owner,
      newBindingId:
        ownStorage(template) === undefined
          ? ''
          : `${idPrefixOf(group.name)}-${pendingTask.index}-${cx.newId().slice(0, 8)}`,
    }
  }

  /**
   * What the task asks of the queue if it finds no offer. In a gang (`together`), the result stands
   * for all tasks.
   */
  want(request: PlacementRequest): Want {
    const { roles, surveyor } = this.#state
    const waiter = this.#waiter
    const { name, together, pending } = waiter.group
    const role = roleOfTask(roles, name, request.template)
    const size = sharedSizeOf(request, surveyor.last)
    return { waiter, role, size, count: together ? pending.length : 1, request }
  }

  settle(task: PendingTask, how: 'placed' | 'skipped'): void {
    this.#settled.add(task)
    this[how]++
  }

  /** The tasks for which the queue may claim or reserve room, in their order. */
  *unplaced(): Iterable<Want> {
    for (const task of this.#waiter.group.pending)
      if (!this.#settled.has(task)) yield this.want(this.request(task))
  }

  /**
   * The requests for a trial placement: for all tasks of a gang, or else for the first waiting
   * task. They have their own counts of siblings, so placing them changes nothing here.
   */
  *trial(): Iterable<PlacementRequest> {
    const { group } = this.#waiter
    const counts = SpreadCounts.ofTasks(siblingsOf(group))
    for (const each of group.together ? group.pending : group.pending.slice(0, 1))
      yield this.request(each, counts)
  }

  /**
   * The request for a trial placement of a task like this one, but without data or a fixed agent.
   * It has a copy of the current counts of siblings, so placing it changes nothing here.
   */
  trialOf({ index, version }: PendingTask): PlacementRequest {
    return this.request({ index, version }, this.#counts.copy())
  }

  /**
   * The search for the task's offer. If the task needs the same as the previous task, the previous
   * search goes on, and need not look at all offers again.
   */
  searchFor(pool: OfferPool, request: PlacementRequest, free: FreeAgents): GroupSearch {
    const { template, binding } = request
    const last = this.#search
    if (
      last?.pool === pool &&
      last.request.template === template &&
      last.request.binding === binding
    )
      return last
    const offers = new OfferSearch(binding?.used ? pool.onAgent(binding.agent_id) : pool, request)
    let second: OfferSearch | undefined
    const unsuspected = () => (second ??= new OfferSearch(pool, request))
    this.#search = { pool, request, offers, unsuspected, hasRival: free.rivalsOf(request) }
    return this.#search
  }

  /**
   * Call this when the next task has found no offer. Skips to the next task that may still find
   * one, and returns whether there is such a task.
   *
   * An instance with data has its own agent, so it neither waits for other instances nor holds them
   * up. Example: instances 0 and 1 are new, and 2 has data. If 0 finds no offer, 1 would find none
   * either, so both are skipped, and 2 is next. A job never skips in this way.
   */
  skipUnplaced(): boolean {
    const { group, isLasting } = this.#waiter
    this.hasFailed = true
    if (!isLasting) return false
    const at = this.placed + this.skipped
    const hasData = (task: PendingTask | undefined) =>
      task && (task.binding?.used || stickyHostOfTask(this.#state.data, group, task) !== undefined)
    const next = hasData(group.pending[at])
      ? at + 1
      : group.pending.findIndex((each, index) => index > at && hasData(each))
    if (next > at) this.skipped += next - at
    return next > at
  }

  /**
   * Whether a retry waits rather than go to an agent that it avoids. The retry waits until
   * `avoidsUntilMs`, and only if another agent could run it.
   */
  awaitsOtherHost(task: PendingTask, avoided: readonly string[]): boolean {
    const untilMs = avoided.length > 0 ? this.#waiter.group.avoidsUntilMs?.(task) : undefined
    if (untilMs === undefined || untilMs <= this.#state.cx.now()) return false
    return this.#hasOthers.getOrInsertComputed(avoided.join(), () =>
      this.#fitsWithout(new Set([...avoided, ...(this.#barred ?? [])])),
    )
  }

  /**
   * Whether the agents other than `agentIds` could run the next task, or the whole gang, if they
   * were idle. If not, waiting for them is of no use.
   */
  #fitsWithout(agentIds: ReadonlySet<string>): boolean {
    const { data, surveyor, maintenance } = this.#state
    const { group, role } = this.#waiter
    // A task that must share its host with storage or with other tasks has no choice of agents.
    if (tieOf(data, group, group.pending[0] as PendingTask) !== undefined) return false
    const others = (surveyor.last?.agents ?? [])
      .filter((agent) => !agentIds.has(idOf(agent)) && !maintenance.has(idOf(agent)))
      .map((agent) => wholeAgent(agent, role))
    return placeAll(this.trial(), others) !== undefined
  }
}

/**
 * Counts the siblings for spreading. If the group is about to create volumes, the choice is final,
 * and two corrections apply:
 * - An instance with data counts on its host even while the instance is down, because it will
 *   return there.
 * - A new replica of a state counts only the other replicas, because the loss of one host must not
 *   take several replicas. With `replicas` 3, instance 2 avoids the hosts of instances 0 and 1, and
 *   ignores instance 4.
 */
function countsOf({ surveyor }: PlacementState, group: TaskGroup): SpreadCounts {
  const { place, pending, replicas = 0 } = group
  const siblings = siblingsOf(group)
  const counts = SpreadCounts.ofTasks(siblings)
  if (!getsStorage(group)) return counts
  const isForReplica = pending.some(({ index, binding }) => index < replicas && !binding?.used)
  const matters = (index: number) => !isForReplica || index < replicas
  const staying = siblings.filter(({ ending }) => ending !== true)
  const present = new Set(staying.map(({ index }) => index))
  for (const { index, places } of staying)
    if (!matters(index)) counts.weigh(place.spread, places[place.spread] ?? '', -1)
  for (const [index, { agent_id, host }] of group.homes?.() ?? []) {
    if (present.has(index) || !matters(index)) continue
    const info = surveyor.last?.agents.find((agent) => idOf(agent) === agent_id)?.agent_info
    counts.weigh(place.spread, attributeOf(info ?? { hostname: host }, place.spread) ?? '', 1)
  }
  return counts
}

/**
 * The task's binding, which counts as used if an earlier task with this index still has a record.
 * That task may be unreachable, and may have written data although nobody has heard that it runs.
 */
function bindingFor(
  { members }: TaskGroup,
  { binding, index }: PendingTask,
): VolumeBinding | undefined {
  if (binding === undefined || binding.used) return binding
  return { ...binding, used: members.some((task) => task.index === index) }
}

/**
 * What the task takes of the room for which all work competes.
 *
 * A new instance also needs the disk of its volumes: with 100 MB of disk and a volume of 500 MB,
 * 600 MB. An instance with data needs only what is not yet reserved with its storage: if it grows
 * from 2 cpus to 3, 1 cpu.
 */
function sharedSizeOf({ template, binding }: PlacementRequest, survey?: ClusterSurvey): Amounts {
  const size = toAmounts(launchAmounts(template))
  if (ownStorage(template) === undefined) return size
  size.disk += newVolumesMb(template, binding?.used ? binding : undefined)
  if (!binding?.used) return size
  const reserved = (survey?.storage ?? []).filter((each) => bindingIdOf(each) === binding.id)
  // The survey is older than the instance's reserved resources, which are then taken to be enough.
  if (reserved.length === 0) return noAmounts()
  const own = amountsIn(reserved.filter((each) => !isPersistentVolume(each)))
  return atLeastNothing(addAmounts(size, own, -1))
}
