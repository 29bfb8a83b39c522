/**
 * The empty volumes on which a service loads the dump or the state that it has lost. The scheduler keeps
 * them only while this command lives, or once its restore commits (actors/scheduler/transfers/provisional.ts).
 */
import {
  ContinueProvisionalVolumes,
  StartProvisionalVolumes,
} from '../../../../protocol/work/index.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { poll, retry, sleepUnless } from '../../../base/time.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { callScheduler } from '../../../submit/client.ts'
import type { Place } from './facts.ts'
import type { Restorer } from './ports.ts'
import { START_MS } from './readiness.ts'

const HEARTBEAT_MS = 1000
const LOOK_MS = 200
/** The scheduler finishes a revert by itself, so an interrupted command need not wait for long. */
const REVERT_MS = 15_000

/** For the parts of one service that are restored together. */
export class ProvisionalVolumes {
  /** It aborts when the user interrupts the command, or the service gets its former volumes back. */
  readonly signal: AbortSignal
  readonly #restorer: Restorer
  readonly #reverted = new AbortController()
  readonly #closed = new AbortController()
  /** The ids of the lost places. */
  #ids: string[]

  /** @param ids of the places that an interrupted command has found lost */
  constructor(restorer: Restorer, ids: readonly string[]) {
    this.#restorer = restorer
    this.#ids = [...ids]
    this.signal = AbortSignal.any([restorer.signal, this.#reverted.signal])
  }

  /** Takes over those of a command that was killed, or waits until the scheduler has reverted them. */
  async takeOver(): Promise<void> {
    await this.#awaitReverts({ forMs: START_MS, signal: this.#restorer.signal })
    const reverts = await this.#send()
    this.#ids = this.#ids.filter((own) => !reverts.some(({ id }) => id === own))
  }

  async start(lost: readonly Place[], force: boolean): Promise<void> {
    const { client, clock, service: name, signal, note } = this.#restorer
    const ids = lost.map(({ id }) => id)
    this.#ids.push(...ids)
    let refusals = 0
    // The scheduler refuses until it has heard that the tasks of a gone agent have ended.
    const mayPass = (error: unknown) => {
      if (!['INVALID_MESSAGE', 'CONFLICT'].includes(codeOf(error))) return false
      if (++refusals === 1)
        note(`waiting to replace the lost volumes of ${name}: ${(error as Error).message}`)
      return true
    }
    if (ids.length > 0)
      await retry(clock, { everyMs: HEARTBEAT_MS, forMs: START_MS, signal, mayPass }, () =>
        callScheduler(client, StartProvisionalVolumes, {
          start_provisional_volumes: { name, lost: ids, force },
        }),
      )
    if (this.#ids.length > 0) void this.#keep()
  }

  /** After a commit, or for good. Without a commit, the service gets its former volumes back. */
  async close(hasCommitted: boolean): Promise<void> {
    if (this.#closed.signal.aborted) return
    this.#closed.abort()
    if (hasCommitted || this.#ids.length === 0) return
    // Without an answer, the scheduler reverts when it misses the heartbeats.
    await this.#awaitReverts({ forMs: REVERT_MS }, this.#ids).catch(() => {})
  }

  /** Why the scheduler has reverted them, if it has. The load may fail before a heartbeat tells. */
  async failure(): Promise<string | undefined> {
    if (this.#ids.length === 0) return undefined
    const reverts = (await this.#send().catch(ignoreRefusal)) ?? []
    return reverts.find(({ id }) => this.#ids.includes(id))?.failure
  }

  async #keep(): Promise<void> {
    while (await sleepUnless(this.#closed.signal, this.#restorer.clock, HEARTBEAT_MS))
      this.#send().then(
        (reverts) => {
          const { failure } = reverts.find(({ id }) => this.#ids.includes(id)) ?? {}
          if (failure !== undefined) this.#reverted.abort(new CommandError('CONFLICT', failure))
        },
        () => {},
      )
  }

  #awaitReverts(
    limits: { readonly forMs: number; readonly signal?: AbortSignal },
    revert?: string[],
  ) {
    return poll(this.#restorer.clock, { everyMs: LOOK_MS, ...limits }, async () =>
      (await this.#send(revert)).every(({ phase }) => phase === 'reverted'),
    )
  }

  async #send(revert?: string[]) {
    const { client, service: name } = this.#restorer
    const answer = await callScheduler(client, ContinueProvisionalVolumes, {
      continue_provisional_volumes: { name, ...(revert && { revert }) },
    })
    return answer.continue_provisional_volumes.reverts
  }
}
