/**
 * Launches the tasks that have been placed on offers. Each task is first written to the record of
 * its workload, and the offer is accepted only after that write. So a new leader of the scheduler
 * knows every task that may be running.
 */

import type { Offer, TaskInfo } from '../../../../protocol/v1/index.ts'
import type { ContainerPolicy } from '../../../../protocol/v1/network-policy.ts'
import { idPrefixOf, roleOfName } from '../../../../protocol/work/names.ts'
import { invariant } from '../../../../src/base/invariant.ts'
import { teamOfName } from '../../../../src/security/acl/team-shares.ts'
import { networkOf } from '../../../../src/workloads/network.ts'
import { policyOf, policyPortsOf } from '../../../../src/workloads/network-policy.ts'
import { tasksOf } from '../../../../src/workloads/parts.ts'
import type { Template } from '../../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../../src/workloads/storage.ts'
import type { TaskGroup } from '../../core/groups.ts'
import { labelsOf } from '../../core/labels.ts'
import { afterEach, saveWorkload } from '../../core/state.ts'
import { markDirty, trackTask } from '../../core/tables.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import { bindNamed } from '../../data/named.ts'
import { tasksOnHeldData } from '../../data/plans.ts'
import type { PlacementState } from '../state.ts'
import type { Launch } from './placed.ts'
import { joinLaunches, launchOf } from './task-group.ts'

/**
 * For the estimate of a message's size. An instance gets the names and addresses of up to 256 peers
 * in its variables, and so does its health check. `PEER_BYTES` is the estimate for one peer.
 */
const PEERS_MAX = 256
const PEER_BYTES = 48

type Step = (done: () => void) => void

/** Serves the launches of one evaluation, one pass of the scheduler over its plans and offers. */
export class Launcher {
  readonly #state: PlacementState
  readonly #nowMs: number
  readonly #peers = new Map<TaskGroup, ReturnType<NonNullable<TaskGroup['newPeers']>> | undefined>()
  /** By group: the indexes that have a live task, and so must not get a second one. */
  readonly #taken = new Map<TaskGroup, Set<number>>()
  readonly #templateBytes = new Map<Template, number>()

  constructor(state: PlacementState, nowMs: number) {
    this.#state = state
    this.#nowMs = nowMs
  }

