/**
 * Makes entities of *plain* machines, which are XState machines that know nothing of Meseta, as in
 * `entity(orderMachine, { label: 'order' })`.
 *
 * Entities exchange *messages*, each with a name and a body. A plain machine takes flat *events*.
 * This file translates: the event `{ type: 'PAY', card }` travels as the message `PAY` with the
 * body `{ card }`. The machine's `input` travels as the body of the message `CREATE`.
 */
import Type, { type TSchema } from 'typebox'
import type { AnyStateMachine } from 'xstate'
import { CREATE } from '../../../protocol/entities/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { type Message, message, type ParsingMessage } from '../../../protocol/schemas/message.ts'
import { nameOf } from '../store/record.ts'
import type { Event } from '../xstate/internals.ts'
import type { Dialect } from '../xstate/machine.ts'
import { outlineOf } from '../xstate/outline.ts'
import type { EntityContext, EntityRequestOptions, EntityType } from './definition.ts'
import { bodyFor, Refusal } from './messages.ts'
import type { EntityRef, MachineType, Signature } from './plain-types.ts'
import { defaultsOf } from './schemas/defaults.ts'
import { type Hosted, requireNoPromise } from './turn.ts'

export interface PlainOptions {
  readonly input?: TSchema
  readonly events?: Readonly<Record<string, TSchema>>
  readonly answers?: Readonly<Record<string, (snapshot: never, event: Event) => unknown>>
  readonly autoCreate?: boolean | ((id: string) => unknown)
}

const AnyFields = Type.Object({})

/**
 * The messages that a plain machine takes, by name: `CREATE`, and one for each event that callers
 * may send. With the option `events`, callers may send exactly those events. Without it, they may
 * send every event for which some state has a transition, with any fields.
 */
export class EventMessages extends Map<string, Message> {
  /** The names of the messages that have no schema. */
  readonly unchecked = new Set<string>()
  /** The machine's wildcards without their `*`, such as `mouse.` for `mouse.*`. */
  readonly #prefixes: string[] = []

  constructor(machine: AnyStateMachine, { input, events }: PlainOptions) {
    super()
    const creation = message(CREATE, 'Creates the entity.', input ?? Type.Unknown())
    this.set(CREATE, withParse(creation, parserOf(creation)))
    if (input === undefined) this.unchecked.add(CREATE)
    for (const [type, schema] of Object.entries(events ?? {}))
      this.set(type, eventMessage(type, schema))
    for (const type of events === undefined ? eventsOf(machine) : []) {
      if (type.endsWith('*')) this.#prefixes.push(prefixOf(type))
      else {
        this.set(type, eventMessage(type))
        this.unchecked.add(type)
      }
    }
  }

