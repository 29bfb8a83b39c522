/** Reads when a task wrote its output, from the stamps beside it (runtime/output-rotation.ts). */
import { codeOf } from '../base/command-error.ts'
import {
  parseStamp,
  previousPathOf,
  type Stamp,
  stampBytes,
  stampIntervalMs,
  stampsPathOf,
} from '../runtime/output-rotation.ts'
import type { FollowCall } from './sandbox-file.ts'

/** Number of stamps that one call reads. */
const pageSize = 1000

export class OutputStamps {
  readonly #call: FollowCall
  /** The older file first. */
  readonly #paths: readonly [string, string]
  #isInLine = false

  constructor(call: FollowCall, output: string) {
    this.#call = call
    this.#paths = [stampsPathOf(previousPathOf(output)), stampsPathOf(output)]
  }

  /**
   * The offset of the first output since this time; undefined if there are no stamps.
   * @param size of the output
   */
  async offsetSince(sinceMs: number, size: number): Promise<number | undefined> {
    const isEarly = ({ atMs }: Stamp) => atMs + stampIntervalMs < sinceMs
    let hasAny = false
    for await (const stamp of this.#from(isEarly)) {
      if (!isEarly(stamp)) return stamp.offset
      hasAny = true
    }
    return hasAny ? size : undefined
  }

  /** Like `offsetSince`, for the first output that is surely later than this time. */
  offsetAfter(untilMs: number, size: number): Promise<number | undefined> {
    return this.offsetSince(untilMs + stampIntervalMs + 1, size)
  }

  /** The next part of the output, with a time before each line; undefined if there are no stamps. */
  async withTimes(data: Uint8Array, offset: number): Promise<Uint8Array | undefined> {
    const stamps: Stamp[] = []
    for await (const stamp of this.#from((each) => each.offset <= offset)) {
      if (stamp.offset >= offset + data.length) break
      stamps.push(stamp)
    }
    if (stamps.length === 0) return undefined
    let at = offset
    let current = 0
    let text = ''
    for (const line of Buffer.from(data)
      .toString('latin1')
      .split(/(?<=\n)/)) {
      while ((stamps[current + 1]?.offset ?? Number.POSITIVE_INFINITY) <= at) current++
      text += this.#isInLine ? line : `${new Date(stamps[current]!.atMs).toISOString()} ${line}`
      this.#isInLine = !line.endsWith('\n')
      at += line.length
    }
    return Buffer.from(text, 'latin1')
  }

  /** The stamps in their order. They begin at the last one that passes the test, or a little before. */
  async *#from(isBefore: (stamp: Stamp) => boolean): AsyncGenerator<Stamp> {
    const counts = await Promise.all(this.#paths.map((path) => this.#countIn(path)))
    if (counts[1] === undefined) return
    for (const [which, path] of this.#paths.entries()) {
      const count = counts[which] ?? 0
      let low = 0
      let high = count
      // A follower needs the end, so that is tried first.
      for (let middle = high - pageSize; high - low > pageSize; middle = (low + high) >> 1) {
        const [stamp] = await this.#read(path, middle, 1)
        if (stamp !== undefined && isBefore(stamp)) low = middle
        else high = middle
      }
      for (; low < count; low += pageSize) yield* await this.#read(path, low, pageSize)
    }
  }

  /** Undefined if there is no such file. */
  async #countIn(path: string): Promise<number | undefined> {
    try {
      return Math.floor((await this.#call({ path, offset: 0, length: 0 })).size / stampBytes)
    } catch (error) {
      if (codeOf(error) === 'NOT_FOUND') return undefined
      throw error
    }
  }

  async #read(path: string, first: number, count: number): Promise<Stamp[]> {
    const { data } = await this.#call({
      path,
      offset: first * stampBytes,
      length: count * stampBytes,
    })
    return Buffer.from(data)
      .toString('latin1')
      .split('\n')
      .flatMap((line) => parseStamp(line) ?? [])
  }
}
