/** Sends operator calls to an agent. Lists are returned whole, however long. */

import { onBehalfOf } from '../../../protocol/access/speaker.ts'
import { type AgentCall, agentCalls, isList } from '../../../protocol/operator/index.ts'
import { readList } from '../../../src/base/paging.ts'
import type { SessionCall } from '../../../src/cluster/session.ts'
import { watchSession } from '../agent/sessions.ts'
import type { GatewayContext } from '../context.ts'

const lists: ReadonlySet<string> = new Set(agentCalls.filter(isList).map(({ name }) => name))

/** Rejects with CallRefused. */
export async function askAgent(agent: string, call: AgentCall, context: GatewayContext) {
  const { cluster, subjects, principal } = context
  const send = (document: object) =>
    cluster.call(subjects.agentCall(agent), onBehalfOf(document, principal))
  if (lists.has(call.type)) return readList((paging) => send({ ...call, ...paging }))
  const answer = await send(call)
  watchSession(agent, call, context)
  return answer
}

/** The same for declared calls, whose answers have a type. */
export function agentCaller(agent: string, context: GatewayContext): SessionCall {
  return ({ name }, fields) =>
    askAgent(agent, { type: name, ...fields } as unknown as AgentCall, context) as Promise<never>
}
