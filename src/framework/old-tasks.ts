/**
 * Holds back offers after a restart of a framework, until the master has reported all tasks of the
 * earlier instance. Otherwise the new instance would launch tasks that already run.
 *
 * The master does not mark the end of its answers, but it answers questions in order. So the
 * question about all tasks is followed by one about a non-existent task, whose answer comes last. A
 * newly elected master answers that only when all agents are back, so the wait is limited.
 */
import type { Offer } from '../../protocol/v1/offer.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import { backoff } from '../base/time.ts'
import type { Context } from '../runtime/index.ts'
import type { Driver } from './driver.ts'

const ASK_AGAIN_MS = 1000
const ASK_AGAIN_MS_MAX = 8000

export class OldTasks {
  readonly #driver: Driver
  readonly #cx: Context
  readonly #boundMs: number
  readonly #release: (offers: readonly Offer[]) => void
  /** Id of the non-existent task. */
  readonly #probe: string
  readonly #held = new Map<string, Offer>()
  #known = false

  /** `release` is called once with the offers that were held back. */
  constructor(
    driver: Driver,
    cx: Context,
    boundMs: number,
    release: (offers: readonly Offer[]) => void,
  ) {
    this.#driver = driver
    this.#cx = cx
    this.#boundMs = boundMs
    this.#release = release
    this.#probe = `are-all-tasks-told-${cx.newId()}`
  }

  /**
   * Call this after each subscription, which voids earlier offers, and possibly earlier answers.
   */
  ask(): void {
    if (this.#known) return
    this.#held.clear()
    const settle = () => this.#driver.asTurn(() => this.#settle())
    this.#cx.after('old tasks bound', this.#boundMs, settle)
    this.#question(ASK_AGAIN_MS)
  }

  /** Nothing is expected between subscriptions. */
  pause(): void {
    this.#cx.cancel('old tasks bound')
    this.#cx.cancel('old tasks')
  }

  /** Whether the offers are held back. */
  hold(offers: readonly Offer[]): boolean {
    if (this.#known) return false
    for (const offer of offers) this.#held.set(offer.id.value, offer)
    return true
  }

  /** Whether the offer was held back. Its author then need not learn that it is void. */
  drop(offerId: string): boolean {
    return this.#held.delete(offerId)
  }

  /**
   * Whether the status is the last answer, which is not passed on.
   * @param awaitsEnd whether the author has yet to get the end of an old task; the questions then go on
   */
  isLast({ task_id }: TaskStatus, awaitsEnd: boolean): boolean {
    if (task_id.value !== this.#probe) return false
    if (!awaitsEnd) this.#settle()
    return true
  }

  #question(againMs: number): void {
    this.#driver.askAbout([])
    this.#driver.askAbout([{ task_id: { value: this.#probe } }])
    this.#cx.after('old tasks', againMs, () => this.#question(backoff(againMs, ASK_AGAIN_MS_MAX)))
  }

  #settle(): void {
    if (this.#known) return
    this.#known = true
    this.pause()
    const offers = [...this.#held.values()]
    this.#held.clear()
    if (offers.length > 0) this.#release(offers)
  }
}
