/** Sends calls to the scheduler of services and jobs. */
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { isList } from '../../../protocol/schemas/paging.ts'
import { readList } from '../../../src/base/paging.ts'
import type { GatewayContext } from '../context.ts'

type Dependencies = Pick<GatewayContext, 'cluster' | 'subjects'>

/** Rejects with CallRefused, whose code is NO_RESPONDERS without a leading scheduler. */
export function askScheduler<M extends Message>(
  call: M,
  fields: Omit<Payload<M>, 'type'>,
  deps: Dependencies,
): Promise<Reply<M>> {
  const send = (paging: object) => sendToScheduler({ type: call.name, ...fields, ...paging }, deps)
  return (isList(call) ? readList(send) : send({})) as Promise<Reply<M>>
}

/** Sends one call as it is. Rejects in the same way. */
export function sendToScheduler(
  call: { readonly type: string },
  { cluster, subjects }: Dependencies,
): Promise<object> {
  return cluster.scheduler.send(call, (document, timeoutMs) =>
    cluster.call(subjects.workCall, document, timeoutMs),
  )
}
