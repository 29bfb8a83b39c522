/** Passes the master's events on to the callbacks of a framework. */

import { advice } from '../../protocol/errors.ts'
import type { DroppedCall } from '../../protocol/scheduler/dropped-calls.ts'
import type { AnyEvent } from '../../protocol/scheduler/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import { defined } from '../base/defined.ts'
import type { Context } from '../runtime/index.ts'
import type { SchedulerCallbacks } from './callbacks.ts'
import { offersIn, wholeOffers } from './compact-offers.ts'
import { CallError, type Driver } from './driver.ts'
import { takePreemptions } from './preemptions.ts'
import type { SchedulerState } from './scheduler-state.ts'
import { takeOperationStatus, takeStatus } from './statuses.ts'
import { askAboutAgent, watchHeartbeat } from './upkeep.ts'

const MESSAGE_FAILED_OVER = 'Framework failed over'

export function handle(state: SchedulerState, event: AnyEvent, cx: Context): void {
  const { driver } = state
  const { callbacks } = state.options
  switch (event.type) {
    case 'SUBSCRIBED': {
      if (state.begunStream === driver.streamId) {
        cx.raise({ type: 'LOST', reason: 'the master may have lost messages' })
        return
      }
      state.begunStream = driver.streamId
      const { heartbeat_interval_seconds: seconds, master_info: masterInfo } = event.subscribed
      if (seconds !== undefined && seconds > 0) state.heartbeatMs = seconds * 1000
      watchHeartbeat(state, cx)
      const preempts = event.subscribed.preemption !== undefined
      const optional = defined({
        preemptionOptional: event.subscribed.preemption_optional,
        nominationTimeoutMs: event.subscribed.nomination_timeout_ms,
      })
      callbacks.subscribed?.(
        { frameworkId: state.frameworkId, masterInfo, preempts, ...optional },
        driver,
      )
      break
    }
    case 'HEARTBEAT':
      // Only the answer to SUBSCRIBE has arrived, so the framework still thinks it is disconnected.
      if (state.begunStream !== driver.streamId)
        cx.raise({ type: 'LOST', reason: 'the event SUBSCRIBED was lost' })
      break
    case 'OFFERS': {
      state.offerCache ??= wholeOffers(state.frameworkId)
      const offers = offersIn(event, state.offerCache)
      driver.offerIdPrefix = event.offers.compact?.id_prefix
      if (offers === undefined) cx.raise({ type: 'LOST', reason: 'an event with offers was lost' })
      else if (offers.length > 0 && state.oldTasks?.hold(offers) !== true)
        giveOffers(callbacks, offers, driver)
      break
    }
    case 'RESCIND': {
      const { value: id } = event.rescind.offer_id
      if (state.oldTasks?.drop(id) !== true) callbacks.rescinded?.(id, driver)
      break
    }
    case 'INVERSE_OFFERS': {
      const all = event.inverse_offers.inverse_offers ?? []
      const others = callbacks.preemption
        ? takePreemptions(all, driver, (each) => callbacks.preemption?.(each, driver))
        : all
      if (others.length > 0) callbacks.inverseOffers?.(others, driver)
      break
    }
    case 'RESCIND_INVERSE_OFFER':
      callbacks.inverseOfferRescinded?.(event.rescind_inverse_offer.inverse_offer_id.value, driver)
      break
    case 'UPDATE': {
      const { status } = event.update
      if (!state.oldTasks?.isLast(status, state.reported.awaitsEnd)) takeStatus(state, status, cx)
      break
    }
    case 'UPDATE_OPERATION_STATUS':
      takeOperationStatus(state, event.update_operation_status.status, cx)
      break
    case 'MESSAGE': {
      const { agent_id, executor_id, data } = event.message
      callbacks.message?.({ agentId: agent_id.value, executorId: executor_id.value, data }, driver)
      break
    }
    case 'FAILURE': {
      const { agent_id, executor_id, status } = event.failure
      if (executor_id === undefined) askAboutAgent(state, agent_id?.value ?? '', cx)
      const what = defined({ agentId: agent_id?.value, executorId: executor_id?.value, status })
      callbacks.failure?.(what, driver)
      break
    }
    case 'CALL_DROPPED':
      if (callbacks.callDropped) callbacks.callDropped(event.call_dropped, driver)
      else logDropped(event.call_dropped, cx)
      break
    case 'ERROR': {
      const { message, code = codeOf(message) } = event.error
      if (code === 'RATE_LIMITED') cx.raise({ type: 'THROTTLED', reason: message })
      else cx.raise({ type: 'FATAL', error: new CallError(code, message, advice(code)) })
      break
    }
  }
}

export function giveOffers(
  callbacks: SchedulerCallbacks,
  offers: readonly Offer[],
  driver: Driver,
): void {
  if (callbacks.offers) callbacks.offers(offers, driver)
  else driver.decline(offers)
}

function logDropped({ call = 'a call', code, partial, message }: DroppedCall, cx: Context): void {
  // Other codes also occur in a normal failover.
  const isMistake = code.startsWith('INVALID_') || code === 'DENIED'
  const what = partial ? 'ignored a part of' : 'dropped'
  cx.log(isMistake ? 'warn' : 'info', `the master ${what} ${call}`, { reason: message })
}

/** Mesos' masters identify the kind of an error only by its message. */
function codeOf(message: string): string {
  return message === MESSAGE_FAILED_OVER ? 'FRAMEWORK_FAILED_OVER' : 'FRAMEWORK_ERROR'
}
