/** Checks the replicated log by the disks of all replicas, including dead ones. */
import { crc32 } from 'node:zlib'
import { recordKey, type StoredRecord } from '../../actors/log/replica/records.ts'
import type { Replica } from '../../actors/log/replica/replica.ts'
import type { ReplicaState } from '../../actors/log/replica/state.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import type { Body } from '../../protocol/log/index.ts'
import type { Cluster } from './cluster.ts'
import { Violation } from './history.ts'
import type { SimulatedHost } from './host.ts'
import { type Contents, readMetadata, readProgress, readRecord } from './log-disk.ts'
import { stateOf } from './views.ts'

/** The last check of one disk of a replica. */
interface Disk {
  /** How often the replica had lost everything and started anew. */
  readonly generation: number
  /** Its highest promise for all positions, and the beginning of the log. */
  promised: number
  begin: number
  /** Records at the last check. Unchanged bytes need no second one. */
  readonly values: Map<string, { readonly value: Uint8Array; readonly learned: boolean }>
  /** Highest promise for each open position. */
  readonly promises: Map<number, number>
}

/** The state of one log over the disks of all its replicas. */
export class LogHistory {
  readonly #disks = new Map<string, Disk>()
  /** Number of changes on each disk at its last check. */
  readonly #changes = new Map<string, number>()
  /** Learned bodies by position, encoded. */
  readonly #learned = new Map<number, string>()
  /** Bodies by position and proposal, encoded. */
  readonly #written = new Map<string, string>()
  /** How often each entry was to be appended, and the positions where it is learned, by `keyOf`. */
  readonly #asked = new Map<string, number>()
  readonly #places = new Map<string, Set<number>>()
  /** The writer that appended under each epoch. */
  readonly #writers = new Map<number, string>()
  /**
   * Positions of acknowledged appends, and the highest of them, now and at the last round of
   * checks.
   */
  readonly #answered = new Set<number>()
  #confirmed = -1
  #confirmedBefore = -1
  /** Disks that were set back to an old copy, and the generation of that copy. */
  readonly #old = new Map<string, number>()
  /** What disks without a vote must have learned before they get one. */
  readonly #behind = new Map<string, number>()

  /** A writer receives an append. */
  asked(data: Uint8Array): void {
    const key = keyOf(textOf({ type: 'APPEND', data }))
    this.#asked.set(key, (this.#asked.get(key) ?? 0) + 1)
  }

  /**
   * An append is acknowledged.
   * @throws Violation L7, L8
   */
  confirmed(writer: string, epoch: number, position: number, data: Uint8Array): void {
    const other = this.#writers.get(epoch) ?? writer
    if (other !== writer)
      throw new Violation('L7', `${writer} has appended under ${epoch}, and so has ${other}`)
    this.#writers.set(epoch, writer)
    this.#same('L8', this.#learned, position, textOf({ type: 'APPEND', data }), writer)
    this.#answered.add(position)
    this.#confirmed = Math.max(this.#confirmed, position)
  }

  /** Highest acknowledged position; -1 if there is none. */
  get end(): number {
    return this.#confirmed
  }

