/** HTTP statuses for refusals by the cluster: what Mesos returns in the same case. */
import { isTaskFileCall } from '../../../protocol/scheduler/task-files.ts'

/** No answer, or not in time. Mesos clients retry only after 503. */
const unavailable = new Set([
  'CONNECTION_CLOSED',
  'CONNECTION_FAILED',
  'DISCONNECTED',
  'MAILBOX_FULL',
  'NO_LEADER',
  'NO_RESPONDERS',
  'NOT_LEADING',
  'SEND_FAILED',
  'TIMEOUT',
])

const general: Readonly<Record<string, number>> = {
  DENIED: 403,
  INVALID_MESSAGE: 400,
  RATE_LIMITED: 429,
  TOO_LARGE: 413,
  UNSUPPORTED_CALL: 501,
}

const operator: Readonly<Record<string, number>> = {
  AGENT_DISCONNECTED: 400,
  AMBIGUOUS_ID: 400,
  CONFLICT: 409,
  INVALID_OFFERS: 400,
  INVALID_RESOURCES: 400,
  FRAMEWORK_REMOVED: 400,
  NOT_AVAILABLE: 409,
  NOT_FOUND: 400,
  OFFER_STALE: 409,
  UNKNOWN_AGENT: 400,
  UNKNOWN_FRAMEWORK: 400,
  UNKNOWN_TASK: 400,
}

/** Calls for which Mesos has a different answer. */
const ofCall: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  DRAIN_AGENT: { CONFLICT: 400, UNSUPPORTED_CALL: 400 },
  LIST_FILES: { NOT_FOUND: 404 },
  MARK_AGENT_GONE: { CONFLICT: 503, NOT_FOUND: 404, UNKNOWN_AGENT: 404 },
  REACTIVATE_AGENT: { CONFLICT: 400 },
  READ_FILE: { NOT_FOUND: 404 },
  START_MAINTENANCE: { CONFLICT: 400 },
  STOP_MAINTENANCE: { CONFLICT: 400 },
  UPDATE_MAINTENANCE_SCHEDULE: { CONFLICT: 400 },
  UPDATE_QUOTA: { NOT_AVAILABLE: 400 },
}

/** The status of a refused call of an operator. */
export function operatorStatus(code: string, call = ''): number {
  return ofCall[call]?.[code] ?? operator[code] ?? common(code)
}

/** The status of a call that an agent refused, or that did not reach it. */
export function agentStatus(code: string): number {
  if (code === 'NOT_FOUND') return 404
  // Too many simultaneous calls for files, or an agent that is about to register. A retry will
  // help.
  return code === 'RATE_LIMITED' || code === 'UNKNOWN_AGENT' ? 503 : common(code)
}

/** The status of an executor's call that passed the gateway's checks. */
export function executorStatus(code: string): number {
  if (code === 'UNKNOWN_EXECUTOR') return 400
  // Executors give up after any other status.
  if (code === 'RATE_LIMITED') return 503
  // The only remaining reason is a call before SUBSCRIBE.
  return code === 'INVALID_MESSAGE' ? 403 : common(code)
}

const scheduler: Readonly<Record<string, number>> = {
  FRAMEWORK_FAILED_OVER: 400,
  FRAMEWORK_REMOVED: 400,
  NOT_SUBSCRIBED: 403,
  UNKNOWN_FRAMEWORK: 400,
}

const taskFile: Readonly<Record<string, number>> = {
  AGENT_DISCONNECTED: 503,
  FRAMEWORK_REMOVED: 400,
  NO_SANDBOX: 404,
  TASK_NOT_STARTED: 503,
  UNKNOWN_AGENT: 404,
  UNKNOWN_TASK: 404,
}

/** Refusals that Mesos schedulers learn from events, if at all. The call itself was accepted. */
const reportedByEvents = new Set([
  'AGENT_DISCONNECTED',
  'INVALID_MESSAGE',
  'INVALID_OFFERS',
  'NOT_FOUND',
  'OFFER_STALE',
  'UNKNOWN_AGENT',
  'UNKNOWN_TASK',
])

/**
 * The status of a scheduler's call that passed the gateway's checks but was refused by the master.
 */
export function schedulerStatus(code: string, call: string): number {
  if (isTaskFileCall({ type: call })) return taskFile[code] ?? agentStatus(code)
  if (call === 'UPDATE_FRAMEWORK' && (code === 'INVALID_FRAMEWORK' || reportedByEvents.has(code)))
    return 400
  return scheduler[code] ?? (reportedByEvents.has(code) ? 202 : common(code))
}

function common(code: string): number {
  return general[code] ?? (unavailable.has(code) ? 503 : 500)
}
