/** Typed read calls to one agent. */
import type { Message, Reply } from '../../../protocol/message.ts'
import type { AgentCall } from '../../../protocol/operator.ts'
import type { Services } from '../context.ts'
import { askAgent } from './calls.ts'

/** Sends calls without fields to an agent. They reject with CallRefused. */
export function reader(agent: string, services: Pick<Services, 'cluster' | 'subjects'>) {
  return <M extends Message>({ name }: M) =>
    askAgent(agent, { type: name } as AgentCall, services) as Promise<Reply<M>>
}
