/**
 * The mirror as seen by one login, without the entries that the `view_...` rules of the ACLs hide
 * in the master's lists, and without the parts of documents that it may not see.
 */

import type { ClusterEvent, ClusterEventOf } from '../../../protocol/master/events.ts'
import {
  type AgentState,
  type ExecutorState,
  type FrameworkState,
  isTerminal,
  type Resource,
} from '../../../protocol/v1/index.ts'
import { type Resources, resources, sum, unallocate } from '../../../src/resources/index.ts'
import {
  allocatedRole,
  type May,
  seenAgent,
  seenInfo,
  seesFramework,
} from '../../../src/security/acl/index.ts'
import type { Shown } from '../cluster/client.ts'
import { entryOf } from '../entry-of.ts'
import { Contents } from './contents.ts'
import { Mirror } from './index.ts'
import { TaskRow } from './tasks.ts'

type Preemption = Pick<
  ClusterEventOf<'PREEMPTION_STARTED'>['preemption_started'],
  'framework_id' | 'task_ids' | 'role'
>

/** A row decodes its document each time. */
const resourcesOfRows = new WeakMap<object, Resources>()

/** The master's sum for a framework has no roles, so it cannot be filtered. */
function usedBy(framework: string, { tasks, executors }: Contents): Resources {
  const all = executors
    .filter(({ executor_info }) => executor_info.framework_id?.value === framework)
    .map(({ executor_info }) => resources(executor_info.resources ?? []))
  for (const row of tasks) {
    if (row.framework !== framework || row.list !== 'active' || isTerminal(row.state)) continue
    all.push(entryOf(resourcesOfRows, row, () => resources(row.document().resources ?? [])))
  }
  return unallocate(sum(all))
}

export class FilteredMirror extends Mirror {
  readonly #whole: Mirror
  readonly #may: May
  readonly #part: Shown | undefined
  readonly #rows = new WeakMap<TaskRow, TaskRow>()
  readonly #agents = new WeakMap<AgentState, AgentState>()
  /** By framework and id, whether the login sees all tasks that have had this id. */
  readonly #seenIds = new WeakMap<Contents, Map<string, boolean>>()
  #filtered: { readonly whole: Contents; readonly version: number; readonly contents: Contents }

  constructor(whole: Mirror, may: May, part?: Shown) {
    super()
    this.#part = part
    this.#whole = whole
    this.#may = may
    const nothing = new Contents()
    this.#filtered = { whole: nothing, version: -1, contents: nothing }
  }

  override get version(): number {
    return this.#whole.version
  }

  override async read(): Promise<Contents> {
    await this.#whole.read()
    return this.contents
  }

