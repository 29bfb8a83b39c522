/**
 * Operator calls to the leading master (`masterCall`) and to agents (`agentCall(id)`): Mesos v1's
 * operator API, and calls of Meseta's own such as KILL_TASK and the calls in operator-offers.ts.
 *
 * Every call is a request. A read is answered with `{type, <call in lower case>: {...}}`, a change
 * with an empty document, and a refusal with an `ErrorReply`. Lists come in pages on request
 * (paging.ts).
 */
import Type, { type Static, type TProperties } from 'typebox'
import { auditCalls } from '../access/audit.ts'
import { AclDocument, Policy } from '../access/teams.ts'
import { sessionCalls } from '../agent/sessions.ts'
import { accepted, answered } from '../schemas/calls.ts'
import { type AnyOf, member, validator } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { Bytes, Double, named, Uint64 } from '../schemas/schema.ts'
import { AgentInfo, DrainConfig, MasterInfo, VersionInfo } from '../v1/agent.ts'
import { ExecutorInfo, KillPolicy } from '../v1/command.ts'
import { FrameworkInfo } from '../v1/framework.ts'
import {
  DurationInfo,
  FrameworkId,
  frameworkIdProblem,
  idFieldsProblem,
  TaskId,
  TimeInfo,
} from '../v1/ids.ts'
import {
  AgentState,
  ContainerState,
  ExecutorState,
  FileInfo,
  Flag,
  FrameworkState,
  Metric,
  Role,
} from '../v1/state.ts'
import { Task } from '../v1/task.ts'
import { adminCalls } from './admin.ts'
import { containerCalls } from './containers.ts'
import { CompareDirectory } from './directories.ts'
import { healthCalls } from './health.ts'
import { PruneImages } from './images.ts'
import { offerCalls } from './offers.ts'
import { GetOperations, resourceCalls } from './resources.ts'
import { GetSandboxes } from './sandboxes.ts'
import { GetSummary } from './summary.ts'
import { teamCalls } from './teams.ts'
import { GetUsage } from './usage.ts'

export * from '../agent/sessions.ts'
export { isList } from '../schemas/paging.ts'
export * from './admin.ts'
export * from './containers.ts'
export * from './directories.ts'
export * from './health.ts'
export * from './images.ts'
export * from './offers.ts'
export * from './resources.ts'
export * from './sandboxes.ts'
export * from './summary.ts'
export * from './teams.ts'
export * from './usage.ts'

const tasks = Type.Array(Task)

/** A read. Its answer contains its type and `fields`. */
function read<const Name extends string, Answer extends TProperties>(
  name: Name,
  doc: string,
  answer: Answer,
) {
  return answered(name, doc, {}, answer)
}

// --- Calls to masters and agents ---

export const GetHealth = read('GET_HEALTH', 'Asks whether it is healthy.', {
  get_health: Type.Object({ healthy: Type.Boolean() }),
})

export const GetFlags = read('GET_FLAGS', 'Its settings.', {
  get_flags: Type.Object({ flags: Type.Optional(Type.Array(Flag)) }),
})

export const GetVersion = read('GET_VERSION', 'Its version.', {
  get_version: Type.Object({ version_info: VersionInfo }),
})

/** Unlike in Mesos, the payload is optional. */
export const GetMetrics = list(
  'GET_METRICS',
  'All metrics by name.',
  { get_metrics: Type.Object({ metrics: Type.Array(Metric) }) },
  { get_metrics: Type.Optional(Type.Object({ timeout: Type.Optional(DurationInfo) })) },
)

// --- Documents of the master's state ---

const masterTasks = Type.Object({
  /** Includes ended tasks until they are acknowledged. */
  tasks,
  unreachable_tasks: tasks,
  completed_tasks: tasks,
})
/** The tasks of the cluster. */
export interface MasterTasks extends Static<typeof masterTasks> {}
export const MasterTasks = named<MasterTasks>('Master.GetTasks', masterTasks)

const masterAgents = Type.Object({
  agents: Type.Array(AgentState),
  /** Known from the registry, but not registered again yet. */
  recovered_agents: Type.Array(AgentInfo),
})
export interface MasterAgents extends Static<typeof masterAgents> {}
export const MasterAgents = named<MasterAgents>('Master.GetAgents', masterAgents)

