/**
 * Entities that are XState machines. Each turn restores the machine from its snapshot, and persists it again, so
 * an entity that has just moved behaves like one that has not.
 *
 * XState persists neither timers nor running promises. So its scheduler is replaced by the timers of the record,
 * and each invoked promise or callback by a stand-in. The real one runs after the commit (invocations.ts).
 */
import {
  type AnyActorLogic,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
} from 'xstate'
import { type Admission, admissionOf } from '../../src/runtime/actor/accepted.ts'
import { decodeData, encodeData } from './data.ts'
import type { EntityContext } from './definition.ts'
import type { Timer } from './record.ts'
import {
  type InvocationEvent,
  type Logic,
  type MessageEvent,
  requireDelay,
  requireNoPromise,
  type Turn,
} from './turn.ts'

/** A machine that takes more steps in one turn is in a loop. */
const STEPS_MAX = 100_000
const AFTER = 'xstate.after.'

type Event = { readonly type: string }
export type Handler = (state: unknown, body: unknown, cx: EntityContext) => unknown

/** What this file uses of XState's actors and their system. Its version is pinned, and tests check these. */
interface Actor {
  readonly id: string
  readonly system: System
  readonly _parent?: Actor
  readonly _syncSnapshot?: boolean
  readonly _actorScope: { actionExecutor(action: { exec?: (...args: unknown[]) => unknown }): void }
  logic: AnyActorLogic & { readonly real?: AnyActorLogic }
  getSnapshot(): AnyMachineSnapshot & { readonly run?: string; readonly input?: unknown }
  getPersistedSnapshot(): unknown
  subscribe(observer: { error(error: unknown): void }): void
  start(): void
  send(event: Event): void
}

interface System {
  scheduler: {
    schedule(source: Actor, target: Actor, event: Event, delayMs: number, id?: string): void
    cancel(source: Actor, id: string): void
    cancelAll(source: Actor): void
  }
  _bookId(): string
  _relay(source: Actor | undefined, target: Actor, event: Event): void
  _sendInspectionEvent(event: { readonly type: string; readonly actorRef: Actor }): void
}

export interface Invocation {
  readonly id: string
  readonly logic: AnyActorLogic
  readonly input: unknown
  readonly syncSnapshot: boolean
}

export class MachineLogic implements Logic {
  readonly #machine: AnyStateMachine
  readonly #handlers: ReadonlyMap<string, Handler>
  readonly #answer: ((snapshot: never, message: string) => unknown) | undefined

  constructor(
    machine: AnyStateMachine,
    handlers: ReadonlyMap<string, Handler>,
    answer: ((snapshot: never, message: string) => unknown) | undefined,
  ) {
    this.#machine = machine
    this.#handlers = handlers
    this.#answer = answer
  }

