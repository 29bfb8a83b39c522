/** A program's connection to the scheduler. Its calls outlast a failover, and fail with the SDK's errors. */
import { CommandError, codeOf } from '../base/command-error.ts'
import { retry } from '../base/time.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { CallError } from '../runtime/index.ts'
import type { Clock } from '../runtime/ports.ts'
import { LOOK_MS, passing } from '../submit/runs.ts'

export class Session {
  readonly client: ClusterClient
  readonly clock: Clock
  readonly #timeoutMs: number
  readonly #closing = new AbortController()

  constructor(client: ClusterClient, clock: Clock, timeoutMs: number) {
    this.client = client
    this.clock = clock
    this.#timeoutMs = timeoutMs
  }

  /** Aborts when the connection is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal
  }

  /** For calls that do no harm if they are repeated. */
  repeat<T>(call: (client: ClusterClient) => Promise<T>): Promise<T> {
    return this.#attempt(passing, call)
  }

  /** For the others. They are repeated only if no scheduler has received them. */
  once<T>(call: (client: ClusterClient) => Promise<T>): Promise<T> {
    return this.#attempt(['NO_SCHEDULER'], call)
  }

  close(): Promise<void> {
    this.#closing.abort(new CallError('CONNECTION_CLOSED', 'the connection was closed', ''))
    return this.client.close()
  }

  async #attempt<T>(codes: readonly string[], call: (client: ClusterClient) => Promise<T>) {
    this.closed.throwIfAborted()
    const schedule = { everyMs: LOOK_MS, forMs: this.#timeoutMs, signal: this.closed }
    const mayPass = (error: unknown) => codes.includes(codeOf(error))
    return retry(this.clock, { ...schedule, mayPass }, () => call(this.client)).catch(asCallError)
  }
}

export function asCallError(error: unknown): never {
  if (!(error instanceof CommandError)) throw error
  throw new CallError(error.code, error.message, error.advice, error.details)
}

export function invalid(problem: string): CallError {
  return new CallError('USAGE', problem, 'Correct it and try again; nothing was changed.')
}
