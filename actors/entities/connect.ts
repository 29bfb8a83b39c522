/** Entities for a separate program. */

import type { Message } from '../../protocol/message.ts'
import { type ActorsConnectOptions, connectActors } from '../../src/framework/asking.ts'
import { type Entities, entitiesOf } from './client.ts'
import type { EntityType } from './definition.ts'

export interface EntitiesClient<Ms extends readonly Message[], State> extends Entities<Ms, State> {
  /** Leaves the cluster. Pending requests reject with CONNECTION_CLOSED. */
  close(): Promise<void>
}

/**
 * Connects a program to the entities of one type. Rejects if the broker cannot be reached.
 *
 * @example
 * const orders = await connectEntities(Order)
 * await orders.get('o-17').ask(Pay, { cents: 900 }, { key: requestId })
 * await orders.close()
 */
export async function connectEntities<Ms extends readonly Message[], State>(
  type: EntityType<Ms, State>,
  options: ActorsConnectOptions = {},
): Promise<EntitiesClient<Ms, State>> {
  const actors = await connectActors(options)
  return { ...entitiesOf(actors, type), close: actors.close }
}
