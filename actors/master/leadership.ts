/**
 * Starts the leadership. The master answers on the leader's subjects, announces itself, and gives
 * the agents in the registry time to return.
 */
import { Recover, UpdateWeights } from '../../protocol/allocator/index.ts'
import { encode, formatOf } from '../../protocol/encoding/codec.ts'
import type { Leader } from '../../protocol/master/leader.ts'
import type { Context } from '../../src/runtime/index.ts'
import { prunePeriodically } from './agents/prune.ts'
import { markMissing } from './agents/unreachable.ts'
import { announce } from './books/events.ts'
import { store } from './books/registry.ts'
import type { MasterState } from './books/state.ts'
import { listenForSilence, suspectAllFrameworks } from './frameworks/liveness.ts'
import { CONTROL, openIntakes } from './intake/intake.ts'
import { configuredWeights } from './operator/weights.ts'
import { watchWhitelist } from './operator/whitelist.ts'

/**
 * Maximum number of agents that may return per second. If all agents of a large cluster returned at
 * once, the replicas' answers that extend the lease would be delayed behind their messages until it
 * has expired.
 */
const RETURNS_PER_SECOND = 2500

export function lead(state: MasterState, cx: Context): void {
  state.electedMs = cx.now()
  const answer = (data: Uint8Array) => encode(describeLeader(state, cx), formatOf(data))
  cx.subscribe(
    state.subjects.leader,
    ({ data, reply }) => {
      if (reply !== undefined) cx.publish(reply, answer(data), { lane: CONTROL })
    },
    { lane: CONTROL, urgent: true },
  )
  listenForSilence(state, cx)
  openIntakes(state.options.max_queued_calls_per_framework, state.rates, cx)
  const { admitted, quotas } = state.registry
  const known = admitted.size
  // An empty registry may be waiting for a restore, and a backup lacks the agents that came after
  // it. A restore continues the epochs from its time.
  const incompleteForMs = known === 0 ? 0 : Math.max(0, cx.now() - state.epoch)
  state.incompleteUntilMs =
    cx.monotonic() - incompleteForMs + state.options.agent_reregister_timeout_ms
  cx.send(state.allocator, Recover, { agents: known, quota_configs: [...quotas.values()] })
  settleWeights(state, cx)
  watchWhitelist(state, cx)
  announceLeader(state, cx)
  cx.whenReconnected(() => {
    // Frameworks that missed it would wait for the former leader until its heartbeats have failed.
    announceLeader(state, cx)
    suspectAllFrameworks(state, cx)
  })
  cx.after('recovered agents', state.options.agent_reregister_timeout_ms, () =>
    markMissing(state, known, cx),
  )
  prunePeriodically(state, cx)
  cx.log('info', 'leads', { epoch: state.epoch, recovered: known })
}

function announceLeader(state: MasterState, cx: Context): void {
  const { info } = state
  const event = { type: 'LEADER_ELECTED', leader_elected: { master_info: info } } as const
  announce(state, 'leader', info.id, event, cx)
}

function describeLeader({ epoch, info, registry }: MasterState, cx: Context): Leader {
  const registration_spread_ms = (registry.admitted.size / RETURNS_PER_SECOND) * 1000
  return { pid: cx.self, epoch, master_info: info, registration_spread_ms }
}

/** Uses the weights in the registry. If there are none, stores the weights from the option. */
function settleWeights(state: MasterState, cx: Context): void {
  const configured = configuredWeights(state.options)
  const stored = state.registry.weights
  const weights = Object.fromEntries(stored.size > 0 ? stored : configured)
  if (Object.keys(weights).length === 0) return
  cx.send(state.allocator, UpdateWeights, { weights })
  if (stored.size === 0) {
    store(state, [{ type: 'UPDATE_WEIGHTS', weights }], cx, () => undefined)
  }
}
