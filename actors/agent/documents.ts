/** The documents about tasks for masters and operators. */

import type { RegisterAgent, ReregisterAgent } from '../../protocol/agent/index.ts'
import type { AgentTasks } from '../../protocol/operator/index.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { abridged, sizeLimits, sizeOf } from '../../protocol/sizes.ts'
import type { AgentCapabilityType } from '../../protocol/v1/agent.ts'
import type { Operation } from '../../protocol/v1/offer.ts'
import type { TaskState, TaskStatus } from '../../protocol/v1/status.ts'
import type { Task, TaskInfo } from '../../protocol/v1/task.ts'
import { defined } from '../../src/base/defined.ts'
import { version } from '../../src/version.ts'
import type { HostSupport } from '../containers/index.ts'
import { isLive, type TaskPhase } from './phases.ts'
import { reportedResources } from './resources/ledger.ts'
import type { AgentState, AgentTask } from './state.ts'

interface Parts {
  readonly framework: string
  /** The framework's user, for commands that name none. */
  readonly owner?: string
  readonly executor: string | undefined
  readonly state: TaskState
  readonly statuses: readonly TaskStatus[]
  readonly forwarded?: TaskStatus | undefined
}

/**
 * The document of a task: its launch without the fields that only executors need, plus its states.
 */
function taskDocument(info: TaskInfo, parts: Parts): Task {
  const { name, task_id, agent_id, resources, labels, discovery, container, limits } = info
  const { health_check, kill_policy } = info
  const { framework, owner, executor, state, statuses, forwarded } = parts
  const user = info.command?.user || info.executor?.command?.user || owner
  return defined({
    name,
    task_id,
    agent_id,
    framework_id: { value: framework },
    executor_id: executor === undefined ? undefined : { value: executor },
    state,
    statuses: [...statuses],
    resources,
    labels,
    discovery,
    container,
    limits,
    health_check,
    kill_policy,
    user,
    status_update_state: forwarded?.state,
    status_update_uuid: forwarded?.uuid,
  })
}

function documentOf({ info, executor, state, statuses, forwarded }: AgentTask): Task {
  return taskDocument(info, {
    framework: executor.framework.id,
    owner: executor.framework.info.user,
    executor: executor.command ? undefined : executor.info.executor_id.value,
    state,
    statuses,
    forwarded,
  })
}

/** Capabilities of the agent, including feedback for operations. */
const capabilities: readonly AgentCapabilityType[] = [
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'RESERVATION_REFINEMENT',
  'RESIZE_VOLUME',
  'AGENT_OPERATION_FEEDBACK',
  'AGENT_DRAINING',
]

/** One controller is enough. The agent declares each as a feature, and refuses a limit that it lacks. */
function canLimit({ missing }: HostSupport): boolean {
  return [missing.cpus, missing.mem, missing.pids].includes(undefined)
}

/** The registration of an agent that the master has not admitted yet. */
export function firstRegistration({
  info,
  ledger,
  options: { former_hostnames = [] },
  support,
}: AgentState): Payload<typeof RegisterAgent> {
  return {
    agent_info: info,
    version,
    capabilities: canLimit(support) ? [...capabilities, 'TASK_RESOURCE_LIMITS'] : [...capabilities],
    ...(info.id === undefined && former_hostnames.length > 0 && { former_hostnames }),
    total_resources: reportedResources(ledger),
    resource_version: ledger.version,
  }
}

/** The registration of a returning agent. */
export function reregistration(state: AgentState): Payload<typeof ReregisterAgent> {
  const frameworks = [...state.frameworks.values()].filter(({ terminating }) => !terminating)
  const work = {
    tasks: frameworks.flatMap(({ tasks }) => [...tasks.values()].map(documentOf)),
    executors: frameworks.flatMap(({ id, executors }) =>
      [...executors.values()]
        .filter((executor) => !executor.command && isLive(executor))
        .map(({ info }) => ({ framework_id: { value: id }, executor_info: info })),
    ),
    frameworks: frameworks.map(({ info }) => info),
  }
  const rest = {
    ...firstRegistration(state),
    disk_age: state.diskAge,
    operations: operationDocuments(state),
  }
  return { ...rest, ...fitting(work, sizeLimits.message - sizeOf(rest)) }
}

/** The master's books depend on these fields, and on every entry of the report. */
const essential = ['resources', 'role', 'roles', 'principal', 'capabilities']

/** Shortens descriptions and statuses if the report would not fit into one message. */
function fitting<Lists extends Record<string, readonly object[]>>(lists: Lists, bytesMax: number) {
  if (sizeOf(lists) <= bytesMax) return lists
  const share = bytesMax / Object.values(lists).flat().length
  const fits = (entry: object) => sizeOf(entry) <= share
  const short = (entry: object) => (fits(entry) ? entry : abridged(entry, fits, essential))
  const shortened = Object.entries(lists).map(([name, list]) => [name, list.map(short)])
  return Object.fromEntries(shortened) as Lists
}

/** Operations whose outcome is not acknowledged. */
export function operationDocuments({ ledger }: AgentState): Operation[] {
  return [...ledger.operations.values()].map(({ document }) => document)
}

export function agentTasks(state: AgentState): AgentTasks {
  const all = [...state.frameworks.values()].flatMap(({ tasks }) => [...tasks.values()])
  const inPhase = (phase: TaskPhase) => all.filter((task) => task.phase === phase).map(documentOf)
  return {
    pending_tasks: inPhase('pending'),
    queued_tasks: inPhase('queued'),
    launched_tasks: inPhase('launched'),
    terminated_tasks: inPhase('terminated'),
    completed_tasks: [...state.completedTasks.values()].map((each) =>
      taskDocument(each.info, each),
    ),
  }
}

/** The state for operators, as in GET_STATE. */
export function agentStateDocument(state: AgentState) {
  const frameworks = [...state.frameworks.values()]
  return {
    get_tasks: agentTasks(state),
    get_executors: {
      executors: frameworks.flatMap(({ id, executors }) =>
        [...executors.values()].map(({ info }) => ({
          executor_info: { ...info, framework_id: { value: id } },
        })),
      ),
      completed_executors: [],
    },
    get_frameworks: {
      frameworks: frameworks.map(({ info }) => ({ framework_info: info })),
      completed_frameworks: [...state.completedFrameworks.values()].map((info) => ({
        framework_info: info,
      })),
    },
  }
}
