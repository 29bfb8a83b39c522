/** The settings of a run that can be changed after its submission. */
import { err, ok, type Result } from '../../../protocol/result.ts'
import { type RunSettings, runSettingNames } from '../../../protocol/work/index.ts'
import { differences } from '../../../src/workloads/differences.ts'
import { type JobDocument, job as jobField } from '../../../src/workloads/spec.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { isActive, type Job, type Run } from './job.ts'

/** The document of the run with these settings. The error is a sentence. */
export function withSettings(run: Run, settings: RunSettings): Result<JobDocument> {
  const { document, state, number } = run
  const given = runSettingNames.filter((name) => settings[name] !== undefined)
  const fields = given.map((name) => [name, name === 'mem' ? settings.mem : settings[name] || null])
  const { mem = document.mem } = settings
  const limit = document.limits?.mem
  // A limit that would stay below the request, or that held a task to it, follows it.
  const follows = typeof limit === 'number' && (limit < mem || limit === document.mem)
  const read = jobField.read({
    ...document,
    ...Object.fromEntries(fields),
    ...(follows && { limits: { ...document.limits, mem } }),
    ...(settings.task_time_limit === 0 && { warn_signal: null, warn_before: null }),
  })
  if (!read.ok) {
    const subject = (path: readonly string[]) => path.join('.') || `run ${number}`
    return err(read.error.map(({ path, problem }) => `${subject(path)} ${problem}`).join('; '))
  }
  // It may have passed other work because of its limit.
  if (state === 'running' && read.value.time_limit !== document.time_limit)
    return err(`run ${number} is running, so its time_limit stays: stop it, and retry it with more`)
  return ok(differences(document, read.value).length === 0 ? document : read.value)
}

/** Tasks that run keep what they were launched with. */
export function changeDocument(run: Run, document: JobDocument): void {
  const { mem, task_time_limit } = run.document
  if (mem !== document.mem || task_time_limit !== document.task_time_limit)
    for (const task of run.members)
      task.launched_with ??= { mem, ...(task_time_limit !== undefined && { task_time_limit }) }
  run.document = document
}

/** The document that a live task was launched with. */
export function documentOfTask({ document }: Run, { launched_with }: TaskRecord): JobDocument {
  return launched_with ? { ...document, task_time_limit: undefined, ...launched_with } : document
}

/** Gives a new `parallelism` to the active runs, if nothing else sets their documents apart. */
export function followThrottle(before: JobDocument, { document, runs }: Job): void {
  const isThrottle = (other: JobDocument) => differences(other, document).join() === 'parallelism'
  if (!isThrottle(before)) return
  for (const run of runs.filter(isActive))
    if (isThrottle(run.document)) changeDocument(run, document)
}

/** The settings in which a run differs from its job; undefined if there are none. */
export function ownSettings(job: Job, { document }: Run): RunSettings | undefined {
  const own = runSettingNames.filter((name) => document[name] !== job.document[name])
  return own.length === 0
    ? undefined
    : Object.fromEntries(own.map((name) => [name, document[name] ?? 0]))
}
