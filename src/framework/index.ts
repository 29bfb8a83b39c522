/** The SDK for framework authors. Guide: docs/develop/frameworks.md. */
export type { DroppedCall } from '../../protocol/scheduler/dropped-calls.ts'
export type { AgentChoice } from './agent-choice.ts'
export { type ActorsClient, type ActorsConnectOptions, connectActors } from './asking.ts'
export type { TaskUpdate } from './callbacks.ts'
export { type Connected, connectScheduler, type SchedulerConnectOptions } from './connect.ts'
export { CallError, Driver } from './driver.ts'
export { Executor, type ExecutorOptions } from './executor/definition.ts'
export {
  type ExecutorTask,
  type SendMessage,
  type ServeOptions,
  serveTasks,
} from './executor/serve.ts'
export type { ExecutorTaskOptions } from './executor/task.ts'
export { resultOf } from './executor/values.ts'
export {
  connectLog,
  type LogClient,
  type LogConnectOptions,
  type LogEntry,
  type LogWriter,
} from './log.ts'
export type { Need, Unsatisfiable } from './needs.ts'
export * as operations from './operations.ts'
export {
  type AgentAnswer,
  connectOperator,
  type MasterAnswer,
  type OperatorClient,
  type OperatorConnectOptions,
} from './operator.ts'
export { type PortRequest, type Request, Room, type VolumeRequest } from './placement.ts'
export type { Preemption } from './preemptions.ts'
export {
  type RunTasksOptions,
  type TaskGroup,
  type TaskProgress,
  TaskRun,
  type TaskSpec,
} from './run-tasks.ts'
export { type SchedulerCallbacks, type SchedulerOptions, scheduler } from './scheduler.ts'
export { connectState, type StateClient, type StateConnectOptions } from './state.ts'
export type { TaskFileEntry, TaskFiles, TaskReference } from './task-files.ts'
export type { Command, TaskOptions, Uri } from './task-info.ts'
