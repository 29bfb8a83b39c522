/** The calls about one restore that can fail without harm (protocol/work/restores.ts). */

import type { Payload } from '../../../../protocol/schemas/message.ts'
import { ContinueRestore, StartRestore, type WorkRestore } from '../../../../protocol/work/index.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { poll, retry, sleepUnless } from '../../../base/time.ts'
import { callScheduler } from '../../../submit/client.ts'
import { subjectFields } from '../part.ts'
import type { Restorer } from './ports.ts'

const HEARTBEAT_MS = 1000
const LOOK_MS = 200
/** A scheduler takes over within this time. */
const SILENCE_MS = 60_000
/** A restore whose command was killed is reverted within this time, unless its tasks are slow to end. */
const CONFLICT_MS = 90_000

export type Request = Omit<Payload<typeof StartRestore>['start_restore'], 'name'>
type Call = Omit<Payload<typeof ContinueRestore>['continue_restore'], 'name' | 'id'>

export class OpenRestore {
  readonly id: string
  /** It aborts when the user interrupts the command, or the scheduler reverts the restore. */
  readonly signal: AbortSignal
  readonly #restorer: Restorer
  readonly #reverted = new AbortController()
  readonly #noted = new Set<string>()

  private constructor(restorer: Restorer, id: string) {
    this.#restorer = restorer
    this.id = id
    this.signal = AbortSignal.any([restorer.signal, this.#reverted.signal])
  }

  static async start(restorer: Restorer, request: Request): Promise<OpenRestore> {
    const { client, clock, service, signal, note } = restorer
    let conflicts = 0
    const mayPass = (error: unknown) => {
      if (codeOf(error) !== 'CONFLICT') return false
      if (++conflicts === 1) note(`waiting: ${(error as Error).message}`)
      return true
    }
    const answer = await retry(
      clock,
      { everyMs: HEARTBEAT_MS, forMs: CONFLICT_MS, signal, mayPass },
      () =>
        callScheduler(client, StartRestore, {
          start_restore: { ...subjectFields(service), ...request },
        }),
    )
    return new OpenRestore(restorer, answer.start_restore.restore.id)
  }

  /** Sends heartbeats, without which the scheduler reverts it. */
  async keepOpen(until: AbortSignal): Promise<void> {
    while (await sleepUnless(until, this.#restorer.clock, HEARTBEAT_MS))
      this.#send({}).catch(() => {})
  }

  /** Resolves when the instances may start on the new contents of their volumes. */
  switch(): Promise<WorkRestore> {
    return this.#advance({ step: 'switch' }, 'switched')
  }

  /** From now on, a revert gives up what the instances have written. */
  async load(): Promise<void> {
    await this.#advance({ step: 'load' }, 'loading')
  }

  /** @param discard the data that it replaces has no value */
  async commit(discard: boolean): Promise<void> {
    await this.#advance({ step: 'commit', discard, check_room: true }, 'committed')
  }

  /** Resolves with `committed` if that has come first, and with `reverting` if it takes long. */
  async revert(hadNoData = false): Promise<WorkRestore> {
    const { clock, service, note } = this.#restorer
    const until = ({ phase }: WorkRestore) => phase !== 'reverting'
    const ask = () => this.#repeat({ step: 'revert' })
    const first = await ask()
    if (until(first)) return first
    note(
      hadNoData
        ? `deleting the partial data of ${service}`
        : `bringing back the former data of ${service}`,
    )
    return poll(clock, { everyMs: LOOK_MS, forMs: CONFLICT_MS, until }, ask)
  }

  #advance(call: Call, wanted: WorkRestore['phase']): Promise<WorkRestore> {
    const { signal } = this
    const until = ({ phase }: WorkRestore) => phase === wanted
    signal.throwIfAborted()
    return poll(this.#restorer.clock, { everyMs: LOOK_MS, signal, until }, () => this.#repeat(call))
  }

  #repeat(call: Call): Promise<WorkRestore> {
    const mayPass = (error: unknown) =>
      ['TIMEOUT', 'NO_SCHEDULER', 'NO_LEADER'].includes(codeOf(error))
    const schedule = { everyMs: LOOK_MS, forMs: SILENCE_MS, mayPass }
    return retry(this.#restorer.clock, schedule, () => this.#send(call))
  }

  async #send(call: Call): Promise<WorkRestore> {
    const { client, service: name, note } = this.#restorer
    const continue_restore = { ...subjectFields(name), id: this.id, ...call }
    const { restore } = (await callScheduler(client, ContinueRestore, { continue_restore }))
      .continue_restore
    for (const line of restore.notes.filter((each) => !this.#noted.has(each))) {
      this.#noted.add(line)
      note(`${name}: ${line}`)
    }
    if (restore.failure !== undefined)
      this.#reverted.abort(new CommandError('CONFLICT', restore.failure))
    return restore
  }
}
