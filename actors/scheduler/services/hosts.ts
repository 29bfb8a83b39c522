/**
 * Addresses of hosts. The status of a task in its own network names an address that other hosts
 * cannot reach. Its ports are on its host, whose address the agent knows.
 */
import { decode, encode } from '../../../protocol/codec.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { Context } from '../../../src/runtime/index.ts'

const TIMEOUT_MS = 5000

/** Does not call `then` if the agent does not answer. */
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
