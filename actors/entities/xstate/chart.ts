/**
 * Turns an XState machine into plain data, from which the web UI draws its statechart. Also
 * replaces the ids that XState makes up, such as `xstate.after.900000.order.open`, with words that
 * the author of the machine recognises.
 */
import type { AnyStateMachine, AnyTransitionDefinition } from 'xstate'
import {
  CHART_STATES_MAX,
  CHART_TRANSITIONS_MAX,
  type Chart,
} from '../../../protocol/entities/pages.ts'
import type { State } from './internals.ts'
import { machinesIn, outlineOf, withDescendants } from './outline.ts'

/** Splits an event such as `xstate.done.actor.charge` into its outcome and the id of the child. */
const ACTOR_EVENT = /^xstate\.(done|error|snapshot)\.(?:actor\.)?(.*)$/s

/**
 * The states and transitions of a machine. A state is named by its index in `states`, where the
 * root is 0. A transition gives one arrow for each target, or one entry without `to` if it has no
 * target.
 *
 * Example: `on: { PAY: [{ guard: 'isValid', target: 'paid' }, { target: 'failed' }] }` gives two
 * arrows, with the labels `PAY [isValid]` and `PAY [else]`.
 *
 * Undefined if the machine has no states besides its root, or is too large to draw.
 */
export function chartOf({ root }: AnyStateMachine): Chart | undefined {
  const states = withDescendants(root)
  if (states.length === 1 || states.length > CHART_STATES_MAX) return undefined
  const transitions = states.flatMap((state, from) =>
    [...state.transitions.values(), state.always ?? []].flatMap((candidates) =>
      candidates.flatMap((transition, index) => {
        const label = triggerOf(transition, state) + conditionOf(transition, index)
        const { target = [] } = transition
        if (target.length === 0) return { from, label }
        return target.map((each) => ({ from, to: states.indexOf(each), label }))
      }),
    ),
  )
  if (transitions.length > CHART_TRANSITIONS_MAX) return undefined
  return {
    states: states.map((state) => ({
      name: state.key,
      path: state.path.join('.'),
      kind: state.type,
      ...(state.parent && { parent: states.indexOf(state.parent) }),
      is_initial: state.parent?.type === 'compound' && state.parent.initial.target[0] === state,
      invokes: state.invoke.map((_, index) => invokeName(state, index)),
    })),
    transitions,
  }
}

/**
 * `after 15 m in open` for the id `xstate.after.900000.order.open`, also in a child machine. Any
 * other id stays as it is.
 */
export function timerName(id: string, machine: AnyStateMachine): string {
  for (const each of machinesIn(machine))
    for (const state of outlineOf(each).states.values()) {
      const own = state.after.find(({ eventType }) => eventType === id)
      if (own !== undefined) return `${triggerOf(own, state)} in ${placeOf(state)}`
    }
  return id
}

function placeOf({ path }: State): string {
  return path.join('.') || 'any state'
}

/** `done: charge` for the event that XState sends when the invocation `charge` ends. Any other type stays as it is. */
export function promiseEventName(type: string, machine: AnyStateMachine): string {
  const [, outcome, id] = ACTOR_EVENT.exec(type) ?? []
  return id === undefined ? type : `${outcome}: ${promiseName(id, machine)}`
}

/**
 * The name in `setup({ actors })` for the id of an `invoke`: `charge` for `0.order.paying`. Inline
 * logic and spawned children have no such name: see `inlineName`.
 */
export function promiseName(id: string, machine: AnyStateMachine): string {
  const src = findInvoke(id, machine)?.config.src
  return typeof src === 'string' ? src : inlineName(id, machine)
}

/**
 * `invoke in paying` for the id `0.order.paying`, which XState makes up for an `invoke` that has
 * none. An id that the author has chosen stays as it is.
 */
export function inlineName(id: string, machine: AnyStateMachine | undefined): string {
  const found = machine && findInvoke(id, machine)
  if (found === undefined || found.config.id !== undefined) return id
  return `invoke in ${placeOf(found.state)}`
}

function findInvoke(id: string, machine: AnyStateMachine) {
  for (const each of machinesIn(machine))
    for (const state of outlineOf(each).states.values()) {
      const index = state.invoke.findIndex((one) => one.id === id)
      const config = [state.config.invoke ?? []].flat()[index]
      if (config !== undefined) return { state, config }
    }
  return undefined
}

/**
 * What triggers a transition, in the words of the definition: `PAY`, `always` or `after 15 m`. An
 * `onDone` of an `invoke` is `done`, or `done: charge` if the state has several invokes.
 */
function triggerOf({ eventType }: AnyTransitionDefinition, state: State): string {
  if (eventType === '') return 'always'
  if (eventType === `xstate.done.state.${state.id}`) return 'done'
  const after = state.after.find((each) => each.eventType === eventType)
  if (after !== undefined) return `after ${delayText(after.delay)}`
  const [, outcome, id] = ACTOR_EVENT.exec(eventType) ?? []
  const index = state.invoke.findIndex((each) => each.id === id)
  if (index < 0) return eventType
  return state.invoke.length === 1 ? outcome! : `${outcome}: ${invokeName(state, index)}`
}

/**
 * The guard of a transition: `[isValid]` for a named guard, and `[if …]` for a function. A
 * transition without a guard is `[else]` if another transition for the same event comes before it.
 */
function conditionOf({ guard }: AnyTransitionDefinition, index: number): string {
  if (guard === undefined) return index > 0 ? ' [else]' : ''
  if (typeof guard === 'function') return ' [if …]'
  return ` [${typeof guard === 'string' ? guard : guard.type}]`
}

function invokeName({ config }: State, index: number): string {
  const { id, src } = [config.invoke ?? []].flat()[index]!
  return typeof src === 'string' ? src : (id ?? 'an actor')
}

const unitsMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 }

/**
 * Uses the largest unit that divides the delay: 7,200,000 is `2 h`, 90,000 is `90 s`, and 1,500 is
 * `1500 ms`. A named delay keeps its name.
 */
function delayText(delay: unknown): string {
  if (typeof delay !== 'number') return String(delay)
  const unit = Object.entries(unitsMs).find(([, ms]) => delay >= ms && delay % ms === 0)
  return unit === undefined ? `${delay} ms` : `${delay / unit[1]} ${unit[0]}`
}
