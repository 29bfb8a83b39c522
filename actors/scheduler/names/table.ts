/** Keeps the table of names, and tells agents about it (protocol/names.ts). */
import { createHash } from 'node:crypto'
import { decode, encode, formatOf } from '../../../protocol/codec.ts'
import { errorReply, type Failure, fail } from '../../../protocol/errors.ts'
import { keyOfEntry, type NameEntry, validateNamesCall } from '../../../protocol/names.ts'
import type { Result } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import {
  answerList,
  continueList,
  encodeAnswer,
  entries,
  noLists,
} from '../../../src/paging/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { isReady } from '../services/service.ts'
import { ServiceWorkload } from '../services/workload.ts'
import type { RecordStore } from '../store.ts'
import type { TaskRecord } from '../task-records.ts'
import type { Workload } from '../workload.ts'
import { assignAddresses } from './addresses.ts'
import { entriesOf, hasNamedPort, namedInstances } from './entries.ts'

const HEARTBEAT_MS = 3000
/** Keeps an event far below the size limit of a broker. */
const EVENT_ENTRIES_MAX = 200
/** Time for all hosts to learn that an instance gets no more connections. */
const DRAIN_MS = 2000

interface Row {
  readonly entry: NameEntry
  readonly digest: bigint
}

export class Names {
  readonly #cx: Context
  readonly #defaultRoles: readonly string[]
  readonly #records: RecordStore
  /** By record, like the sets below. */
  readonly #services = new Map<string, ServiceWorkload>()
  /** Services with a port that clients reach by name. Without any, hosts are left alone. */
  readonly #named = new Set<string>()
  readonly #taken = new Set<number>()
  /** Services whose new addresses are being written. */
  readonly #writing = new Set<string>()
  readonly #dirty = new Set<string>()
  /** As published: by service, and then by key. */
  readonly #rows = new Map<string, Map<string, Row>>()
  /** The exclusive or of the digests of all rows. */
  #revision: bigint

  constructor(cx: Context, records: RecordStore, defaultRoles: readonly string[]) {
    this.#cx = cx
    this.#defaultRoles = [...new Set(defaultRoles)]
    this.#records = records
    this.#revision = digestOf(this.#defaultRoles)
  }

