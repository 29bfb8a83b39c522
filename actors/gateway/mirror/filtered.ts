/**
 * The mirror as seen by one login, without the entries that the `view_...` rules of the ACLs hide
 * in the master's lists.
 */
import type { ClusterEvent } from '../../../protocol/events.ts'
import type { AgentState, ExecutorState, FrameworkState } from '../../../protocol/v1/index.ts'
import { type May, seenAgent, seenInfo } from '../../../src/security/acl/index.ts'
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
      if (this.#sees(event)) listener(this.#shown(event))
    }, missed)
  }

  override outdated(): void {
    this.#whole.outdated()
  }

  #filter(whole: Contents): Contents {
    const contents = new Contents()
    const sees = ({ framework_info }: FrameworkState) =>
      this.#may('view_frameworks', framework_info.user)
    for (const [id, agent] of whole.agents) contents.agents.set(id, this.#agent(agent))
    for (const info of whole.recoveredAgents)
      contents.recoveredAgents.push(seenInfo(info, this.#may))
    for (const name of ['frameworks', 'completedFrameworks'] as const) {
      for (const [id, framework] of whole[name])
        if (sees(framework)) contents[name].set(id, framework)
    }
    const userOf = ({ executor_info: { command, framework_id } }: ExecutorState) =>
      command?.user || whole.frameworks.get(framework_id?.value ?? '')?.framework_info.user
    for (const executor of whole.executors)
      if (this.#may('view_executors', userOf(executor))) contents.executors.push(executor)
    for (const row of whole.tasks) if (this.#may('view_tasks', row.user)) contents.tasks.put(row)
    return contents
  }

  /** Equal for equal agents, so that readers can detect changes. */
  #agent(agent: AgentState): AgentState {
    const known = this.#agents.get(agent) ?? seenAgent(agent, this.#may)
    this.#agents.set(agent, known)
    return known
  }

  #shown(event: ClusterEvent): ClusterEvent {
    switch (event.type) {
      case 'AGENT_ADDED':
        return { ...event, agent_added: { agent: this.#agent(event.agent_added.agent) } }
      case 'AGENT_UPDATED':
        return { ...event, agent_updated: { agent: this.#agent(event.agent_updated.agent) } }
      default:
        return event
    }
  }

  /** Events follow once the whole mirror has been updated. */
  #sees(event: ClusterEvent): boolean {
    const { frameworks, completedFrameworks, tasks } = this.#whole.contents
    const seesFramework = (user: string | undefined) => this.#may('view_frameworks', user)
    switch (event.type) {
      case 'TASK_ADDED':
        return this.#may('view_tasks', event.task_added.task.user)
      case 'TASK_UPDATED': {
        const { framework_id, status } = event.task_updated
        const row = tasks.find(framework_id.value, status.task_id.value)
        return row !== undefined && this.#may('view_tasks', row.user)
      }
      case 'FRAMEWORK_ADDED':
        return seesFramework(event.framework_added.framework.framework_info.user)
      case 'FRAMEWORK_UPDATED':
        return seesFramework(event.framework_updated.framework.framework_info.user)
      case 'FRAMEWORK_REMOVED':
        return seesFramework(event.framework_removed.framework_info.user)
      case 'FRAMEWORK_DISCONNECTED': {
        const id = event.framework_disconnected.framework_id.value
        const framework = frameworks.get(id) ?? completedFrameworks.get(id)
        return seesFramework(framework?.framework_info.user)
      }
      default:
        return true
    }
  }
}
