/** Keeps the file that tells why a task's health check fails (src/sandbox/check-failure.ts). */
import { posix } from 'node:path'
import type { Context } from '../../src/runtime/index.ts'
import { type CheckFailure, checkFailurePath } from '../../src/sandbox/check-failure.ts'

export type Failed = Omit<CheckFailure, 'since'>

/** Output with a time in it differs at each check, so later changes are written only now and then. */
const PROMPT_WRITES = 3
const PAUSE_MS = 60_000

export class CheckFailureFile {
  readonly #path: string
  readonly #cx: Context
  /** Null: there is no file. Undefined: an earlier agent or task may have left one. */
  #written: string | null | undefined
  /** Since the last success. */
  #writes = 0
  #writtenMs = 0
  #queue: Promise<unknown> = Promise.resolve()

  constructor(sandbox: string, taskId: string, cx: Context) {
    this.#path = checkFailurePath(sandbox, taskId)
    this.#cx = cx
  }

  passed(): void {
    if (this.#written === null) return
    this.#written = null
    this.#writes = 0
    this.#enqueue(() => this.#cx.ports.disk.removeTree(this.#path))
  }

  /** @param isLast the task is killed for it */
  failed(failure: Failed, isLast: boolean): void {
    const cx = this.#cx
    const text = JSON.stringify(failure)
    const isDue = this.#writes < PROMPT_WRITES || cx.monotonic() - this.#writtenMs >= PAUSE_MS
    if (text === this.#written || !(isDue || isLast)) return
    this.#written = text
    this.#writes++
    this.#writtenMs = cx.monotonic()
    const data = new TextEncoder().encode(JSON.stringify({ since: cx.now() / 1000, ...failure }))
    this.#enqueue(async () => {
      await cx.ports.disk.makeDirectory(posix.dirname(this.#path), 0o700)
      await cx.ports.disk.writeFile(this.#path, data, 0o600)
    })
  }

  /** A full disk must not affect the task. The next check tries again. */
  #enqueue(work: () => Promise<void>): void {
    const done = this.#queue.then(work)
    this.#queue = done.catch(() => undefined)
    this.#cx.job(
      () => done,
      (outcome) => {
        if (!outcome.ok) this.#written = undefined
      },
    )
  }
}
