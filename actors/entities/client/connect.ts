/**
 * Connects a separate program, such as a script or a web server, to the entities of one type.
 * `connectEntities` combines `connectActors` and `entitiesOf`. Each call opens a connection of its
 * own, so a program with several types calls those two functions itself, and shares one connection.
 */

import type { Message } from '../../../protocol/schemas/message.ts'
import { type ActorsConnectOptions, connectActors } from '../../../src/framework/asking.ts'
import type { EntityType } from '../define/definition.ts'
import type { MachineType, Signature } from '../define/plain-types.ts'
import { entitiesOf } from './client.ts'
import type { Entities, EntitySet, MachineHandle, MessageSetWith, WithHistory } from './handles.ts'

export interface EntitiesClient<Ms extends readonly Message[], State>
  extends Entities<Ms, State>,
    Closable {}

export interface Closable {
  /** Closes the connection to the cluster. Pending requests reject with CONNECTION_CLOSED. */
  close(): Promise<void>
}

/**
 * Connects a program to the entities of one type. Rejects if the broker cannot be reached.
 *
 * The two overloads differ only for the compiler. The first is for a type made from a plain XState
 * machine, whose `Signature` has the types of its input, events and state. The second is for a type
 * that declares its messages, and whose `View` is the part of its state that callers see. In both,
 * `WithHistory` gives each entity the method `history()`, which reads what the entity last did.
 *
 * In the example, `requestId` is any string that identifies this payment. Requests to one entity
 * with the same `key` take effect once, so the program can safely repeat the request.
 *
 * @example
 * const orders = await connectEntities(Order)
 * await orders.get('o-17').send({ type: 'PAY', cents: 900 }, { key: requestId })
 * await orders.close()
 */
export function connectEntities<S extends Signature>(
  type: MachineType<S>,
  options?: ActorsConnectOptions,
): Promise<EntitySet<MachineHandle<S> & WithHistory, S['path']> & Closable>
export function connectEntities<Ms extends readonly Message[], State, View = State>(
  type: EntityType<Ms, State, View>,
  options?: ActorsConnectOptions,
): Promise<MessageSetWith<Ms, State, View, WithHistory> & Closable>
export async function connectEntities(
  type: EntityType,
  options: ActorsConnectOptions = {},
): Promise<Closable> {
  const actors = await connectActors(options)
  return { ...entitiesOf(actors, type), close: actors.close }
}
