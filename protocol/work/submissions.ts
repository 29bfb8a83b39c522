/**
 * How programs run work: submissions with a key, and runs with an owner.
 *
 * A key belongs to the role of the `name` in its call. The scheduler stores it together with its run, and
 * keeps it for a day after that run is no longer listed. So any call here may be repeated at any time.
 *
 * A run with an owner is the only run of a job of its own. It stays until RELEASE_RUNS, or until its owner
 * is gone. The owner learns of its end from GET_OWNED_RUNS, stores the result, and then releases it.
 */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { Double, mapOf, named } from '../schemas/schema.ts'
import { WorkChange } from './apply.ts'
import { identified, name, Table } from './fields.ts'
import { dependencies, RunOwner, RunState, runStates, waitMs } from './jobs.ts'
import { Finding } from './reasons.ts'

export const KEY_LENGTH_MAX = 512
const key = Type.String({ minLength: 1, maxLength: KEY_LENGTH_MAX })

/** The most runs in one answer, and keys in one call. */
export const SUBMISSIONS_MAX = 200

const submission = Type.Object({
  key: Type.Optional(key),
  owner: Type.Optional(RunOwner),
  /** Of its run. Absent: the key was released before its submission came, so nothing ran. */
  id: Type.Optional(Type.String()),
  /** `waiting` or `running` until the run has its result and its tasks have stopped. */
  state: Type.Enum(runStates),
  reason: Type.Optional(Type.String()),
  /** The full name of its job, and its run. Both are absent if the run is no longer listed. */
  name: Type.Optional(Type.String()),
  run: Type.Optional(RunState),
})
/** What has become of a submission. */
export interface Submission extends Static<typeof submission> {}
export const Submission = named<Submission>('Work.Submission', submission)

export const SubmitRun = answered(
  'SUBMIT_RUN',
  'Gives a job a document and starts a run with it, in one step. With a key that is known, it changes nothing and answers with the first submission.',
  {
    submit_run: Type.Object({
      /** With an `owner`, the job gets this name with a suffix, which is different for each key. */
      name,
      /** Without `schedule` and `after`. Send its files first, with SEND_FILE and the same `name`. */
      document: Table,
      /**
       * A known key with another `name`, `document`, `env`, `after` or owner is refused with CONFLICT,
       * whose details have `is_key_taken`, and the `id` of its run.
       */
      key: Type.Optional(key),
      /** Needs a `key`. */
      owner: Type.Optional(RunOwner),
      /** As in START_JOB. */
      env: Type.Optional(mapOf(Type.String())),
      after: Type.Optional(dependencies),
      /** The W3C trace context, which its tasks get as TRACEPARENT and TRACESTATE. */
      traceparent: Type.Optional(Type.String({ maxLength: 128 })),
      tracestate: Type.Optional(Type.String({ maxLength: 512 })),
      /**
       * When the key could first have been submitted, in seconds since the Unix epoch. If a backup has been
       * restored since then and lacks the key, the run may have happened, so it is `stopped` at once.
       */
      since: Type.Optional(Double),
      /** The document is from a file, so the job is not one-off, and replaces one that was applied. */
      from_file: Type.Optional(Type.Boolean()),
      /** As in APPLY_WORK. */
      overwrite: Type.Optional(Type.Boolean()),
      leave_storage: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  {
    submit_run: Type.Object({
      submission: Submission,
      /** The key was known. There are then no `changes` and `warnings`. */
      is_repeated: Type.Boolean(),
      /** As from APPLY_WORK. */
      changes: Type.Array(WorkChange),
      warnings: Type.Array(Finding),
    }),
  },
)

export const GetSubmission = answered(
  'GET_SUBMISSION',
  'What has become of the submission with a key. NOT_FOUND if the key is unknown.',
  /** Only the role of `name` matters. */
  { get_submission: Type.Object({ name, key }) },
  { get_submission: Type.Object({ submission: Submission }) },
)

export const GetOwnedRuns = answered(
  'GET_OWNED_RUNS',
  "The runs that an owner has not released: all of them, or those that were submitted or have ended since a cursor. The runs of entities are also listed again while they wait to start, and once after that. It also renews the owner's lease.",
  {
    get_owned_runs: Type.Object({
      /** The owner's `name`, in the role of its runs. */
      name,
      kind: RunOwner.properties.kind,
      /** From the last answer. With none, or with that of another leader, it lists all again. */
      cursor: Type.Optional(Type.String({ maxLength: 100 })),
      /** Delays an answer without any run for this long. */
      wait_ms: waitMs,
    }),
  },
  {
    get_owned_runs: Type.Object({
      /** An end is listed only once it is stored. A run that was removed before its release has no `run`. */
      submissions: Type.Array(Submission),
      cursor: Type.String(),
      /** The next call has more at once. */
      more: Type.Boolean(),
      /** When a backup was last restored. It may lack runs from before then: submit them again, with `since`. */
      restored: Type.Optional(Double),
    }),
  },
)

export const ReleaseRuns = member(
  'RELEASE_RUNS',
  'Stops the runs with these keys unless they have ended, and lets them be removed. A submission that comes later with such a key does not run.',
  {
    /** Only the role of `name` matters. */
    release_runs: Type.Object({
      name,
      keys: Type.Array(key, { minItems: 1, maxItems: SUBMISSIONS_MAX }),
    }),
    ...identified,
  },
  Type.Object({}),
)

export const workSubmissionCalls = [SubmitRun, GetSubmission, GetOwnedRuns, ReleaseRuns] as const