  /** Highest epoch under which an append was acknowledged. */
  get epoch(): number {
    return Math.max(0, ...this.#writers.keys())
  }

  /**
   * A writer is elected that asked for it when the log ended at `end`, and reports `position` as
   * its end. Its replica has learned everything before `learnedTo`.
   * @throws Violation L8, L10
   */
  elected(writer: string, end: number, position: number, learnedTo: number): void {
    if (position < end)
      throw new Violation('L8', `${writer} begins after ${position}, and ${end} was answered`)
    if (learnedTo < position)
      throw new Violation('L10', `${writer} begins after ${position}, learned is ${learnedTo}`)
  }

  /** Whether a disk has changed since the last call. An unchanged disk needs no second check. */
  isNew(replica: string, changes: number): boolean {
    if (this.#changes.get(replica) === changes) return false
    this.#changes.set(replica, changes)
    return true
  }

  /**
   * A disk is an old copy, and others know it. Its replica must say so, and votes only after it is
   * refilled.
   */
  setBack(replica: string, generation: number): void {
    this.#old.set(replica, generation)
  }

  /** The data of a replica has moved to another disk, unchanged. */
  moved(replica: string, to: string): void {
    const disk = this.#disks.get(replica)
    const behind = this.#behind.get(replica)
    if (disk !== undefined) this.#disks.set(to, disk)
    if (behind !== undefined) this.#behind.set(to, behind)
  }

  /**
   * A replica runs on a disk.
   * @throws Violation L3
   */
  runs(replica: string, { node, status, generations }: Replica): void {
    if (status === 'VOTING' && this.#isOld(replica, generations[node]))
      throw new Violation('L3', `${replica} votes, and that is an old copy`)
  }

  /**
   * Checks the durable contents of one disk of a replica. The first word of the replica's name is
   * its node.
   * @throws Violation L1, L2, L3, L4, L9, L10, L11, L14
   */
  look(replica: string, contents: Contents): void {
    const metadata = readMetadata(contents)
    // The disk was changed. A replica that has read the value before may continue, and write it
    // again.
    if (metadata === undefined && contents.has('metadata')) return
    const [node = ''] = replica.split(' ')
    if (metadata?.status === 'VOTING' && this.#isOld(replica, metadata.generations[node])) return
    // Its promises were lost with the disk, and the others know not to rely on them.
    if (metadata?.status !== 'VOTING') {
      this.#disks.delete(replica)
      // It has asked the others since the last check, and must learn what they had then.
      if (!this.#behind.has(replica)) this.#behind.set(replica, this.#confirmedBefore)
    } else this.#votes(replica, contents)
    if (metadata === undefined || metadata.status === 'CORRUPT') return
    const seen = this.#diskOf(replica, metadata.generations[node] ?? 0)
    if (metadata.promised < seen.promised)
      throw new Violation('L3', `${replica} promised ${seen.promised}, now ${metadata.promised}`)
    seen.promised = metadata.promised
    const { begin, learned: ranges } = readProgress(contents)
    if (begin < seen.begin)
      throw new Violation('L10', `${replica} began at ${seen.begin}, and begins at ${begin} now`)
    seen.begin = begin
    for (const [key, value] of contents) {
      if (!key.startsWith('a/')) continue
      const position = Number(key.slice(2))
      const isMarked = ranges.some(([from, to]) => from <= position && position <= to)
      const known = seen.values.get(key)
      if (known?.value === value && known.learned === isMarked) continue
      seen.values.set(key, { value, learned: isMarked })
      const record = readRecord(contents, position)
      if (record !== undefined) this.#record(replica, seen, position, record, isMarked)
    }
  }

  /** All replicas have been checked. */
  turn(): void {
    this.#confirmedBefore = this.#confirmed
  }

  #isOld(replica: string, generation = 0): boolean {
    return generation <= (this.#old.get(replica) ?? -1)
  }

  /**
   * A replica with a vote. If it had none before, it has learned everything that was acknowledged
   * until then.
   */
  #votes(replica: string, contents: Contents): void {
    // A disk that did not exist at the last check cannot be older.
    const isNew = !this.#disks.has(replica) && !this.#behind.has(replica)
    const end = this.#behind.get(replica) ?? (isNew ? this.#confirmedBefore : -1)
    this.#behind.delete(replica)
    const { begin, learned } = readProgress(contents)
    const missing = []
    for (let position = begin; position <= end; position++) {
      const isMarked = learned.some(([from, to]) => from <= position && position <= to)
      if (isMarked) continue
      const record = readRecord(contents, position)
      // Changes of the disk since then show when it is read.
      const isChanged = record === undefined && contents.has(recordKey(position))
      if (!isChanged && record?.learned !== true) missing.push(position)
    }
    if (missing.length === 0) return
    const isEmpty = learned.length === 0 && missing.length > end - begin
    throw new Violation(
      isEmpty ? 'L14' : 'L11',
      `${replica} votes without ${missing.length} of ${begin} to ${end}: ${missing.slice(0, 5)}`,
    )
  }

  #record(
    replica: string,
    { promises }: Disk,
    position: number,
    { promised, performed, body, learned }: StoredRecord,
    isMarked: boolean,
  ): void {
    const text = body && textOf(body)
    const isLearned = learned === true || isMarked
    if (isLearned && text !== undefined) {
      const rule = this.#answered.has(position) ? 'L8' : 'L1'
      this.#same(rule, this.#learned, position, text, replica)
      if (body?.type === 'APPEND') this.#placed(text, position)
    }
    // A chosen entry was reported by another replica, and does not imply a vote.
    if (learned === true) return
    if (performed !== undefined && text !== undefined)
      this.#same('L2', this.#written, `${position} under ${performed}`, text, replica)
    if (performed !== undefined && performed > promised)
      throw new Violation('L4', `${replica} wrote ${position} under ${performed} of ${promised}`)
    const before = promises.get(position) ?? 0
    if (promised < before)
      throw new Violation('L3', `${replica} promised ${before} at ${position}, now ${promised}`)
    promises.set(position, promised)
  }

  /** An entry occurs at most as often as it was appended. */
  #placed(text: string, position: number): void {
    const key = keyOf(text)
    const places = this.#places.get(key) ?? new Set()
    this.#places.set(key, places.add(position))
    const asked = this.#asked.get(key) ?? 0
    if (places.size > asked)
      throw new Violation(
        'L9',
        `${show(text)} was appended ${asked} times, and is at ${[...places].join(', ')}`,
      )
  }

  #same<Key>(rule: string, all: Map<Key, string>, key: Key, text: string, replica: string): void {
    const other = all.get(key)
    if (other !== undefined && other !== text)
      throw new Violation(rule, `${key} is ${show(text)} at ${replica}, and was ${show(other)}`)
    all.set(key, text)
  }

  /** A disk that was lost and refilled between two checks is a different one. */
  #diskOf(replica: string, generation: number): Disk {
    const known = this.#disks.get(replica)
    if (known !== undefined && known.generation >= generation) return known
    const disk = { generation, promised: 0, begin: 0, values: new Map(), promises: new Map() }
    this.#disks.set(replica, disk)
    return disk
  }
}

