/**
 * Reports calls that the master has dropped, and parts that it has ignored: in GET_FRAMEWORKS, in the
 * log, and in an event if the subscription has asked for it. Equal faults share an entry, and a new
 * kind has a larger allowance, so that a frequent fault does not hide a rare one.
 */
import type { CallFault, DroppedCall } from '../../../protocol/scheduler/dropped-calls.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from './counters.ts'
import { sendEvent } from './events.ts'
import { type Framework, type MasterState, type RateWindow, toTimeInfo } from './state.ts'
import { open } from './write.ts'

const KINDS_MAX = 10
/** For each framework. */
const EVENTS = { windowMs: 1000, repeatedMax: 10, newMax: 20 }
/** For all frameworks together. */
const LOG_LINES = { windowMs: 5000, repeatedMax: 1, newMax: 10 }

/** These also happen to a correct framework, when a master or an agent fails. */
const PASSING_CODES = new Set([
  ...['UNKNOWN_FRAMEWORK', 'NOT_SUBSCRIBED', 'FRAMEWORK_FAILED_OVER', 'FRAMEWORK_REMOVED'],
  ...['UNKNOWN_AGENT', 'AGENT_DISCONNECTED', 'UNKNOWN_EXECUTOR', 'NOT_FOUND'],
])

/** Lists the fault, logs it and tells the framework. */
export function reportDrop(
  state: MasterState,
  framework: Framework,
  fault: CallFault,
  cx: Context,
  times = 1,
): void {
  const entry = listDrop(state, framework, fault, cx, times)
  const isNew = entry.count === times
  logDrop(state, { framework: framework.id }, entry, isNew, cx)
  if (framework.reportsDrops && admit(framework.dropEvents, EVENTS, isNew, cx))
    sendEvent(state, framework, { type: 'CALL_DROPPED', call_dropped: entry }, cx)
}

/** Only lists it: for a request, whose sender gets an answer. */
export function listDrop(
  state: MasterState,
  framework: Framework,
  fault: CallFault,
  cx: Context,
  times = 1,
): DroppedCall {
  const { count: total, latest } = framework.drops
  const kind = kindOf(fault)
  const entry = {
    ...fault,
    count: (latest.get(kind)?.count ?? 0) + times,
    time: toTimeInfo(cx.now()),
  }
  const { drops } = open(framework)
  drops.count = total + times
  drops.latest.delete(kind)
  drops.latest.set(kind, entry)
  if (latest.size > KINDS_MAX) drops.latest.delete(latest.keys().next().value!)
  count(state, 'master/dropped_calls', times)
  return entry
}

/** Only logs it: for a call that belongs to no framework in the books. */
export function logDrop(
  state: MasterState,
  sender: { framework: string } | { subject: string },
  { call, partial, code, message }: CallFault,
  isNew: boolean,
  cx: Context,
): void {
  const level = PASSING_CODES.has(code) ? 'info' : 'warn'
  if (!admit(state.dropLines[level], LOG_LINES, isNew, cx)) return
  const text = partial ? 'ignored a part of a call' : 'dropped a call'
  cx.log(level, text, defined({ ...sender, call, code, problem: message }))
}

/** Without indices, sizes and other numbers. */
function kindOf({ call, code, message }: CallFault): string {
  return `${call} ${code} ${message.replaceAll(/\d+/g, '')}`
}

function admit(window: RateWindow, limits: typeof EVENTS, isNew: boolean, cx: Context): boolean {
  if (cx.monotonic() >= window.endMs) {
    window.endMs = cx.monotonic() + limits.windowMs
    window.count = 0
  }
  if (window.count >= (isNew ? limits.newMax : limits.repeatedMax)) return false
  window.count++
  return true
}
