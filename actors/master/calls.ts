/**
 * Handles incoming calls: decodes and validates them, passes them to their handlers, and answers in
 * the format of the call. An invalid call is refused and changes nothing. What a framework's call fails to
 * do is reported to its author (faults/).
 */

import { personOf } from '../../protocol/access/audit.ts'
import { forPrincipalOf } from '../../protocol/access/speaker.ts'
import { loginTags } from '../../protocol/access/teams.ts'
import { decode, decodeLimits, type Format, formatOf } from '../../protocol/encoding/codec.ts'
import { schemaReader } from '../../protocol/encoding/schema-reader.ts'
import { type ErrorReply, errorReply, type Failure, failure } from '../../protocol/errors.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import type { CallFault } from '../../protocol/scheduler/dropped-calls.ts'
import {
  type Call,
  callProblem,
  schedulerCalls,
  validateCall,
} from '../../protocol/scheduler/index.ts'
import { malformedLaunches } from '../../protocol/scheduler/launches.ts'
import { isTaskFileCall, type TaskFileCall } from '../../protocol/scheduler/task-files.ts'
import { abridged, clipped, sizeLimits, sizeOf } from '../../protocol/sizes.ts'
import { newFramework as newSubject } from '../../protocol/subjects.ts'
import type { Context } from '../../src/runtime/index.ts'
import { encodeAnswer } from '../../src/runtime/paging/index.ts'
import { auditedForFramework } from './access/audit.ts'
import { validatePrincipal, withPrincipal } from './access/principals.ts'
import { refusalOfNewId, reserveSchedulerId } from './access/reserved-ids.ts'
import { count, counterNames } from './books/counters.ts'
import { listDrop, logDrop, reportDrop } from './books/dropped-calls.ts'
import type { Framework, MasterState } from './books/state.ts'
import { dropped } from './faults/fields.ts'
import { ignoredParts } from './faults/ignored-parts.ts'
import { invalid, refused, unreadable } from './faults/refusals.ts'
import { disconnectFramework, removeFramework } from './frameworks/end.ts'
import { requestResources } from './frameworks/requests.ts'
import { setSuppression, subscribe, updateFramework } from './frameworks/subscription.ts'
import { laneOf } from './intake/intake.ts'
import type { RawCall } from './intake/messages.ts'
import { accept } from './offers/accept.ts'
import { answerInverseOffers } from './offers/inverse-offers.ts'
import { decline } from './offers/making.ts'
import type { Answer } from './operator/answer.ts'
import { handleOperatorCall } from './operator/calls.ts'
import { shutdownExecutor, toExecutor } from './tasks/executors.ts'
import { passTaskFileCall } from './tasks/files.ts'
import { kill } from './tasks/kill.ts'
import { acknowledgeOperation, reconcileOperations } from './tasks/operations.ts'
import { reconcile } from './tasks/reconcile.ts'
import { acknowledge } from './tasks/statuses.ts'

type SubscribedCall = Exclude<Call, { type: 'SUBSCRIBE' } | TaskFileCall>

const callCounter = counterNames((type) => `master/calls/${type}`)

const readUsualCall = schemaReader(schedulerCalls, callProblem)

const REFUSAL_BYTES_MAX = 64 * 1024
const INVALID_OPERATOR_CALL = dropped(undefined, undefined, 'send it as a request to learn why')
const limits = Object.freeze({ ...decodeLimits, bytesMax: sizeLimits.message })

export function serveCall(state: MasterState, raw: RawCall, cx: Context): undefined {
  const format = formatOf(raw.data)
  const answer: Answer = (outcome) => {
    if (!outcome.ok) {
      count(state, 'master/calls_refused')
      cx.log('debug', 'call refused', { subject: raw.subject, code: outcome.error.code })
    }
    if (raw.reply === undefined) return
    const body = outcome.ok ? outcome.value : refusalReply(outcome.error)
    cx.publish(raw.reply, encodeAnswer(body, format, cx), { lane: laneOf(state.subjects, raw) })
  }
  const isOfOperator = raw.subject === state.subjects.masterCall
  const usual = isOfOperator ? undefined : readUsualCall(raw.data)
  if (usual !== undefined) return serveFramework(state, raw, usual, undefined, format, answer, cx)
  const decoded = decode(raw.data, limits)
  if (!decoded.ok) {
    reportRefusal(state, raw, undefined, unreadable(raw.data, decoded.error), cx)
    return answer(err(failure('INVALID_MESSAGE', { problem: decoded.error })))
  }
  const { value } = decoded.value
  if (isOfOperator) {
    const caller = raw.caller ?? forPrincipalOf(value)
    const tell: Answer = (outcome) => {
      if (!outcome.ok && outcome.error.code === 'INVALID_MESSAGE')
        reportRefusal(state, raw, value, INVALID_OPERATOR_CALL, cx)
      return answer(outcome)
    }
    return void handleOperatorCall(state, value, caller, raw.caller_tags, format, tell, cx)
  }
  const call = validateCall(value)
  if (call.ok) return serveFramework(state, raw, call.value, value, format, answer, cx)
  reportRefusal(state, raw, value, invalid(value, call.error), cx)
  return answer(raw.reply === undefined ? call : err(withLaunches(call.error, value)))
}

