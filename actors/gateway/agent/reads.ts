/** Typed read calls to one agent. */
import type { Message, Reply } from '../../../protocol/message.ts'
import type { AgentCall } from '../../../protocol/operator/index.ts'
import type { GatewayContext } from '../context.ts'
import { askAgent } from './calls.ts'

/** Sends calls without fields to an agent. They reject with CallRefused. */
export function agentReader(agent: string, context: Pick<GatewayContext, 'cluster' | 'subjects'>) {
  return <M extends Message>({ name }: M) =>
    askAgent(agent, { type: name } as AgentCall, context) as Promise<Reply<M>>
}