  /** Begins with the stored services, and answers agents until the scheduler's actor ends. */
  serve(workloads: Iterable<Workload>): void {
    const cx = this.#cx
    for (const workload of workloads) this.update(workload)
    for (const { document } of this.#services.values())
      for (const position of document.addresses ?? []) this.#taken.add(position)
    // Agents have most likely got all of this from the last leader.
    this.#flush(false)
    const lists = noLists()
    cx.subscribe(subjects(cx.cluster).workNames, ({ data, reply }) => {
      if (reply === undefined) return
      const format = formatOf(data)
      const respond = (outcome: Result<object, Failure>) => {
        const body = outcome.ok ? outcome.value : errorReply(outcome.error)
        cx.publish(reply, encodeAnswer(body, format, cx))
      }
      const decoded = decode(data)
      if (!decoded.ok) return respond(fail('INVALID_MESSAGE', { problem: decoded.error }))
      const call = validateNamesCall(decoded.value.value)
      if (!call.ok) return respond(call)
      if ('page_token' in call.value) return respond(continueList(lists, call.value, format, cx))
      const answer = { type: call.value.type, get_names: this.#whole() }
      answerList(lists, call.value, answer, format, cx, respond)
    })
    if (this.#rows.size > 0) this.#publish(this.#revision, [], [])
  }

  /** Call this when a service or one of its tasks may have changed. */
  update(workload: Workload): void {
    if (!(workload instanceof ServiceWorkload)) return
    this.#services.set(workload.record, workload)
    this.#changed(workload.record, hasNamedPort(workload.document))
  }

  remove(record: string): void {
    const service = this.#services.get(record)?.document
    if (service === undefined) return
    this.#services.delete(record)
    for (const position of service.addresses ?? []) this.#taken.delete(position)
    this.#changed(record, false)
  }

  /** How long tasks that are to end must still accept connections, ms. */
  drainMs(record: string, ending: readonly TaskRecord[]): number {
    const service = this.#named.has(record) && this.#services.get(record)?.document
    if (!service || ending.length === 0) return 0
    const ready = service.members.filter((task) => isReady(service, task))
    const leaving = ready.filter((task) => ending.includes(task)).length
    // If no other instance can take over, waiting would only prolong the outage.
    return leaving > 0 && leaving < ready.length ? DRAIN_MS : 0
  }

  #changed(record: string, isNamed: boolean): void {
    const wasEmpty = this.#named.size === 0
    if (isNamed) this.#named.add(record)
    else this.#named.delete(record)
    const isEmpty = this.#named.size === 0
    if (wasEmpty && isEmpty) return
    this.#dirty.add(record)
    if (wasEmpty !== isEmpty) for (const each of this.#services.keys()) this.#dirty.add(each)
    this.#cx.after('names', 0, () => this.#flush(true))
  }

  #flush(isPublished: boolean): void {
    let from = this.#revision
    const changed: NameEntry[] = []
    const removed: string[] = []
    const publishFrom = (count: number) => {
      if (!isPublished || changed.length + removed.length < count) return
      this.#publish(from, changed.splice(0), removed.splice(0))
      from = this.#revision
    }
    for (const record of this.#dirty) {
      const service = this.#named.size === 0 ? undefined : this.#services.get(record)
      if (service !== undefined && !this.#hasStoredAddresses(service)) continue
      const before = this.#rows.get(record) ?? new Map<string, Row>()
      const rows = new Map<string, Row>()
      for (const entry of service === undefined ? [] : entriesOf(service.document)) {
        const [key, digest] = [keyOfEntry(entry), digestOf(entry)]
        const known = before.get(key)?.digest ?? 0n
        rows.set(key, { entry, digest })
        if (known === digest) continue
        this.#revision ^= known ^ digest
        changed.push(entry)
        publishFrom(EVENT_ENTRIES_MAX)
      }
      for (const [key, { digest }] of before) {
        if (rows.has(key)) continue
        this.#revision ^= digest
        removed.push(key)
        publishFrom(EVENT_ENTRIES_MAX)
      }
      if (rows.size === 0) this.#rows.delete(record)
      else this.#rows.set(record, rows)
    }
    this.#dirty.clear()
    publishFrom(1)
  }

  /** Clients remember addresses, so nobody learns one that the next leader might not know. */
  #hasStoredAddresses({ record, document: service }: ServiceWorkload): boolean {
    const { name, addresses: present = [] } = service
    if (this.#writing.has(record)) return false
    const addresses = assignAddresses(name, present, namedInstances(service), this.#taken)
    if (addresses === present) return true
    service.addresses = addresses
    this.#writing.add(record)
    this.#records.put(record, service, () => {
      this.#writing.delete(record)
      this.#changed(record, this.#named.has(record))
    })
    return false
  }

  #publish(from: bigint, changed: NameEntry[], removed: string[]): void {
    const cx = this.#cx
    const names_changed = { from: textOf(from), to: textOf(this.#revision), changed, removed }
    cx.publish(subjects(cx.cluster).namesEvent, encode({ type: 'NAMES_CHANGED', names_changed }))
    cx.after('names heartbeat', HEARTBEAT_MS, () => {
      if (this.#rows.size > 0) this.#publish(this.#revision, [], [])
    })
  }

  #whole(): object {
    const rows = [...this.#rows.values()].flatMap((each) => [...each.values()])
    return {
      revision: textOf(this.#revision),
      default_roles: this.#defaultRoles,
      entries: entries(rows, ({ entry }) => entry),
    }
  }
}

function digestOf(value: object): bigint {
  return createHash('sha256').update(JSON.stringify(value)).digest().readBigUInt64BE()
}

function textOf(revision: bigint): string {
  return revision.toString(16)
}
