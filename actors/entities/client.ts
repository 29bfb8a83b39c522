/** Entities for ordinary code: handles whose requests are promises. */
import { DescribeHost, HOSTS_GROUP, INSPECT, PingCaller, REMOVE } from '../../protocol/entities.ts'
import type { Message, Payload, Reply } from '../../protocol/message.ts'
import {
  type Actors,
  CallError,
  type Context,
  child,
  describe,
  GroupChanged,
  pid,
  table,
  watchGroup,
} from '../../src/runtime/index.ts'
import { Caller } from './caller.ts'
import type { EntityRequestOptions, EntityType } from './definition.ts'
import type { Inspection } from './inspection.ts'
import type { Declarations } from './messages.ts'
import { Placement } from './placement.ts'

/** The first host to answer need not be the only one, nor of the only service. */
const LISTEN_MS = 100

/** The entity with one id. Requests reject with a CallError. */
export interface EntityHandle<Ms extends readonly Message[], State> {
  /** Resolves with the answer, once the turn is stored. */
  ask<M extends Ms[number]>(
    message: M,
    body: Payload<M>,
    options?: EntityRequestOptions,
  ): Promise<Reply<M>>
  /** Its current state. Undefined if it does not exist. */
  state(options?: EntityRequestOptions): Promise<State | undefined>
  /** That state, with its timers and its node. */
  inspect(options?: EntityRequestOptions): Promise<Inspection>
  /** Deletes it. Resolves with whether it existed. */
  remove(options?: EntityRequestOptions): Promise<boolean>
}

/** The entities of one type. */
export interface Entities<Ms extends readonly Message[] = readonly Message[], State = unknown> {
  get(id: string): EntityHandle<Ms, State>
}

export interface EntitiesOfOptions {
  /** Needed only if several services have an entity with this label. With its role, as in `eng/shop`. Default: this node's service, if it hosts the type. */
  readonly service?: string | undefined
}

/**
 * The entities of one type. Their requests go through an actor of its own, so call this once, not for each request.
 * @param via the `cx` of an actor, for code that runs beside it, or a connection from `connectActors`
 */
export function entitiesOf<Ms extends readonly Message[], State>(
  via: Pick<Context, 'spawn' | 'newId'> | Actors,
  type: EntityType<Ms, State>,
  options: EntitiesOfOptions = {},
): Entities<Ms, State> {
  const { label } = type
  const known = type as Partial<Declarations>
  const { service = 'service' in via ? via.service : undefined } = options
  if (typeof label !== 'string') throw new TypeError('a type of entity comes from entity()')
  let caller: Caller | undefined
  let args!: Args
  const started = new Promise<Caller>((resolve) => {
    const attach = (own: Caller) => {
      caller = own
      resolve(own)
    }
    args = { label, service, attach }
  })
  const get = (id: string): EntityHandle<Ms, State> => {
    const ask = (message: Message | string, body: unknown, options?: EntityRequestOptions) =>
      caller?.ask({ entity: label, id }, message, body, options, known) ??
      started.then((own) => own.ask({ entity: label, id }, message, body, options, known))
    const inspect = (options?: EntityRequestOptions): Promise<Inspection> =>
      ask(INSPECT, null, options)
    return {
      ask,
      inspect,
      remove: (options) => ask(REMOVE, null, options),
      async state(options) {
        const { state, problem, is_set_aside } = await inspect(options)
        const code = is_set_aside ? 'ENTITY_SET_ASIDE' : 'ENTITY_UNREADABLE'
        if (problem !== undefined) throw new CallError(code, problem, '')
        return state as State | undefined
      },
    }
  }
  const spec = (unique: string) =>
    child({ id: `entity-caller-${unique.slice(0, 13)}`, behaviour, args })
  if ('adopt' in via) via.adopt((cx) => spec(cx.newId()))
  else via.spawn(spec(via.newId()))
  return { get }
}

interface Args {
  readonly label: string
  readonly service: string | undefined
  readonly attach: (caller: Caller) => void
}

const messages = [GroupChanged, PingCaller] as const

const behaviour = table<{ placement: Placement; caller: Caller }, typeof messages, Args>({
  label: 'entity caller',
  messages,
  init({ label, service, attach }, cx) {
    let hasHeard = false
    const placement = new Placement(cx, () => {
      caller.hostsChanged()
      if (!hasHeard) cx.after('listen', LISTEN_MS, listened)
      hasHeard = true
    })
    // A node that hosts the type means its own entities, also while only another service is up.
    const listened = () =>
      cx.ask(pid('entities', cx.node), DescribeHost, {}, {}, (own) => {
        if (!own.ok && own.error.code === 'TIMEOUT') return listened()
        if (own.ok && own.value.types.some((type) => type.label === label))
          placement.service ??= own.value.service
        caller.isListening = false
        caller.hostsChanged()
      })
    const caller = new Caller(cx, placement)
    placement.service = service
    caller.isListening = true
    watchGroup(cx, HOSTS_GROUP)
    attach(caller)
    return { placement, caller }
  },
  handlers: {
    GROUP_CHANGED: ({ placement }, change) => placement.follow(change),
    PING_ENTITY_CALLER: (_state, _body, cx) => cx.reply({}),
  },
  exited: ({ caller }, { reason }) =>
    caller.close({ code: 'DENIED', message: reason.detail ?? describe(reason) }),
})
