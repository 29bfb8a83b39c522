/**
 * Replaces the key of the secrets. The leader makes a key, records it once a quorum has it, encrypts
 * all values with it, and drops every other key. The last two steps follow from the record, so a new
 * leader finishes them, and a key that returns with a scheduler or a backup is dropped again.
 */

import {
  checkReplaceKey,
  type KeyReplaced,
  keyRecord,
  type ReplaceKey,
  replaceKeySubject,
} from '../../../protocol/access/secret-keys.ts'
import { err, ok } from '../../../protocol/result.ts'
import { type Encrypted, encrypt } from '../../../src/security/secrets/index.ts'
import { invalid } from '../core/reasons.ts'
import { serve } from '../core/requests.ts'
import { whenSaved } from '../core/state.ts'
import { type StoredRecord, storedAs } from '../core/store.ts'
import {
  openSecret,
  type SecretsState,
  type StoredSecret,
  secretPrefix,
  secretValue,
} from './store.ts'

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

export function serveKeyReplacement(state: SecretsState, loaded: readonly StoredRecord[]): void {
  const replacement = new Replacement(state, storedAs<KeyRecord>(loaded, keyRecord))
  serve(state.cx, replaceKeySubject(state.cx.cluster), ({ value, respond, message }) => {
    if (message.reply === undefined) return
    const problem = checkReplaceKey(value)
    respond(
      problem === undefined ? ok(replacement.request(value as ReplaceKey)) : err(invalid(problem)),
    )
  })
}

class Replacement {
  readonly #state: SecretsState
  /** As it is written. */
  #record: KeyRecord | undefined
  /** To be written when a quorum has its key. */
  #next: KeyRecord | undefined
  #isWriting = false

  constructor(state: SecretsState, record: KeyRecord | undefined) {
    this.#state = state
    this.#record = record
    state.keys.onExchange = () => this.#advance()
    if (record === undefined) return
    state.keys.useOnly(record.current)
    state.keys.start()
  }

  request({ id }: ReplaceKey): KeyReplaced {
    const { cx, keys, stored } = this.#state
    const { requests = [], current = '' } = this.#record ?? {}
    if (!requests.includes(id) && this.#next === undefined && !this.#isWriting) {
      cx.log('info', 'replaces the key of the secrets')
      this.#next = {
        current: keys.make(),
        requests: [id, ...requests].slice(0, REQUESTS_MAX),
      }
    }
    const { answering, silent } = keys.holdersOfOthers(current)
    const done = requests.includes(id) && !this.#isWriting && answering.length === 0
    const isOnly = keys.isStored(current) && keys.ids.length === 1
    if (!done || !isOnly) return { done: false, silent: [], locked: [] }
    const locked = [...stored.keys()].filter((name) => !secretValue(this.#state, name))
    return { done, silent, locked }
  }

  #advance(): void {
    const { keys } = this.#state
    const record = this.#record
    if (this.#isWriting || !keys.hasQuorum) return
    // The key is lost. Secrets that are set again need another.
    if (record !== undefined && keys.get(record.current) === undefined)
      this.#next ??= { ...record, current: keys.make() }
    if (this.#next !== undefined) this.#switchTo(this.#next)
    else if (record !== undefined && keys.isStored(record.current)) this.#retireOthers(record)
  }

  #switchTo(next: KeyRecord): void {
    const { records, keys } = this.#state
    if (!keys.isStored(next.current)) return
    this.#isWriting = true
    records.put(keyRecord, next, () => {
      this.#record = next
      this.#next = undefined
      keys.useOnly(next.current)
      this.#resume()
    })
  }

  #retireOthers(record: KeyRecord): void {
    const { records, keys, stored } = this.#state
    const dropped = keys.ids.filter((id) => id !== record.current)
    if (dropped.length === 0) return
    this.#isWriting = true
    let writes = 0
    for (const [name, secret] of stored) {
      if (writes < WRITES_MAX && this.#encryptAgain(name, secret, record.current)) writes++
    }
    const names = stored.keys().map((name) => secretPrefix + name)
    whenSaved(this.#state, names, () => {
      if (writes > 0) return this.#resume()
      // This write fails if a later leader has recorded a key, which this one must not drop.
      records.put(keyRecord, { ...record, dropped }, () => {
        keys.drop(dropped)
        this.#resume()
      })
    })
  }

  /** Returns whether the secret had a value under another key. */
  #encryptAgain(name: string, secret: StoredSecret, current: string): boolean {
    const { cx, records, keys } = this.#state
    let isChanged = false
    const again = (value: Encrypted) => {
      const plain = value.key === current ? undefined : openSecret(this.#state, name, value)
      if (plain === undefined) return value
      isChanged = true
      return encrypt(name, plain, keys.get(current)!, cx.random)
    }
    secret.value = again(secret.value)
    secret.former = secret.former.map((each) =>
      each.value === undefined ? each : { ...each, value: again(each.value) },
    )
    if (isChanged) records.put(secretPrefix + name, secret)
    return isChanged
  }

  #resume(): void {
    this.#isWriting = false
    this.#advance()
  }
}
