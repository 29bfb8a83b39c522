/**
 * The mirror as seen by one login, without the entries that the `view_...` rules of the ACLs hide
 * in the master's lists.
 */
import type { ClusterEvent } from '../../../protocol/events.ts'
import type {
  AgentState,
  ExecutorState,
  FrameworkState,
  Resource,
} from '../../../protocol/v1/index.ts'
import {
  allocatedRole,
  type May,
  seenAgent,
  seenInfo,
  seesFramework,
} from '../../../src/security/acl/index.ts'
import { Contents } from './contents.ts'
import { Mirror } from './index.ts'

export class FilteredMirror extends Mirror {
  readonly #whole: Mirror
  readonly #may: May
  readonly #agents = new WeakMap<AgentState, AgentState>()
  #filtered: { readonly whole: Contents; readonly version: number; readonly contents: Contents }

  constructor(whole: Mirror, may: May) {
    super()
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
    return this.#sees(event) ? this.#shown(event) : undefined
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
        contents.executors.push(executor)
    for (const row of whole.tasks) if (this.#seesTask(row.user, row.role)) contents.tasks.put(row)
    return contents
  }

  /** Equal for equal agents, so that readers can detect changes. */
  #agent(agent: AgentState): AgentState {
    const known = this.#agents.get(agent) ?? seenAgent(agent, this.#may)
    this.#agents.set(agent, known)
    return known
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

  #shown(event: ClusterEvent): ClusterEvent {
    switch (event.type) {
      case 'AGENT_ADDED':
        return { ...event, agent_added: { agent: this.#agent(event.agent_added.agent) } }
      case 'AGENT_UPDATED':
        return { ...event, agent_updated: { agent: this.#agent(event.agent_updated.agent) } }
      case 'FRAMEWORK_ADDED':
        return {
          ...event,
          framework_added: { framework: this.#framework(event.framework_added.framework) },
        }
      case 'FRAMEWORK_UPDATED':
        return {
          ...event,
          framework_updated: { framework: this.#framework(event.framework_updated.framework) },
        }
      default:
        return event
    }
  }

  /** Events follow once the whole mirror has been updated. */
  #sees(event: ClusterEvent): boolean {
    const { frameworks, completedFrameworks, tasks } = this.#whole.contents
    switch (event.type) {
      case 'TASK_ADDED': {
        const { task } = event.task_added
        return this.#seesTask(task.user, allocatedRole(task))
      }
      case 'TASK_UPDATED': {
        const { framework_id, status } = event.task_updated
        const row = tasks.find(framework_id.value, status.task_id.value)
        return row !== undefined && this.#seesTask(row.user, row.role)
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
