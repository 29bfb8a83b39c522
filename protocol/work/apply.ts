/** The scheduler's call that takes documents (work.ts). */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { Double, named } from '../schemas/schema.ts'
import { folder_digest, identified, Table } from './fields.ts'
import { Finding } from './reasons.ts'

const change = Type.Object({
  kind: Type.Enum(['service', 'job']),
  name: Type.String(),
  /** `replace`: its tasks are replaced step by step. */
  change: Type.Enum(['create', 'replace', 'change', 'none']),
  /** The fields that differ. */
  fields: Type.Array(Type.String()),
  /** The next run of a job, in seconds since the Unix epoch. */
  next: Type.Optional(Type.Array(Double)),
  /** Why it will not run as it is. */
  warnings: Type.Optional(Type.Array(Type.String())),
})
/** The effects of a document. */
export interface WorkChange extends Static<typeof change> {}
export const WorkChange = named<WorkChange>('Work.Change', change)

/** Who makes a change, for the history of a service. The name of a login takes precedence. */
export const author = Type.Optional(Type.String({ minLength: 1, maxLength: 128 }))

const consentFields = {
  /** The documents come from the options of `service run` or `job run`. */
  from_command: Type.Optional(Type.Boolean()),
  /** Such documents may replace any service or job. */
  overwrite: Type.Optional(Type.Boolean()),
  /** A service or job may go on without storage that has its data. */
  leave_storage: Type.Optional(Type.Boolean()),
  /** A service may write to data that the same program writes to under another name. */
  share_data: Type.Optional(Type.Boolean()),
  /** Absent: each service and job keeps the digest that it has. */
  folder_digest,
}
const consent = Type.Object(consentFields)
/** Where the caller's documents come from, and what it allows them to replace. */
export type Consent = Static<typeof consent>

export const ApplyWork = answered(
  'APPLY_WORK',
  'Creates or updates these services and jobs. Others are not changed.',
  {
    apply_work: Type.Object({
      work: Table,
      plan: Type.Optional(Type.Boolean()),
      /** For a plan: the SHA-256 of each file that will be sent before the change. Default: all that are missing. */
      unsent: Type.Optional(Type.Array(Type.String())),
      author,
      ...consentFields,
    }),
    ...identified,
  },
  {
    apply_work: Type.Object({
      changes: Type.Array(WorkChange),
      /** All changes' warnings, with their codes. */
      warnings: Type.Array(Finding),
    }),
  },
)
