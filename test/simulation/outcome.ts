/** What all simulators have in common: the options of a run, and its outcome. */

export interface RunOptions {
  /** Stops at this simulated time, s. */
  readonly until?: number | undefined
  /** Leaves out the time that the seed draws for the calls of ports. */
  readonly instant?: boolean | undefined
  /** Receives every line of the trace. */
  readonly print?: ((line: string) => void) | undefined
}

/** The rule of every world that no `invariant` of the product fails. */
export const assertionRule = 'assertion'

export interface Failure {
  /** Name of the violated rule, or `L` and what did not happen. */
  readonly rule: string
  readonly reason: string
  /** Simulated time, ms. */
  readonly atMs: number
  readonly phase: string
}

export interface Outcome {
  readonly failure: Failure | undefined
  /** Further failures, if the simulator checks its rules at the end of a run. */
  readonly others?: readonly Failure[]
  /** Hash of the trace; equal for equal plans. */
  readonly hash: string
  readonly simulatedMs: number
  readonly faults: number
  /** How often each noteworthy situation occurred. */
  readonly situations: ReadonlyMap<string, number>
  /** The last lines of the trace. */
  readonly lines: readonly string[]
}
