/** The operator API, for programs. Guide: docs/develop/operator-api.md; calls: protocol/operator/index.ts. */

import {
  type AgentCall,
  agentCalls,
  isList,
  type MasterCall,
  masterCalls,
} from '../../protocol/operator/index.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { connectAsker } from './asking.ts'
import { type ClusterOptions, clusterOf } from './connect.ts'
import { CallError } from './driver.ts'
import { askList, askOnce, type Carrier } from './operator-calls.ts'

/** The answer to a call to a master, by its type. */
export type MasterAnswer<Type extends MasterCall['type']> = Reply<
  Extract<(typeof masterCalls)[number], { name: Type }>
>

/** The answer to a call to an agent, by its type. */
export type AgentAnswer<Type extends AgentCall['type']> = Reply<
  Extract<(typeof agentCalls)[number], { name: Type }>
>

export interface OperatorConnectOptions extends ClusterOptions {
  /** Maximum time for one answer, ms. Default 5000. */
  readonly timeoutMs?: number
}

/** Returns whole lists, reading them page by page. Rejects with a CallError. */
export interface OperatorClient {
  /** Calls the leading master. NO_RESPONDERS: there is currently none. */
  master<Type extends MasterCall['type']>(
    call: Extract<MasterCall, { type: Type }>,
  ): Promise<MasterAnswer<Type>>
  /** Calls an agent by its id. */
  agent<Type extends AgentCall['type']>(
    id: string,
    call: Extract<AgentCall, { type: Type }>,
  ): Promise<AgentAnswer<Type>>
  close(): Promise<void>
}

const lists = new Set<string>(
  [...masterCalls, ...agentCalls].filter(isList).map(({ name }) => name),
)

/**
 * Connects to the operator API of a cluster. Rejects if the broker cannot be reached.
 *
 * @example
 * const operator = await connectOperator()
 * const { get_tasks } = await operator.master({ type: 'GET_TASKS' })
 * console.log(get_tasks.tasks.length)
 */
export async function connectOperator(
  options: OperatorConnectOptions = {},
): Promise<OperatorClient> {
  const { timeoutMs = 5000 } = options
  const { ports, cluster } = clusterOf(options)
  const { request, close } = await connectAsker(ports, cluster, { reachable: false })
  const names = subjects(cluster)

  const carrier: Carrier = {
    request: (subject, data) => request(subject, data, timeoutMs),
    refused: (...parts) => new CallError(...parts),
  }
  const ask = (subject: string, call: MasterCall | AgentCall) =>
    (lists.has(call.type) ? askList : askOnce)(carrier, subject, call)

  return {
    async master<Type extends MasterCall['type']>(call: Extract<MasterCall, { type: Type }>) {
      return (await ask(names.masterCall, call)) as MasterAnswer<Type>
    },
    async agent<Type extends AgentCall['type']>(
      id: string,
      call: Extract<AgentCall, { type: Type }>,
    ) {
      return (await ask(names.agentCall(id), call)) as AgentAnswer<Type>
    },
    close,
  }
}
