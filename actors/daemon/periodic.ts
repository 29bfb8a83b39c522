/**
 * The actors of a daemon that repeat a round of work, and their supervisors. A round handles the
 * failures that it expects. Any other error crashes the actor, which restarts with a new state.
 */
import type { ChildSpec, Context } from '../../src/runtime/index.ts'
import { child, supervisor, table } from '../../src/runtime/index.ts'

/** Resolves with the pause before the next round, in ms. The signal aborts when the actor ends. */
export type Round = (signal: AbortSignal) => Promise<number>

interface Args {
  readonly firstMs: number
  readonly start: (cx: Context) => Round
}

export const restartBackoff = { minMs: 1000, maxMs: 30_000 }

/** The prefix keeps these ids apart from those of users' actors, which commands find by id alone. */
export const daemonActorId = (name: string): string => `daemon-${name}`

/** @param start called at each start and restart */
export function periodic(name: string, firstMs: number, start: Args['start']): ChildSpec {
  return child({
    id: daemonActorId(name),
    behaviour,
    args: { firstMs, start },
    restart: 'permanent',
    backoff: restartBackoff,
  })
}

const behaviour = table<undefined, [], Args>({
  label: 'periodic',
  messages: [],
  handlers: {},
  init({ firstMs, start }, cx) {
    const round = start(cx)
    const run = (): void =>
      cx.job(round, (outcome) => {
        if (!outcome.ok) throw outcome.error
        cx.after('round', outcome.value, run)
      })
    cx.after('round', firstMs, run)
    return undefined
  },
})

/** This supervisor never gives up: a report that keeps crashing must not take the server down. */
export function keepRunning(name: string, children: readonly ChildSpec[]): ChildSpec {
  return supervisor(daemonActorId(name), children, { intensity: Number.POSITIVE_INFINITY })
}

/** Calls `release` when the actor ends for any reason. The hook `terminate` would miss a crash. */
export function releaseAtEnd(cx: Context, release: () => void): void {
  cx.job(async (signal) => signal.addEventListener('abort', () => void release()))
}
