/**
 * The keys as the leader knows them. It collects them from the keyrings of all members of its log,
 * and gives each keyring those that it lacks. A key is used only when a quorum has it, so every
 * later leader finds it.
 */

import { ExchangeKeys, KEY_BYTES, keyringId } from '../../../protocol/access/secret-keys.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { Positions } from '../../../protocol/log/index.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import { schedulerLogId } from '../../../protocol/work/backups.ts'
import { type Context, pid } from '../../../src/runtime/index.ts'
import { idOfKey } from '../../../src/security/secrets/index.ts'

/** A node that joins, or returns with a new disk, has the keys after this time. */
const ROUND_MS = 1000
const WAIT_MS = 20_000

interface Waiter {
  readonly untilMs: number
  readonly serve: (key: Result<Uint8Array, Failure>) => void
}

export class Keys {
  /** Called when a keyring has answered. */
  onExchange = () => {}
  readonly #cx: Context
  readonly #onAdded: () => void
  readonly #keys = new Map<string, Uint8Array>()
  /** By node: the ids in its last answer. */
  readonly #known = new Map<string, readonly string[]>()
  /** By node: why the last exchange failed. */
  readonly #problems = new Map<string, string>()
  readonly #asking = new Set<string>()
  readonly #dropped = new Set<string>()
  /** The id of the key for new values, once one has replaced the others. */
  #only: string | undefined
  #members = { replicas: [] as readonly string[], quorum: Number.POSITIVE_INFINITY }
  #waiters: Waiter[] = []
  #isStarted = false

  constructor(cx: Context, onAdded: () => void) {
    this.#cx = cx
    this.#onAdded = onAdded
  }

  get(id: string): Uint8Array | undefined {
    return this.#keys.get(id)
  }

  get ids(): string[] {
    return [...this.#keys.keys()]
  }

  /** Whether so many keyrings have answered that every stored key is known. */
  get hasQuorum(): boolean {
    return this.#answers.length >= this.#members.quorum
  }

  /** Whether a quorum has the key. */
  isStored(id: string): boolean {
    return this.#answers.filter((ids) => ids.includes(id)).length >= this.#members.quorum
  }

  /** The nodes that may have other keys than this one. */
  holdersOfOthers(id: string): { readonly answering: string[]; readonly silent: string[] } {
    const all = this.#members.replicas.filter(
      (node) => this.#known.get(node)?.some((each) => each !== id) ?? true,
    )
    const isSilent = (node: string) => this.#problems.has(node)
    return { answering: all.filter((node) => !isSilent(node)), silent: all.filter(isSilent) }
  }

  /** Returns the id of a new key, which the keyrings get next. */
  make(): string {
    const key = this.#cx.random.bytes(KEY_BYTES)
    this.start()
    this.#add([key])
    return idOfKey(key)
  }

  useOnly(id: string): void {
    this.#only = id
    this.#serve()
  }

  /** Deletes keys here and in all keyrings. */
  drop(ids: readonly string[]): void {
    for (const id of ids) {
      this.#keys.delete(id)
      this.#dropped.add(id)
    }
    for (const node of this.#members.replicas) this.#exchange(node)
  }

  /** Begins the exchanges. A cluster without secrets has no need for them. */
  start(): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.#round()
  }

  /** Calls `serve` with a key for a new value. The first one is made now. */
  withKey(serve: Waiter['serve']): void {
    this.#waiters.push({ untilMs: this.#cx.monotonic() + WAIT_MS, serve })
    this.start()
    this.#serve()
  }

  get #answers(): Array<readonly string[]> {
    return this.#members.replicas
      .map((node) => this.#known.get(node))
      .filter((ids) => ids !== undefined)
  }

  #round(): void {
    const cx = this.#cx
    cx.ask(pid(schedulerLogId, cx.node), Positions, {}, {}, (outcome) => {
      cx.after('exchange keys', ROUND_MS, () => this.#round())
      if (outcome.ok) this.#members = outcome.value.ensemble ?? this.#members
      for (const node of this.#members.replicas) this.#exchange(node)
      this.#serve()
    })
  }

  #exchange(node: string): void {
    if (this.#asking.has(node)) return
    this.#asking.add(node)
    const body = { keys: this.#lackedBy(node), known: this.ids, drop: [...this.#dropped] }
    this.#cx.ask(pid(keyringId, node), ExchangeKeys, body, {}, (outcome) => {
      this.#asking.delete(node)
      if (!outcome.ok) {
        this.#problems.set(node, outcome.error.message)
        return
      }
      this.#problems.delete(node)
      this.#known.set(node, outcome.value.known)
      this.#add(outcome.value.keys.filter((key) => !this.#dropped.has(idOfKey(key))))
      this.#serve()
      this.onExchange()
      if (this.#lackedBy(node).length > 0) this.#exchange(node)
    })
  }

  #lackedBy(node: string): Uint8Array[] {
    const known = this.#known.get(node)
    return [...this.#keys].flatMap(([id, key]) => (known?.includes(id) === false ? [key] : []))
  }

  #add(keys: readonly Uint8Array[]): void {
    if (keys.length === 0) return
    for (const key of keys) this.#keys.set(idOfKey(key), new Uint8Array(key))
    for (const node of this.#members.replicas) this.#exchange(node)
    this.#onAdded()
  }

  #serve(): void {
    if (this.#waiters.length === 0) return
    if (this.#only === undefined && this.#keys.size === 0 && this.hasQuorum) this.make()
    const id = (this.#only === undefined ? this.ids : [this.#only]).find((x) => this.isStored(x))
    const key = id === undefined ? undefined : this.#keys.get(id)
    const nowMs = this.#cx.monotonic()
    const due = this.#waiters.filter(({ untilMs }) => key !== undefined || untilMs <= nowMs)
    this.#waiters = this.#waiters.filter((each) => !due.includes(each))
    for (const { serve } of due) serve(key === undefined ? this.#refusal() : ok(key))
  }

  #refusal() {
    const causes = [...this.#problems].map(([node, problem]) => `; ${node}: ${problem}`)
    return fail('CONFLICT', {
      problem: `A majority of the schedulers must store the key for secrets${causes.join('')}`,
    })
  }
}
