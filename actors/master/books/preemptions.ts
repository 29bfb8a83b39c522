/** Transitions of notices: announced preemptions, each with an inverse offer to the victim. */
import type { ClusterEventOf } from '../../../protocol/master/events.ts'
import type { InverseOffer } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from './counters.ts'
import { announce, sendEvent } from './events.ts'
import { isActive, type MasterState, type Notice, toTimeInfo } from './state.ts'
import { open } from './write.ts'

type Outcome = ClusterEventOf<'PREEMPTION_ENDED'>['preemption_ended']['outcome']

/** Adds the notice if it is new. Sends its inverse offer once to each subscription of the framework. */
export function putNotice(state: MasterState, key: string, notice: Notice, cx: Context): void {
  const { framework } = notice
  if (!state.notices.has(key)) {
    open(state).notices.set(key, notice)
    count(state, 'master/preemptions_started')
    const preemption_started = { ...describe(notice), deadline: toTimeInfo(notice.deadlineMs) }
    const event = { type: 'PREEMPTION_STARTED', preemption_started } as const
    announce(state, 'framework', framework.id, event, cx)
  }
  if (!isActive(framework) || inverseOfferOf(notice) !== undefined) return
  const sent = { id: open(state).offers.reserveId(), streamId: framework.streamId }
  const next = { ...notice, sent }
  open(state).notices.set(key, next)
  const inverse_offers = { inverse_offers: [inverseOfferOf(next)!] }
  sendEvent(state, framework, { type: 'INVERSE_OFFERS', inverse_offers }, cx)
}

/** Removes the notice and rescinds its inverse offer. */
export function endNotice(state: MasterState, key: string, outcome: Outcome, cx: Context): void {
  const notice = state.notices.get(key)!
  const { framework } = notice
  open(state).notices.delete(key)
  count(state, `master/preemptions_${outcome.toLowerCase()}`)
  const inverse_offer_id = inverseOfferOf(notice)?.id
  if (inverse_offer_id !== undefined && state.frameworks.get(framework.id) === framework) {
    const rescind_inverse_offer = { inverse_offer_id }
    sendEvent(state, framework, { type: 'RESCIND_INVERSE_OFFER', rescind_inverse_offer }, cx)
  }
  const preemption_ended = { ...describe(notice), outcome }
  announce(state, 'framework', framework.id, { type: 'PREEMPTION_ENDED', preemption_ended }, cx)
}

/** Undefined if the framework's current subscription has not got one. */
export function inverseOfferOf(notice: Notice): InverseOffer | undefined {
  const { sent, framework, deadlineMs, resources } = notice
  if (sent?.streamId !== framework.streamId) return undefined
  const { framework_id, agent_id, role, task_ids } = describe(notice)
  return {
    id: { value: sent.id },
    framework_id,
    agent_id,
    unavailability: { start: toTimeInfo(deadlineMs) },
    resources,
    preemption: { role, task_ids },
  }
}

function describe({ framework, agent, role, taskIds }: Notice) {
  return {
    framework_id: { value: framework.id },
    agent_id: { value: agent.id },
    role,
    task_ids: taskIds.map((value) => ({ value })),
  }
}