  create(turn: Turn): void {
    new Tree(this.#machine, turn).save()
  }

  take(turn: Turn, message: MessageEvent): Admission {
    const tree = new Tree(this.#machine, turn)
    const before = tree.root.getSnapshot()
    const handler = this.#handlers.get(message.type)
    const admission = admit(before, message, handler !== undefined)
    if (admission !== 'accepted') return admission
    if (handler === undefined) tree.root.send(message)
    else {
      const state = 'state' in Object(before.context) ? before.context.state : before.context
      requireNoPromise(handler(state, message.body, turn.cx))
    }
    tree.save()
    if (turn.request !== undefined && turn.answer === undefined && this.#answer !== undefined)
      turn.cx.reply(requireNoPromise(this.#answer(tree.root.getSnapshot() as never, message.type)))
    return admission
  }

  defers(turn: Turn, message: MessageEvent): boolean {
    const snapshot = new Tree(this.#machine, turn).root.getSnapshot()
    return admit(snapshot, message, this.#handlers.has(message.type)) === 'deferred'
  }

  fire(turn: Turn, timer: Timer): void {
    const tree = new Tree(this.#machine, turn)
    const { at_ms, failures, error, ...fired } = timer
    const set = tree.timers.get(timer)
    tree.timers.delete(timer)
    if (set !== undefined && timer.id.startsWith(AFTER)) tree.timers.set(fired, set)
    if (set?.target.getSnapshot().status === 'active')
      set.target.send(decodeData(timer.event, turn.cx) as Event)
    tree.save()
  }

  hear(turn: Turn, { run, event }: InvocationEvent): void {
    const tree = new Tree(this.#machine, turn)
    const standIn = tree.standIn(run)
    if (isEnd(event)) standIn?.send(event)
    else standIn?._parent?.send(event)
    tree.save()
  }

  invocation(turn: Turn, run: string): Invocation {
    const standIn = new Tree(this.#machine, turn).standIn(run)!
    const { id, logic, _syncSnapshot = false } = standIn
    return {
      id,
      logic: logic.real!,
      input: standIn.getSnapshot().input,
      syncSnapshot: _syncSnapshot,
    }
  }

  /** XState names an `after` by its delay, so a changed delay is another timer. It counts from the same start. */
  adopt(turn: Turn): void {
    const tree = new Tree(this.#machine, turn)
    for (const actor of tree.actors().keys()) {
      const { _nodes: states = [], machine, context, status } = actor.getSnapshot()
      const own = [...tree.timers].flatMap(([timer, { source }]) =>
        source === actor && timer.id.startsWith(AFTER) ? timer : [],
      )
      const wanted = status === 'active' ? states.flatMap((state) => state.after) : []
      for (const timer of own)
        if (!wanted.some(({ eventType }) => eventType === timer.id)) tree.timers.delete(timer)
      for (const { eventType: type, delay, source } of wanted) {
        if (own.some(({ id }) => id === type)) continue
        const event = { type }
        const given = typeof delay === 'string' ? machine.implementations.delays[delay] : delay
        const delayMs =
          typeof given === 'function' ? given({ context, event } as never, undefined) : given
        const startMs = own.find(({ id }) => id.endsWith(`.${source.id}`))?.set_ms
        tree.schedule(actor, actor, event, delayMs as number, type, startMs)
      }
    }
    tree.save()
  }
}

/** A machine without lists in `meta` accepts what it has a transition or a handler for. */
function admit(
  snapshot: AnyMachineSnapshot,
  message: MessageEvent,
  hasHandler: boolean,
): Admission {
  const listed = admissionOf(snapshot, message.type)
  const isActive = snapshot.status === 'active'
  const isAllowed = listed === 'accepted' || !snapshot._nodes.some(({ meta }) => meta?.accepts)
  if (isAllowed && (hasHandler ? listed !== 'deferred' : isActive && snapshot.can(message)))
    return 'accepted'
  return listed === 'deferred' && isActive ? 'deferred' : 'refused'
}

/** Whether an invocation sends nothing after this. */
export function isEnd({ type }: Event): boolean {
  return type.startsWith('xstate.done.actor.') || type.startsWith('xstate.error.actor.')
}

/** The machine of an entity, with all that it has invoked, for the time of one turn. */
class Tree {
  readonly root: Actor
  readonly timers = new Map<Timer, { readonly source: Actor; readonly target: Actor }>()
  readonly #turn: Turn
  #failure: { readonly error: unknown } | undefined
  #steps = 0
  /** Restored children report their snapshots as if these were new. */
  #isRestoring: boolean

  constructor(machine: AnyStateMachine, turn: Turn) {
    const { cx } = turn
    this.#turn = turn
    const snapshot = turn.snapshot && (decodeData(turn.snapshot, cx) as Persisted)
    this.#isRestoring = snapshot !== undefined
    const logic = Object.create(machine) as AnyStateMachine
    logic.getInitialSnapshot = (scope, input) =>
      machine.getInitialSnapshot(this.#confine(scope), input)
    logic.restoreSnapshot = (stored, scope) => machine.restoreSnapshot(stored, this.#confine(scope))
    const logger = (...items: unknown[]) => cx.log('debug', items.map(String).join(' '))
    const options = { input: { id: cx.id, cx }, logger, snapshot: snapshot as never }
    this.root = createActor(logic, options) as unknown as Actor
    this.root.subscribe({ error: (error) => (this.#failure ??= { error }) })
    this.root.start()
    this.#isRestoring = false
    this.#requireHealth()
    if (snapshot !== undefined) requireChildren(this.root, snapshot)
    const byPath = new Map([...this.actors()].map(([actor, path]) => [path, actor]))
    for (const timer of turn.timers) {
      const [source, target] = [timer.source, timer.target].map((path) => byPath.get(path!))
      if (source && target) this.timers.set(timer, { source, target })
    }
  }

  /** With their paths. */
  actors(actor = this.root, path = '', found = new Map<Actor, string>()): Map<Actor, string> {
    found.set(actor, path)
    for (const [id, child] of Object.entries(actor.getSnapshot().children ?? {}))
      if (child) this.actors(child as unknown as Actor, `${path}/${id}`, found)
    return found
  }

  standIn(run: string): Actor | undefined {
    return [...this.actors().keys()].find((actor) => runOf(actor) === run)
  }

  schedule(
    source: Actor,
    target: Actor,
    event: Event,
    delayMs: number,
    id: string,
    startMs?: number,
  ) {
    this.#cancel(source, id)
    const set_ms = startMs ?? this.#turn.nowMs
    const timer = { id, set_ms, at_ms: set_ms + requireDelay(delayMs), event: encodeData(event) }
    this.timers.set(timer, { source, target })
  }

  save(): void {
    const turn = this.#turn
    while (turn.raised.length > 0 && this.root.getSnapshot().status === 'active')
      this.root.send(turn.raised.shift()!)
    this.#requireHealth()
    turn.snapshot = encodeData(this.root.getPersistedSnapshot())
    const paths = this.actors()
    const timers = turn.timers.filter(({ source }) => source === undefined)
    for (const [timer, actors] of this.timers) {
      const [source, target] = [paths.get(actors.source), paths.get(actors.target)]
      if (source === undefined || target === undefined) continue
      if (actors.source.getSnapshot().status === 'active')
        timers.push(timer.source === undefined ? { ...timer, source, target } : timer)
    }
    turn.timers = timers
    turn.running = [...paths.keys()].flatMap((actor) => runOf(actor) ?? [])
  }

  #requireHealth(): void {
    if (this.#failure !== undefined) throw this.#failure.error
  }

  #cancel(source: Actor, id: string): void {
    for (const [timer, set] of this.timers)
      if (set.source === source && timer.id === id) this.timers.delete(timer)
  }

  #confine<Scope extends { readonly self: unknown }>(scope: Scope): Scope {
    const root = scope.self as Actor
    const { system } = root
    const { cx } = this.#turn
    const relay = system._relay
    system.scheduler = {
      schedule: (source, target, event, delayMs, id = cx.newId()) =>
        this.schedule(source, target, event, delayMs, id),
      cancel: (source, id) => this.#cancel(source, id),
      // `save` drops the timers of actors that have stopped.
      cancelAll() {},
    }
    // A spawned actor without an id gets this one. XState's counter would repeat it after a restart.
    system._bookId = () => cx.newId()
    system._relay = (source, target, event) => this.#isRestoring || relay(source, target, event)
    system._sendInspectionEvent = ({ type, actorRef }) => {
      if (type === '@xstate.actor') this.#adopt(actorRef)
      else if (type === '@xstate.microstep' && ++this.#steps > STEPS_MAX)
        throw new RangeError(`the machine took more than ${STEPS_MAX} steps in one turn`)
    }
    this.#adopt(root)
    return scope
  }

  #adopt(actor: Actor): void {
    const { logic, _actorScope: scope } = actor
    if (logic.start !== undefined && !('root' in logic)) actor.logic = standInOf(logic, this.#turn)
    const execute = scope.actionExecutor
    scope.actionExecutor = (action) => {
      const { exec } = action
      execute(exec ? { ...action, exec: (...args) => requireNoPromise(exec(...args)) } : action)
    }
  }
}

/** The id of this start of an invocation, while it runs. */
function runOf(actor: Actor): string | undefined {
  const { status, run } = actor.getSnapshot()
  return actor.logic.real !== undefined && status === 'active' ? run : undefined
}

function standInOf(real: AnyActorLogic, turn: Turn): Actor['logic'] {
  return {
    real,
    getInitialSnapshot: (_scope, input) => ({ status: 'active', input, run: turn.cx.newId() }),
    transition(snapshot, event) {
      if (event.type === 'xstate.stop') return { status: 'stopped' }
      if (isEnd(event))
        return 'error' in event
          ? { status: 'error', error: event.error }
          : { status: 'done', output: event.output }
      turn.toInvocations.push({ run: snapshot.run, event })
      return snapshot
    },
    getPersistedSnapshot: (snapshot) => snapshot,
  }
}

interface Persisted {
  readonly children?: Readonly<
    Record<string, { readonly src: string; readonly snapshot: Persisted }>
  >
}

/** XState leaves out a child whose logic is gone, and hides that another cannot be restored. */
function requireChildren(actor: Actor, { children = {} }: Persisted): void {
  for (const [id, { src, snapshot }] of Object.entries(children)) {
    const child = actor.getSnapshot().children[id] as Actor | undefined
    if (child === undefined) throw new Error(`the machine no longer has the actor ${src}`)
    const { status, error } = child.getSnapshot()
    if (status === 'error' && !('error' in snapshot)) throw error
    if (status !== 'error') requireChildren(child, snapshot)
  }
}
