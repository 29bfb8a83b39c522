/** Calls to the scheduler of services and jobs. */
import type { Message, Payload, Reply } from '../../../protocol/message.ts'
import { isList } from '../../../protocol/paging.ts'
import { readList } from '../../paging/reading.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { CommandError } from '../errors.ts'

/** @throws CommandError NO_SCHEDULER, or the scheduler's refusal */
export async function callScheduler<M extends Message>(
  { request, scheduler, subjects }: ClusterClient,
  call: M,
  fields: Omit<Payload<M>, 'type'>,
): Promise<Reply<M>> {
  const send = (paging: object) =>
    scheduler.send(
      { type: call.name, ...fields, ...paging },
      (document, timeoutMs) => request(subjects.workCall, document, timeoutMs) as Promise<object>,
    )
  try {
    return (await (isList(call) ? readList(send) : send({}))) as Reply<M>
  } catch (error) {
    if (!(error instanceof CommandError) || error.code !== 'NO_RESPONDERS') throw error
    throw new CommandError(
      'NO_SCHEDULER',
      `the cluster ${subjects.cluster} has no leading scheduler of services and jobs`,
      'Start one with: meseta start scheduler. After a failure, another one takes over within seconds.',
    )
  }
}
