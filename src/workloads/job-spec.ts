/** The document of a job (spec.ts). */
import {
  duration,
  flag,
  integer,
  list,
  oneOf,
  optional,
  type Read,
  table,
  withDefault,
  withRule,
} from './fields.ts'
import { schedule, zone } from './schedule-syntax.ts'
import { handling, name, template, validateTemplate } from './task-spec.ts'
import { withShortForm } from './traffic.ts'

const after = list({
  ...withShortForm(
    table({ job: name, on: withDefault(oneOf('success', 'failure', 'end'), 'success') }),
    (value) => (typeof value === 'string' ? { job: value } : value),
  ),
  isText: true,
})

export const job = withRule(
  table({
    ...template,
    ...handling,
    /** When it runs: one of these, or only on request. */
    schedule: optional(schedule),
    after: withDefault(after, []),
    zone: withDefault(zone, 'UTC'),
    /** Number of tasks in a run; all must succeed. */
    count: withDefault(integer(1, 10_000), 1),
    /** All tasks start together or not at all, and end when one fails. */
    together: withDefault(flag(), false),
    overlap: withDefault(oneOf('wait', 'skip', 'replace', 'allow'), 'wait'),
    /** A run that has not started this long after its due time is missed. */
    start_within: withDefault(duration(), 3600),
    time_limit: optional(duration()),
    retries: withDefault(integer(0, 100), 2),
    /** Number of runs that are kept. */
    keep: withDefault(integer(1, 1000), 10),
  }),
  (document) =>
    document.schedule !== undefined && document.after.length > 0
      ? 'has a schedule and runs after other jobs: leave out one of them'
      : validateTemplate(document),
)
export type JobDocument = Read<typeof job>