/** Lets the sender of a malformed ACCEPT repeat it with its correct tasks. */
function withLaunches(refusal: Failure, call: unknown): Failure {
  const malformed_launches = malformedLaunches(call)
  if (malformed_launches.length === 0) return refusal
  return { ...refusal, details: { ...refusal.details, malformed_launches } }
}

/**
 * The sender of a published call gets no answer, so it must learn the reason elsewhere. Another login
 * may publish on a framework's subject, but must not add to its reports.
 */
function reportRefusal(
  state: MasterState,
  { subject, reply, caller }: RawCall,
  value: unknown,
  fault: CallFault,
  cx: Context,
): void {
  const id = state.subjects.parseFrameworkCall(subject)
  const framework = state.frameworks.get(id ?? '')
  const login = caller ?? forPrincipalOf(value)
  if (
    framework !== undefined &&
    (login === undefined || login === (framework.info.principal ?? id))
  ) {
    if (reply === undefined) reportDrop(state, framework, fault, cx)
    else listDrop(state, framework, fault, cx)
  } else if (reply === undefined) logDrop(state, { subject: clipped(subject) }, fault, false, cx)
}

/** Refusals quote the call, which may have megabytes. */
function refusalReply(refusal: Failure): ErrorReply {
  const fits = (reply: ErrorReply) => sizeOf(reply) <= REFUSAL_BYTES_MAX
  const reply = errorReply(refusal)
  return fits(reply) ? reply : abridged(reply, fits)
}

/**
 * @param value the call as it was sent, with the fields that only a gateway or the command adds.
 * Undefined if `readUsualCall` took it as it was.
 */
function serveFramework(
  state: MasterState,
  raw: RawCall,
  call: Call,
  value: unknown,
  format: Format,
  reply: Answer,
  cx: Context,
): undefined {
  const { subject, caller } = raw
  const tell: Answer = (outcome) => {
    // Offers end at any time, and the statuses of the tasks say so.
    if (!outcome.ok && outcome.error.code !== 'OFFER_STALE')
      reportRefusal(state, raw, value, refused(call, outcome.error), cx)
    return reply(outcome)
  }
  const reportIgnored = (framework: Framework) => {
    for (const fault of ignoredParts(call, value, raw.data)) reportDrop(state, framework, fault, cx)
  }
  count(state, callCounter(call.type))
  const problem = subjectProblem(state, subject, call)
  if (problem !== undefined) return tell(err(failure('INVALID_MESSAGE', { problem })))
  const speaker = caller === undefined ? forPrincipalOf(value) : undefined
  if (isTaskFileCall(call))
    return passTaskFileCall(state, call, raw, { caller, speaker }, reply, cx)
  const person = personOf(caller ?? speaker, value)
  const answer = auditedForFramework(state, call, person, tell, cx)
  const isRestricted = raw.caller_tags?.includes(loginTags.restricted) === true
  const refusalFor = (framework: Framework) =>
    validatePrincipal(state, framework, call, { caller, speaker }, cx)
  if (call.type === 'SUBSCRIBE') {
    const again = call.framework_id === undefined ? '' : 're'
    count(state, `master/messages_${again}register_framework`)
    const subscription = withPrincipal(state, call, caller ?? speaker, cx)
    if (!subscription.ok) return answer(subscription)
    const { framework_info: info } = subscription.value.subscribe
    const id = info.id?.value ?? ''
    const known = state.frameworks.get(id)
    // A framework that has a principal is safe already, because that never changes.
    if (known?.info.principal === undefined) {
      const refusal = known ? refusalFor(known) : refusalOfNewId(state, id, { caller, speaker }, cx)
      if (refusal !== undefined) return answer(err(refusal))
    }
    const subscribed = subscribe(state, subscription.value, { format, isRestricted }, cx)
    if (subscribed.ok && (caller ?? speaker) === undefined) reserveSchedulerId(state, info, cx)
    if (subscribed.ok) reportIgnored(state.frameworks.get(subscribed.value.framework_id.value)!)
    return answer(subscribed)
  }
  const framework = frameworkOf(state, call)
  if (!framework.ok) return answer(framework)
  // An older login of the same name has subscribed, and has more rights.
  if (isRestricted && !framework.value.isRestricted)
    return answer(err(failure('NOT_SUBSCRIBED', { framework_id: framework.value.id })))
  const principalError = refusalFor(framework.value)
  if (principalError !== undefined) return answer(err(principalError))
  reportIgnored(framework.value)
  serveInOrder(state, framework.value, call, answer, cx)
}

