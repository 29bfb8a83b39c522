/**
 * Collects usage from the agents, which meter their own tasks. So a task costs the master nothing,
 * and time without a leader is counted too. An agent keeps a batch until it is in the registry.
 */
import { AcknowledgeUsage, CollectUsage } from '../../../protocol/agent/index.ts'
import { RecordUsage } from '../../../protocol/master/registrar.ts'
import type { UsageBatch } from '../../../protocol/master/usage.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { REGISTRY_STORE_TIMEOUT_MS } from '../books/registry.ts'
import type { Agent, MasterState, UsageGaps } from '../books/state.ts'

/** How often an agent with tasks is asked, and how many are asked in a second at most. */
const COLLECT_MS = 60_000
const AGENTS_PER_SECOND = 100
/** Batches wait for others, because each write stores a whole day. */
const WRITE_MS = 10_000
/** Number of rows that are written without waiting. It bounds the registrar's turn. */
const WRITE_ROWS = 2000
/** How long a report waits for an agent. */
const ANSWER_MS = 2000
/** In larger clusters a report does not ask the agents. */
const REFRESHED_AGENTS_MAX = 1000

/** A pong says whether its agent has usage to report. */
export function collectIfDue(
  state: MasterState,
  agent: Agent,
  hasUsage: boolean,
  cx: Context,
): void {
  const { collectedMs } = state.metering
  const intervalMs = Math.max(COLLECT_MS, (state.agents.size / AGENTS_PER_SECOND) * 1000)
  const lastMs = collectedMs.get(agent)
  // The first times differ, because all agents return at once after a failover.
  const leadMs = ((agent.slot / AGENTS_PER_SECOND) * 1000) % intervalMs
  if (lastMs === undefined) collectedMs.set(agent, cx.monotonic() - leadMs)
  else if (hasUsage && cx.monotonic() - lastMs >= intervalMs) collect(state, agent, cx)
}

function collect(
  state: MasterState,
  agent: Agent,
  cx: Context,
  then: (hasAnswered: boolean) => void = () => undefined,
): void {
  const { metering, epoch } = state
  metering.collectedMs.set(agent, cx.monotonic())
  const body = { epoch, time_ms: cx.now() }
  cx.ask(agent.pid, CollectUsage, body, { timeoutMs: COLLECT_MS / 2 }, (outcome) => {
    if (outcome.ok) keep(state, agent, outcome.value.batches, cx)
    then(outcome.ok)
  })
}

function keep(state: MasterState, agent: Agent, batches: UsageBatch[], cx: Context): void {
  const { metering } = state
  if (batches.length === 0) return
  if (metering.waiting.length === 0) cx.after('write usage', WRITE_MS, () => write(state, cx))
  metering.waiting.push({ agent, batches })
  for (const { days } of batches) for (const { rows } of days) metering.rows += rows.length
  if (metering.rows >= WRITE_ROWS) write(state, cx)
}

/** The registrar counts them before it serves any later request. */
function write(state: MasterState, cx: Context): void {
  const waiting = state.metering.waiting.splice(0)
  state.metering.rows = 0
  cx.cancel('write usage')
  if (waiting.length === 0) return
  const agents = waiting.map(({ agent, batches }) => ({ agent_id: agent.id, batches }))
  const options = { timeoutMs: REGISTRY_STORE_TIMEOUT_MS }
  cx.ask(state.registrar, RecordUsage, { agents }, options, (outcome) => {
    // The agents report them again.
    if (!outcome.ok) return
    for (const { agent, batches } of waiting) {
      const { sequence } = batches.at(-1) as UsageBatch
      cx.send(agent.pid, AcknowledgeUsage, { epoch: state.epoch, sequence })
    }
  })
}

/** Brings the registry up to date for a report, and says whose usage is still missing. */
export function refresh(state: MasterState, cx: Context, then: (gaps: UsageGaps) => void): void {
  const { collectedMs } = state.metering
  const agents = [...state.agents.values()]
  const reached = agents.filter((agent) => agent.connected && collectedMs.has(agent))
  const { admitted, unreachable } = state.registry
  const away = Math.max(0, admitted.size + unreachable.size - reached.length)
  const asked = reached.length > REFRESHED_AGENTS_MAX ? [] : reached
  let left = asked.length
  let answered = 0
  let isOver = false
  const finish = () => {
    isOver = true
    cx.cancel('refresh usage')
    write(state, cx)
    then({ late_agents: away + asked.length - answered, unmetered_agents: 0 })
  }
  if (left === 0) {
    finish()
    return
  }
  cx.after('refresh usage', ANSWER_MS, finish)
  for (const agent of asked) {
    collect(state, agent, cx, (hasAnswered) => {
      if (hasAnswered) answered++
      if (--left === 0 && !isOver) finish()
    })
  }
}
