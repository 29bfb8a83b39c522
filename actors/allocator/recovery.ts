/**
 * The pause after a failover. A new leader learns what a role uses only as the agents return. If it
 * made offers at once, a role that already uses its guarantee of 100 CPUs would look empty, and get
 * another 100 CPUs before other roles. So no offers are made until enough agents are back: by
 * default 80 % of those in the registry. Without quotas there is no pause. machine.ts has the two
 * states and the time-out.
 */
import type { Recover } from '../../protocol/allocator/index.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { Context } from '../../src/runtime/index.ts'
import { setQuotas } from './quotas/charges.ts'
import { trigger } from './runs/triggers.ts'
import type { AllocatorState } from './state.ts'

/**
 * Called when a new leader has read the registry. Starts the pause if there are quotas, and fewer
 * agents have registered than are awaited. With 10 agents in the registry, 8 are awaited.
 */
export function recover(
  state: AllocatorState,
  { agents, quota_configs }: Payload<typeof Recover>,
  cx: Context,
): void {
  setQuotas(state.cluster, quota_configs)
  const awaited = Math.floor(agents * state.recovery.factor)
  if (state.cluster.quotas.size > 0 && awaited > state.cluster.agents.size)
    cx.raise({ type: 'AWAIT_AGENTS', agents: awaited })
}

/**
 * The registry now has this many agents, because an operator has marked some as gone. With 5 in
 * place of 10, the pause waits for 4 agents. This never starts a pause, nor makes one longer.
 */
export function expectAgents(state: AllocatorState, agents: number, cx: Context): void {
  if (state.awaited === undefined) return
  const wanted = Math.floor(agents * state.recovery.factor)
  state.awaited = { ...state.awaited, agents: Math.min(state.awaited.agents, wanted) }
  countAgents(state, cx)
}

/** Ends the pause if enough agents have registered. */
export function countAgents({ awaited, cluster }: AllocatorState, cx: Context): void {
  if (awaited !== undefined && cluster.agents.size >= awaited.agents)
    cx.raise({ type: 'AGENTS_RETURNED' })
}

export function pause(state: AllocatorState, agents: number, cx: Context): void {
  state.awaited = { agents, untilMs: cx.monotonic() + state.recovery.timeoutMs }
  cx.log('info', 'waiting for agents before making offers', { agents })
}

export function resume(state: AllocatorState, cx: Context): void {
  state.awaited = undefined
  cx.log('info', 'making offers again', { agents: state.cluster.agents.size })
  trigger(state, 'all', cx)
}
