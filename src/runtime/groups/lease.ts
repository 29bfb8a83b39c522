/**
 * The right to run a singleton, as a variable of its service's state. The holder writes it every second. Another
 * node takes it once it has stayed the same for longer than the holder may act.
 */
import { CLOCK_DRIFT } from '../../../protocol/log/index.ts'
import {
  ExpungeVariable,
  FetchVariable,
  LEASE_PREFIX,
  LocateState,
  StoreVariable,
} from '../../../protocol/state/index.ts'
import type { Context } from '../actor/context.ts'
import { type Pid, pid } from '../pid.ts'

const LEASE_MS = 3_000
const RENEW_MS = 1_000
const POLL_MS = 250
/** Longer than a replicated state tries. */
const options = { timeoutMs: 45_000 }

/** Calls `then` with a lease if the node has a replicated state. */
export function findLease(
  id: string,
  cx: Context,
  changed: () => void,
  then: (lease?: Lease) => void,
): void {
  cx.ask(pid('state', cx.node), LocateState, {}, {}, (outcome) => {
    if (!outcome.ok && outcome.error.code === 'TIMEOUT') findLease(id, cx, changed, then)
    else
      then(outcome.ok && outcome.value.name !== undefined ? new Lease(id, cx, changed) : undefined)
  })
}

export class Lease {
  /** Of its variable, and of the fence that pauses the actor when the lease expires. */
  readonly name: string
  /** No other node has had it since this one took it. It may have expired. */
  isHeld = false
  readonly #cx: Context
  readonly #state: Pid
  readonly #changed: () => void
  #token = ''
  #untilMs = 0
  /** The last version that it has seen, and since when. */
  #seen = { version: '', sinceMs: 0 }
  /** Undefined while it is not wanted. Answers to an earlier round are ignored. */
  #round: object | undefined

  constructor(id: string, cx: Context, changed: () => void) {
    this.name = LEASE_PREFIX + id
    this.#cx = cx
    this.#state = pid('state', cx.node)
    this.#changed = changed
  }

  /** Whether it is held and has not expired. */
  get isValid(): boolean {
    return this.isHeld && this.#cx.monotonic() < this.#untilMs
  }

  want(): void {
    if (this.#round !== undefined) return
    this.#round = {}
    this.#poll(this.#round)
  }

  /** Spares the next holder the wait. The actor must have ended. */
  release(then: () => void): void {
    const { isHeld, name } = this
    this.#round = undefined
    this.isHeld = false
    const body = { name, version: this.#seen.version }
    if (isHeld) this.#cx.ask(this.#state, ExpungeVariable, body, { timeoutMs: POLL_MS }, then)
    else then()
  }

  #poll(round: object): void {
    const cx = this.#cx
    const { name } = this
    const again = (ms: number) =>
      cx.after('lease', ms, () => round === this.#round && this.#poll(round))
    cx.ask(this.#state, FetchVariable, { name }, options, (fetched) => {
      if (round !== this.#round) return
      if (!fetched.ok) return again(POLL_MS)
      const { version, value } = fetched.value
      const askedMs = cx.monotonic()
      if (version !== this.#seen.version) this.#seen = { version, sinceMs: askedMs }
      if (this.isHeld && new TextDecoder().decode(value) !== this.#token) {
        this.#round = undefined
        this.isHeld = false
        return this.#changed()
      }
      const isFree = version === '' || askedMs - this.#seen.sinceMs >= LEASE_MS
      if (!this.isHeld && !isFree) return again(POLL_MS)
      if (!this.isHeld) this.#token = `${cx.node} ${cx.newId()}`
      const body = { name, version, value: new TextEncoder().encode(this.#token) }
      cx.ask(this.#state, StoreVariable, body, options, (stored) => {
        if (round !== this.#round) return
        if (!stored.ok || !stored.value.changed) return again(POLL_MS)
        this.#seen = { version: stored.value.version, sinceMs: cx.monotonic() }
        this.isHeld = true
        this.#untilMs = askedMs + LEASE_MS * (1 - CLOCK_DRIFT)
        cx.fence(name, this.#untilMs, { pauses: true })
        again(RENEW_MS)
        this.#changed()
      })
    })
  }
}
