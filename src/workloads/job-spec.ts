/** The document of a job (spec.ts). */

import { ok } from '../../protocol/result.ts'
import { sentFileOf } from '../../protocol/work/files.ts'
import { jobBackup } from './backup.ts'
import {
  duration,
  type Field,
  flag,
  integer,
  list,
  oneOf,
  optional,
  type Read,
  table,
  text,
  withDefault,
  withRule,
  withShortForm,
} from './fields.ts'
import { headroom } from './headroom.ts'
import { validateSize } from './limits.ts'
import { withNodeMemory } from './module.ts'
import { projectNetworks, validateProjectNetworks } from './project-networks.ts'
import { schedule, zone } from './schedule-syntax.ts'
import { jobStorage, validateStorage } from './storage.ts'
import { handling, name, template, validateTemplate } from './task-spec.ts'
import { timeLimitFields, validateTimeLimit } from './time-limit.ts'

const after = list({
  ...withShortForm(
    table({ job: name, on: withDefault(oneOf('success', 'failure', 'end'), 'success') }),
    (value) => (typeof value === 'string' ? { job: value } : value),
  ),
  isText: true,
})

/** Maximum numbers of tasks in a run. */
export const COUNT_MAX = 100_000
const GANG_COUNT_MAX = 10_000
/** In seconds. A document with this value has chosen none, so its run also waits until the next one is due. */
export const START_WITHIN_DEFAULT = 3600
export const KEEP_DEFAULT = 10

/** Stored documents have the default as a number. An hour that somebody has written must differ from it. */
const startWithin: Field<number> = {
  read(value) {
    const read = duration().read(value)
    const isChosenHour = read.ok && read.value === START_WITHIN_DEFAULT && typeof value !== 'number'
    return isChosenHour ? ok(START_WITHIN_DEFAULT - 1) : read
  },
}

const each = withRule(text('the address of a list that was sent with --each'), (value) =>
  sentFileOf(value) === undefined
    ? 'must be the address of a list that was sent: use "meseta job run --each LIST"'
    : undefined,
)

export const job = withRule(
  withNodeMemory(
    table({
      ...template,
      ...handling,
      storage: optional(jobStorage),
      backup: optional(jobBackup),
      /** The networks that it joins in its Compose file. */
      project_networks: optional(projectNetworks),
      /** When it runs: one of these, or only on request. */
      schedule: optional(schedule),
      after: withDefault(after, []),
      zone: withDefault(zone, 'UTC'),
      /** Number of tasks in a run; all must succeed. */
      count: withDefault(integer(1, COUNT_MAX), 1),
      /** A list with one line for each task. */
      each: optional(each),
      /** Maximum number of tasks of one run at a time; default: all. */
      parallelism: optional(integer(1)),
      /** All tasks start together or not at all, and end when one fails. */
      together: withDefault(flag(), false),
      /** Maximum number of runs at a time; default: 1, or any number if they may overlap. */
      concurrency: optional(integer(1, 1000)),
      overlap: withDefault(oneOf('wait', 'skip', 'replace', 'allow'), 'wait'),
      /** A run that has not started this long after its due time is missed. */
      start_within: withDefault(startWithin, START_WITHIN_DEFAULT),
      /** Of a whole run. */
      time_limit: optional(duration()),
      ...timeLimitFields,
      /** Room that each task leaves for the tasks that it starts. */
      headroom: optional(headroom),
      retries: withDefault(integer(0, 100), 2),
      /** Number of runs that are kept. */
      keep: withDefault(integer(1, 1000), KEEP_DEFAULT),
    }),
  ),
  (document) => {
    const { schedule, after, together, count, parallelism = count } = document
    if (schedule !== undefined && after.length > 0)
      return 'has a schedule and runs after other jobs: leave out one of them'
    if (together && parallelism < count)
      return 'starts all its tasks together: leave out parallelism'
    if (together && document.headroom !== undefined)
      return 'starts all its tasks together: leave out headroom'
    if (together && count > GANG_COUNT_MAX)
      return `starts ${count} tasks together; the limit is ${GANG_COUNT_MAX}`
    return (
      validateTimeLimit(document) ??
      validateTemplate(document) ??
      validateProjectNetworks(document) ??
      validateStorage(document) ??
      validateSize(document)
    )
  },
)
export type JobDocument = Read<typeof job>
