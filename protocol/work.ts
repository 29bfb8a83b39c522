/**
 * Operator calls to the scheduler of services and jobs (`workCall`). Every call is a request, and
 * answers have the form of the operator API. docs/services.md and docs/jobs.md describe the
 * documents.
 *
 * A change whose answer is lost may be sent again if it has a `request_id`: it takes effect once,
 * and gets the same answer. Schedulers that support this say `repeatable` in every answer.
 */
import { type AnyOf, validator } from './family.ts'
import { GetScheduler } from './scheduler-identity.ts'
import { ApplyWork } from './work-apply.ts'
import { workJobCalls } from './work-jobs.ts'
import { GetQueue } from './work-queue.ts'
import { workSecretCalls } from './work-secrets.ts'
import { workServiceCalls } from './work-services.ts'

export * from './work-apply.ts'
export { WorkTask } from './work-fields.ts'
export * from './work-jobs.ts'
export * from './work-queue.ts'
export * from './work-services.ts'

export const workCalls = [
  ApplyWork,
  ...workServiceCalls,
  ...workJobCalls,
  ...workSecretCalls,
  GetQueue,
  GetScheduler,
] as const

export type WorkCall = AnyOf<typeof workCalls>

/** Validates a decoded value of either format as a call to the scheduler. */
export const validateWorkCall = validator(workCalls, { noun: 'call', refusesDryRuns: true })
