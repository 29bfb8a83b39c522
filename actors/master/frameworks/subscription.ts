/**
 * SUBSCRIBE and UPDATE_FRAMEWORK: frameworks subscribe, return, take over and change.
 *
 * Two instances of a framework share its subjects. Each SUBSCRIBE starts a stream with its own id,
 * which is part of the reply and of every event. When another instance takes over, ERROR "Framework
 * failed over" is published once with the old `stream_id`, and only the old instance obeys it. The
 * master refuses calls with a `stream_id` other than the current one, and accepts calls without
 * one.
 */
import { UpdateFrameworkInfo } from '../../../protocol/agent/index.ts'
import { RequestResources } from '../../../protocol/allocator/index.ts'
import { type Failure, fail, failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { CallOf, SubscribeReply } from '../../../protocol/scheduler/index.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { askerOf, refusalOf } from '../access/index.ts'
import { permissionsForSubscription } from '../access/permissions.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import { sendEvent } from '../books/events.ts'
import * as books from '../books/frameworks.ts'
import { endInverseOffersOf } from '../books/inverse-offers.ts'
import { endOffers } from '../books/offers.ts'
import type { Framework, MasterState } from '../books/state.ts'
import { ignored } from '../faults/fields.ts'
import { noteFramework } from '../intake/intake.ts'
import { awaitListener, subscribedOf } from './liveness.ts'
import { requestsProblem } from './requests.ts'
import { stopTimers } from './timers.ts'
import { changeProblem, rolesOf, subscriptionProblem } from './validation.ts'

export function subscribe(
  state: MasterState,
  { subscribe: subscription }: CallOf<'SUBSCRIBE'>,
  subscriber: books.Subscriber,
  cx: Context,
): Result<SubscribeReply, Failure> {
  const { framework_info: info, requests = [] } = subscription
  const problem = subscriptionProblem(subscription) ?? requestsProblem(rolesOf(info), requests)
  if (problem !== undefined) return fail('INVALID_FRAMEWORK', { problem })
  const id = info.id?.value ?? ''
  const asker = askerOf({ id, info, isRestricted: subscriber.isRestricted })
  const refusal = refusalOf(state, asker, permissionsForSubscription(info), cx)
  if (refusal !== undefined) return err(refusal)
  const isRefused = state.completedFrameworks.has(id) && subscription.reuse_id !== true
  if (isRefused) return fail('FRAMEWORK_REMOVED')
  const known = state.frameworks.get(id)
  if (known !== undefined) {
    const change = changeProblem(known.info, info)
    if (change !== undefined) return fail('INVALID_FRAMEWORK', { problem: change })
    endFormerStream(state, known, cx)
  }
  const framework = books.subscribeFramework(state, known, subscription, subscriber, cx)
  if (known !== undefined || requests.length > 0) {
    cx.send(state.allocator, RequestResources, { framework_id: framework.id, requests })
  }
  // Agents do not know a new framework. Those that return with its tasks are notified then.
  if (known !== undefined) tellAgents(state, framework, cx)
  noteFramework(framework, true, cx)
  awaitListener(state, framework, cx)
  for (const field of changedFields(framework, info)) {
    const problem = 'must not change; tear the framework down to change it'
    reportDrop(state, framework, ignored('SUBSCRIBE', `subscribe.${field}`, problem), cx)
  }
  return ok(answer(state, framework))
}

/** The previous instance is notified once, and its offers end without further events. */
function endFormerStream(state: MasterState, framework: Framework, cx: Context): void {
  const { message } = failure('FRAMEWORK_FAILED_OVER')
  sendEvent(state, framework, { type: 'ERROR', error: { message } }, cx)
  stopTimers(framework, cx)
  endOffers(state, [...framework.offers], cx)
  endInverseOffersOf(state, framework, cx)
}

/** Makes the agents repeat unacknowledged updates. A new round waits for the current one. */
function tellAgents(state: MasterState, framework: Framework, cx: Context): void {
  const idle = framework.rounds === 0
  framework.rounds = idle ? 1 : 2
  if (!idle) return
  const next = () => {
    framework.rounds = framework.rounds === 2 ? 1 : 0
    if (framework.rounds === 1) inSlices(roundOfAgents(state, framework, cx), cx, next)
  }
  inSlices(roundOfAgents(state, framework, cx), cx, next)
}

function* roundOfAgents(
  state: MasterState,
  framework: Framework,
  cx: Context,
): Generator<void, void> {
  for (const { connected, pid } of state.agents.values()) {
    if (state.frameworks.get(framework.id) !== framework) return
    const body = { epoch: state.epoch, framework_info: framework.info }
    if (connected) cx.send(pid, UpdateFrameworkInfo, body)
    yield
  }
}

function answer(state: MasterState, framework: Framework): SubscribeReply {
  const framework_id = { value: framework.id }
  return {
    type: 'SUBSCRIBED',
    subscribed: subscribedOf(state, framework),
    framework_id,
    stream_id: framework.streamId,
    call_subject: state.subjects.frameworkCall(framework.id),
    event_subject: state.subjects.frameworkEvent(framework.id),
    epoch: state.epoch,
  }
}

export function updateFramework(
  state: MasterState,
  framework: Framework,
  { update_framework: update }: CallOf<'UPDATE_FRAMEWORK'>,
  cx: Context,
): Failure | undefined {
  const { framework_info: info } = update
  const [changed] = changedFields(framework, info)
  const problem =
    subscriptionProblem(update) ??
    changeProblem(framework.info, info) ??
    (changed && `${changed}: must not change`)
  if (problem !== undefined) return failure('INVALID_FRAMEWORK', { problem })
  const refusal = refusalOf(state, askerOf(framework), permissionsForSubscription(info), cx)
  if (refusal !== undefined) return refusal
  if (books.updateFramework(state, framework, update, cx)) tellAgents(state, framework, cx)
  return undefined
}

/** The fields that differ although they are fixed. */
function changedFields({ info: former }: Framework, next: FrameworkInfo): string[] {
  const isSameCheckpoint = (former.checkpoint ?? false) === (next.checkpoint ?? false)
  return [
    ...(former.user === next.user ? [] : ['framework_info.user']),
    ...(isSameCheckpoint ? [] : ['framework_info.checkpoint']),
  ]
}

/** REVIVE and SUPPRESS. If the call names no roles, all roles of the framework. */
export function setSuppression(
  state: MasterState,
  framework: Framework,
  roles: readonly string[],
  suppressed: boolean,
  cx: Context,
): Failure | undefined {
  const unsubscribedRole = roles.find((role) => !framework.roles.includes(role))
  if (unsubscribedRole !== undefined) {
    const problem = `roles: the framework is not subscribed to role '${unsubscribedRole}'`
    return failure('INVALID_MESSAGE', { problem })
  }
  books.suppressFramework(state, framework, roles, suppressed, cx)
  return undefined
}
