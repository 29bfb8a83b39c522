/** What the login "jobs" of a task may ask of the scheduler. `mayDo` confines it to its role and its user. */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import { type WorkCall, workJobCalls, workSubmissionCalls } from '../../../protocol/work/index.ts'
import { documentsOf } from './namespaces.ts'

const allowed: ReadonlySet<string> = new Set([
  ...[...workJobCalls, ...workSubmissionCalls].map(({ name }) => name),
  'APPLY_WORK',
  'GET_SCHEDULER',
])

/**
 * Undefined for any other login.
 * @param call with resolved names
 */
export function refusalOfTask(principal: string, call: WorkCall): Failure | undefined {
  const task = taskOfPrincipal(principal)
  if (task === undefined) return undefined
  const action = task.jobs ? forbiddenIn(call) : 'call the scheduler without the login "jobs"'
  return action === undefined ? undefined : failure('DENIED', { principal, action })
}

function forbiddenIn(call: WorkCall): string | undefined {
  if (!allowed.has(call.type)) return `send ${call.type}, which is not about jobs`
  if (call.type !== 'APPLY_WORK') return undefined
  const { service, job } = documentsOf(call)
  if (Object.keys(service).length > 0) return 'apply services'
  // It would go on after the login has ended.
  const isScheduled = Object.values(job).some(({ schedule }) => schedule !== undefined)
  return isScheduled ? 'give a job a schedule' : undefined
}