const masterFrameworks = Type.Object({
  frameworks: Type.Array(FrameworkState),
  completed_frameworks: Type.Array(FrameworkState),
})
export interface MasterFrameworks extends Static<typeof masterFrameworks> {}
export const MasterFrameworks = named<MasterFrameworks>('Master.GetFrameworks', masterFrameworks)

const masterExecutors = Type.Object({ executors: Type.Array(ExecutorState) })
export interface MasterExecutors extends Static<typeof masterExecutors> {}
export const MasterExecutors = named<MasterExecutors>('Master.GetExecutors', masterExecutors)

const masterState = Type.Object({
  get_tasks: MasterTasks,
  get_executors: MasterExecutors,
  get_frameworks: MasterFrameworks,
  get_agents: MasterAgents,
})
export interface MasterState extends Static<typeof masterState> {}
export const MasterState = named<MasterState>('Master.GetState', masterState)

// --- The master's calls ---

export const GetState = list(
  'GET_STATE',
  'Agents, frameworks, executors and tasks in one answer.',
  {
    get_state: MasterState,
    /** Meseta only: the last event (events.ts) that the state includes, the same on every page. */
    last_event: Type.Object({ epoch: Uint64, sequence: Uint64 }),
  },
)

export const GetAgents = list(
  'GET_AGENTS',
  'The agents and their resources.',
  { get_agents: MasterAgents },
  {
    /** Meseta only: just the agents with this host name, or whose ids begin with it. */
    named: Type.Optional(Type.String()),
    /** Meseta only: just the agents with reservations, and so all that have volumes. */
    reserved: Type.Optional(Type.Boolean()),
    /** Meseta only: just the id, host name and version of each agent, and whether it is active. */
    brief: Type.Optional(Type.Boolean()),
  },
)

export const GetFrameworks = list('GET_FRAMEWORKS', 'All frameworks, including ended ones.', {
  get_frameworks: MasterFrameworks,
})

export const GetExecutors = list('GET_EXECUTORS', 'Executors other than those of plain commands.', {
  get_executors: MasterExecutors,
})

export const GetTasks = list(
  'GET_TASKS',
  'The tasks: active, unreachable and completed.',
  { get_tasks: MasterTasks },
  {
    /** Meseta only: just the tasks whose ids begin with this. */
    id_prefix: Type.Optional(Type.String()),
    /** Meseta only: just the tasks on the agent with this id. */
    on_agent: Type.Optional(Type.String()),
    /** Meseta only: just the name, ids and state of each task, and the states, times and labels of its statuses. */
    brief: Type.Optional(Type.Boolean()),
  },
)

export const GetRoles = list('GET_ROLES', 'Roles, their weights, frameworks and resources.', {
  get_roles: Type.Object({ roles: Type.Optional(Type.Array(Role)) }),
})

export const GetMaster = read('GET_MASTER', 'The leading master, and when it was elected.', {
  get_master: Type.Object({
    master_info: Type.Optional(MasterInfo),
    /** Seconds since the Unix epoch. */
    start_time: Type.Optional(Double),
    elected_time: Type.Optional(Double),
    /** Meseta only: increases with every change of leadership. */
    epoch: Type.Optional(Type.Integer()),
    /** Meseta only: names of all masters' nodes. */
    masters: Type.Optional(Type.Array(Type.String())),
  }),
})

/** Meseta only: schedulers of services and gateways apply the same rules as the masters. */
export const GetAcls = read('GET_ACLS', 'The ACL document of the leading master.', {
  get_acls: Type.Object({
    acls: AclDocument,
    policy: Policy,
  }),
})

export const Teardown = member(
  'TEARDOWN',
  'Ends a framework and kills its tasks.',
  { teardown: Type.Object({ framework_id: FrameworkId }) },
  accepted,
)

/** Meseta only: in Mesos only a framework kills its tasks. */
export const KillTask = member(
  'KILL_TASK',
  'Kills a task as if its framework had done so.',
  {
    kill_task: Type.Object({
      /** Optional if only one framework has a task with this id. */
      framework_id: Type.Optional(FrameworkId),
      task_id: TaskId,
      kill_policy: Type.Optional(KillPolicy),
    }),
  },
  accepted,
)