  override get contents(): Contents {
    const { contents: whole, version } = this.#whole
    if (this.#filtered.whole !== whole || this.#filtered.version !== version)
      this.#filtered = { whole, version, contents: this.#filter(whole) }
    return this.#filtered.contents
  }

  override changed(version: number, signal?: AbortSignal): Promise<void> {
    return this.#whole.changed(version, signal)
  }

  override listen(listener: (event: ClusterEvent) => void, missed?: () => void): () => void {
    return this.#whole.listen((event) => {
      const seen = this.seen(event)
      if (seen !== undefined) listener(seen)
    }, missed)
  }

  /** The event as the login sees it; undefined if it does not. */
  seen(event: ClusterEvent): ClusterEvent | undefined {
    if (!this.#sees(event)) return undefined
    const shown = this.#shown(event)
    return this.#part?.(shown) ?? shown
  }

  seesRole(role: string): boolean {
    return this.#may('view_roles', role)
  }

  override outdated(): void {
    this.#whole.outdated()
  }

  #filter(whole: Contents): Contents {
    const contents = new Contents()
    for (const [id, agent] of whole.agents) contents.agents.set(id, this.#agent(agent))
    for (const info of whole.recoveredAgents)
      contents.recoveredAgents.push(seenInfo(info, this.#may))
    for (const name of ['frameworks', 'completedFrameworks'] as const) {
      for (const [id, framework] of whole[name])
        if (seesFramework(this.#may, framework.framework_info))
          contents[name].set(id, this.#framework(framework))
    }
    const userOf = ({ executor_info: { command, framework_id } }: ExecutorState) =>
      command?.user || whole.frameworks.get(framework_id?.value ?? '')?.framework_info.user
    for (const executor of whole.executors)
      if (
        this.#may('view_executors', userOf(executor)) &&
        this.#may('use_role', allocatedRole(executor.executor_info))
      )
        contents.executors.push(this.#part?.(executor) ?? executor)
    for (const row of whole.tasks)
      if (this.#seesTask(row.user, row.role)) contents.tasks.put(this.#row(row))
    for (const [id, framework] of contents.frameworks)
      if (framework !== whole.frameworks.get(id))
        contents.frameworks.set(id, {
          ...framework,
          allocated_resources: [...usedBy(id, contents)],
        })
    for (const frameworks of [contents.frameworks, contents.completedFrameworks])
      for (const [id, framework] of frameworks)
        frameworks.set(id, this.#withSeenLosses(this.#withSeenFailures(framework), contents))
    return contents
  }

  /** The message of a failed operation may name resources of any of the framework's roles. */
  #withSeenFailures(framework: FrameworkState): FrameworkState {
    const { failed_operations, ...rest } = framework
    if (failed_operations === undefined) return framework
    const { roles, role = '*' } = framework.framework_info
    const isSeen = (roles?.length ? roles : [role]).every((each) => this.#may('use_role', each))
    return isSeen ? framework : rest
  }

  /** Hides the taken offers of other teams' roles, and the takers that the login does not see. */
  #withSeenLosses(framework: FrameworkState, seen: Contents): FrameworkState {
    const { lending } = framework
    if (lending === undefined) return framework
    const isSeen = (id: string) => seen.frameworks.has(id) || seen.completedFrameworks.has(id)
    const taken = lending.taken
      .filter(({ role }) => this.#may('use_role', role))
      .map(({ by, ...offer }) => (by && isSeen(by.framework_id.value) ? { ...offer, by } : offer))
    return { ...framework, lending: { ...lending, taken } }
  }

  #row(row: TaskRow): TaskRow {
    const part = this.#part
    if (part === undefined) return row
    return entryOf(this.#rows, row, () => {
      const task = row.document()
      const shown = part(task)
      return shown === task ? row : new TaskRow(shown, row.list)
    })
  }

  /** Equal for equal agents, so that readers can detect changes. */
  #agent(agent: AgentState): AgentState {
    return entryOf(this.#agents, agent, () => seenAgent(agent, this.#may))
  }

  /** Without what it has in the roles of other teams. */
  #framework(framework: FrameworkState): FrameworkState {
    if ((framework.framework_info.roles ?? []).every((role) => this.#may('use_role', role)))
      return framework
    const seen = <T extends Pick<Resource, 'allocation_info'>>(all: readonly T[] = []) =>
      all.filter(({ allocation_info }) => this.#may('use_role', allocation_info?.role))
    const { allocated_resources: used, offered_resources: offered, offers } = framework
    return {
      ...framework,
      allocated_resources: seen(used),
      offered_resources: seen(offered),
      ...(offers && { offers: seen(offers) }),
    }
  }

  #seesTask(user: string | undefined, role: string | undefined): boolean {
    return this.#may('view_tasks', user) && this.#may('use_role', role)
  }

  /** An event may be older than the end of its task, whose id may have been reused since. */
  #seesId(framework: string, id: string): boolean {
    const { contents: whole } = this.#whole
    const present = whole.tasks.find(framework, id)
    if (present !== undefined) return this.#seesTask(present.user, present.role)
    let seen = this.#seenIds.get(this.contents)
    if (seen === undefined) {
      seen = new Map()
      for (const row of whole.tasks) {
        const key = `${row.framework}\n${row.id}`
        seen.set(key, seen.get(key) !== false && this.#seesTask(row.user, row.role))
      }
      this.#seenIds.set(this.contents, seen)
    }
    return seen.get(`${framework}\n${id}`) === true
  }

  #preemption<P extends Preemption>(preemption: P): P {
    const { framework_id, task_ids } = preemption
    const seen = task_ids.filter(({ value }) => this.#seesId(framework_id.value, value))
    return { ...preemption, task_ids: seen }
  }

  #shown(event: ClusterEvent): ClusterEvent {
    const shown = (body: { framework: FrameworkState }) => ({
      framework: this.#framework(body.framework),
    })
    switch (event.type) {
      case 'AGENT_ADDED':
        return { ...event, agent_added: { agent: this.#agent(event.agent_added.agent) } }
      case 'AGENT_UPDATED':
        return { ...event, agent_updated: { agent: this.#agent(event.agent_updated.agent) } }
      case 'FRAMEWORK_ADDED':
        return { ...event, framework_added: shown(event.framework_added) }
      case 'FRAMEWORK_UPDATED':
        return { ...event, framework_updated: shown(event.framework_updated) }
      case 'AGENT_REREGISTERED': {
        const agent_info = seenInfo(event.agent_reregistered.agent_info, this.#may)
        return { ...event, agent_reregistered: { ...event.agent_reregistered, agent_info } }
      }
      case 'PREEMPTION_STARTED':
        return { ...event, preemption_started: this.#preemption(event.preemption_started) }
      case 'PREEMPTION_ENDED':
        return { ...event, preemption_ended: this.#preemption(event.preemption_ended) }
      default:
        return event
    }
  }

  /** Events follow once the whole mirror has been updated. */
  #sees(event: ClusterEvent): boolean {
    const { frameworks, completedFrameworks } = this.#whole.contents
    switch (event.type) {
      case 'TASK_ADDED': {
        const { task } = event.task_added
        return this.#seesTask(task.user, allocatedRole(task))
      }
      case 'TASK_UPDATED': {
        const { framework_id, status } = event.task_updated
        return this.#seesId(framework_id.value, status.task_id.value)
      }
      case 'PREEMPTION_STARTED':
      case 'PREEMPTION_ENDED': {
        const preemption =
          event.type === 'PREEMPTION_STARTED' ? event.preemption_started : event.preemption_ended
        const { role, task_ids } = this.#preemption<Preemption>(preemption)
        return task_ids.length > 0 || this.#may('use_role', role)
      }
      case 'FRAMEWORK_ADDED':
        return seesFramework(this.#may, event.framework_added.framework.framework_info)
      case 'FRAMEWORK_UPDATED':
        return seesFramework(this.#may, event.framework_updated.framework.framework_info)
      case 'FRAMEWORK_REMOVED':
        return seesFramework(this.#may, event.framework_removed.framework_info)
      case 'FRAMEWORK_DISCONNECTED': {
        const id = event.framework_disconnected.framework_id.value
        const framework = frameworks.get(id) ?? completedFrameworks.get(id)
        return seesFramework(this.#may, framework?.framework_info)
      }
      default:
        return true
    }
  }
}
