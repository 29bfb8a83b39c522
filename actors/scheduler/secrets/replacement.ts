/**
 * Replaces the key of the secrets. The leader makes a key, records it once a quorum has it, encrypts
 * all values with it, and drops every other key. The last two steps follow from the record, so a new
 * leader finishes them, and a key that returns with a scheduler or a backup is dropped again.
 */
import { decode, encode, formatOf } from '../../../protocol/codec.ts'
import { errorReply } from '../../../protocol/errors.ts'
import {
  checkReplaceKey,
  type KeyReplaced,
  keyRecord,
  type ReplaceKey,
  replaceKeySubject,
} from '../../../protocol/secret-keys.ts'
import { type Encrypted, encrypt } from '../../../src/security/secrets/index.ts'
import { invalid } from '../core/reasons.ts'
import type { StoredRecord } from '../core/store.ts'
import type { SchedulerState } from '../state.ts'
import { openSecret, type StoredSecret, secretPrefix, secretValue } from './store.ts'

interface KeyRecord {
  /** The id of the only key for new values. */
  readonly current: string
  /** Ids of the last requests, so that a repeated one makes no further key. */
  readonly requests: readonly string[]
  /** Ids of the keys that were dropped last. */
  readonly dropped?: readonly string[]
}

const REQUESTS_MAX = 10
const WRITES_MAX = 16

export function serveKeyReplacement(state: SchedulerState, loaded: readonly StoredRecord[]): void {
  const { cx } = state
  const record = loaded.find(({ name }) => name === keyRecord)?.document as KeyRecord | undefined
  const replacement = new Replacement(state, record)
  cx.subscribe(replaceKeySubject(cx.cluster), ({ data, reply }) => {
    if (reply === undefined) return
    const decoded = decode(data)
    const request = decoded.ok ? decoded.value.value : undefined
    const problem = checkReplaceKey(request)
    const answer =
      problem === undefined
        ? replacement.request(request as ReplaceKey)
        : errorReply(invalid(problem))
    cx.publish(reply, encode(answer, formatOf(data)))
  })
}

class Replacement {
  readonly #state: SchedulerState
  /** As it is written. */
  #record: KeyRecord | undefined
  /** To be written when a quorum has its key. */
  #next: KeyRecord | undefined
  #isWriting = false

  constructor(state: SchedulerState, record: KeyRecord | undefined) {
    this.#state = state
    this.#record = record
    state.secrets.keys.onExchange = () => this.#advance()
    if (record === undefined) return
    state.secrets.keys.useOnly(record.current)
    state.secrets.keys.start()
  }

  request({ id }: ReplaceKey): KeyReplaced {
    const { cx, secrets } = this.#state
    const { requests = [], current = '' } = this.#record ?? {}
    if (!requests.includes(id) && this.#next === undefined && !this.#isWriting) {
      cx.log('info', 'replaces the key of the secrets')
      this.#next = {
        current: secrets.keys.make(),
        requests: [id, ...requests].slice(0, REQUESTS_MAX),
      }
    }
    const { answering, silent } = secrets.keys.holdersOfOthers(current)
    const done = requests.includes(id) && !this.#isWriting && answering.length === 0
    const isOnly = secrets.keys.isStored(current) && secrets.keys.ids.length === 1
    if (!done || !isOnly) return { done: false, silent: [], locked: [] }
    const locked = [...secrets.stored.keys()].filter((name) => !secretValue(this.#state, name))
    return { done, silent, locked }
  }

  #advance(): void {
    const { keys } = this.#state.secrets
    const record = this.#record
    if (this.#isWriting || !keys.hasQuorum) return
    // The key is lost. Secrets that are set again need another.
    if (record !== undefined && keys.get(record.current) === undefined)
      this.#next ??= { ...record, current: keys.make() }
    if (this.#next !== undefined) this.#switchTo(this.#next)
    else if (record !== undefined && keys.isStored(record.current)) this.#retireOthers(record)
  }

  #switchTo(next: KeyRecord): void {
    const { records, secrets } = this.#state
    if (!secrets.keys.isStored(next.current)) return
    this.#isWriting = true
    records.put(keyRecord, next, () => {
      this.#record = next
      this.#next = undefined
      secrets.keys.useOnly(next.current)
      this.#resume()
    })
  }

  #retireOthers(record: KeyRecord): void {
    const { records, secrets } = this.#state
    const dropped = secrets.keys.ids.filter((id) => id !== record.current)
    if (dropped.length === 0) return
    this.#isWriting = true
    let writes = 0
    for (const [name, secret] of secrets.stored) {
      if (writes < WRITES_MAX && this.#encryptAgain(name, secret, record.current)) writes++
    }
    this.#whenSecretsWritten(() => {
      if (writes > 0) return this.#resume()
      // This write fails if a later leader has recorded a key, which this one must not drop.
      records.put(keyRecord, { ...record, dropped }, () => {
        secrets.keys.drop(dropped)
        this.#resume()
      })
    })
  }

  /** Returns whether the secret had a value under another key. */
  #encryptAgain(name: string, secret: StoredSecret, current: string): boolean {
    const { cx, records, secrets } = this.#state
    let isChanged = false
    const again = (value: Encrypted) => {
      const plain = value.key === current ? undefined : openSecret(this.#state, name, value)
      if (plain === undefined) return value
      isChanged = true
      return encrypt(name, plain, secrets.keys.get(current)!, cx.random)
    }
    secret.value = again(secret.value)
    secret.former = secret.former.map((each) =>
      each.value === undefined ? each : { ...each, value: again(each.value) },
    )
    if (isChanged) records.put(secretPrefix + name, secret)
    return isChanged
  }

  #whenSecretsWritten(then: () => void): void {
    const { records, secrets } = this.#state
    let left = secrets.stored.size + 1
    const written = () => --left === 0 && then()
    for (const name of secrets.stored.keys()) records.whenWritten(secretPrefix + name, written)
    written()
  }

  #resume(): void {
    this.#isWriting = false
    this.#advance()
  }
}