/** Logs by the id of their replicas' actors, and the places of their stores. */
export const logPaths = { log: '/m/log', 'state-log': '/m/state' } as const
export type LogId = keyof typeof logPaths

const seenOf = new WeakMap<Cluster, Record<LogId, LogHistory>>()

/**
 * Known facts about the logs of a cluster: that of the registry, and that of the registers if there
 * are any.
 */
export function logsOf(cluster: Cluster): Record<LogId, LogHistory> {
  const seen = seenOf.get(cluster) ?? { log: new LogHistory(), 'state-log': new LogHistory() }
  seenOf.set(cluster, seen)
  return seen
}

/** The name of a master's disk in the history of a log. */
export function diskOf({ name, disks }: Pick<SimulatedHost, 'name' | 'disks'>): string {
  return `${name} on disk ${disks}`
}

export function checkLogs(cluster: Cluster): void {
  for (const [id, history] of Object.entries(logsOf(cluster))) {
    const path = logPaths[id as LogId]
    for (const host of cluster.masters) {
      const { storage } = host
      const replica = diskOf(host)
      const state = stateOf<ReplicaState>(host, id)
      if (state !== undefined) history.runs(replica, state.replica)
      if (history.isNew(replica, storage.changes(path)))
        history.look(replica, storage.contents(path))
    }
    history.turn()
  }
}

function textOf(body: Body): string {
  return Buffer.from(encode(body)).toString('latin1')
}

/** Equal for equal texts, and almost never for others. */
function keyOf(text: string): string {
  return `${crc32(text)} ${text.length}`
}

function show(text: string): string {
  return JSON.stringify(text.slice(0, 200))
}
