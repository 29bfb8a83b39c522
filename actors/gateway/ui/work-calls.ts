/** Calls to the scheduler of services and jobs, for the pages. */
import type { Message, Payload, Reply } from '../../../protocol/message.ts'
import { isList } from '../../../protocol/paging.ts'
import { readList } from '../../../src/paging/reading.ts'
import type { Services } from '../context.ts'

type Ways = Pick<Services, 'cluster' | 'subjects'>

/** Rejects with CallRefused, whose code is NO_RESPONDERS without a leading scheduler. */
export function askScheduler<M extends Message>(
  call: M,
  fields: Omit<Payload<M>, 'type'>,
  ways: Ways,
): Promise<Reply<M>> {
  const send = (paging: object) => sendToScheduler({ type: call.name, ...fields, ...paging }, ways)
  return (isList(call) ? readList(send) : send({})) as Promise<Reply<M>>
}

/** Sends one call as it is. Rejects in the same way. */
export function sendToScheduler(
  call: { readonly type: string },
  { cluster, subjects }: Ways,
): Promise<object> {
  return cluster.scheduler.send(call, (document, timeoutMs) =>
    cluster.call(subjects.workCall, document, timeoutMs),
  )
}
