/**
 * The `Storage` and `Store` ports in memory, for tests and simulations.
 *
 * Durable data is in a `StoreImage` that outlives the node, so that a restarted node finds it. A
 * crash keeps a prefix of the pending commits, each of them whole, because LevelDB's log is
 * sequential.
 *
 * As in `classic-level`, a read takes its snapshot when it is called. With a `Timing` its result
 * comes later, maybe after later reads and commits. A commit is visible before it resolves.
 */
import {
  type Clock,
  DiskError,
  type Random,
  type Storage,
  type Store,
  type StoreOperation,
} from '../../runtime/ports.ts'
import { type CommitGroup, CommitQueue } from '../storage/commit-queue.ts'
import { compareKeys } from '../storage/key-order.ts'
import { never, Timing } from './timing.ts'

/** Number of recently changed keys whose previous values are kept. */
const formerMax = 64

/** Number of damaged stores that are kept after their replacement. */
const asideMax = 3

/** The durable contents of one store: its keys in order, and their values. */
class StoreImage {
  readonly #values = new Map<string, Uint8Array>()
  readonly #keys: string[] = []
  /** The previous value of a key; undefined if there was none. */
  readonly #former = new Map<string, Uint8Array | undefined>()
  /** The next read of this key returns its previous value. */
  #stale: string | undefined
  held = false
  /** A part is missing, so the store cannot be opened. */
  damaged = false
  /** Number of damaged stores at this path so far. */
  replaced = 0
  /** Counts applied changes, and reads that returned a previous value. */
  changes = 0
  staleReads = 0

  get(key: string): Uint8Array | undefined {
    return this.#read(key)?.slice()
  }

  range(from: string, to: string, limit: number): Array<readonly [string, Uint8Array]> {
    const found: Array<readonly [string, Uint8Array]> = []
    for (const key of this.#keysFrom(from)) {
      if (compareKeys(key, to) >= 0 || found.length >= limit) break
      const value = this.#read(key)
      if (value !== undefined) found.push([key, value.slice()])
    }
    return found
  }

