/**
 * The contents of the mirror: read from the master page by page, then updated by events of the
 * cluster.
 */
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { MasterState } from '../../../protocol/operator/index.ts'
import type {
  AgentInfo,
  AgentState,
  ExecutorState,
  FrameworkState,
} from '../../../protocol/v1/index.ts'
import { type TaskList, TaskRow, TaskTable } from './tasks.ts'

export class Contents {
  readonly agents = new Map<string, AgentState>()
  /** Agents from the master's registry that have not registered again yet. */
  readonly recoveredAgents: AgentInfo[] = []
  /** Without their offers. */
  readonly frameworks = new Map<string, FrameworkState>()
  readonly completedFrameworks = new Map<string, FrameworkState>()
  /** Without the executors of plain commands. */
  readonly executors: ExecutorState[] = []
  readonly tasks = new TaskTable()
  /** Number of entries that differ from the previous contents. */
  #changes = 0

  /** Adds a page of GET_STATE. Entries equal to those in `known` are shared. */
  add(page: MasterState, known: Contents): void {
    const { get_agents, get_frameworks, get_executors, get_tasks } = page
    for (const agent of get_agents.agents) {
      const id = agent.agent_info.id?.value ?? ''
      this.agents.set(id, this.#same(agent, known.agents.get(id)))
    }
    this.#append(this.recoveredAgents, get_agents.recovered_agents, known.recoveredAgents)
    for (const framework of get_frameworks.frameworks) {
      const id = idOf(framework)
      this.frameworks.set(id, this.#same(framework, known.frameworks.get(id)))
    }
    for (const framework of get_frameworks.completed_frameworks) {
      const id = idOf(framework)
      this.completedFrameworks.set(id, this.#same(framework, known.completedFrameworks.get(id)))
    }
    this.#append(this.executors, get_executors.executors, known.executors)
    const lists: Array<[TaskList, typeof get_tasks.tasks]> = [
      ['active', get_tasks.tasks],
      ['unreachable', get_tasks.unreachable_tasks],
      ['completed', get_tasks.completed_tasks],
    ]
    for (const [list, tasks] of lists) {
      for (const task of tasks) {
        const row = new TaskRow(task, list)
        const same = known.tasks.findSame(row)
        if (same === undefined) this.#changes++
        this.tasks.put(same ?? row)
      }
    }
  }

  /** Whether the contents equal `known`. */
  isAll(known: Contents): boolean {
    const sizes = ({ agents, frameworks, completedFrameworks, tasks, ...lists }: Contents) =>
      [agents.size, frameworks.size, completedFrameworks.size, tasks.size].concat(
        lists.recoveredAgents.length,
        lists.executors.length,
      )
    return this.#changes === 0 && String(sizes(this)) === String(sizes(known))
  }

  /** Applies an event. A late event does not replace newer data. */
  apply(event: ClusterEvent): void {
    switch (event.type) {
      case 'TASK_ADDED': {
        const row = new TaskRow(event.task_added.task, 'active')
        const known = this.tasks.find(row.framework, row.id)
        if (known !== undefined && !isBack(known, row, event.timestamp)) {
          if (known.begun >= row.begun && known.updated >= row.updated) return
          this.tasks.complete(known)
        }
        this.tasks.put(row)
        return
      }
      case 'TASK_UPDATED': {
        const { framework_id, status, state } = event.task_updated
        const known = this.tasks.find(framework_id.value, status.task_id.value)
        if (known === undefined || known.updated >= (status.timestamp ?? 0)) return
        this.tasks.put(known.after(status, state))
        return
      }
      case 'AGENT_ADDED': {
        const { agent } = event.agent_added
        const id = agent.agent_info.id?.value ?? ''
        this.agents.set(id, agent)
        const recovered = this.recoveredAgents.findIndex((each) => each.id?.value === id)
        if (recovered !== -1) this.recoveredAgents.splice(recovered, 1)
        return
      }
      case 'AGENT_UPDATED': {
        const { agent } = event.agent_updated
        const id = agent.agent_info.id?.value ?? ''
        if (this.agents.has(id)) this.agents.set(id, agent)
        return
      }
      case 'AGENT_REREGISTERED': {
        const { agent_info } = event.agent_reregistered
        const id = agent_info.id?.value ?? ''
        const active = this.agents.get(id)?.deactivated !== true
        this.#changeAgent(id, { agent_info, active })
        return
      }
      case 'AGENT_REMOVED':
        this.agents.delete(event.agent_removed.agent_id.value)
        return
      case 'AGENT_GONE':
        this.agents.delete(event.agent_gone.agent_id.value)
        return
      case 'AGENT_UNREACHABLE':
        this.agents.delete(event.agent_unreachable.agent_id.value)
        return
      case 'AGENT_DISCONNECTED':
        this.#changeAgent(event.agent_disconnected.agent_id.value, { active: false })
        return
      case 'AGENT_DRAINING': {
        const { agent_id, drain_info } = event.agent_draining
        this.#changeAgent(agent_id.value, { active: false, deactivated: true, drain_info })
        return
      }
      case 'FRAMEWORK_ADDED':
        this.completedFrameworks.delete(idOf(event.framework_added.framework))
        this.#changeFramework(event.framework_added.framework)
        return
      case 'FRAMEWORK_UPDATED':
        this.#changeFramework(event.framework_updated.framework)
        return
      case 'FRAMEWORK_DISCONNECTED': {
        const known = this.frameworks.get(event.framework_disconnected.framework_id.value)
        if (known !== undefined)
          this.#changeFramework({ ...known, active: false, connected: false })
        return
      }
      case 'FRAMEWORK_REMOVED': {
        const { framework_info } = event.framework_removed
        const id = framework_info.id?.value ?? ''
        const known = this.frameworks.get(id)
        if (known === undefined) return
        this.frameworks.delete(id)
        const { allocated_resources: _, offered_resources: __, ...framework } = known
        const ended = { ...framework, framework_info, active: false, connected: false }
        this.completedFrameworks.set(id, ended)
        for (const row of [...this.tasks]) {
          if (row.framework === id && row.list !== 'completed') this.tasks.complete(row)
        }
        return
      }
    }
  }

  /** Returns the known document if it is equal, so that readers can detect changes by identity. */
  #same<T extends object>(document: T, known: T | undefined): T {
    if (known !== undefined && JSON.stringify(known) === JSON.stringify(document)) return known
    this.#changes++
    return document
  }

  #append<T extends object>(list: T[], items: readonly T[], known: readonly T[]): void {
    for (const item of items) list.push(this.#same(item, known[list.length]))
  }

  #changeAgent(id: string, change: Partial<AgentState>): void {
    const known = this.agents.get(id)
    if (known !== undefined) this.agents.set(id, { ...known, ...change })
  }

  /** Events about frameworks do not include resources. */
  #changeFramework(framework: FrameworkState): void {
    this.frameworks.set(idOf(framework), { ...this.frameworks.get(idOf(framework)), ...framework })
  }
}

/**
 * Whether a task that was missing has returned with its agent. The agent's statuses are older than
 * the loss, but the event is newer.
 */
function isBack(known: TaskRow, task: TaskRow, timestamp = 0): boolean {
  const wasMissing = known.list === 'unreachable' || known.state === 'TASK_LOST'
  return wasMissing && known.updated < timestamp && known.updated >= task.begun
}

function idOf({ framework_info }: FrameworkState): string {
  return framework_info.id?.value ?? ''
}
