/**
 * The turns of an entity that is an XState machine.
 *
 * Every turn has three steps: restore the tree from the stored snapshot (restore.ts); send the
 * event (tree.ts); and store the tree again (save.ts). No actor stays in memory between turns, so
 * an entity that has just moved to another node behaves like an entity that has not.
 */
import type { AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from 'xstate'
import { CREATE } from '../../../protocol/entities/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { type Admission, admissionOf } from '../../../src/runtime/actor/accepted.ts'
import type { EntityContext, InvokeLimits } from '../define/definition.ts'
import { describerOf } from '../define/from-job.ts'
import type { MessageEvent } from '../define/messages.ts'
import {
  type InvocationEvent,
  type InvocationKind,
  type Logic,
  requireNoPromise,
  type Turn,
} from '../define/turn.ts'
import { decodeData, encodeData } from '../store/data.ts'
import { needsTicket, poolOf } from '../store/queue.ts'
import type { Timer } from '../store/record.ts'
import { fitInvokes, giveInputs, requireInvokes, stateWithTwins } from './fit-invokes.ts'
import { fitTimers, isAfter } from './fit-timers.ts'
import { ignoresLate } from './ignoring.ts'
import { activeStates, type Event } from './internals.ts'
import { Losses } from './losses.ts'
import { checksumOfDefinition, machineOf, machinesIn, outlineOf } from './outline.ts'
import { imported } from './outside.ts'
import { isStoredReference, replaced } from './references.ts'
import { restoreTree, withActors } from './restore.ts'
import { saveTree } from './save.ts'
import { needsStandIn } from './stand-in.ts'
import type { StoredTree } from './stored.ts'
import { type Definition, limitsOf, Tree } from './tree.ts'

/** Takes a message in place of the machine, and changes `state` in place. */
export type Handler = (state: unknown, body: unknown, cx: EntityContext) => unknown
type ViewFunction = (snapshot: never) => unknown
type Invokes = Readonly<Record<string, InvokeLimits>>

/**
 * How a machine sees its messages, and how it answers them. A plain machine gets the event
 * `{ type: 'PAY', card }` (define/plain.ts). A machine with declared messages gets
 * `{ type: 'PAY', body: { card }, from }` (define/entity.ts).
 */
export interface Dialect {
  /**
   * Returns the `input` of a new machine.
   * @param first the message that has found no entity
   * @throws Refusal if that message must not create the entity
   */
  input(turn: Turn, first: MessageEvent): unknown
  event(message: MessageEvent): Event
  /** Computes the answer to a request that the turn has neither answered nor held. */
  readonly answer:
    | ((snapshot: AnyMachineSnapshot, event: Event, view: () => unknown) => unknown)
    | undefined
}

/** One for each type of entity. It holds the definition, and nothing of any single entity. */
export class MachineLogic implements Logic {
  readonly pools: ReadonlyMap<string, InvokeLimits>
  readonly hasJobs: boolean
  readonly #definition: Definition
  readonly #handlers: ReadonlyMap<string, Handler>
  readonly #dialect: Dialect
  readonly #view: ViewFunction | undefined

  constructor(
    machine: AnyStateMachine,
    handlers: ReadonlyMap<string, Handler>,
    dialect: Dialect,
    { invokes = {}, view }: { readonly invokes?: Invokes; readonly view?: ViewFunction },
  ) {
    this.#definition = {
      machine,
      checksum: checksumOfDefinition(machineOf(machine)!),
      limits: new Map(Object.entries(invokes).map(([name, limits]) => [name, { ...limits }])),
      losses: new Losses(),
    }
    this.#handlers = handlers
    this.#dialect = dialect
    this.#view = view
    // Invocations with a `runningMax` or an `attemptsPerSecondMax` wait in a *pool*, one for each
    // key of `invokes`. `attemptsMax` alone needs no pool, because it concerns only one invocation.
    this.pools = new Map(
      [...this.#definition.limits].flatMap(([name, each]) =>
        needsTicket(each) ? [[poolOf(name), each]] : [],
      ),
    )
    this.hasJobs = machinesIn(machineOf(machine)!).some((each) =>
      [...outlineOf(each).actors.values()].some(describerOf),
    )
  }

  kinds(turn: Turn): Map<string, InvocationKind> {
    const kinds = new Map<string, InvocationKind>()
    for (const [run, standIn] of this.restore(turn).standIns()) {
      const [name, limits] = limitsOf(this.#definition, standIn) ?? []
      kinds.set(run, {
        pool: needsTicket(limits) ? poolOf(name!) : undefined,
        isJob: describerOf(standIn.logic) !== undefined,
        timeoutMs: limits?.timeoutMs,
      })
    }
    return kinds
  }

  /**
   * Starts the machine. An explicit creation is answered here. Any other first message still needs
   * `take`.
   */
  create(turn: Turn, first: MessageEvent): void {
    const tree = new Tree(this.#definition, turn)
    tree.start(this.#dialect.input(turn, first))
    saveTree(tree)
    if (first.type === CREATE) this.#reply(tree, first)
  }

  restore(turn: Turn): Tree {
    const tree = restoreTree(this.#definition, turn)
    turn.stateBefore ??= tree.snapshot.value
    return tree
  }

  /**
   * Gives a message to its handler, or else to the machine, and answers a request. A message that
   * is deferred or refused leaves the stored snapshot unchanged.
   */
  take(turn: Turn, message: MessageEvent): Admission {
    const tree = this.restore(turn)
    const { snapshot } = tree
    const handler = this.#handlers.get(message.type)
    const event = this.#dialect.event(message)
    const admission = admit(snapshot, message, handler ? undefined : () => tree.offer(event))
    // A finished machine refuses an event, and the caller of a request learns that. Refused mail
    // has no caller, and would be given up, which means kept for an operator. So mail that the
    // machine's definition ignores counts as accepted (ignoring.ts).
    if (admission === 'refused' && turn.request === undefined && ignoresLate(snapshot, event))
      return 'accepted'
    if (admission !== 'accepted') return admission
    if (handler !== undefined) {
      // With the context `{ cx, state: { n } }`, a handler gets `{ n }`. Without a field `state`,
      // the handler gets the whole context.
      const state = 'state' in Object(snapshot.context) ? snapshot.context.state : snapshot.context
      tree.handle(() => requireNoPromise(handler(state, message.body, turn.cx)))
    }
    saveTree(tree)
    this.#reply(tree, event)
    return admission
  }

  /** Gives the dialect's answer, unless the turn has already answered or held its request. */
  #reply(tree: Tree, event: Event): void {
    const { turn, snapshot } = tree
    const { answer } = this.#dialect
    if (turn.request === undefined || turn.answer !== undefined || answer === undefined) return
    turn.cx.reply(requireNoPromise(answer(snapshot, event, () => this.view(turn, tree))))
  }

  /**
   * What watchers see: the result of the type's `view`, or else the public part of the snapshot.
   */
  view(turn: Turn, tree?: Tree): unknown {
    if (this.#view === undefined) return this.shown(decodeData(turn.snapshot!))
    const { snapshot } = tree ?? this.restore(turn)
    return requireNoPromise(this.#view(snapshot as never))
  }

  /** Whether the current state would defer a message. Runs guards, but no action. */
  defers(turn: Turn, message: MessageEvent): boolean {
    const { snapshot } = this.restore(turn)
    const event = this.#dialect.event(message)
    const takes = this.#handlers.has(message.type) ? undefined : () => snapshot.can(event)
    return (
      admissionOf(snapshot, message.type) === 'deferred' &&
      admit(snapshot, message, takes) === 'deferred'
    )
  }

  /**
   * The part of a stored snapshot that callers see. Children and the sessions in references are
   * internal.
   */
  shown(state: unknown): unknown {
    const { status, value, context, output } = state as StoredTree
    const shown = defined({ status, value, context, output })
    return replaced(shown, isStoredReference, ({ session, ...reference }) => reference)
  }

  /** The turn of a timer that the machine has set, with `after` or with a delayed event. */
  fire(turn: Turn, timer: Timer): void {
    const tree = this.restore(turn)
    const fired = tree.scheduler.spend(timer)
    const event = decodeData(timer.event, turn.cx, tree.root) as Event
    fired?.target.send(withActors(tree, fired.source, event))
    saveTree(tree)
  }

  /**
   * The turn of something that an invocation has sent, such as the result of a promise.
   * @param mayRetry the event is a failure that gets another attempt, unless a guard selects it
   * @throws that very error, if the machine does not take it
   */
  hear(turn: Turn, heard: InvocationEvent, mayRetry: boolean): void {
    const tree = this.restore(turn)
    const event = heard.event as AnyEventObject
    if (mayRetry && !hasGuardFor(tree.members.get(heard.to)?.parent.getSnapshot(), event))
      throw event.error
    tree.find(heard.to)?.send(imported(tree, heard))
    saveTree(tree)
  }

  get checksum(): number {
    return this.#definition.checksum
  }

  /** Whether a machine with the same checksum (outline.ts) has stored this snapshot. */
  hasStored(snapshot: Uint8Array): boolean {
    return (decodeData(snapshot) as StoredTree).definition === this.checksum
  }

  /**
   * Fits a stored snapshot to this code, after the author's `migrate` has run: first its children
   * (fit-invokes.ts), and then its timers (fit-timers.ts). No action runs. Nothing needs to be done
   * if both the checksum of the definition and the `version` are unchanged.
   * @param isOlder the snapshot has a lower `version`, so new invokes may start
   * @param planned the `after` timers that newer code has computed while the entity was idle
   *   (host/updates/retiming.ts). They replace the stored `after` timers
   * @throws Error if the snapshot does not fit, which makes the entity unreadable
   */
  adopt(turn: Turn, isOlder: boolean, planned?: readonly Timer[]): void {
    const { machine, checksum } = this.#definition
    const stored = decodeData(turn.snapshot!, turn.cx) as StoredTree
    if (stored.definition === checksum && !isOlder) return
    // `order` holds the numbers of states, and another definition numbers its states differently.
    if (stored.definition !== checksum) delete stored.order
    if (planned) turn.timers = [...turn.timers.filter((timer) => !isAfter(timer)), ...planned]
    const inputs = fitInvokes(machineOf(machine)!, stored, turn, isOlder)
    turn.snapshot = encodeData(stored)
    const tree = this.restore(turn)
    requireInvokes(tree, stored)
    giveInputs(tree, inputs)
    for (const actor of tree.running()) fitTimers(tree.scheduler, actor)
    saveTree(tree)
  }
}

/**
 * Why this logic cannot be the machine of an entity with these limits, or undefined if it can.
 *
 * Example: `invokes: { charge: { runningMax: 20, attemptsPerSecondMax: 0.5 } }` is fine if `charge`
 * is a promise. It is refused if `charge` is a child machine, or if `runningMax` is 0 or 1.5.
 */
export function machineProblem(logic: unknown, invokes: Invokes = {}): string | undefined {
  const machine = machineOf(logic)
  if (machine === undefined) return 'its machine must come from createMachine'
  const state = stateWithTwins(machine)
  if (state)
    return `give each invoke of the state ${state} an id, because only their order tells them apart`
  for (const [name, limits] of Object.entries(invokes)) {
    if (!machinesIn(machine).some((each) => hasInvocation(each, name)))
      return `invokes.${name} must name a promise, callback or observable, by its src or the id of its invoke`
    if (typeof limits !== 'object' || !Object.entries(defined(limits)).every(isLimit))
      return `invokes.${name} takes attemptsMax and runningMax, each 1, 2, 3, ..., attemptsPerSecondMax and timeoutMs, each a number above 0, and retryIf, a function`
  }
  return undefined
}

function isLimit([key, value]: [string, unknown]): boolean {
  if (key === 'retryIf') return typeof value === 'function'
  if (typeof value !== 'number') return false
  if (key === 'attemptsPerSecondMax') return Number.isFinite(value) && value > 0
  // The name of a deadline has 16 digits.
  if (key === 'timeoutMs') return value > 0 && value < 1e15
  return ['attemptsMax', 'runningMax'].includes(key) && Number.isSafeInteger(value) && value >= 1
}

/** Whether a transition with a guard takes the event. Its author has singled out that error. */
function hasGuardFor(snapshot: AnyMachineSnapshot | undefined, event: AnyEventObject): boolean {
  const transitions = snapshot?.machine?.getTransitionData(snapshot, event) ?? []
  return transitions.some(({ guard }: { guard?: unknown }) => guard !== undefined)
}

/**
 * Whether `name` is the name in `setup`, or the `id` of an `invoke`, of a promise, callback or
 * observable.
 */
function hasInvocation(machine: AnyStateMachine, name: string): boolean {
  const { states, actors } = outlineOf(machine)
  const invoke = [...states.values()].flatMap(({ invoke }) => invoke).find(({ id }) => id === name)
  const logic = actors.get(name) ?? actors.get(invoke?.src as string)
  return logic !== undefined && needsStandIn(logic)
}

/**
 * Decides whether the active states accept, defer or refuse a message. A state may name messages in
 * `meta: { accepts, defers }`, where `accepts` wins.
 * - A message is *allowed* if an active state accepts it, or if no active state has `accepts` at
 *   all.
 * - An allowed message without a handler is accepted if the machine is active and has a transition
 *   for it, even if `defers` names the message.
 * - An allowed message with a handler is accepted unless `defers` names it, also by a finished
 *   machine.
 * - Any other message is deferred if `defers` names it and the machine is active, and is otherwise
 *   refused.
 *
 * Example: `paying` has `meta: { accepts: ['CANCEL'], defers: ['SHIP'] }`. `SHIP` is deferred.
 * `PAY` is refused, even if the root has a transition for `PAY`.
 * @param takes tells whether the machine has a transition, and may run that transition. Absent if
 *   the message has a handler
 */
function admit(
  snapshot: AnyMachineSnapshot,
  message: MessageEvent,
  takes?: () => boolean,
): Admission {
  const states = activeStates(snapshot)
  const hasMeta = states.some(({ meta }) => meta !== undefined)
  const listed = hasMeta ? admissionOf(snapshot, message.type) : 'refused'
  const isActive = snapshot.status === 'active'
  const isAllowed = listed === 'accepted' || !states.some(({ meta }) => meta?.accepts)
  if (isAllowed && (takes ? isActive && takes() : listed !== 'deferred')) return 'accepted'
  return listed === 'deferred' && isActive ? 'deferred' : 'refused'
}