export const masterCalls = [
  GetHealth,
  GetFlags,
  GetVersion,
  GetMetrics,
  GetState,
  GetSummary,
  GetAgents,
  GetFrameworks,
  GetExecutors,
  GetTasks,
  GetRoles,
  ...offerCalls,
  GetMaster,
  GetAcls,
  Teardown,
  KillTask,
  GetOperations,
  ...resourceCalls,
  ...adminCalls,
  ...teamCalls,
  ...healthCalls,
  GetUsage,
  ...auditCalls,
] as const

/** Any call to a master; `type` tells which. */
export type MasterCall = AnyOf<typeof masterCalls>

/** Validates a decoded value of either format as a call to a master. */
export const validateMasterCall = validator(masterCalls, {
  noun: 'call',
  refusesDryRuns: true,
  unsupported: [
    'GET_LOGGING_LEVEL',
    'SET_LOGGING_LEVEL',
    'LIST_FILES',
    'READ_FILE',
    'SUBSCRIBE',
    'SET_QUOTA',
    'REMOVE_QUOTA',
  ],
  rule(call) {
    if (call.type === 'TEARDOWN') {
      const problem = frameworkIdProblem(call.teardown.framework_id.value)
      return problem && `teardown.framework_id.value: ${problem}`
    }
    return call.type === 'KILL_TASK' ? idFieldsProblem('kill_task', call.kill_task) : undefined
  },
})

// --- Documents of an agent's state ---

const agentTasks = Type.Object({
  /** Not delivered yet: waiting for authorization, or for its executor. */
  pending_tasks: tasks,
  queued_tasks: tasks,
  launched_tasks: tasks,
  /** Ended, but not acknowledged yet. */
  terminated_tasks: tasks,
  completed_tasks: tasks,
})
/** The tasks of one agent. */
export interface AgentTasks extends Static<typeof agentTasks> {}
export const AgentTasks = named<AgentTasks>('Agent.GetTasks', agentTasks)

const executorInfos = Type.Array(Type.Object({ executor_info: ExecutorInfo }))
const agentExecutors = Type.Object({ executors: executorInfos, completed_executors: executorInfos })
export interface AgentExecutors extends Static<typeof agentExecutors> {}
export const AgentExecutors = named<AgentExecutors>('Agent.GetExecutors', agentExecutors)

const frameworkInfos = Type.Array(Type.Object({ framework_info: FrameworkInfo }))
const agentFrameworks = Type.Object({
  frameworks: frameworkInfos,
  completed_frameworks: frameworkInfos,
})
export interface AgentFrameworks extends Static<typeof agentFrameworks> {}
export const AgentFrameworks = named<AgentFrameworks>('Agent.GetFrameworks', agentFrameworks)

// --- An agent's calls ---

export const GetAgentState = list('GET_STATE', 'Frameworks, executors and tasks of the agent.', {
  get_state: Type.Object({
    get_tasks: AgentTasks,
    get_executors: AgentExecutors,
    get_frameworks: AgentFrameworks,
  }),
})

export const GetAgent = answered(
  'GET_AGENT',
  "The agent's description of itself.",
  { with_network_mounts: Type.Optional(Type.Boolean()) },
  {
    get_agent: Type.Object({
      agent_info: Type.Optional(AgentInfo),
      drain_config: Type.Optional(DrainConfig),
      estimated_drain_start_time: Type.Optional(TimeInfo),
      /** Meseta only, with `with_network_mounts`: where its host has mounted network file systems. */
      network_mounts: Type.Optional(Type.Array(Type.String())),
    }),
  },
)

export const GetAgentTasks = list('GET_TASKS', 'The tasks of the agent.', {
  get_tasks: AgentTasks,
})

export const GetAgentExecutors = list('GET_EXECUTORS', 'The executors of the agent.', {
  get_executors: AgentExecutors,
})

export const GetAgentFrameworks = list('GET_FRAMEWORKS', 'The frameworks on the agent.', {
  get_frameworks: AgentFrameworks,
})

export const GetContainers = list(
  'GET_CONTAINERS',
  'The containers of the agent and their resource usage.',
  { get_containers: Type.Object({ containers: Type.Array(ContainerState) }) },
  {
    get_containers: Type.Optional(
      Type.Object({
        show_nested: Type.Optional(Type.Boolean()),
        show_standalone: Type.Optional(Type.Boolean()),
      }),
    ),
  },
)

