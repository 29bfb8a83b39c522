/**
 * The part of the command `meseta entity` that knows how entities are stored. The command loads
 * this file when it runs, because code in `src/` may not import `actors/`.
 */
import { FetchVariables, NAMES_MAX } from '../../../protocol/state/index.ts'
import type { RemoteState } from '../../../src/cluster/states.ts'
import { DUE_PREFIX, ENTITY_PREFIX, isRemoved, nameOf, receiverOfDue } from '../store/record.ts'

export { entitiesOf } from '../client/client.ts'
export { repairsOf } from './repairs.ts'

/**
 * The names `LABEL/ID` of the first `limit` entities that exist, sorted. No entity is started.
 *
 * A listing of the records (`@entity/LABEL/ID`) is not enough, because a removed entity keeps its
 * record until its stored answers expire. But such an entity always has a `@due` variable, which
 * wakes it for that clean-up. So only the records of entities with a `@due` variable are read.
 * Example: `limit` is 100. Of the first 100 records, 5 are due, and 2 of those turn out to be
 * removed. The next round lists 2 more records.
 * @param prefix what the names begin with, such as `order/`
 * @param afterName the last name of the previous page
 */
export async function listEntities(
  state: RemoteState,
  prefix: string,
  limit: number,
  afterName = '',
): Promise<string[]> {
  // The records are read in the order of their due times. Records with similar times were written
  // at similar times, so they lie close together in the replicated state's log.
  const due = (await state.names(DUE_PREFIX)).map((name) => nameOf(receiverOfDue(name)))
  const found: string[] = []
  for (let after = ENTITY_PREFIX + afterName; ;) {
    const wanted = limit - found.length
    const variables = await state.names(ENTITY_PREFIX + prefix, { after, limit: wanted })
    const names = new Set(variables.map((name) => name.slice(ENTITY_PREFIX.length)))
    const unread = due.filter((name) => names.has(name))
    while (unread.length > 0) {
      const page = unread.slice(0, NAMES_MAX).map((name) => ENTITY_PREFIX + name)
      // The replicated state may answer only the first names. The others stay in `unread`.
      const fetched = (await state.ask(FetchVariables, { names: page })).variables
      for (const [index, name] of unread.splice(0, fetched.length).entries())
        if (isRemoved(fetched[index]!.value)) names.delete(name)
    }
    for (const name of names) found.push(name)
    if (variables.length < wanted || found.length >= limit) return found
    after = variables.at(-1)!
  }
}
