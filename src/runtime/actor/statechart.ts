/** Actors that are XState machines. Guide: docs/develop/statecharts.md. */
import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from 'xstate'
import type { Message } from '../../../protocol/schemas/message.ts'
import { admissionOf } from './accepted.ts'
import {
  behaviourOf,
  bodyOf,
  dispatcher,
  type Handlers,
  type Hooks,
  isValid,
  type NoPromise,
  REFUSED,
  type RuntimeContext,
} from './behaviour.ts'
import type { Behaviour, Context } from './context.ts'
import { isEnvelope } from './envelope.ts'
import { requireOwnNode } from './versions.ts'

/** A machine that takes more steps in one turn is in a loop. They take about a second. */
const STEPS_MAX = 100_000
const DEFERRED_MAX = 1000

/** XState's types are classes: a machine from a project's own copy is not an `AnyStateMachine`. */
interface MachineOfAnotherCopy {
  readonly root: object
  readonly getInitialSnapshot: (...args: never[]) => unknown
}

export interface StatechartOptions<S, Ms extends readonly Message[]> extends Hooks<S> {
  readonly label: string
  readonly messages: Ms
  /**
   * Its input is a `StatechartInput`. Handlers and hooks get the `state` of its context, or the whole context if it
   * has none. A state names the messages it accepts in `meta: { accepts: [...] }` (parents' count for their children
   * too); others are refused. Messages without a handler are events of the machine: `{type, body, from}`.
   */
  readonly machine: AnyStateMachine | MachineOfAnotherCopy
  readonly handlers: Partial<Handlers<S, Ms>>
  /** How many messages may wait because a state lists them in `meta: { defers: [...] }`. Default 1000. */
  readonly deferredMax?: number
  /** Answers a message that the current state does not accept; default: refused as NOT_ACCEPTED. */
  readonly refused?: (state: S, type: string, cx: Context) => NoPromise
}

/** The `input` of a statechart's machine. */
export interface StatechartInput<A = undefined> {
  readonly cx: Context
  /** The arguments in its child spec. */
  readonly args: A
}

/** An actor that is a statechart, with handler tables for the conversations that its states accept. */
export function statechart<S, const Ms extends readonly Message[], A = undefined>(
  options: StatechartOptions<S, Ms>,
): Behaviour<A> {
  const { label } = options
  const machine = options.machine as AnyStateMachine
  if (typeof machine?.getInitialSnapshot !== 'function') {
    throw new TypeError(
      `${label} needs a machine of XState 5. Make it with the functions of "meseta/xstate"`,
    )
  }
  const dispatch = dispatcher<S>(options)
  const declared = new Map(options.messages.map((message) => [message.name, message]))
  const maxIterations = machine.options?.maxIterations ?? Number.POSITIVE_INFINITY
  const stepsMax = Number.isFinite(maxIterations) ? Math.max(STEPS_MAX, maxIterations) : STEPS_MAX
  const logic = Object.create(machine) as AnyStateMachine
  logic.getInitialSnapshot = (scope, input) => {
    requireOwnNode(label, input.cx.version)
    confine(scope, input.cx, stepsMax)
    return machine.getInitialSnapshot(scope, input)
  }
  logic.transition = (snapshot, event, scope) => {
    // Raised events, timers and answers of invoked actors are the machine's own.
    if (!isEnvelope(event)) return machine.transition(snapshot, event, scope)
    const { cx } = scope.system as unknown as System
    const state = stateOf<S>(snapshot)
    const message = declared.get(event.type)
    const admission = message && admissionOf(snapshot, event.type)
    if (admission === 'deferred') {
      if (isValid(event, message, cx)) cx.defer(event, options.deferredMax ?? DEFERRED_MAX)
      return snapshot
    }
    if (admission === 'refused') {
      if (options.refused) cx.watch(options.refused(state, event.type, cx))
      else cx.unhandled(event, 'NOT_ACCEPTED')
      return snapshot
    }
    if (dispatch(state, event, cx)) return snapshot
    if (message === undefined) cx.unhandled(event, 'NOT_UNDERSTOOD')
    else {
      const { type, from } = event
      const body = bodyOf(event, message, cx)
      if (body !== REFUSED) return machine.transition(snapshot, { type, body, from }, scope)
    }
    return snapshot
  }
  return behaviourOf(options, logic as unknown as Behaviour<A>['logic'], stateOf<S>)
}

function stateOf<S>(snapshot: unknown): S {
  const { context } = snapshot as AnyMachineSnapshot
  return context?.state !== undefined || 'state' in Object(context) ? context.state : context
}

/**
 * What a machine shares with the actors that it invokes. XState's public `inspect` is too slow for each message, and
 * cannot see what an action returns.
 */
interface System {
  cx: RuntimeContext
  _sendInspectionEvent(event: { type: string; actorRef: { _actorScope: AnyActorScope } }): void
}

/** Keeps the faults of a machine, and of those that it invokes, from reaching the node. */
function confine(scope: AnyActorScope, cx: RuntimeContext, stepsMax: number): void {
  const system = scope.system as unknown as System
  const inspect = system._sendInspectionEvent
  const watch = (result: unknown) => cx.watch(result)
  system.cx = cx
  system._sendInspectionEvent = (event) => {
    if (event.type === '@xstate.microstep' && ++cx.steps > stepsMax) {
      throw new RangeError(
        `the statechart took more than ${stepsMax} steps in one turn: look for a loop of "always", "onDone" or raised events`,
      )
    }
    if (event.type === '@xstate.actor') watchActions(event.actorRef._actorScope, watch)
    inspect(event)
  }
  watchActions(scope, watch)
}

/** XState ignores the promise of an async action, whose rejection would end the process. */
export function watchActions(scope: AnyActorScope, watch: (result: unknown) => void): void {
  const execute = scope.actionExecutor
  scope.actionExecutor = (action) => {
    const { exec } = action
    execute(exec ? { ...action, exec: (info, params) => watch(exec(info, params)) } : action)
  }
}
