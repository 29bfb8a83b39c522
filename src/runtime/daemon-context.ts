/** What the built-in modules get beside `HostContext`, mostly for the sake of `meseta daemon`. */

/** A piece of real work. It fails only by not ending: an error is an answer too. */
export type Check = (signal: AbortSignal) => Promise<unknown>

/** What a process passes to the one that replaces it, which may be of another release. */
export interface Handover<State> {
  /** JSON. */
  readonly state: State
  /** The descriptors of its listening sockets. */
  readonly fds: readonly number[]
}

export interface Restartable<State> {
  handOver(): Handover<State>
  /** Closes its ports at once, and resolves when its connections have ended. */
  drain(): Promise<void>
  /** Opens its ports, with what an earlier process has handed over, if there was one. */
  start(handover?: Handover<State>): Promise<void>
}

export interface DaemonContext {
  /** The tags of the node's login at the brokers. */
  readonly ownTags?: readonly string[]
  /** Adds to what the process must do for each liveness probe. */
  readonly addCheck?: (check: Check) => void
  /** Starts a server so that it outlives its daemon, and can be replaced without closing its ports. */
  readonly startRestartable?: <State>(server: Restartable<State>) => Promise<void>
}
