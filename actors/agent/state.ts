/**
 * The state of an agent. Rebuilt from checkpoints after each start, because nothing here is trusted
 * after a crash. Only `books.ts` changes frameworks, executors and tasks.
 */

import type { ExitedExecutor } from '../../protocol/agent/index.ts'
import type { Leader } from '../../protocol/master/leader.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { AgentInfo, DrainConfig } from '../../protocol/v1/agent.ts'
import type { ExecutorInfo } from '../../protocol/v1/command.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import type { TaskState, TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { FairMap } from '../../src/base/fair.ts'
import { resources } from '../../src/resources/index.ts'
import type { Context, Pid } from '../../src/runtime/index.ts'
import type { Access } from '../../src/security/acl/index.ts'
import type { HostSupport, TeamSettings } from '../containers/index.ts'
import { type Counts, zeroCounts } from './counts.ts'
import { GarbageQueue } from './disk/garbage.ts'
import { type Meter, newMeter } from './meter/state.ts'
import type { LaunchedContainers } from './operator/launched/state.ts'
import type { OutputTimes } from './operator/output-times.ts'
import type { AgentOptions } from './options.ts'
import type { ExecutorPhase, TaskPhase } from './phases.ts'
import { type Ledger, newLedger } from './resources/ledger.ts'
import type { AgentArgs } from './start/args.ts'

/**
 * Maximum number kept for operators; the oldest are dropped (command tasks have their own
 * executors).
 */
const completedTasksMax = 1000
const completedFrameworksMax = 50
/** Maximum number of tasks on one agent; further ones are dropped. */
export const tasksMax = 50_000

export interface AgentTask {
  readonly info: TaskInfo
  readonly executor: Executor
  /** Ids of its whole group, in order; absent for a single task. */
  readonly group: readonly string[] | undefined
  phase: TaskPhase
  /**
   * The launch of its executor with which it was sent (`Executor.launches`); absent if that was
   * before the restart.
   */
  launch: number | undefined
  /** The latest state; may be ahead of what the scheduler was told. */
  state: TaskState
  /** The latest status of each series of equal states. */
  readonly statuses: TaskStatus[]
  /** Uuids, in hex, of all applied statuses: a repeated one changes nothing. */
  readonly applied: Set<string>
  /** The last status sent to the master. */
  forwarded: TaskStatus | undefined
  /** The role for which the master has preempted it. */
  preemptedFor?: string
}

export interface Executor {
  readonly framework: Framework
  readonly info: ExecutorInfo
  readonly container: string
  /** Created for a single command task. */
  readonly command: boolean
  /** As they were at its launch. */
  readonly teams?: TeamSettings | undefined
  /** The brokers for its programs, once its actor has started. */
  natsUrl?: string
  phase: ExecutorPhase
  /** Its actor, while it lives. */
  pid: Pid | undefined
  /** Whether it was ever given a task. */
  used: boolean
  /** Number of LAUNCH and LAUNCH_GROUP events sent since the agent started. */
  launches: number
  /** It must return its revocable resources. */
  preempted: boolean
  /** Why the agent ends it, if it fills the disk. */
  eviction?: string
  /** When the master has it killed with SIGKILL, on the monotonic clock. */
  forceMs?: number
  /** Tasks that are not completed, in the order of their arrival. */
  readonly tasks: Map<string, AgentTask>
}

export interface Framework {
  readonly id: string
  info: FrameworkInfo
  /** Its end was ordered, and nobody waits for statuses. */
  terminating: boolean
  readonly executors: Map<string, Executor>
  readonly tasks: Map<string, AgentTask>
}

/** The record of an ended task for operators. */
export interface CompletedTask {
  readonly framework: string
  readonly info: TaskInfo
  readonly executor: string
  readonly state: TaskState
  readonly statuses: readonly TaskStatus[]
}

export type AgentPhase = 'RECOVERING' | 'DISCONNECTED' | 'RUNNING' | 'TERMINATING'

