/** Gives calls to the in-memory disk a duration and failures, and ends them with their process. */

import { sleep } from '../../base/time.ts'
import { type Clock, DiskError } from '../../runtime/ports.ts'
import { requireAbsolute } from '../storage/disk.ts'
import { never, type Timing } from './timing.ts'

/** A call, as the fault plan sees it. */
export type DiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'truncate'
  | 'sync'
  | 'syncDirectory'
  | 'rename'
  | 'unlink'
  | 'list'
  | 'stat'
  | 'makeDirectory'
  | 'removeTree'
  | 'symlink'

export interface DiskFaults {
  /**
   * Called before each call; a returned code makes it fail. A failed `sync` leaves its pages marked
   * clean.
   */
  readonly fail?: (operation: DiskOperation, path: string) => 'IO' | 'NO_SPACE' | undefined
  /** Duration of a call in ms, besides the steps of its host's `Timing`. */
  readonly latencyMs?: (operation: DiskOperation, path: string) => number
}

export class DiskCalls {
  readonly timing: Timing
  readonly #clock: Clock
  #faults: DiskFaults = {}
  #incarnation = 0

  constructor(clock: Clock, timing: Timing) {
    this.timing = timing
    this.#clock = clock
  }

  /** Counts the processes that have used the disk. Each handle belongs to one. */
  get incarnation(): number {
    return this.#incarnation
  }

  setFaults(faults: DiskFaults): void {
    this.#faults = faults
  }

  /** The process dies: its pending calls stop and never return. */
  endProcess(): void {
    this.#incarnation += 1
    this.timing.endProcess()
  }

  /**
   * Makes one call. Half of its latency passes before the effect and half after, so that a process can
   * die at both points.
   */
  async run<T>(
    operation: DiskOperation,
    path: string,
    effect: () => T,
    onFault?: () => void,
    incarnation = this.#incarnation,
  ): Promise<T> {
    requireAbsolute(path)
    const latencyMs = this.#faults.latencyMs?.(operation, path) ?? 0
    if (latencyMs > 0) await sleep(this.#clock, latencyMs / 2)
    if (incarnation !== this.#incarnation) return never()
    const attempt = () => {
      this.requireLuck(operation, path, onFault)
      return effect()
    }
    const result = this.timing.takesTime ? await this.timing.call(attempt) : attempt()
    if (latencyMs > 0) await sleep(this.#clock, latencyMs / 2)
    return incarnation === this.#incarnation ? result : never()
  }

  /** The same for a call that needs several system calls. `parts` yields between two of them. */
  runInParts<T>(operation: DiskOperation, path: string, parts: Generator<void, T>): Promise<T> {
    if (this.timing.takesTime) return this.#runSlowly(operation, path, parts)
    return this.run(operation, path, () => {
      let part = parts.next()
      while (!part.done) part = parts.next()
      return part.value
    })
  }

  async #runSlowly<T>(
    operation: DiskOperation,
    path: string,
    parts: Generator<void, T>,
  ): Promise<T> {
    let part = await this.run(operation, path, () => parts.next())
    while (!part.done) part = await this.timing.late(() => parts.next())
    return part.value
  }

  /** @throws DiskError according to the current faults */
  requireLuck(operation: DiskOperation, path: string, onFault?: () => void): void {
    const code = this.#faults.fail?.(operation, path)
    if (code === undefined) return
    onFault?.()
    throw new DiskError(code, path, `injected fault: ${operation} ${path}`)
  }
}
