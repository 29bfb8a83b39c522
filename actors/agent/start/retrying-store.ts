/**
 * The agent's store on a disk that may be full for a while. A commit without enough room does not
 * fail. Instead the store is opened again when there is room, and everything that was not durable
 * is committed again, in order. The agent lives on meanwhile, and everything that depends on these
 * commits waits.
 */
import {
  type Clock,
  DiskError,
  type Ports,
  type Store,
  type StoreOperation,
} from '../../../src/runtime/index.ts'

/** Time between two checks for room, ms. */
const pauseMs = 5_000
/** Maximum number of commits that wait for room; further ones are refused. */
const waitingMax = 100_000

interface Commit {
  readonly operations: readonly StoreOperation[]
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export class RetryingStore implements Store {
  readonly #open: (closed: AbortSignal) => Promise<Store>
  readonly #closed = new AbortController()
  #store: Store
  /** Pending commits, in the order of their issue. */
  readonly #waiting = new Set<Commit>()
  #opening: Promise<void> | undefined
  /** Number of changes since the agent started. */
  changes = 0

  /** @param open opens it anew once there is room */
  constructor(store: Store, open: (closed: AbortSignal) => Promise<Store>) {
    this.#store = store
    this.#open = open
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#read((store) => store.get(key))
  }

  range(from: string, to: string, limit?: number): Promise<Array<readonly [string, Uint8Array]>> {
    return this.#read((store) => store.range(from, to, limit))
  }

  commit(operations: readonly StoreOperation[]): Promise<void> {
    this.changes++
    return new Promise((resolve, reject) => {
      // The agent's actors run until the store is closed. A refusal would crash them, and their
      // supervisor would restart them on this store. So a late commit is lost, as in a kill.
      if (this.#closed.signal.aborted) return
      if (this.#waiting.size >= waitingMax) {
        reject(new DiskError('NO_SPACE', '', `${waitingMax} commits are waiting for disk space`))
        return
      }
      const commit = { operations, resolve, reject }
      this.#waiting.add(commit)
      if (this.#opening === undefined) this.#issue(commit)
    })
  }

  /** Refuses everything that waits for room then. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#opening
    await this.#store.close()
  }

  async #read<T>(read: (store: Store) => Promise<T>): Promise<T> {
    for (;;) {
      await this.#opening
      const store = this.#store
      try {
        return await read(store)
      } catch (error) {
        if (!this.#isOutOfRoom(error)) throw error
        this.#reopen(store)
      }
    }
  }

  #issue(commit: Commit): void {
    const store = this.#store
    store.commit(commit.operations).then(
      () => {
        this.#waiting.delete(commit)
        commit.resolve()
      },
      (error: Error) => {
        if (this.#isOutOfRoom(error)) {
          this.#reopen(store)
          return
        }
        this.#waiting.delete(commit)
        commit.reject(error)
      },
    )
  }

  #isOutOfRoom(error: unknown): boolean {
    return isFull(error) && !this.#closed.signal.aborted
  }

  /** Once for each failed store, however many callers notice. */
  #reopen(failed: Store): void {
    if (this.#opening === undefined && failed === this.#store) this.#opening = this.#replace(failed)
  }

  async #replace(failed: Store): Promise<void> {
    try {
      await failed.close()
      this.#store = await this.#open(this.#closed.signal)
      this.#opening = undefined
      for (const commit of this.#waiting) this.#issue(commit)
    } catch (error) {
      this.#opening = undefined
      for (const { reject } of this.#waiting) reject(error as Error)
      this.#waiting.clear()
    }
  }
}

export interface StoreOpener {
  /** Frees space on a full disk. Returns whether there is enough room afterwards. */
  readonly reclaimDisk: () => Promise<boolean>
  /** The last resort, which ends tasks. Returns whether it has freed any space. */
  readonly spendReserves: () => Promise<boolean>
  readonly open: () => Promise<Store>
}

/** Opens a store, and waits for room as long as necessary. */
export async function openWithRetry(opener: StoreOpener, ports: Ports): Promise<RetryingStore> {
  const { clock } = ports
  let openedMs = Number.NEGATIVE_INFINITY
  const open = async (closed?: AbortSignal): Promise<Store> => {
    // A store that has just failed for lack of room would fail again, whatever the disk reports
    // (because of a quota, for example).
    const isRepeated = clock.monotonic() - openedMs < pauseMs
    let shouldTry = ((await opener.reclaimDisk()) && !isRepeated) || closed === undefined
    for (;;) {
      try {
        if (shouldTry) {
          const store = await opener.open()
          openedMs = clock.monotonic()
          return store
        }
      } catch (error) {
        if (!isFull(error)) throw error
      }
      shouldTry = true
      if (await opener.spendReserves()) continue
      ports.log.write(
        'warn',
        'the disk is full: the agent is waiting for free space; its tasks keep running',
      )
      await pause(clock, closed)
      await opener.reclaimDisk()
    }
  }
  return new RetryingStore(await open(), open)
}

/** Rejects at once if the store is closed in the meantime. */
function pause(clock: Clock, closed: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = () => {
      clock.clearTimeout(timer)
      reject(new DiskError('IO', '', 'the store was closed while waiting for disk space'))
    }
    const timer = clock.setTimeout(() => {
      closed?.removeEventListener('abort', stop)
      resolve()
    }, pauseMs)
    if (closed?.aborted) stop()
    else closed?.addEventListener('abort', stop)
  })
}

function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'NO_SPACE'
}
