/**
 * Entities as the scheduler sees them: each submits one job with a key, takes its result and releases it.
 * A node that has crashed or was cut off shows as a copy of a submission, which comes at any later time.
 */
import { Violation } from '../history.ts'
import type { OwnedJob } from './plan.ts'
import type { Programs } from './programs.ts'
import type { User } from './user.ts'

const owner = { kind: 'entity', name: 'orders' }
/** With this `keep`, most jobs are removed as soon as they are released. */
const document = { command: 'compute', retries: 100, keep: 1 }
const waitMs = 3000

export class Owners {
  readonly #jobs: readonly OwnedJob[]
  readonly #user: User
  readonly #programs: Programs
  /** By key: the ids that answers have named, and the result that its entity has taken. */
  readonly #ids = new Map<string, Set<string>>()
  readonly #results = new Map<string, { readonly state: string; readonly reason?: string }>()
  /** The keys whose release was answered before their first submission was sent. */
  readonly #prevented = new Set<string>()
  readonly #submitted = new Set<string>()
  #open = 0

  constructor(jobs: readonly OwnedJob[], user: User, programs: Programs) {
    this.#jobs = jobs
    this.#user = user
    this.#programs = programs
  }

  start(): void {
    for (const { key, submissions, leaves } of this.#jobs) {
      for (const atMs of submissions) void this.#at(atMs, () => this.#submit(key))
      if (leaves !== undefined) void this.#at(leaves, () => this.#release(key))
    }
    void this.#watch()
  }

  /** What has yet to happen; false if nothing. */
  obstacle(): string | false {
    if (this.#open > 0) return 'an entity waits for an answer'
    const waiting = this.#jobs.find(
      ({ key, leaves }) => leaves === undefined && !this.#results.has(key),
    )
    return waiting !== undefined && `${waiting.key} has no result`
  }

  /** W7: each job is submitted exactly once, unless its entity has left the state before. */
  check(): void {
    for (const { key, leaves } of this.#jobs) {
      const ids = [...(this.#ids.get(key) ?? [])]
      const attempts = this.#programs.elements.get(`${key} 0`) ?? []
      const result = this.#results.get(key)
      const hasFinished = attempts.some((each) => each.hasFinished)
      const isReported = /may have succeeded/.test(result?.reason ?? '')
      if (ids.length > 1) throw new Violation('W7', `${key} has the runs ${ids.join(' and ')}`)
      if (this.#prevented.has(key) && ids.length + attempts.length > 0)
        throw new Violation('W7', `${key} was submitted after its release, and ran`)
      if (leaves === undefined && result && !isReported && !hasFinished)
        throw new Violation('W7', `${key} never ran, but ended as ${JSON.stringify(result)}`)
    }
  }

  async #at(ms: number, action: () => Promise<void>): Promise<void> {
    this.#open++
    await this.#user.pass(ms)
    await action()
    this.#open--
  }

  async #submit(key: string): Promise<void> {
    this.#submitted.add(key)
    const fields = { name: 'fit', document, key, env: { TOKEN: key }, owner: { ...owner, id: key } }
    const answer = await this.#user.change('SUBMIT_RUN', fields)
    this.#note(key, answer === undefined ? 'a refusal' : answer.submission.id)
  }

  async #release(key: string): Promise<void> {
    await this.#user.change('RELEASE_RUNS', { name: 'fit', keys: [key] })
    if (!this.#submitted.has(key)) this.#prevented.add(key)
  }

  #note(key: string, id: string | undefined): void {
    if (id !== undefined) this.#ids.set(key, (this.#ids.get(key) ?? new Set()).add(id))
  }

  async #watch(): Promise<void> {
    let cursor: string | undefined
    while (this.obstacle() !== false) {
      const news = await this.#user.get('GET_OWNED_RUNS', { ...owner, cursor, wait_ms: waitMs })
      if (news === undefined) await this.#user.pass(waitMs)
      cursor = news?.cursor ?? cursor
      for (const { key, id, state, reason } of news?.submissions ?? []) {
        this.#note(key, id)
        if (state === 'waiting' || state === 'running' || this.#results.has(key)) continue
        this.#results.set(key, { state, reason })
        void this.#at(0, () => this.#release(key))
      }
    }
  }
}
