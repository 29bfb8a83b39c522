/**
 * Fits the stored timers of a machine to a changed definition. XState names them by the ids of states, and those
 * change with the id of the machine, with a new `id` and with a new name.
 */
import type { AnyStateMachine } from 'xstate'
import { requireDelay } from '../define/turn.ts'
import type { Timer } from '../store/record.ts'
import { type Actor, AFTER, activeStates, type Child, type State } from './internals.ts'
import { stateAt, stateWithId } from './outline.ts'
import type { Scheduled, Timers } from './timers.ts'

export function isAfter({ id, source, is_uncancellable }: Timer): boolean {
  return source !== undefined && id.startsWith(AFTER) && !is_uncancellable
}

/** Leaves one timer for each `after` of the active states. It counts from when its state was entered. */
export function fitTimers(scheduler: Timers, actor: Actor): void {
  const snapshot = actor.getSnapshot()
  const { machine, context } = snapshot
  const outdated = new Map<Timer, Scheduled>()
  for (const each of scheduler.all)
    if (each.source === actor && isAfter(each.timer)) outdated.set(each.timer, each)
  const added: Array<() => void> = []
  const own = [...outdated.keys()]
  for (const [state, timers] of timersByState(machine, activeStates(snapshot), own)) {
    const spent = timers.filter((timer) => timer.at_ms === undefined && !hasDelayOf(state, timer))
    for (const type of new Set(state.after.map(({ eventType }) => eventType))) {
      const transitions = state.after.filter(({ eventType }) => eventType === type)
      const { delay } = transitions[0]!
      const former =
        timers.find(({ id }) => id === type) ??
        timers.find((timer) => partsOf(timer).delay === String(delay)) ??
        // A changed delay must not repeat actions. But the entity must still get to a target.
        (transitions.some(({ target }) => target) ? undefined : spent.shift())
      const event = { type }
      const given = typeof delay === 'string' ? machine.implementations.delays[delay] : delay
      if (former === undefined || !outdated.has(former)) {
        const args = { context, event, self: actor, system: (actor as Child).system }
        const delayMs = typeof given === 'function' ? given(args as never, undefined) : given
        const known = typeof delayMs === 'number' ? delayMs : undefined
        added.push(() => scheduler.schedule(actor, actor, event, known, type, timers[0]?.set_ms))
        continue
      }
      const timer: Timer = { ...former, id: type }
      // A function may depend on the event that entered the state, or on chance.
      if (typeof given === 'number' && timer.at_ms !== undefined && !timer.failures)
        timer.at_ms = timer.set_ms + requireDelay(given)
      // In place, because timers with the same deadline fire in their order.
      Object.assign(outdated.get(former)!, { timer, event })
      outdated.delete(former)
    }
  }
  for (const each of outdated.values()) scheduler.all.delete(each)
  for (const add of added) add()
}

/** The timers of a state that is gone go to the most similar one without timers: `migrate` has renamed it. */
function timersByState(
  machine: AnyStateMachine,
  active: readonly State[],
  timers: readonly Timer[],
): Map<State, Timer[]> {
  const found = new Map<State, Timer[]>()
  for (const state of active) if (state.after.length > 0) found.set(state, [])
  const gone = timers.filter((timer) => {
    const known = [
      timer.state && stateAt(machine, timer.state),
      active.find(({ after }) => after.some(({ eventType }) => eventType === timer.id)),
      stateWithId(machine, partsOf(timer).stateId),
    ].filter((state) => state !== undefined)
    found.get(known.find((state) => active.includes(state))!)?.push(timer)
    return known.length === 0
  })
  const pairs = gone.flatMap((timer) =>
    [...found.keys()].map((state) => ({ timer, state, score: similarity(state, timer) })),
  )
  const placed = new Set<string>()
  for (const { timer, state, score } of pairs.sort((a, b) => b.score - a.score)) {
    const { stateId } = partsOf(timer)
    if (score === 0 || placed.has(stateId) || found.get(state)!.length > 0) continue
    placed.add(stateId)
    found.get(state)!.push(...gone.filter((each) => partsOf(each).stateId === stateId))
  }
  return found
}

function similarity(state: State, timer: Timer): number {
  const path = timer.state ?? partsOf(timer).stateId.split('.').slice(1)
  const shared = state.path.filter((key) => path.includes(key)).length
  return shared + Number(path.length === state.path.length) + 2 * Number(hasDelayOf(state, timer))
}

function hasDelayOf({ after }: State, timer: Timer): boolean {
  return after.some(({ delay }) => String(delay) === partsOf(timer).delay)
}

/** XState names the timer `xstate.after.DELAY.STATE_ID`. */
function partsOf({ id }: Timer): { readonly delay: string; readonly stateId: string } {
  const [, delay = '', stateId = ''] = /^(\d+\.\d+|[^.]*)\.(.*)/s.exec(id.slice(AFTER.length)) ?? []
  return { delay, stateId }
}
