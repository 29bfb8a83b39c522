/** Records placed tasks, and launches them when their records are written. */

import type { Offer, TaskInfo } from '../../../../protocol/v1/index.ts'
import { idPrefixOf } from '../../../../protocol/work/names.ts'
import { invariant } from '../../../../src/base/invariant.ts'
import { networkOf } from '../../../../src/workloads/network.ts'
import { tasksOf } from '../../../../src/workloads/parts.ts'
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

/** An instance gets the names and addresses of up to 256 peers, and so does its health check. */
const PEERS_MAX = 256
const PEER_BYTES = 48

type Step = (done: () => void) => void

/** For the launches of one evaluation. */
export class Launcher {
  readonly #state: PlacementState
  readonly #nowMs: number
  readonly #peers = new Map<TaskGroup, ReturnType<NonNullable<TaskGroup['newPeers']>> | undefined>()
  /** The indexes at which a group can have no further task. */
  readonly #taken = new Map<TaskGroup, Set<number>>()

  constructor(state: PlacementState, nowMs: number) {
    this.#state = state
    this.#nowMs = nowMs
  }

  /** Calls `then` when it has answered the offers, which are for one agent and role. */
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
      // While they were written, some may have been cancelled, or a transfer may have claimed their data.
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
      // No status would come for these.
      for (const { task } of all.filter(isOver))
        state.report({ task_id: { value: task.task_id }, state: 'TASK_DROPPED' })
      then()
    })
  }

  /** The others wait for the rest of the offer to come back. A gang cannot be split. */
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

  /** An estimate. `index`: the number of launches before it, which may be its peers. */
  #bytesOf(launch: Launch, index: number): number {
    const { group, pendingTask } = launch
    const template = group.template(pendingTask.version)
    const peers = group.newPeers ? Math.min(group.members.length + index, PEERS_MAX) : 0
    const added = this.#state.hooks.reduce((sum, hook) => sum + (hook.bytesOf?.(launch) ?? 0), 0)
    return (added + peers * PEER_BYTES) * tasksOf(template).length + JSON.stringify(template).length
  }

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
    // A global service goes by its hosts, and one that gives up its storage may overlap.
    const staysWithData = !group.replacesUnreachable && pendingTask.agentId === undefined
    if (group.run !== undefined || (placed.binding && staysWithData)) this.#takeIndex(group, index)
    const home = workload.document.homes?.[index]
    invariant(
      placed.binding === undefined || !home?.used || placed.binding.id === home.id,
      'an instance with data launches on its own volumes',
    )
    group.members.push(task)
    if (placed.binding !== undefined) workload.bind?.(index, placed.binding)
    trackTask(state, workload, task)
    if (!this.#peers.has(group)) this.#peers.set(group, group.newPeers?.())
    const variables = Object.assign(this.#peers.get(group)?.(task) ?? {}, peers)
    const { labels = [] } = labelsOf(group, pendingTask, state.restoredMs)
    const main = { group: this.#withDraining(group), pendingTask, taskId, placed, template }
    const operation = launchOf({ ...main, task: template }, variables, (info) => {
      let whole: TaskInfo = {
        ...info,
        labels: { labels: [...labels, ...(info.labels?.labels ?? [])] },
      }
      for (const hook of state.hooks) whole = hook.addTo(whole, group, task, placed.offer)
      return whole
    })
    return { workload, group, task, placed, operation }
  }

  /** For an element of a run, or an instance with its own storage. */
  #takeIndex(group: TaskGroup, index: number): void {
    const taken = this.#taken.get(group) ?? takenIndexes(group)
    invariant(!taken.has(index), 'an element or an instance with storage has only one live task')
    this.#taken.set(group, taken.add(index))
  }

  /** A draining agent need not wait for a replacement that only it could run. */
  #withDraining(group: TaskGroup): TaskGroup {
    const members = this.#state.data.colocations.get(group.record)?.members ?? []
    const { drainDelay: _, ...rest } = group
    return members.some(({ template }) => usesStorage(template)) ? rest : group
  }
}

/** The master may offer the volumes of an instance before its scheduler hears that it has ended. */
function takenIndexes({ run, members, template }: TaskGroup): Set<number> {
  const isLive = ({ state, ending, version }: TaskRecord) =>
    run !== undefined || (state !== 'unreachable' && !ending && ownStorage(template(version)))
  return new Set(members.filter(isLive).map(({ index }) => index))
}
