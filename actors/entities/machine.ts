/**
 * Entities that are XState machines. Each turn restores the machine from its snapshot, and persists it again, so
 * an entity that has just moved behaves like one that has not.
 */
import type { AnyActorLogic, AnyMachineSnapshot, AnyStateMachine } from 'xstate'
import { type Admission, admissionOf } from '../../src/runtime/actor/accepted.ts'
import { decodeData, encodeData } from './data.ts'
import type { EntityContext } from './definition.ts'
import type { Timer } from './record.ts'
import { type Event, isEnd, Tree } from './tree.ts'
import {
  type InvocationEvent,
  type Logic,
  type MessageEvent,
  requireNoPromise,
  type Turn,
} from './turn.ts'

const AFTER = 'xstate.after.'

export type Handler = (state: unknown, body: unknown, cx: EntityContext) => unknown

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
    const before = tree.snapshot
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
      turn.cx.reply(requireNoPromise(this.#answer(tree.snapshot as never, message.type)))
    return admission
  }

  defers(turn: Turn, message: MessageEvent): boolean {
    const snapshot = new Tree(this.#machine, turn).snapshot
    return admit(snapshot, message, this.#handlers.has(message.type)) === 'deferred'
  }

  shown(state: unknown): unknown {
    const { status, value, context, output } = state as AnyMachineSnapshot
    return { status, value, context, output }
  }

  fire(turn: Turn, timer: Timer): void {
    const tree = new Tree(this.#machine, turn)
    const { at_ms, failures, error, ...fired } = timer
    const set = tree.timers.get(timer)
    tree.timers.delete(timer)
    if (set !== undefined && timer.id.startsWith(AFTER)) tree.timers.set(fired, set)
    if (set?.target.getSnapshot().status === 'active')
      set.target.send(tree.decode(timer.event) as Event)
    tree.save()
  }

  hear(turn: Turn, { run, event }: InvocationEvent): void {
    const tree = new Tree(this.#machine, turn)
    const standIn = tree.standIn(run)
    if (isEnd(event)) standIn?.send(event)
    else standIn?._parent.send(event)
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
  adopt(turn: Turn, isOlder: boolean): void {
    if (isOlder || turn.running.length > 0) fitInvocations(this.#machine, turn, isOlder)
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

interface StoredChild {
  readonly src: string
  readonly snapshot: object
}

/**
 * XState names an `invoke` by its state, so it would ignore the result of one whose state has been renamed. Such a
 * one gets its new name and keeps its input. One that is gone ends, and a new one starts.
 */
function fitInvocations(machine: AnyStateMachine, turn: Turn, isOlder: boolean): void {
  const stored = decodeData(turn.snapshot!, turn.cx) as { children?: Record<string, StoredChild> }
  const { _nodes: states, context, status } = machine.resolveState(stored as never)
  const wanted = status === 'active' ? states.flatMap((state) => state.invoke) : []
  const children = { ...stored.children }
  const isInline = (src: unknown) => String(src).startsWith('xstate.invoke.')
  const gone = Object.entries(children).filter(([id, { src }]) => {
    const same = wanted.find((each) => each.id === id)
    // Any other child may have been spawned.
    return same === undefined ? /^\d+\./.test(id) || isInline(src) : same.src !== src
  })
  // In the same version, a missing child is one that the machine has stopped.
  if (!isOlder && gone.length === 0) return
  for (const [id] of gone) delete children[id]
  for (const { id, src, input, systemId, onSnapshot } of wanted.filter(
    ({ id }) => !(id in children),
  )) {
    const at = gone.findIndex(([, old]) => old.src === src || (isInline(old.src) && isInline(src)))
    const given = () =>
      typeof input === 'function'
        ? input({ context, event: { type: 'xstate.init' } } as never)
        : input
    const snapshot =
      at < 0
        ? { status: 'active', input: given(), run: turn.cx.newId() }
        : gone.splice(at, 1)[0]![1].snapshot
    const child = { src: src as string, snapshot, systemId, syncSnapshot: onSnapshot !== undefined }
    children[id] = child
  }
  turn.snapshot = encodeData({ ...stored, children })
}

/** A machine without lists in `meta` accepts what it has a transition or a handler for. */
function admit(
  snapshot: AnyMachineSnapshot,
  message: MessageEvent,
  hasHandler: boolean,
): Admission {
  const hasMeta = snapshot._nodes.some(({ meta }) => meta !== undefined)
  const listed = hasMeta ? admissionOf(snapshot, message.type) : 'refused'
  const isActive = snapshot.status === 'active'
  const isAllowed = listed === 'accepted' || !snapshot._nodes.some(({ meta }) => meta?.accepts)
  if (isAllowed && (hasHandler ? listed !== 'deferred' : isActive && snapshot.can(message)))
    return 'accepted'
  return listed === 'deferred' && isActive ? 'deferred' : 'refused'
}
