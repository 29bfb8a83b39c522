/** The caller's side of a restore that can fail without harm (protocol/work/restores.ts). */

import type { Payload } from '../../../../protocol/message.ts'
import { ContinueRestore, StartRestore, type WorkRestore } from '../../../../protocol/work/index.ts'
import { isUnknownCall } from '../../../../protocol/work/older-wording.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { poll, realTime, retry } from '../../../base/time.ts'
import { callScheduler } from '../../../submit/client.ts'
import type { Subject } from '../part.ts'

const heartbeatMs = 1000
const lookMs = 200
/** A scheduler takes over within this time. */
const silenceMs = 60_000
/** A restore whose command was killed is reverted within this time, unless its tasks are slow to end. */
const conflictMs = 90_000

export interface Restorer extends Pick<Subject, 'client' | 'service' | 'signal'> {
  note(line: string): void
}

type Request = Omit<Payload<typeof StartRestore>['start_restore'], 'name'>
type Step = Pick<Payload<typeof ContinueRestore>['continue_restore'], 'step' | 'discard'>

export class OpenRestore {
  readonly id: string
  readonly #restorer: Restorer
  readonly #noted = new Set<string>()

  private constructor(restorer: Restorer, id: string) {
    this.#restorer = restorer
    this.id = id
  }

  /** Undefined if the scheduler is of an older release. */
  static async start(restorer: Restorer, request: Request): Promise<OpenRestore | undefined> {
    const { client, service: name, signal, note } = restorer
    let conflicts = 0
    const mayPass = (error: unknown) => {
      if (codeOf(error) !== 'CONFLICT') return false
      if (++conflicts === 1) note(`waiting: ${(error as Error).message}`)
      return true
    }
    try {
      const answer = await retry(
        realTime,
        { everyMs: heartbeatMs, forMs: conflictMs, signal, mayPass },
        () => callScheduler(client, StartRestore, { start_restore: { name, ...request } }),
      )
      return new OpenRestore(restorer, answer.start_restore.restore.id)
    } catch (error) {
      if (isUnknownCall(error as CommandError)) return undefined
      throw error
    }
  }

  /**
   * Commits the restore if `work` succeeds, and otherwise reverts it.
   * @param discard the data that it replaces has no value
   * @throws CommandError that says which data the service has
   */
  async run(work: () => Promise<void>, discard = false): Promise<void> {
    const heartbeat = setInterval(() => this.#send({}).catch(() => {}), heartbeatMs)
    try {
      await work()
      this.#restorer.signal.throwIfAborted()
      await this.#advance({ step: 'commit', discard })
    } catch (error) {
      await this.#revert(error as CommandError)
    } finally {
      clearInterval(heartbeat)
    }
  }

  /** Resolves when the instances may start on the new contents of their volumes. */
  switch(): Promise<WorkRestore> {
    const { signal } = this.#restorer
    const until = ({ phase }: WorkRestore) => phase === 'switched'
    return poll(realTime, { everyMs: lookMs, signal, until }, () =>
      this.#advance({ step: 'switch' }),
    )
  }

  /** From now on, a revert gives up what the instances have written. */
  async load(): Promise<void> {
    await this.#advance({ step: 'load' })
  }

  async #advance(step: Step): Promise<WorkRestore> {
    const restore = await this.#repeat(step)
    if (restore.failure !== undefined) throw new CommandError('CONFLICT', restore.failure)
    return restore
  }

  /** Returns only if the commit has come first. */
  async #revert(error: CommandError): Promise<void> {
    const { service, signal, note } = this.#restorer
    const { message, advice = '' } = signal.aborted ? (signal.reason as CommandError) : error
    const fail = (problem: string, outcome: string) =>
      new CommandError(
        signal.aborted ? 'INTERRUPTED' : codeOf(error) || 'INTERNAL',
        problem,
        // Any other advice is about data that the revert has changed since.
        [codeOf(error) === 'COMMAND_FAILED' ? advice : '', outcome].filter(Boolean).join('\n'),
      )
    const later = `The scheduler gives ${service} the data from before this command back by itself, and "meseta status" warns until then.`
    const ask = () =>
      this.#repeat({ step: 'revert' }).catch(() => Promise.reject(fail(message, later)))
    let restore = await ask()
    if (restore.phase === 'committed') return
    if (restore.phase === 'reverting') {
      note(`bringing back the former data of ${service}`)
      const until = ({ phase }: WorkRestore) => phase !== 'reverting'
      restore = await poll(realTime, { everyMs: lookMs, forMs: conflictMs, until }, ask)
      if (!until(restore)) throw fail(message, later)
    }
    if (restore.in_place) throw fail(message, `${service} may have partial data.`)
    throw fail(message, `${service} keeps the data that it had.`)
  }

  #repeat(step: Step): Promise<WorkRestore> {
    const mayPass = (error: unknown) =>
      ['TIMEOUT', 'NO_SCHEDULER', 'NO_LEADER'].includes(codeOf(error))
    return retry(realTime, { everyMs: lookMs, forMs: silenceMs, mayPass }, () => this.#send(step))
  }

  async #send(step: Step): Promise<WorkRestore> {
    const { client, service: name, note } = this.#restorer
    const continue_restore = { name, id: this.id, ...step }
    const { restore } = (await callScheduler(client, ContinueRestore, { continue_restore }))
      .continue_restore
    for (const line of restore.notes.filter((each) => !this.#noted.has(each))) {
      this.#noted.add(line)
      note(`${name}: ${line}`)
    }
    return restore
  }
}