  /** Also makes up a message for an event that matches a wildcard, such as `mouse.click`. */
  override get(type: string): Message | undefined {
    return super.get(type) ?? (matches(this.#prefixes, type) ? eventMessage(type) : undefined)
  }

  override has(type: string): boolean {
    return this.get(type) !== undefined
  }
}

/**
 * Why the options do not fit the machine, or undefined if they fit. For example,
 * `events: { PYA: ... }` names an event that no state takes.
 */
export function plainProblem(machine: AnyStateMachine, options: PlainOptions): string | undefined {
  const { events = {}, answers = {} } = options
  // `~standard` and `~kind` mark a schema: the author has given one schema for all events.
  if (!isObject(events) || '~standard' in events || '~kind' in events)
    return 'events must have a schema for each event, as in { PAY: z.object({ card: z.string() }) }'
  const known = eventsOf(machine)
  const prefixes = known.filter((type) => type.endsWith('*')).map(prefixOf)
  for (const type of Object.keys({ ...events, ...answers }))
    if (!known.includes(type) && !matches(prefixes, type))
      return `its machine has no event ${type}, only: ${known.join(', ')}`
  for (const [type, schema] of Object.entries(events))
    if (Object(schema) !== schema) return `events.${type} must be a schema`
  for (const [type, answer] of Object.entries(answers))
    if (typeof answer !== 'function' || '~standard' in answer)
      return `answers.${type} must be a function of the snapshot`
  return undefined
}

/**
 * How a plain machine gets its input and its events, and how it answers (xstate/machine.ts).
 * - `CREATE` brings the input. Any other message to an id that does not exist is refused, unless
 *   the type has `autoCreate`. The input from `autoCreate` is checked like a caller's input.
 * - An event is answered by its function in `answers`, or else with the entity's view.
 */
export function plainDialect(declared: EventMessages, options: PlainOptions): Dialect {
  const { autoCreate } = options
  const answers = new Map(Object.entries(options.answers ?? {}))
  return {
    input({ self }, first) {
      if (first.type === CREATE) return first.body
      if (!autoCreate)
        throw new Refusal('NOT_FOUND', `${nameOf(self)} does not exist: create it first`)
      const input = autoCreate === true ? undefined : requireNoPromise(autoCreate(self.id))
      return bodyFor(declared.get(CREATE)!, input)
    },
    // The type comes last. Otherwise `PAY` with the body `{ type: 'REFUND' }` would become
    // `REFUND`.
    event: ({ type, body }) => ({ ...(body as object), type }),
    answer(snapshot, event, view) {
      const answer = answers.get(event.type)
      return answer === undefined ? view() : answer(snapshot as never, event)
    },
  }
}

/**
 * Splits an event into a message and its body. An unknown event is not an error here, because the
 * receiver may run a newer version that knows the event.
 */
export function requestOf(type: EntityType, event: Event): readonly [Message, object] {
  if (typeof event?.type !== 'string')
    throw new TypeError("an event must be an object with a type, such as { type: 'PAY' }")
  const { type: name, ...body } = event
  // Names with `@` are operations such as `@remove`. Programs pass on the events of their users,
  // and a user must not be able to remove an entity that way.
  if (name.startsWith('@')) throw new TypeError(`the type of an event cannot begin with @: ${name}`)
  return [(type as Partial<Hosted>).declared?.get(name) ?? eventMessage(name), body]
}

/** The message that creates an entity of a type, with the schema of its input if that is known. */
export function creationOf(type: EntityType): Message {
  const declared = (type as Partial<Hosted>).declared?.get(CREATE)
  return declared ?? message(CREATE, 'Creates the entity.', Type.Unknown())
}

/**
 * The `cx` of the entity that an actor belongs to.
 * @param self XState gives it to actions, to `context` and `input` functions, and to invoked promises
 * @example entry: ({ self }) => cxOf(self).log('info', 'paid')
 */
export function cxOf(self: { readonly system: unknown }): EntityContext {
  const cx = (self?.system as { readonly cx?: EntityContext } | undefined)?.cx
  if (cx === undefined) throw new TypeError('cxOf needs the `self` of an actor inside an entity')
  return cx
}

/**
 * Another entity of the same service.
 * @param from the `self` of an action or invoked promise, or the `cx` of a handler
 * @example entry: ({ self }) => entityRef(self, Till, 'main').send({ type: 'BOOK', cents: 900 })
 */
export function entityRef<S extends Signature>(
  from: { readonly system: unknown } | EntityContext<never>,
  type: MachineType<S>,
  id: string,
): EntityRef<S> {
  const cx = 'system' in from ? cxOf(from) : from
  const to = { entity: type.label, id }
  return {
    create: (input?: unknown) => cx.send(to, creationOf(type), input),
    send: (event) => cx.send(to, ...requestOf(type, event)),
    ask: (event: Event, options?: EntityRequestOptions) =>
      cx.ask(to, ...requestOf(type, event), options) as Promise<never>,
  }
}

/**
 * The message for an event. Its schema may describe only the other fields, as `z.object({ card })`
 * does, or the whole event, as `z.object({ type: z.literal('PAY'), card })` does.
 *
 * So a body is checked without `type` first, and with `type` if that fails. If both checks fail,
 * the first error is reported, unless that error is only about the missing `type`.
 */
function eventMessage(type: string, schema: TSchema = AnyFields): Message {
  const declared: Message = message(type, `Sends the event ${type}.`, schema)
  const attempt = parserOf(declared)
  const parse = (body: unknown): Result<unknown> => {
    if (!isObject(body)) return attempt(body)
    // A `type` in the body is overwritten. If the schema is a union of events, the sender could
    // otherwise have a `PAY` checked against the schema of another event.
    if ('type' in body) return attempt({ ...body, type })
    const result = attempt(body)
    if (result.ok) return result
    const withType = attempt({ ...body, type })
    return withType.ok || result.error.startsWith(`${type}.type:`) ? withType : result
  }
  return withParse(declared, parse)
}

type Parse = (body: unknown) => Result<unknown>

/**
 * Returns a function that applies the defaults of a message's schema, and checks the body. A
 * Standard Schema, such as one from Zod, has a `parse` that does both.
 */
function parserOf(declared: Message): Parse {
  if ('parse' in declared) return (declared as ParsingMessage).parse
  const checked: Parse = (body) => {
    const problem = declared.check(body)
    return problem === undefined ? ok(body) : err(problem)
  }
  const complete = defaultsOf(declared.body)
  if (complete === undefined) return checked
  return (body) => {
    const result = checked(complete(body))
    // JSON Schema allows a default that does not fit its own schema, as in
    // `{ type: 'string', default: null }`. A body that is valid without the defaults is then taken
    // as it is.
    return result.ok || declared.check(body) !== undefined ? result : ok(body)
  }
}

/** A message whose `check` accepts exactly the bodies that `parse` accepts. */
function withParse(declared: Message, parse: Parse): Message {
  const check = (body: unknown): string | undefined => {
    const result = parse(body)
    return result.ok ? undefined : result.error
  }
  return Object.freeze({ ...declared, parse, check })
}

/**
 * The public events of all states, with wildcards. Unlike `machine.events`, the list includes an
 * event whose transition is empty, as in `on: { PAY: {} }`.
 */
function eventsOf(machine: AnyStateMachine): string[] {
  const states = [...outlineOf(machine).states.values()]
  return [...new Set(states.flatMap(({ transitions }) => [...transitions.keys()]))].filter(isPublic)
}

/**
 * Whether callers may send an event. With `xstate.done.actor.charge`, a caller could forge the
 * result of a promise, and with `xstate.after...` a timer. Names with `@` are Meseta's own
 * operations.
 */
function isPublic(type: string): boolean {
  return !type.startsWith('xstate.') && !type.startsWith('@')
}

function prefixOf(wildcard: string): string {
  return wildcard.slice(0, -1)
}

/**
 * Whether an event matches a wildcard. As in XState, `mouse.*` matches `mouse.click` and `mouse`,
 * but not `mousepad`. Even `*` matches only public events.
 */
function matches(prefixes: readonly string[], type: string): boolean {
  return prefixes.some((prefix) => `${type}.`.startsWith(prefix)) && isPublic(type)
}
