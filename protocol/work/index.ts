/**
 * Operator calls to the scheduler of services and jobs (`workCall`). Every call is a request, and
 * answers have the form of the operator API. docs/run/services.md and docs/run/jobs.md describe the
 * documents.
 *
 * A change whose answer is lost may be sent again if it has a `request_id`: it takes effect once,
 * and gets the same answer.
 */
import { type AnyOf, validator } from '../schemas/family.ts'
import { ApplyWork } from './apply.ts'
import { GetScheduler } from './identity.ts'
import { workJobCalls } from './jobs.ts'
import { LeaseLogin } from './logins.ts'
import { GetQueue } from './queue.ts'
import { workRestoreCalls } from './restores.ts'
import { workSecretCalls } from './secrets.ts'
import { workServiceCalls } from './services.ts'
import { workStorageCalls } from './storage.ts'
import { workSubmissionCalls } from './submissions.ts'
import { workTransferCalls } from './transfers.ts'

export * from './apply.ts'
export { type FormerDefault, WorkTask } from './fields.ts'
export * from './jobs.ts'
export * from './queue.ts'
export type { FailureCause, ReasonCode, RefusalDetails } from './reasons.ts'
export { Finding, Reason } from './reasons.ts'
export * from './restores.ts'
export * from './services.ts'
export * from './storage.ts'
export * from './submissions.ts'
export * from './transfers.ts'

export const workCalls = [
  ApplyWork,
  ...workServiceCalls,
  ...workStorageCalls,
  ...workTransferCalls,
  ...workRestoreCalls,
  ...workJobCalls,
  ...workSubmissionCalls,
  ...workSecretCalls,
  LeaseLogin,
  GetQueue,
  GetScheduler,
] as const

export type WorkCall = AnyOf<typeof workCalls>

/** Validates a decoded value of either format as a call to the scheduler. */
export const validateWorkCall = validator(workCalls, { noun: 'call', refusesDryRuns: true })
