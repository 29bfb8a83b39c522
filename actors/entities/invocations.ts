/** The promises and callbacks that an entity has invoked. They run only once the state that invokes them is stored. */
import { type AnyActor, createActor, fromTransition } from 'xstate'
import type { Invocation } from './machine.ts'
import type { InvocationEvent } from './turn.ts'

interface Run {
  /** Undefined while it waits for its next start. */
  readonly actors: { readonly parent: AnyActor; readonly own: AnyActor } | undefined
  readonly failures: number
  readonly startMs: number
}

/** How long a turn that threw waits for its next attempt. */
export function backoffMs(failures: number): number {
  return Math.min(500 * 2 ** failures, 300_000)
}

export class Invocations {
  readonly #runs = new Map<string, Run>()
  readonly #hear: (event: InvocationEvent) => void

  /** @param hear is called at any time, also outside the host's turns */
  constructor(hear: (event: InvocationEvent) => void) {
    this.#hear = hear
  }

  get size(): number {
    return this.#runs.size
  }

  /** When the next one that has failed starts again. */
  get dueMs(): number {
    return Math.min(...[...this.#runs.values()].flatMap((run) => (run.actors ? [] : run.startMs)))
  }

  /** Starts these, and aborts all others. */
  keep(wanted: readonly string[], nowMs: number, find: (run: string) => Invocation): void {
    for (const run of this.#runs.keys()) if (!wanted.includes(run)) this.#end(run)
    for (const run of wanted) {
      const { actors, failures = 0, startMs = nowMs } = this.#runs.get(run) ?? {}
      if (actors !== undefined || startMs > nowMs) continue
      const { logic, ...options } = find(run)
      const parent = createActor(
        fromTransition((_, event) => void this.#hear({ run, event }), undefined),
      )
      const own = createActor(logic, { ...options, parent })
      this.#runs.set(run, { actors: { parent, own }, failures, startMs })
      parent.start()
      own.start()
    }
  }

  send({ run, event }: InvocationEvent): void {
    const own = this.#runs.get(run)?.actors?.own
    if (own?.getSnapshot().status === 'active') own.send(event)
  }

  /** The turn that took its event has thrown, so the machine still waits for it. */
  fail(run: string, nowMs: number): void {
    const failures = (this.#runs.get(run)?.failures ?? 0) + 1
    this.#end(run)
    this.#runs.set(run, { actors: undefined, failures, startMs: nowMs + backoffMs(failures) })
  }

  endAll(): void {
    for (const run of this.#runs.keys()) this.#end(run)
  }

  #end(run: string): void {
    // Only its parent's logic may stop a child in public.
    ;(this.#runs.get(run)?.actors?.own as { _stop(): void } | undefined)?._stop()
    this.#runs.delete(run)
  }
}
