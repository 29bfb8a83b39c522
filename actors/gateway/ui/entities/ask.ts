import {
  type Check,
  checker,
  type Message,
  type Payload,
  type Reply,
} from '../../../../protocol/schemas/message.ts'
import { CallError, type Pid } from '../../../../src/runtime/index.ts'
import { entryOf } from '../../entry-of.ts'
import type { Reach } from './connection.ts'

const ANSWER_MS = 12_000

const answerChecks = new Map<Message, Check>()

/** The nodes run a team's own code, so the gateway checks their answers. */
export async function ask<M extends Message>(
  { actors }: Reach,
  host: Pid,
  message: M,
  body: Payload<M>,
  timeoutMs = ANSWER_MS,
): Promise<Reply<M>> {
  const answer = await actors.ask(host, message, body, { timeoutMs })
  const check = entryOf(answerChecks, message as Message, () =>
    checker(`the answer to ${message.name}`, message.reply!),
  )
  const problem = check(answer)
  if (problem !== undefined) throw new CallError('INVALID_MESSAGE', problem, '')
  return answer
}
