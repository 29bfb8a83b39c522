/** The scheduler's marks on data whose restore has not finished. Such data may be empty or partial. */
import type { Payload } from '../../../protocol/schemas/message.ts'
import { MarkRestore, type Unrestored } from '../../../protocol/work/index.ts'
import { defined } from '../../base/defined.ts'
import { callScheduler, describeService } from '../../submit/client.ts'
import type { Subject } from './part.ts'

type Data = Pick<Subject, 'client' | 'service' | 'index'>
type Mark = Payload<typeof MarkRestore>['mark_restore']

export async function markRestore(
  { client, service: name, index }: Data,
  phase: Mark['phase'],
  details: Pick<Mark, 'homes' | 'saved'> = {},
): Promise<void> {
  const mark_restore = { name, phase, ...defined({ index }), ...details }
  await callScheduler(client, MarkRestore, { mark_restore })
}

export async function unfinishedRestore({
  client,
  service,
  index,
}: Data): Promise<Unrestored | undefined> {
  return markOf((await describeService(client, service)).service, index)
}

/** @param index undefined: of any instance */
export function markOf(
  { unrestored = [] }: { readonly unrestored?: readonly Unrestored[] },
  index: number | undefined,
): Unrestored | undefined {
  return unrestored.find((each) => index === undefined || index === (each.index ?? index))
}
