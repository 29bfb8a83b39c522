/**
 * Keeps a turn from acting on the outside. A turn may still be undone until its commit has stored
 * it.
 *
 * In a turn, a *stand-in* takes the place of each invocation. The stand-in only notes in the turn
 * that it was started, got an event or was stopped. The real actor gets these commands after the
 * commit (outside.ts).
 *
 * Example: `PAY` enters a state that invokes `charge`. If the commit fails, the note is dropped
 * with the turn, and no card is charged.
 */
import type { AnyActorLogic } from 'xstate'
import type { Turn } from '../define/turn.ts'
import { type Child, type Event, INIT, STOP } from './internals.ts'
import { machineOf } from './outline.ts'

/**
 * The type of the event that tells a stand-in of a new snapshot of the real actor. The event has
 * the changed `fields`, such as `{ status: 'done', output: 42 }`.
 */
export const CHANGED = 'meseta.changed'

/**
 * Whether logic acts on the outside, which is so if it has a `start` and is not a machine.
 * `fromPromise`, `fromCallback` and `fromObservable` need a stand-in. `fromTransition` and child
 * machines run in the turn itself.
 */
export function needsStandIn(logic: AnyActorLogic): boolean {
  return logic.start !== undefined && machineOf(logic) === undefined
}

/**
 * The logic that replaces `logic` during a turn. Its snapshot holds the `input`, with which the
 * real actor can start again after a crash, and `run`, the id that the invocation keeps through all
 * attempts.
 */
export function standInOf(logic: AnyActorLogic, actor: Child, turn: Turn): AnyActorLogic {
  const command = ({ run, input }: { run: string; input: unknown }, event: Event) =>
    void turn.toInvocations.push({ run, event, standIn: { actor, logic, input } })
  return {
    getInitialSnapshot: (_scope, input) => ({ status: 'active', input, run: turn.cx.newId() }),
    start: (snapshot) => command(snapshot, { type: INIT }),
    transition(snapshot, event) {
      if (event.type === CHANGED) return changed(snapshot, event.fields)
      command(snapshot, event)
      return event.type === STOP ? changed(snapshot, { status: 'stopped' }) : snapshot
    },
    getPersistedSnapshot: (snapshot) => snapshot,
  }
}

/**
 * Merges new fields into the snapshot of a stand-in.
 * - `input` and `run` stay only while the invocation is active, because an ended invocation never
 *   starts again.
 * - `lost` names the fields that an earlier turn could not store (save.ts). A field that gets a new
 *   value is no longer lost.
 */
function changed(
  { input, run, lost = {}, ...former }: Record<string, object>,
  fields: object,
): object {
  const next: Record<string, unknown> = { ...former, ...fields }
  const stillLost = Object.entries(lost).filter(([field]) => !(field in fields))
  if (stillLost.length > 0) next.lost = Object.fromEntries(stillLost)
  return next.status === 'active' ? { ...next, input, run } : next
}