  /** Makes the next read of one recently changed key return its previous value. */
  readStale(random: Random): boolean {
    const former = [...this.#former].filter(
      ([key, value]) => !isEqual(value, this.#values.get(key)),
    )
    const keys = former.map(([key]) => key)
    this.#stale = keys[random.int(Math.max(1, keys.length))]
    return this.#stale !== undefined
  }

  /** A copy of the contents, in a store that is not open. */
  copy(): StoreImage {
    const copy = new StoreImage()
    for (const key of this.#keys) {
      copy.#keys.push(key)
      copy.#values.set(key, this.#values.get(key)!)
    }
    copy.changes = this.changes
    copy.damaged = this.damaged
    return copy
  }

  entries(): ReadonlyMap<string, Uint8Array> {
    return this.#values
  }

  apply(operations: readonly StoreOperation[]): void {
    this.changes++
    for (const operation of operations) {
      this.#keepFormer(operation.key)
      const known = this.#values.has(operation.key)
      if (operation.type === 'put') {
        if (!known) this.#keys.splice(this.#position(operation.key), 0, operation.key)
        this.#values.set(operation.key, operation.value)
      } else if (known) {
        this.#keys.splice(this.#position(operation.key), 1)
        this.#values.delete(operation.key)
      }
    }
  }

  flipBit(random: Random): boolean {
    if (this.#keys.length === 0) return false
    const key = this.#keys[random.int(this.#keys.length)]!
    const value = this.#values.get(key)!.slice()
    if (value.length === 0) return false
    value[random.int(value.length)]! ^= 1 << random.int(8)
    this.#values.set(key, value)
    // The old value may equal the new one, and a stale read would then hide the damage.
    this.#forgetFormer(key)
    this.changes++
    return true
  }

  #read(key: string): Uint8Array | undefined {
    const value = this.#values.get(key)
    if (key !== this.#stale) return value
    this.#stale = undefined
    const former = this.#former.get(key)
    // It may have been written again since.
    if (!isEqual(former, value)) this.staleReads++
    return former
  }

  #keepFormer(key: string): void {
    this.#former.delete(key)
    this.#former.set(key, this.#values.get(key))
    if (this.#former.size <= formerMax) return
    const [oldest] = this.#former.keys()
    this.#forgetFormer(oldest!)
  }

  #forgetFormer(key: string): void {
    if (key === this.#stale) this.#stale = undefined
    this.#former.delete(key)
  }

  /** In order, including a deleted key if it is to be read with its previous value. */
  *#keysFrom(from: string): Iterable<string> {
    const stale = this.#stale
    const isGone = stale !== undefined && !this.#values.has(stale) && compareKeys(stale, from) >= 0
    let next = isGone ? stale : undefined
    for (let i = this.#position(from); i < this.#keys.length; i += 1) {
      const key = this.#keys[i]!
      if (next !== undefined && compareKeys(next, key) < 0) {
        yield next
        next = undefined
      }
      yield key
    }
    if (next !== undefined) yield next
  }

  /** Index of the first key that is not less than `key`. */
  #position(key: string): number {
    let low = 0
    let high = this.#keys.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (compareKeys(this.#keys[middle]!, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

export interface MemoryStorageOptions {
  readonly clock: Clock
  /** Duration of one write with its fsync, called each time. Default: 0. */
  readonly commitMs?: () => number
  /** Default: nothing else takes time. */
  readonly timing?: Timing
}

export interface MemoryStorage extends Storage {
  /**
   * The node dies. A prefix of the commits in the current write survives, whose length `random`
   * decides (absent: none). Queued ones are lost. Pending calls never return, as in a dead process.
   * Its open stores may be opened again.
   */
  crash(random?: Random): void
  /** Makes the next write of the store at `path` fail; the store then refuses everything. */
  failNextCommit(path: string): void
  /** Makes the next read of the store at `path` fail with IO, and no later one. */
  failNextRead(path: string): void
  /**
   * While the disk is full, each write fails for lack of space, and the store then refuses
   * everything.
   */
  setFull(isFull: boolean): void
  /** Silent corruption: flips one bit of the durable data at `path`. Returns false if there is none. */
  flipBit(path: string, random: Random): boolean
  /** Removes a part of the store at `path`, without which it cannot be opened. */
  damage(path: string): void
  /**
   * Chooses a recently changed key of the store at `path` with `random`, and makes its next read
   * return the previous value. Returns false if there is none.
   */
  readStale(path: string, random: Random): boolean
  /** Number of reads that returned such a value. */
  readonly staleReads: number
  /** Replaces the disk by an empty one. No store may be open. */
  wipe(): void
  /** Copies the durable data. */
  backup(): Backup
  /** The durable contents of the store at `path`, even while it is open; do not change them. */
  contents(path: string): ReadonlyMap<string, Uint8Array>
  /**
   * Counts the changes of these contents since the disk was empty. Equal counts mean equal
   * contents.
   */
  changes(path: string): number
}

/** A copy of a disk's stores. */
export interface Backup {
  /** Like `MemoryStorage.changes`, at the time of the copy. */
  changes(path: string): number
  contents(path: string): ReadonlyMap<string, Uint8Array>
  /** Restores the copy. No store may be open. */
  restore(): void
}

/** Stores by path, in memory. They exist as long as this object, across `crash`. */
export function memoryStorage(options: MemoryStorageOptions): MemoryStorage {
  const { clock, commitMs = () => 0, timing = new Timing(clock) } = options
  const images = new Map<string, StoreImage>()
  const failing = new Set<string>()
  const unreadable = new Set<string>()
  let full = false
  const opened = new Set<MemoryStore>()

  function imageAt(path: string): StoreImage {
    const image = images.get(path) ?? new StoreImage()
    images.set(path, image)
    return image
  }

  function requireClosed(): void {
    if ([...images.values()].some(({ held }) => held))
      throw new Error('a store that is open cannot be replaced')
  }

  function openImage(path: string, image: StoreImage): MemoryStore {
    if (image.held)
      throw new DiskError('EXISTS', path, `store ${path} is in use by another process`)
    if (image.damaged)
      throw new DiskError('CORRUPT', path, `store ${path} is corrupt: a part of it is missing`)
    // LevelDB writes when it opens a store.
    if (full) throw new DiskError('NO_SPACE', path, `no space left: ${path}`)
    image.held = true
    const requireLuck: Luck = {
      toWrite() {
        if (failing.delete(path)) throw new Error('injected fault')
        if (full) throw new DiskError('NO_SPACE', path, `no space left: ${path}`)
      },
      toRead() {
        if (unreadable.delete(path))
          throw new DiskError('IO', path, `cannot read store ${path}: injected fault`)
      },
    }
    const store = new MemoryStore(path, image, { clock, commitMs, timing }, requireLuck)
    opened.add(store)
    return store
  }

  return {
    open: (path) => timing.call(() => openImage(path, imageAt(path))),
    async replace(path, begin) {
      const former = imageAt(path)
      if (former.held) throw new Error('a store that is open cannot be replaced')
      const next = new StoreImage()
      const store = openImage(path, next)
      if (timing.takesTime) await timing.step()
      await begin(store)
      await store.close()
      next.changes += former.changes
      next.replaced = former.replaced + 1
      images.set(path, next)
      images.set(`${path}/damaged-${next.replaced}`, former)
      images.delete(`${path}/damaged-${next.replaced - asideMax}`)
      if (timing.takesTime) await timing.step()
      return `${path}/damaged-${next.replaced}`
    },
    crash(random) {
      for (const store of opened) store.crash(random)
      opened.clear()
      timing.endProcess()
    },
    failNextCommit(path) {
      failing.add(path)
    },
    failNextRead(path) {
      unreadable.add(path)
    },
    setFull(isFull) {
      full = isFull
    },
    flipBit: (path, random) => imageAt(path).flipBit(random),
    damage(path) {
      imageAt(path).damaged = true
    },
    readStale: (path, random) => imageAt(path).readStale(random),
    get staleReads() {
      return [...images.values()].reduce((sum, image) => sum + image.staleReads, 0)
    },
    wipe() {
      requireClosed()
      images.clear()
    },
    backup() {
      const copies = new Map([...images].map(([path, image]) => [path, image.copy()]))
      return {
        changes: (path) => copies.get(path)?.changes ?? 0,
        contents: (path) => copies.get(path)?.entries() ?? new Map(),
        restore() {
          requireClosed()
          for (const [path, image] of images) {
            const copy = copies.get(path)?.copy() ?? new StoreImage()
            copy.changes = image.changes + 1
            copy.staleReads = image.staleReads
            images.set(path, copy)
          }
        },
      }
    },
    contents: (path) => imageAt(path).entries(),
    changes: (path) => imageAt(path).changes,
  }
}

/** Throws if this call is supposed to fail. */
interface Luck {
  toRead(): void
  toWrite(): void
}

class MemoryStore implements Store {
  readonly #image: StoreImage
  readonly #options: Required<MemoryStorageOptions>
  readonly #requireLuck: Luck
  readonly #commits: CommitQueue
  readonly #reads = new Set<Promise<unknown>>()
  #underWay: CommitGroup = []
  #closed: Promise<void> | undefined
  #crashed = false

  constructor(
    path: string,
    image: StoreImage,
    options: Required<MemoryStorageOptions>,
    requireLuck: Luck,
  ) {
    this.#image = image
    this.#options = options
    this.#requireLuck = requireLuck
    this.#commits = new CommitQueue(path, (group) => this.#write(group))
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#read(() => this.#image.get(key))
  }

  range(
    from: string,
    to: string,
    limit = Number.POSITIVE_INFINITY,
  ): Promise<Array<readonly [string, Uint8Array]>> {
    return this.#read(() => this.#image.range(from, to, limit))
  }

  commit(operations: readonly StoreOperation[]): Promise<void> {
    return this.#crashed ? never() : this.#commits.commit(operations.map(copyOf))
  }

  close(): Promise<void> {
    if (this.#crashed) return never()
    this.#closed ??= this.#close()
    return this.#closed
  }

  crash(random: Random | undefined): void {
    const surviving = random === undefined ? 0 : random.int(this.#underWay.length + 1)
    for (const operations of this.#underWay.slice(0, surviving)) this.#image.apply(operations)
    this.#crashed = true
    this.#image.held = false
  }

  #read<T>(find: () => T): Promise<T> {
    if (this.#crashed) return never()
    const read = this.#options.timing.late(() => {
      this.#commits.requireUsable()
      this.#requireLuck.toRead()
      return find()
    })
    const forget = () => this.#reads.delete(read)
    this.#reads.add(read)
    read.then(forget, forget)
    return read
  }

  /** The store stays locked until its reads have ended. */
  async #close(): Promise<void> {
    const { timing } = this.#options
    await this.#commits.close()
    if (timing.takesTime) {
      await Promise.allSettled(this.#reads)
      await timing.step()
    }
    this.#image.held = false
  }

  async #write(group: CommitGroup): Promise<void> {
    const { timing } = this.#options
    this.#underWay = group
    await new Promise<void>((resolve) => this.#afterDelay(resolve))
    if (this.#crashed) return never()
    this.#underWay = []
    this.#requireLuck.toWrite()
    for (const operations of group) this.#image.apply(operations)
    if (timing.takesTime) await timing.step()
  }

  #afterDelay(run: () => void): void {
    const { clock, commitMs, timing } = this.#options
    const ms = commitMs()
    if (ms > 0) clock.setTimeout(run, ms)
    else if (timing.takesTime) void timing.step().then(run)
    else clock.defer(run)
  }
}

function copyOf(operation: StoreOperation): StoreOperation {
  return operation.type === 'put' ? { ...operation, value: operation.value.slice() } : operation
}

function isEqual(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other
  return Buffer.compare(one, other) === 0
}
