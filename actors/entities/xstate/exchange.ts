/** What passes between the turns of an entity and its invocations. */
import type { AnyActorLogic } from 'xstate'
import type { Child, Event } from './internals.ts'

export interface StandIn {
  readonly actor: Child
  /** Of the real actor. */
  readonly logic: AnyActorLogic
  readonly input: unknown
}

/** What a turn does to an invocation: start it, send it an event, or stop it. */
export interface Command {
  readonly run: string
  readonly event: Event
  readonly standIn: StandIn
}

/** What an invocation has sent. */
export interface Sent {
  /** The session of the receiver. */
  readonly to: string
  readonly event: Event
  /** For its stand-in: what has changed in its snapshot. `event` then only names the turn. */
  readonly fields?: object
  /** Whether it has ended with this. */
  readonly isResult?: boolean
}