/**
 * A call waits behind an ACCEPT of lent offers, so that a KILL cannot overtake its launch.
 * @param arrivedMs when the call began to wait, on the monotonic clock
 */
function serveInOrder(
  state: MasterState,
  framework: Framework,
  call: SubscribedCall,
  answer: Answer,
  cx: Context,
  arrivedMs?: number,
): undefined {
  if (framework.acquiring !== undefined) {
    const nowMs = cx.monotonic()
    const stream_id = framework.streamId
    framework.acquiring.calls.push(() => {
      const current = frameworkOf(state, { ...call, stream_id })
      if (current.ok) serveInOrder(state, current.value, call, answer, cx, nowMs)
      else answer(current)
    })
    return
  }
  if (call.type === 'REQUEST') return requestResources(state, framework, call, answer, cx)
  if (call.type === 'ACCEPT') return accept(state, framework, call, answer, cx, arrivedMs)
  const refusal = dispatch(state, framework, call, cx)
  return answer(refusal === undefined ? ok({}) : err(refusal))
}

/** The broker allows a client to publish only on the subject of its own framework. */
function subjectProblem(
  { subjects, frameworks }: MasterState,
  subject: string,
  call: Call,
): string | undefined {
  const id = call.framework_id?.value || newSubject
  if (subject === (frameworks.get(id)?.callSubject ?? subjects.frameworkCall(id))) return undefined
  return `${call.type}.framework_id: does not match the framework in the subject`
}

function frameworkOf(state: MasterState, call: SubscribedCall): Result<Framework, Failure> {
  const { framework_id, stream_id } = call
  const details = { framework_id: framework_id.value }
  const framework = state.frameworks.get(framework_id.value)
  if (framework === undefined) {
    const removed = state.completedFrameworks.has(framework_id.value)
    return err(removed ? failure('FRAMEWORK_REMOVED') : failure('UNKNOWN_FRAMEWORK', details))
  }
  if (framework.phase === 'disconnected' || framework.phase === 'recovered') {
    return err(failure('NOT_SUBSCRIBED', details))
  }
  if (stream_id === '') {
    const problem = 'stream_id: is empty; take it from the answer to SUBSCRIBE, or leave it out'
    return err(failure('INVALID_MESSAGE', { problem, field: 'stream_id' }))
  }
  if (stream_id !== undefined && stream_id !== framework.streamId) {
    return err(failure('FRAMEWORK_FAILED_OVER'))
  }
  return ok(framework)
}

function dispatch(
  state: MasterState,
  framework: Framework,
  call: Exclude<SubscribedCall, { type: 'REQUEST' | 'ACCEPT' }>,
  cx: Context,
): Failure | undefined {
  switch (call.type) {
    case 'DECLINE':
      return decline(state, framework, call, cx)
    case 'ACKNOWLEDGE':
      return acknowledge(state, framework, call, cx)
    case 'KILL':
      return kill(state, framework, call, cx)
    case 'RECONCILE':
      return reconcile(state, framework, call, cx)
    case 'MESSAGE':
      return toExecutor(state, framework, call, cx)
    case 'SHUTDOWN':
      return shutdownExecutor(state, framework, call, cx)
    case 'REVIVE':
      return setSuppression(state, framework, call.revive?.roles ?? [], false, cx)
    case 'SUPPRESS':
      return setSuppression(state, framework, call.suppress?.roles ?? [], true, cx)
    case 'UPDATE_FRAMEWORK':
      return updateFramework(state, framework, call, cx)
    case 'TEARDOWN':
      removeFramework(state, framework, 'torn down by its scheduler', cx)
      return undefined
    case 'DISCONNECT':
      disconnectFramework(state, framework, 'its scheduler has left', cx)
      return undefined
    case 'ACCEPT_INVERSE_OFFERS':
      return answerInverseOffers(state, framework, 'ACCEPT', call.accept_inverse_offers, cx)
    case 'DECLINE_INVERSE_OFFERS':
      return answerInverseOffers(state, framework, 'DECLINE', call.decline_inverse_offers, cx)
    case 'ACKNOWLEDGE_OPERATION_STATUS':
      return acknowledgeOperation(state, framework, call, cx)
    case 'RECONCILE_OPERATIONS':
      return reconcileOperations(state, framework, call, cx)
  }
}
