/**
 * What passes between the turns of an entity and its invocations.
 *
 * Invocations run between turns (outside.ts), and have stand-ins during them (stand-in.ts). A turn
 * gives `Command`s to invocations, and each `Sent` of an invocation becomes a later turn.
 */
import type { AnyActorLogic } from 'xstate'
import { type Child, type Event, isInline } from './internals.ts'

/** A stand-in, with all that is needed to start the real actor. */
export interface StandIn {
  readonly actor: Child
  /** The logic of the real actor, as its author wrote it. */
  readonly logic: AnyActorLogic
  readonly input: unknown
}

/** Its name in `setup({ actors })`, or the id of its `invoke` if its logic is inline. */
export function nameOf({ actor: { id, src } }: StandIn): string {
  return typeof src === 'string' && !isInline(src) ? src : id
}

/** What a turn does to an invocation. The command is carried out once the turn is stored. */
export interface Command {
  /** The id of the invocation, which stays the same through all its attempts. */
  readonly run: string
  /**
   * `xstate.init` starts the invocation, and `xstate.stop` stops it. Any other event is sent to it.
   */
  readonly event: Event
  readonly standIn: StandIn
}

/**
 * What an invocation has sent: an event for another actor, or a new snapshot for its own stand-in.
 *
 * Example: a promise resolves with 42. `to` is then its stand-in, `fields` has `status: 'done'` and
 * `output: 42`, and `isResult` is true.
 */
export interface Sent {
  /** The `sessionId` of the receiver, which is the same in every turn. */
  readonly to: string
  readonly event: Event
  /**
   * The changed fields of the invocation's snapshot. If they are present, the stand-in gets the
   * fields, and `event` only gives the turn its name.
   */
  readonly fields?: object
  /** Whether the invocation has ended, with an output or an error. */
  readonly isResult?: boolean
  /** The host has made this result, for a job or a time-out, so an error's stack says nothing. */
  readonly isFromHost?: boolean
}

/** How an attempt has ended, if the host has decided that, and not a real actor. */
export type Ending = { readonly output: unknown } | { readonly error: unknown }

/** What a promise with this ending would send to its stand-in. */
export function resultFor({ actor }: StandIn, ending: Ending): Sent {
  const status = 'error' in ending ? 'error' : 'done'
  const event = { type: `xstate.${status}.actor.${actor.id}`, ...ending }
  return {
    to: actor.sessionId,
    event,
    fields: { status, ...ending },
    isResult: true,
    isFromHost: true,
  }
}
