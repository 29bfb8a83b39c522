/**
 * Lets ordinary code use entities, through handles whose requests are promises (handles.ts).
 *
 * Each call of `entitiesOf` starts one actor. That actor follows the group of hosts. The actor owns
 * a `Placement`, which chooses the host of an entity, and a `Caller`, which sends and repeats the
 * requests.
 */

import { ReadHistory } from '../../../protocol/entities/history.ts'
import {
  COUNT,
  DescribeHost,
  ERASE,
  HOSTS_GROUP,
  INSPECT,
  ListEntities,
  PingCaller,
  REMOVE,
} from '../../../protocol/entities/index.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  type Actors,
  CallError,
  type Context,
  child,
  describe,
  GroupChanged,
  pid,
  type Tracer,
  table,
  watchGroup,
} from '../../../src/runtime/index.ts'
import { tracingOf } from '../../../src/runtime/tracing/actor-tracing.ts'
import type { EntityRequestOptions, EntityType } from '../define/definition.ts'
import { creationOf, requestOf } from '../define/plain.ts'
import type { MachineType, Signature } from '../define/plain-types.ts'
import type { Hosted } from '../define/turn.ts'
import type { Inspection } from '../host/inspection/inspection.ts'
import { pathProblem } from '../xstate/outline.ts'
import { Caller } from './caller.ts'
import type {
  EntityHandle,
  EntitySet,
  MachineHandle,
  MessageSetWith,
  WithHistory,
} from './handles.ts'
import { Placement } from './placement.ts'
import { TRACER } from './spans.ts'
import { Watching, type WithCaller } from './watching.ts'

/**
 * After the first host has described itself, the caller waits this long before it sends requests.
 * Further hosts may be about to answer. Without the wait, all requests would go to the first host,
 * which may even belong to another service with the same label.
 */
const LISTEN_MS = 100
/**
 * `list` and `counts` ask about a whole type. They go to the host of this id, which only picks a
 * node.
 */
const ANY_ID = '*'

type Via = Pick<Context, 'spawn' | 'newId'> | Actors
type Handle = EntityHandle<readonly Message[], unknown> & MachineHandle<Signature> & WithHistory

export interface EntitiesOfOptions {
  /**
   * The service whose entities are meant, with its role, as in `eng/shop`. Needed only if several
   * services have a type with this label. Default: this node's service, if this node hosts the
   * type.
   */
  readonly service?: string | undefined
}

/**
 * Returns the entities of one type. Each call of `entitiesOf` starts an actor that sends the
 * requests, so call it once, not for each request.
 * @param via the `cx` of an actor, for code that runs beside that actor, or a connection from
 *   `connectActors`
 */
export function entitiesOf<S extends Signature>(
  via: Via,
  type: MachineType<S>,
  options?: EntitiesOfOptions,
): EntitySet<MachineHandle<S> & WithHistory, S['path']>
export function entitiesOf<Ms extends readonly Message[], State, View = State>(
  via: Via,
  type: EntityType<Ms, State, View>,
  options?: EntitiesOfOptions,
): MessageSetWith<Ms, State, View, WithHistory>
export function entitiesOf(
  via: Via,
  type: EntityType,
  options: EntitiesOfOptions = {},
): EntitySet<Handle> {
  const { label } = type
  // The operator's command passes only a label, so every other field of the type may be missing.
  const known = type as Partial<Hosted>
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
  // The actor may start after this function has returned. Requests wait for that start.
  const withCaller: WithCaller = (run) => (caller ? run(caller) : started.then(run))
  const watching = new Watching(withCaller)
  const askerOf =
    (id: string) => (message: Message | string, body: unknown, options?: EntityRequestOptions) =>
      withCaller((own) => own.ask({ entity: label, id }, message, body, options, known))
  const get = (id: string): Handle => {
    const ask = askerOf(id)
    return {
      ask,
      // The body `true` asks for the entity's promises too, which `state` does not need.
      inspect: (options) => ask(INSPECT, true, options),
      create: (input, options) => ask(creationOf(type), input, options),
      send: async (event, options) => ask(...requestOf(type, event), options),
      remove: (options) => ask(options?.erase ? ERASE : REMOVE, null, options),
      history: ({ after, timeoutMs, signal } = {}) =>
        ask(ReadHistory, defined({ id, after }), { timeoutMs, signal }),
      watch: (options) => watching.watch({ entity: label, id }, options),
      async waitFor(condition, options) {
        const problem = conditionProblem(known, condition)
        if (problem !== undefined) throw new TypeError(`waitFor of ${label}: ${problem}`)
        return watching.waitFor({ entity: label, id }, condition, options)
      },
      async state(options) {
        const { state, problem, is_set_aside }: Inspection = await ask(INSPECT, null, options)
        // INSPECT also succeeds for an entity that cannot be read, or that is set aside because its
        // code has crashed a node. `state` must reject then: undefined would mean "does not exist".
        const code = is_set_aside ? 'ENTITY_SET_ASIDE' : 'ENTITY_UNREADABLE'
        if (problem !== undefined) throw new CallError(code, problem, '')
        return state
      },
    }
  }
  let tracer: Tracer | undefined
  const specOf = (cx: Pick<Context, 'newId'>) => {
    tracer = tracingOf(cx)?.tracer
    return child({ id: `entity-caller-${cx.newId().slice(0, 13)}`, behaviour, args, traced: false })
  }
  if ('adopt' in via) via.adopt(specOf)
  else via.spawn(specOf(via))
  const query = askerOf(ANY_ID)
  return {
    ...(tracer && { [TRACER]: tracer }),
    type,
    get,
    list: ({ timeoutMs, signal, ...page } = {}) => query(ListEntities, page, { timeoutMs, signal }),
    counts: (options) => query(COUNT, null, options),
  }
}

/**
 * Why `waitFor` cannot take this condition, if there is a reason. The path of a state is checked
 * against the machine, because a wait for `shiped` in place of `shipped` would never end.
 */
function conditionProblem(
  { machine, logic }: Partial<Hosted>,
  condition: unknown,
): string | undefined {
  if (typeof condition === 'function') return undefined
  if (typeof condition !== 'string') return 'it takes the path of a state, or a function'
  if (machine !== undefined) return pathProblem(machine, condition)
  return logic && 'a table of handlers has no states, so pass a function'
}

interface Args {
  readonly label: string
  readonly service: string | undefined
  /** Hands the actor's `Caller` to `entitiesOf`, once the actor has started. */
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
    // Ends the wait of `LISTEN_MS`. If the user has named no service and this node hosts the type,
    // the node's own service is meant. Otherwise, while the own service is starting, requests could
    // go to another service with the same label.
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
    // The reply tells a host that this caller has received all of the host's earlier answers.
    PING_ENTITY_CALLER: (_state, _body, cx) => cx.reply({}),
  },
  // A linked actor is gone. Closing the caller makes all requests reject with the reason.
  exited: ({ caller }, { reason }) =>
    caller.close({ code: 'DENIED', message: reason.detail ?? describe(reason) }),
})
