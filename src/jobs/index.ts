/** What other programs import as `meseta/jobs`. Guide: docs/develop/jobs.md. */
export type { RunState, RunTask } from '../../protocol/work/index.ts'
export { CallError } from '../runtime/index.ts'
export type { JobInput } from '../workloads/job-input.ts'
export { type FailedTask, RunError, type RunResult } from '../workloads/run-result.ts'
export {
  connectJobs,
  type JobsClient,
  type JobsConnectOptions,
  type NamedJob,
  type SubmitOptions,
  type SubmittedRun,
} from './connect.ts'
export type { RetryOptions, Run, WaitOptions } from './run.ts'
