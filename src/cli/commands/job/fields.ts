/** The options of `job run` that become fields of the job. Pure. */
import Type from 'typebox'
import { usage } from '../../../base/command-error.ts'
import * as option from '../../../settings/option.ts'
import { type Sources, section, type Values } from '../../../settings/settings.ts'
import { documentSettings, readOptions } from '../../../submit/tasks/document.ts'
import { job as jobField } from '../../../workloads/spec.ts'

/** The fields of a job that is given on the command line. */
export const jobSettings = {
  schedule: option.text('cron, "every 15m", or R/START/PERIOD (default: run now)', 'SCHEDULE'),
  after: option.list(
    'run once, when the last run of this job or the run with this id has succeeded; JOB:failure and JOB:end for other results',
    'JOB',
  ),
  zone: option.text('time zone of the schedule', 'string', {
    default: 'UTC',
    onlyWith: 'schedule',
  }),
  count: option.integer('number of tasks in a run', 1, { minimum: 1, short: 'n' }),
  together: option.flag('start all tasks together or none'),
  parallelism: option.integer('maximum number of tasks of a run at a time; 0: as many as fit', 0, {
    minimum: 0,
  }),
  concurrency: option.integer('number of runs at a time', 1, { minimum: 1 }),
  retries: option.integer('retries of each failed task', 2, { minimum: 0 }),
  keep: option.integer(
    'number of ended runs to keep; from 10 on, those started by hand also stay for a week',
    10,
    { minimum: 1 },
  ),
  time_limit: option.text('end a run that takes longer, as in 2h', 'DURATION'),
  task_time_limit: option.text(
    'kill a task that takes longer; it has failed, and the others go on',
    'DURATION',
  ),
  warn_signal: option.text(
    'signal that warns a task of the end of --task-time-limit, as in SIGUSR1',
    'SIGNAL',
  ),
  warn_before: option.text('how long before that end the signal comes (default: 1m)', 'DURATION'),
  ...documentSettings,
}

type Described = Values<typeof jobSettings>

/**
 * Without its options, the job would do something else than the user wants. Settings from a file or a
 * variable serve many calls, so they do not count.
 * @throws CommandError USAGE
 */
export function refuseFieldsBeside(file: string, { flags }: Sources): void {
  const { settings } = section(undefined, Type.Object(jobSettings))
  const typed = settings.map(({ flag }) => flag).filter((flag) => flags.has(flag))
  if (typed.length > 0)
    throw usage(
      `${typed.join(', ')}: cannot change the jobs that ${file} describes`,
      'Edit the file. To run a job once with other variables: meseta job start NAME VARIABLE=VALUE',
    )
}

/**
 * People who come from Slurm mean minutes by a bare number.
 * @throws CommandError USAGE
 */
export function checkTaskTimeLimit(given: string): void {
  const number = given.trim()
  if (Number(number) > 0)
    throw usage(
      `--task-time-limit ${number} needs a unit, as in ${number}s, ${number}m or ${number}h`,
    )
}

export function described(name: string, options: Described, words: readonly string[]) {
  const { schedule, zone, count, together, retries, time_limit } = options
  const { parallelism, concurrency, keep, task_time_limit, warn_signal, warn_before } = options
  checkTaskTimeLimit(task_time_limit)
  const after = afterEntries(options.after)
  const document = readOptions(['job', jobField], options, words, {
    zone,
    count,
    together,
    retries,
    keep,
    after,
    ...(schedule !== '' && { schedule }),
    ...(time_limit !== '' && { time_limit }),
    ...(task_time_limit !== '' && { task_time_limit }),
    ...(warn_signal !== '' && { warn_signal }),
    ...(warn_before !== '' && { warn_before }),
    ...(parallelism > 0 && { parallelism }),
    ...(concurrency > 1 && { concurrency }),
  })
  return { [name]: document }
}

/** `fit`, `fit:failure`. @throws CommandError USAGE */
export function afterEntries(given: readonly string[]): Array<{ job: string; on?: string }> {
  const all = given
    .flatMap((each) => each.split(','))
    .map((each) => ({
      job: '',
      ...(/^(?<job>.*?)(?::(?<on>.*))?$/s.exec(each)?.groups as { on?: string }),
    }))
  const misread = all.find(({ on }) => on !== undefined && !/^(success|failure|end)$/i.test(on))
  if (misread === undefined) return all
  throw usage(
    `--after ${misread.job}:${misread.on}: write the job first, as NAME, NAME:failure or NAME:end`,
  )
}
