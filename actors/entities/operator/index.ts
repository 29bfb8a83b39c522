/** What `meseta entity` loads of this component. */
import { FetchVariables, NAMES_MAX } from '../../../protocol/state.ts'
import type { RemoteState } from '../../../src/cluster/states.ts'
import { DUE_PREFIX, ENTITY_PREFIX, isRemoved, nameOf, receiverOfDue } from '../store/record.ts'

export { entitiesOf } from '../client/client.ts'
export { repairsOf } from './repairs.ts'

/** The names `LABEL/ID` of the first entities that exist, sorted. It starts none of them. */
export async function listEntities(
  state: RemoteState,
  prefix: string,
  limit: number,
  afterName = '',
): Promise<string[]> {
  // The record of a removed entity stays until its receipts expire, so only those with a due time must be read.
  // In this order they lie close together in the log.
  const due = (await state.names(DUE_PREFIX)).map((name) => nameOf(receiverOfDue(name)))
  const found: string[] = []
  for (let after = ENTITY_PREFIX + afterName; ; ) {
    const wanted = limit - found.length
    const variables = await state.names(ENTITY_PREFIX + prefix, { after, limit: wanted })
    const names = new Set(variables.map((name) => name.slice(ENTITY_PREFIX.length)))
    const unread = due.filter((name) => names.has(name))
    while (unread.length > 0) {
      const page = unread.slice(0, NAMES_MAX).map((name) => ENTITY_PREFIX + name)
      const fetched = (await state.ask(FetchVariables, { names: page })).variables
      for (const [index, name] of unread.splice(0, fetched.length).entries())
        if (isRemoved(fetched[index]!.value)) names.delete(name)
    }
    for (const name of names) found.push(name)
    if (variables.length < wanted || found.length >= limit) return found
    after = variables.at(-1)!
  }
}
