/** Logs the problem of a step that is repeated, but only when the problem changes. */
import { InvariantError } from '../../base/invariant.ts'
import type { Log, LogLevel } from '../../runtime/ports.ts'

export class ProblemLog {
  /** Empty if there is no problem. */
  last = ''
  readonly #write: (problem: string) => void

  constructor(log: Log, level: LogLevel, prefix = '') {
    this.#write = (problem) => log.write(level, prefix + problem)
  }

  note(problem: string): void {
    if (problem !== '' && problem !== this.last) this.#write(problem)
    this.last = problem
  }

  /** @throws the error if it is a broken invariant, which must crash its actor */
  report(error: unknown): void {
    if (error instanceof InvariantError) throw error
    this.note((error as Error).message)
  }
}
