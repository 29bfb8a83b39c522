/** The logins as they were last read. Fails closed: old ones may have been revoked since. */
import type { Logins } from './credentials.ts'

/** How long a removed login may still work. */
const keptMs = 500
/** How long logins outlast their source, which an editor may be replacing. */
const graceMs = 3000

export interface LoginSource {
  readonly clock: { monotonic(): number }
  /** The current logins. */
  load(): Promise<Logins>
  /** Reports an error to the operator. */
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
}

export class KnownLogins {
  readonly #source: LoginSource
  #last: { readonly logins: Logins; readonly readMs: number } | undefined
  #reading: Promise<void> | undefined
  #triedMs = Number.NEGATIVE_INFINITY
  /** Why the last attempt failed. */
  #problem: string | undefined

  constructor(source: LoginSource) {
    this.#source = source
  }

  /** Undefined while they cannot be read. */
  async read(): Promise<Logins | undefined> {
    const { clock } = this.#source
    if (clock.monotonic() - this.#triedMs >= keptMs)
      this.#reading ??= this.#load().finally(() => {
        this.#reading = undefined
      })
    await this.#reading
    const last = this.#last
    const isValid = last && (!this.#problem || clock.monotonic() - last.readMs < graceMs)
    return isValid ? last.logins : undefined
  }

  async #load(): Promise<void> {
    const { clock, load, warn } = this.#source
    this.#triedMs = clock.monotonic()
    try {
      this.#last = { logins: await load(), readMs: this.#triedMs }
      this.#problem = undefined
    } catch (thrown) {
      const error = String(thrown)
      if (error !== this.#problem)
        warn('could not read the logins; all are refused until that works again', { error })
      this.#problem = error
    }
  }
}
