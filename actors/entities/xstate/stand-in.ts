/**
 * In a turn, a stand-in takes the place of each promise, callback and observable. It notes in the turn what happens
 * to it, and the real one gets that after the commit (outside.ts).
 */
import type { AnyActorLogic } from 'xstate'
import type { Turn } from '../define/turn.ts'
import { type Child, type Event, INIT, STOP } from './internals.ts'
import { machineOf } from './outline.ts'

/** The real actor has a new snapshot, with these fields. */
export const CHANGED = 'meseta.changed'

/** Whether the logic acts on the outside. */
export function needsStandIn(logic: AnyActorLogic): boolean {
  return logic.start !== undefined && machineOf(logic) === undefined
}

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

function changed(
  { input, run, lost = {}, ...former }: Record<string, object>,
  fields: object,
): object {
  const next: Record<string, unknown> = { ...former, ...fields }
  const stillLost = Object.entries(lost).filter(([field]) => !(field in fields))
  if (stillLost.length > 0) next.lost = Object.fromEntries(stillLost)
  return next.status === 'active' ? { ...next, input, run } : next
}
