/** Records on their way to a master or a disk. They are sent again until they are taken. */
import type { AuditRecord } from '../../../protocol/access/audit.ts'
import type { Context } from '../../runtime/index.ts'
import { fitting, shareOf } from './records.ts'

/** Calls `then` with whether the batch is done with. */
export type Deliver = (records: AuditRecord[], then: (isDone: boolean) => void) => void

const WAITING_PER_SHARE_MAX = 2000
/** Beyond it, only a share without waiting records may add one. */
const WAITING_MAX = 20_000
const SHARES_MAX = 5000
const RETRY_MS = 1000

export class Outbox {
  /** Includes the batch that is under way. */
  readonly waiting: AuditRecord[] = []
  readonly #counts = new Map<string, number>()
  readonly #name: string
  readonly #deliver: Deliver
  #isBusy = false
  #hasWarned = false

  /** @param name of the destination, unique in the actor */
  constructor(name: string, deliver: Deliver) {
    this.#name = name
    this.#deliver = deliver
  }

  add(records: readonly AuditRecord[], cx: Context): void {
    for (const record of records) {
      const share = shareOf(record)
      const count = this.#counts.get(share) ?? 0
      const hasRoom =
        count === 0
          ? this.#counts.size < SHARES_MAX
          : count < WAITING_PER_SHARE_MAX && this.waiting.length < WAITING_MAX
      if (hasRoom) {
        this.#counts.set(share, count + 1)
        this.waiting.push(record)
      } else if (!this.#hasWarned) {
        this.#hasWarned = true
        cx.log('warn', 'too many audit records wait: some are only in the log', {
          for: this.#name,
          share,
        })
      }
    }
    if (!this.#isBusy) this.#send(cx)
  }

  #send(cx: Context): void {
    const batch = fitting(this.waiting)
    this.#isBusy = batch.length > 0
    this.#hasWarned &&= this.#isBusy
    if (!this.#isBusy) return
    this.#deliver(batch, (isDone) => {
      if (!isDone)
        return cx.after(`audit records for ${this.#name}`, RETRY_MS, () => this.#send(cx))
      for (const share of this.waiting.splice(0, batch.length).map(shareOf)) {
        const left = this.#counts.get(share)! - 1
        if (left > 0) this.#counts.set(share, left)
        else this.#counts.delete(share)
      }
      this.#send(cx)
    })
  }
}
