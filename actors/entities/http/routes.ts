/**
 * Checks the routes that an application gives to the HTTP handler of entities. The checks run once,
 * so a mistake stops the application at its start and publishes nothing.
 *
 * The message `CREATE` starts a plain machine. Entities of other types are created by their first
 * message.
 */
import type { TSchema } from 'typebox'
import { CREATE } from '../../../protocol/entities/index.ts'
import { isFullyChecked } from '../../../protocol/schemas/checkable.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import type { MessageSetWith, WithHistory } from '../client/handles.ts'
import type { Hosted } from '../define/turn.ts'
import { emittedTypes } from '../xstate/outline.ts'
import type { EntityRoute } from './options.ts'

/** A route that has passed the checks. */
export interface Route {
  readonly name: string
  readonly entities: MessageSetWith<readonly Message[], unknown, unknown, WithHistory>
  /** The message that creates an entity. Undefined if clients may not create entities. */
  readonly create: Message | undefined
  /** The messages that clients may send, by name. */
  readonly messages: ReadonlyMap<string, Message>
  readonly isReadable: boolean
  /** The types of the emitted events that readers get. */
  readonly emitted: ReadonlySet<string>
  readonly maySeeHistory: EntityRoute['history']
  readonly viewSchema: TSchema | undefined
  /** Whether the entity answers this message with its view, not with an answer of its own. */
  answersWithView(message: Message): boolean
}

/** One entity of a route. */
export interface Target {
  readonly route: Route
  readonly id: string
}

/**
 * Checks one route. Clients on the web are not trusted, so two rules go beyond catching typos:
 * - Clients never get a whole state. A route that could return the state needs a view.
 * - A schema checks everything that clients send. For example, `send: ['PAY']` is refused if the
 *   event PAY has only a TypeScript type, because a client could then send `{ cents: "abc" }`.
 * @throws TypeError
 */
export function routeOf(name: string, given: EntityRoute): Route {
  const {
    entities,
    create = false,
    send = [],
    read = false,
    emitted = [],
    history,
    ...unknown
  } = given
  const refuse = (problem: string) => new TypeError(`the route ${name}: ${problem}`)
  if (!/^[\w-]+$/.test(name)) throw refuse('its name may have only letters, digits, "-" and "_"')
  const type = entities?.type as unknown as Hosted | undefined
  if (type?.declared === undefined)
    throw refuse('entities must be a client, as from entitiesOf() or connectEntities()')
  const [stray] = Object.keys(unknown)
  if (stray !== undefined)
    throw refuse(`${stray} is not one of create, send, read, emitted and history`)
  if (!Array.isArray(send) || !Array.isArray(emitted))
    throw refuse('send and emitted must be lists of names')
  const { label, declared, unchecked, view } = type
  const isPlainMachine = declared.has(CREATE)
  // A plain machine needs a view even without `read`, because it answers events with its view.
  if (view === undefined && (read || isPlainMachine))
    throw refuse(`give the entity ${label} a view, or clients would get its whole state`)
  if (create && !isPlainMachine) throw refuse(`remove create: its first message creates a ${label}`)
  if (create && unchecked.has(CREATE))
    throw refuse(`give the entity ${label} a schema for its input`)
  const names = [...declared.keys()].filter((each) => each !== CREATE)
  for (const each of send) {
    if (!names.includes(each))
      throw refuse(`the entity ${label} does not take ${each}, only ${names.join(', ')}`)
    if (unchecked.has(each)) throw refuse(`give the entity ${label} a schema for ${each} in events`)
  }
  for (const each of create ? [CREATE, ...send] : send)
    if (!isFullyChecked(declared.get(each)!.body))
      throw refuse(
        `Meseta cannot run a part of the schema for ${each === CREATE ? 'the input' : each} of ${label}, so clients could send anything there. Write all of it with Type, JSON Schema or one Standard Schema, such as Zod from 3.24 on`,
      )
  if (emitted.length > 0 && !read) throw refuse('emitted needs read: true')
  const problem = emitted.length > 0 ? emittedProblem(type, emitted) : undefined
  if (problem !== undefined) throw refuse(problem)
  // A history has errors, keys and the ids of other entities, which a view hides. So `history:
  // true` is not enough: the application must say who may see the history.
  if (history !== undefined && typeof history !== 'function')
    throw refuse(
      "history must be a function that says who may see it, as in (caller, id) => caller === 'support'",
    )
  if (history !== undefined && !type.historyMax)
    throw refuse(`give the entity ${label} the option history, as in history: 50`)
  return {
    name,
    entities: entities as Route['entities'],
    create: create ? declared.get(CREATE) : undefined,
    messages: new Map(send.map((each) => [each, declared.get(each)!])),
    isReadable: read,
    emitted: new Set(emitted),
    maySeeHistory: history,
    viewSchema: type.viewSchema,
    answersWithView: ({ name }) => isPlainMachine && !type.ownAnswers.has(name),
  }
}

/**
 * Says what is wrong with the names in the option `emitted`, if anything is. With `SHIPED` for
 * `SHIPPED`, readers would silently get nothing. If the machine does not reveal which types it
 * emits (`known` is undefined), every name is accepted.
 */
function emittedProblem({ label, machine }: Hosted, names: readonly string[]): string | undefined {
  const known = machine === undefined ? [] : emittedTypes(machine)
  if (known === undefined) return undefined
  if (known.length === 0) return `remove emitted: the entity ${label} emits no events`
  const wrong = names.find((name) => !known.includes(name))
  if (wrong === undefined) return undefined
  return `the entity ${label} does not emit ${wrong}, only ${known.join(', ')}`
}