export const ListFiles = list(
  'LIST_FILES',
  'The files of a directory of a sandbox: /frameworks/FRAMEWORK/executors/EXECUTOR/runs/latest, or below it. ' +
    'A command task is its own executor. Each answer has the paths for further calls and for READ_FILE.',
  { list_files: Type.Object({ file_infos: Type.Optional(Type.Array(FileInfo)) }) },
  { list_files: Type.Object({ path: Type.String() }) },
)

/** Maximum number of bytes in an answer to READ_FILE. */
export const readFileBytesMax = 65_536

export const ReadFile = answered(
  'READ_FILE',
  `Bytes of a file of a sandbox, at most ${readFileBytesMax} at a time.`,
  {
    read_file: Type.Object({
      path: Type.String(),
      offset: Uint64,
      length: Type.Optional(Uint64),
    }),
  },
  {
    /** `size` is the file's size. `data` is empty for an offset beyond its end. */
    read_file: Type.Object({ size: Uint64, data: Bytes }),
  },
)

/** Maximum number of bytes in an answer to FOLLOW_FILE, and its maximum waiting time. */
export const followFileBytesMax = 1_000_000
export const followFileWaitMsMax = 30_000

/** Meseta only: reads whole files, and output as it is written. */
export const FollowFile = answered(
  'FOLLOW_FILE',
  `Bytes of a file of a sandbox, at most ${followFileBytesMax} at a time. At the end of the file, the answer comes when more ` +
    'was written, when the task has ended, or after `wait_ms`. Ask for several parts at once to read a large file fast.',
  {
    follow_file: Type.Object({
      path: Type.String(),
      offset: Uint64,
      length: Type.Optional(Uint64),
      /** Maximum waiting time; default 0. */
      wait_ms: Type.Optional(Type.Integer({ minimum: 0, maximum: followFileWaitMsMax })),
      /** The task whose end is the end of the file; default: its executor. */
      task_id: Type.Optional(TaskId),
      /**
       * Instead of an offset, for `stdout` and `stderr`: output since this time, in seconds since
       * the Unix epoch.
       */
      since: Type.Optional(Double),
      /**
       * For `stdout` and `stderr`: offsets and the size count all that the task has written, also
       * before a rotation. If the requested bytes are gone, the answer has a later offset.
       */
      across_rotations: Type.Optional(Type.Boolean()),
    }),
  },
  {
    follow_file: Type.Object({
      /** Size of the whole file. */
      size: Uint64,
      /** Offset of `data`. */
      offset: Uint64,
      data: Bytes,
      /** Everything has been read, and the task has ended. */
      ended: Type.Boolean(),
      /** With `across_rotations`, once the file was rotated: the first offset that is still kept. */
      first: Type.Optional(Uint64),
    }),
  },
)

export const agentCalls = [
  GetHealth,
  GetFlags,
  GetVersion,
  GetMetrics,
  GetAgentState,
  GetAgent,
  GetAgentTasks,
  GetAgentExecutors,
  GetAgentFrameworks,
  GetContainers,
  GetOperations,
  ListFiles,
  ReadFile,
  FollowFile,
  ...sessionCalls,
  ...containerCalls,
  PruneImages,
  CompareDirectory,
  GetSandboxes,
] as const

/** Any call to an agent; `type` tells which. */
export type AgentCall = AnyOf<typeof agentCalls>

/** Validates a decoded value of either format as a call to an agent. */
export const validateAgentCall = validator(agentCalls, {
  noun: 'call',
  refusesDryRuns: true,
  unsupported: [
    'GET_LOGGING_LEVEL',
    'SET_LOGGING_LEVEL',
    'GET_RESOURCE_PROVIDERS',
    'LAUNCH_NESTED_CONTAINER_SESSION',
    'ATTACH_CONTAINER_INPUT',
    'ATTACH_CONTAINER_OUTPUT',
    'ADD_RESOURCE_PROVIDER_CONFIG',
    'UPDATE_RESOURCE_PROVIDER_CONFIG',
    'REMOVE_RESOURCE_PROVIDER_CONFIG',
    'MARK_RESOURCE_PROVIDER_GONE',
  ],
})
