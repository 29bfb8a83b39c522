/** Detects unresponsive agents by pings and broken links. */
import { Ping, type Pong } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { clockOffset } from '../../../src/base/clock-offset.ts'
import type { Context, ExitNotice } from '../../../src/runtime/index.ts'
import { disconnectAgent, reregisterTimer } from '../books/agents.ts'
import type { Agent, MasterState } from '../books/state.ts'
import { collectIfDue } from '../usage/collection.ts'
import { markUnreachable } from './unreachable.ts'

/** Number of agents pinged in one turn. Other actors run between turns. */
const PINGS_PER_TURN = 500

/**
 * Pings an agent that was added to the books, now and after each time-out, even while it is
 * disconnected.
 */
export function startPings(state: MasterState, agent: Agent, cx: Context): void {
  ping(state, agent, cx)
  if (state.pings.size === 1) awaitPings(state, cx)
}

function ping(state: MasterState, agent: Agent, cx: Context): void {
  agent.missedPings++
  cx.send(agent.pid, Ping, { epoch: state.epoch, connected: agent.connected })
  state.pings.delete(agent)
  state.pings.set(agent, cx.monotonic() + state.options.agent_ping_timeout_ms)
}

/**
 * A single timer for all agents. There may be tens of thousands, and a timer needs more memory than
 * an entry.
 */
function awaitPings(state: MasterState, cx: Context): void {
  const [nextMs] = state.pings.values()
  if (nextMs === undefined) return
  cx.after('pings', Math.max(0, nextMs - cx.monotonic()), () => {
    let count = 0
    for (const [agent, dueMs] of state.pings) {
      if (dueMs > cx.monotonic() || count++ === PINGS_PER_TURN) break
      const isSilent = () => agent.missedPings >= state.options.max_agent_ping_timeouts
      if (isSilent()) markUnreachable(state, agent, 'it did not answer pings', isSilent, cx)
      ping(state, agent, cx)
    }
    awaitPings(state, cx)
  })
}

export function pong(
  state: MasterState,
  agent: Agent,
  { time_ms, full_disk, has_usage }: Payload<typeof Pong>,
  cx: Context,
): void {
  let { clock_ms = 0 } = state.agentVitals.get(agent) ?? {}
  if (agent.missedPings > 0) {
    // It may answer the oldest of the pings that wait.
    const waitMs = agent.missedPings * state.options.agent_ping_timeout_ms
    const sentMs = (state.pings.get(agent) ?? 0) - waitMs
    clock_ms = clockOffset(time_ms, cx.ports.clock.now(), cx.monotonic() - sentMs)
  }
  if (clock_ms === 0 && full_disk === undefined) state.agentVitals.delete(agent)
  else state.agentVitals.set(agent, { clock_ms, ...(full_disk && { full_disk }) })
  agent.missedPings = 0
  collectIfDue(state, agent, has_usage, cx)
}

/**
 * The link to an agent broke. It has `agent_reregister_timeout` to register again, even if it
 * answers pings.
 */
export function onAgentExited(state: MasterState, { pid, reason }: ExitNotice, cx: Context): void {
  const agent = state.agentsByPid.get(pid)
  if (agent === undefined) return
  cx.log('info', 'agent disconnected', { agent: agent.id, reason })
  disconnectAgent(state, agent, cx)
  const isAway = () => !agent.connected
  cx.after(reregisterTimer(agent), state.options.agent_reregister_timeout_ms, () =>
    markUnreachable(state, agent, 'it did not re-register in time', isAway, cx),
  )
}
