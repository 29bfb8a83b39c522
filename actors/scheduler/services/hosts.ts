/** Asks for what offers and statuses do not tell about hosts. */
import { decode, encode } from '../../../protocol/codec.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { GetAgents } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { readMasterList } from '../core/requests.ts'

const TIMEOUT_MS = 5000

/**
 * The status of a task in its own network names an address that other hosts cannot reach. Its ports
 * are on its host, whose address the agent knows. Does not call `then` if the agent does not answer.
 */
export function addressOf(cx: Context, agent: string, then: (address: string) => void): void {
  askAgent(cx, agent, (info) => {
    if (info?.ip) then(info.ip)
  })
}

/** Calls `then` with undefined if the agent does not answer. */
export function askAgent(
  cx: Context,
  agent: string,
  then: (info: AgentInfo | undefined) => void,
): void {
  const call = encode({ type: 'GET_AGENT' })
  const options = { timeoutMs: TIMEOUT_MS }
  cx.request(subjects(cx.cluster).agentCall(agent), call, options, (outcome) => {
    const decoded = outcome.ok ? decode(outcome.value) : undefined
    const answer = (decoded?.ok ? decoded.value.value : {}) as {
      readonly get_agent?: { readonly agent_info: AgentInfo }
    }
    then(answer.get_agent?.agent_info)
  })
}

/** All agents, from the master. The scheduler gets offers only while it has something to launch. */
export function askAgents(
  cx: Context,
  then: (agents: Result<readonly AgentState[], Failure>) => void,
): void {
  const failed = (error: Failure) => then(err(error))
  readMasterList(cx, GetAgents, failed, ({ get_agents }) => then(ok(get_agents.agents)))
}