export interface AgentState extends AgentArgs {
  /** Its address changes here, in `support` and in `info` (master/address.ts). */
  options: AgentOptions
  /** Those that the statuses of its tasks may still have. */
  formerAddresses: string[]
  support: HostSupport
  /** Both are owned by access/policy.ts. */
  access: Access
  hasPolicy: boolean
  /** Ends the sessions that the rules no longer allow, and all sessions of a revoked login. */
  reviewSessions: (revoked: string | undefined, cx: Context) => void
  readonly startedMs: number
  /** The state of the machine, for handlers. */
  phase: AgentPhase
  /** Includes its id once it has one. */
  info: AgentInfo
  /** The age on disk (disk-age.ts). */
  diskAge: number
  /**
   * When the age was last raised since the start, and the number of changes of its store at that
   * time.
   */
  aged: { readonly changes: number; readonly atMs: number } | undefined
  leader: Leader | undefined
  /** Highest known epoch. */
  epoch: number
  pingTimeoutMs: number
  /**
   * The node is stopping: the tasks end first if they must, their ends are reported, then the agent accepts nothing more.
   */
  stop: 'ENDING' | 'REPORTING' | 'CLOSING' | undefined
  /** Increases with each attempt to register. Answers to earlier ones are ignored. */
  attempt: number
  detector: Pid | undefined
  updates: Pid | undefined
  /** Before recovery has read the disk, the ledger of an agent without operations. */
  readonly ledger: Ledger
  readonly frameworks: Map<string, Framework>
  /**
   * Executors that ended since the last report to a master and were not part of it. Their number is
   * limited, because nothing is launched in the meantime.
   */
  exits: Payload<typeof ExitedExecutor>[]
  readonly completedTasks: FairMap<CompletedTask, CompletedTask>
  readonly completedFrameworks: FairMap<string, FrameworkInfo>
  /** Sandboxes to remove. */
  readonly garbage: GarbageQueue
  /** Those that have been measured, by their owner. */
  readonly garbageByOwner: Map<string, GarbageQueue>
  /** Sandboxes that are being removed. */
  readonly removing: Set<string>
  /** A leader with which it may register again without a random wait. */
  waitedFor?: string | undefined
  /** Counts the launches that it has taken from a master. */
  launchCount: number
  /** The leader does not know all of those, and may give their room to other tasks. */
  hasUnreportedLaunches: boolean
  /** Set while the agent drains, with its start on both clocks. */
  drain:
    | { readonly config: DrainConfig; readonly startMs: number; readonly monotonicMs: number }
    | undefined
  /** Number of tasks, including pending and terminated ones. */
  taskCount: number
  /** Containers that operators started. */
  readonly launched: LaunchedContainers
  /** Lengths of outputs over time. */
  readonly outputTimes: OutputTimes
  readonly counts: Counts
  readonly meter: Meter
  /** Duration of the last recovery. */
  recoveryMs: number
  /** Current maximum age of sandboxes, which depends on the disk. */
  sandboxAgeMaxMs: number
  /**
   * Everything from before the restart has been recovered and is on disk, and executors may return.
   */
  restored: boolean
  /**
   * Something has ended, returned or been acknowledged in this turn, which `settled` must check.
   */
  moved: boolean
  /** Executors that have ended, and may be removed at the end of this turn. */
  readonly ended: Set<Executor>
  /** `framework/task` -> number of acknowledgements that the update streams have yet to handle. */
  readonly acknowledging: Map<string, number>
  /** Commands that wait for a task id, by framework; oldest first (tasks/reused-ids.ts). */
  readonly held: Map<string, HeldCommand[]>
}

export interface HeldCommand {
  /** Of the master that sent it. */
  readonly epoch: number
  readonly run: () => void
  readonly mustWait: (() => boolean) | undefined
}

export function newAgentState(args: AgentArgs, startedMs: number): AgentState {
  return {
    ...args,
    formerAddresses: [],
    hasPolicy: false,
    launchCount: 0,
    hasUnreportedLaunches: false,
    reviewSessions: () => undefined,
    startedMs,
    phase: 'RECOVERING',
    diskAge: 0,
    aged: undefined,
    leader: undefined,
    epoch: 0,
    // Until a master says otherwise.
    pingTimeoutMs: 75_000,
    stop: undefined,
    attempt: 0,
    detector: undefined,
    updates: undefined,
    ledger: newLedger(resources(args.info.resources ?? [])),
    frameworks: new Map(),
    exits: [],
    completedTasks: new FairMap(completedTasksMax),
    completedFrameworks: new FairMap(completedFrameworksMax),
    garbage: new GarbageQueue(),
    garbageByOwner: new Map(),
    removing: new Set(),
    drain: undefined,
    taskCount: 0,
    launched: { containers: new Map(), isRead: false },
    outputTimes: new Map(),
    counts: zeroCounts(),
    meter: newMeter(),
    recoveryMs: 0,
    sandboxAgeMaxMs: args.options.gc_delay_ms,
    restored: false,
    moved: false,
    ended: new Set(),
    acknowledging: new Map(),
    held: new Map(),
  }
}

/** @throws without an id, which all registered agents have */
export function agentId(state: AgentState): string {
  const { id } = state.info
  if (id === undefined) throw new Error('the agent has no id yet')
  return id.value
}

export function executorsOf(state: AgentState): Executor[] {
  return [...state.frameworks.values()].flatMap(({ executors }) => [...executors.values()])
}

/** Whether it is a program of its framework. */
export function isCustom({ command, info }: Executor): boolean {
  return !command && info.type !== 'DEFAULT'
}