  /**
   * Records the tasks, and then accepts the offers, which are all for one agent and role. Before
   * the accept, the bindings of named storage and the workloads are saved, and each hook waits
   * until what it has added is usable. Calls `then` once the offers are accepted or declined.
   */
  launch(offers: readonly Offer[], placed: readonly Launch[], then: () => void): void {
    const state = this.#state
    const launches = this.#withinOneMessage(placed)
    const all = launches.map((each) => this.#record(each))
    const tasks = all.map(({ task }) => task)
    const bindings = launches.flatMap(({ placed }) => [...(placed.storage?.bindings ?? [])])
    const refused: TaskRecord[] = []
    const workloads = new Set(all.map(({ workload }) => workload))
    const refuse = (own: readonly TaskRecord[]) => void refused.push(...own)
    const steps: Step[] = [
      (done) => bindNamed(state.data, bindings, done),
      (done) => afterEach(workloads, (each, saved) => saveWorkload(state, each, saved), done),
    ]
    for (const { whenUsable } of state.hooks)
      if (whenUsable) steps.push((done) => whenUsable(tasks, refuse, done))
    const begin = (step: Step, done: () => void) => step(done)
    afterEach(steps, begin, () => {
      // During the writes a task may have been cancelled, or a transfer may have begun to use the
      // task's data. Such a task is not launched.
      for (const workload of workloads) refuse(tasksOnHeldData(state.data, workload))
      const isOver = ({ workload, task }: (typeof all)[number]) =>
        task.ending === true ||
        state.workloads.get(workload.record) !== workload ||
        !state.tasks.has(task.task_id) ||
        refused.includes(task)
      const wanted = all.filter((each) => !isOver(each))
      for (const { group, task } of wanted)
        invariant(group.members.lastIndexOf(task) >= 0, 'a launched task is in its record')
      const operations = [
        ...all.flatMap(({ placed }) => placed.storage?.operations ?? []),
        ...wanted.flatMap(({ placed }) => placed.operations),
        ...joinLaunches(wanted.map(({ operation }) => operation)),
      ]
      if (wanted.length === 0) state.driver.decline(offers, { refuse_seconds: 0 })
      else state.driver.accept(offers, operations, { refuse_seconds: 0 })
      // The master never hears of these tasks, so it would send no status that ends their records.
      for (const { task } of all.filter(isOver))
        state.report({ task_id: { value: task.task_id }, state: 'TASK_DROPPED' })
      then()
    })
  }

  /**
   * The launches that fit into a quarter of the largest message. The first launch always goes, and
   * so does every task of a gang, because a gang cannot be split. The other tasks are placed again
   * when the rest of the offer comes back.
   *
   * Example: a message may have 1,000 kB, and each launch takes 10 kB. Of 100 launches, 25 go now.
   */
  #withinOneMessage(launches: readonly Launch[]): Launch[] {
    const limit = this.#state.cx.maxPayload / 4
    let bytes = 0
    return launches.filter((launch, index) => {
      if (bytes <= limit) bytes += this.#bytesOf(launch, index)
      if (index === 0 || launch.group.together || bytes <= limit) return true
      markDirty(this.#state, launch.group.record)
      return false
    })
  }

  /**
   * Estimates how many bytes a launch adds to the message.
   * @param index the number of launches before this one, which may become its peers
   */
  #bytesOf(launch: Launch, index: number): number {
    const { group, pendingTask } = launch
    const template = group.template(pendingTask.version)
    const peers = group.newPeers ? Math.min(group.members.length + index, PEERS_MAX) : 0
    const added = this.#state.hooks.reduce((sum, hook) => sum + (hook.bytesOf?.(launch) ?? 0), 0)
    const own = this.#templateBytes.getOrInsertComputed(
      template,
      () => JSON.stringify(template).length,
    )
    return (added + peers * PEER_BYTES) * tasksOf(template).length + own
  }

  /**
   * Adds the task to its group and to the scheduler's tables, and builds the operation that
   * launches the task.
   */
  #record({ group, pendingTask, placed, peers }: Launch) {
    const state = this.#state
    const { index, version } = pendingTask
    const template = group.template(version)
    const taskId = `${idPrefixOf(group.name)}-${index}-${state.cx.newId().slice(0, 8)}`
    const task: TaskRecord = {
      task_id: taskId,
      index,
      version,
      agent_id: placed.offer.agent_id.value,
      host: placed.offer.hostname,
      places: placed.places,
      ports: placed.ports,
      launched_ms: this.#nowMs,
      ...(placed.resources.some(({ revocable }) => revocable) && { borrowed: true }),
      ...(networkOf(template) !== undefined && { mapped: true }),
      state: 'starting',
    }
    const workload = state.workloads.get(group.record) as Workload
    // In a run, and in a service with its own storage, an index has only one live task. Two kinds
    // of service are exempt. A global service identifies its tasks by their hosts. And in a service
    // that is giving up its storage (`replacesUnreachable`), an old and a new task may overlap.
    const staysWithData = !group.replacesUnreachable && pendingTask.agentId === undefined
    if (group.run !== undefined || (placed.binding && staysWithData)) this.#takeIndex(group, index)
    const home = workload.document.homes?.[index]
    invariant(
      placed.binding === undefined || !home?.used || placed.binding.id === home.id,
      'an instance with data launches on its own volumes',
    )
    group.members.push(task)
    const { binding } = placed
    if (binding !== undefined)
      workload.bind?.(index, binding.used ? binding : { ...binding, created_ms: this.#nowMs })
    trackTask(state, workload, task)
    const peersOf = this.#peers.getOrInsertComputed(group, () => group.newPeers?.())
    const variables = Object.assign(peersOf?.(task) ?? {}, peers)
    const { labels = [] } = labelsOf(group, pendingTask, state.restoredMs)
    const policy = this.#policyOf(group, task)
    const draining = this.#withDraining(group)
    const main = { group: draining, pendingTask, taskId, placed, template, policy, task: template }
    const operation = launchOf(main, variables, (info) => {
      info.labels = { labels: [...labels, ...(info.labels?.labels ?? [])] }
      let whole: TaskInfo = info
      for (const hook of state.hooks) whole = hook.addTo(whole, group, task)
      return whole
    })
    return { workload, group, task, placed, operation }
  }

  /** Until the teams are known, any role may be a team's. The agent knows, and decides by the role. */
  #policyOf(group: TaskGroup, { version, ports }: TaskRecord): ContainerPolicy | undefined {
    const { name, run, access } = group
    const { rules, roles } = this.#state
    const mayBeOfTeam =
      rules.known === undefined
        ? (roleOfName(name) ?? roles.main) !== '*'
        : teamOfName(this.#state, rules.known, name) !== undefined
    const template = group.template(version)
    const policy = policyOf(template, access, run === undefined && mayBeOfTeam)
    if (policy === undefined) return undefined
    const closed = policyPortsOf(template, access, ports)
    return { ...policy, ...(run === undefined && { service: name }), ports: closed }
  }

  /**
   * Asserts that the index has no live task yet. This holds for a task of a run, and for an
   * instance with its own storage.
   */
  #takeIndex(group: TaskGroup, index: number): void {
    const taken = this.#taken.get(group) ?? takenIndexes(group)
    invariant(!taken.has(index), 'an element or an instance with storage has only one live task')
    this.#taken.set(group, taken.add(index))
  }

  /**
   * The group, without its `drainDelay` if the group shares its host with storage. A draining agent
   * waits that long for a task's replacement. Here only that same agent could run the replacement,
   * so the wait would be in vain.
   */
  #withDraining(group: TaskGroup): TaskGroup {
    const members = this.#state.data.colocations.get(group.record)?.members ?? []
    if (!members.some(({ template }) => usesStorage(template))) return group
    const { drainDelay: _, ...rest } = group
    return rest
  }
}

/**
 * The indexes that have a live task. Every task of a run counts. In a service, only instances with
 * their own storage count. An instance that is ending or unreachable does not count, because the
 * master may offer its volumes before the scheduler hears of its end.
 */
function takenIndexes({ run, members, template }: TaskGroup): Set<number> {
  const isLive = ({ state, ending, version }: TaskRecord) =>
    run !== undefined || (state !== 'unreachable' && !ending && ownStorage(template(version)))
  return new Set(members.filter(isLive).map(({ index }) => index))
}
