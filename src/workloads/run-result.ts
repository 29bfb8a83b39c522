/** How the end of a run reaches a program: as a result, or as an error. Pure. */
import type { RunState, RunTask } from '../../protocol/work/index.ts'

/** Number of last lines of each stream that an error has. */
export const ERROR_LINES = 20

/** A run whose tasks have all finished. It stays small, however many they are. */
export type RunResult = Pick<RunState, 'id' | 'number' | 'state'> &
  // Absent if the run was no longer listed, so that only its key told how it ended.
  Partial<Pick<RunState, 'begun' | 'ended' | 'progress' | 'failures' | 'usage'>>

export type FailedTask = Pick<RunTask, 'index' | 'item' | 'hostname' | 'exit_code' | 'reason'>

/** The last lines of the output of a task, without their line breaks. */
export interface LastOutput {
  readonly stdout: readonly string[]
  readonly stderr: readonly string[]
}

/** It has its result, and no task on a reachable agent still writes. */
export function hasEnded({ state, stopping }: Pick<RunState, 'state' | 'stopping'>): boolean {
  return state !== 'waiting' && state !== 'running' && !stopping
}

export function resultOf(run: RunResult): RunResult {
  const { id, number, state, begun, ended, progress, failures, usage } = run
  return withoutUndefined({ id, number, state, begun, ended, progress, failures, usage })
}

/** Selects the tasks whose first one explains a run's error. A run that was stopped or ran out of time may have no failed one. */
export function causeFilter({
  failed_tasks: [failed] = [],
}: RunState): Partial<Pick<RunTask, 'index' | 'state'>> {
  return failed === undefined ? { state: 'stopped' } : { index: failed.index }
}

/** A run has ended, and not all of its tasks have finished. */
export class RunError extends Error {
  /** `RUN_STOPPED`: it was stopped, missed or skipped. */
  readonly code: 'RUN_FAILED' | 'RUN_STOPPED'
  readonly run: RunResult
  /** The first task that has failed for good, or else the first that was stopped. */
  readonly task: FailedTask | undefined
  /** The last lines of that task. Empty if its agent did not answer. */
  readonly stdout: readonly string[]
  readonly stderr: readonly string[]

  constructor(run: RunResult & Pick<RunState, 'reason'>, task?: FailedTask, output?: LastOutput) {
    super(messageOf(run, task, output))
    this.name = 'RunError'
    this.code = run.state === 'failed' ? 'RUN_FAILED' : 'RUN_STOPPED'
    this.run = resultOf(run)
    this.task = task && summaryOf(task)
    this.stdout = output?.stdout ?? []
    this.stderr = output?.stderr ?? []
  }
}

function summaryOf({ index, item, hostname, exit_code, reason }: FailedTask): FailedTask {
  return withoutUndefined({ index, item, hostname, exit_code, reason })
}

function messageOf(
  { id, state, reason, progress }: RunResult & Pick<RunState, 'reason'>,
  task: FailedTask | undefined,
  output: LastOutput | undefined,
): string {
  const ending = state === 'failed' ? 'failed' : reason ? 'did not finish' : `was ${state}`
  const lines = [`run ${id} ${ending}${reason ? `: ${reason}` : ''}`]
  if (task !== undefined && progress?.count !== 1) {
    const item = task.item === undefined ? '' : ` (${task.item})`
    lines.push(`task ${task.index}${item} on ${task.hostname}: ${task.reason ?? 'stopped'}`)
  }
  const last = output?.stderr.length ? output.stderr : (output?.stdout ?? [])
  return [...lines, ...last.map((line) => `  ${line}`)].join('\n')
}

function withoutUndefined<T>(fields: { [K in keyof T]: T[K] | undefined }): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T
}
