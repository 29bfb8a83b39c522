/**
 * Records that are too large to write whole at each change. Such a record has a head and parts, and
 * a write stores only the head and the parts that have changed.
 *
 * The write is still atomic, by shadow paging: a part alternates between two variables, and its new
 * content counts only when the head, which is written last, confirms the number of that write.
 */
import { pack, unpack } from '../../../protocol/encoding/codec.ts'

/** The key of the method with which a document splits itself. It is called once for each write. */
export const split = Symbol('split')

export interface SplitDocument {
  readonly head: object
  /** Every set of parts, with those that changed since the last call. Other sets are removed. */
  readonly sets: ReadonlyMap<string, ReadonlyMap<number, object>>
}

export interface Splittable {
  [split](): SplitDocument
}

export const partPrefix = 'part/'

/** The set of a document that cannot split itself, and the field of its head with their number. */
const PIECES = 'packed_pieces'
const PIECE_BYTES = 512 * 1024

/** For a packed document that exceeds a variable, such as a service on ten thousand hosts. */
export function inPieces(packed: Uint8Array): SplitDocument {
  const pieces = new Map<number, object>()
  for (let at = 0; at < packed.length; at += PIECE_BYTES)
    pieces.set(pieces.size, { bytes: packed.subarray(at, at + PIECE_BYTES) })
  return { head: { [PIECES]: pieces.size }, sets: new Map([[PIECES, pieces]]) }
}

/** The document of a head: itself, unless it is stored in pieces. */
export function fromPieces(head: object, parts: Parts): object {
  if (!(PIECES in head)) return head
  const pieces = parts.take(PIECES) as ReadonlyMap<number, { readonly bytes: Uint8Array }>
  const all = Array.from({ length: Number(head[PIECES]) }, (_, key) => pieces.get(key)!.bytes)
  return unpack(Buffer.concat(all)) as object
}

export interface VariableVersion {
  readonly name: string
  version: string
}

/** The value of a part's variable. */
export interface StoredPart {
  readonly record: string
  readonly set: string
  readonly key: number
  /** Identifies the leader that wrote it. One that lost its lease must not confirm anything. */
  readonly writer: string
  readonly commit: number
  readonly content: object
}

export interface LoadedPart extends StoredPart, VariableVersion {}

/** In a head: the last complete write of each writer. */
export type Commits = Readonly<Record<string, number>>

interface Slots {
  readonly current: VariableVersion
  readonly spare: VariableVersion | undefined
}

/** One write of a record. */
export interface Commit {
  /** To be written before the head. */
  readonly parts: ReadonlyArray<readonly [VariableVersion, Uint8Array]>
  readonly head: object
  /** To be removed after it. */
  readonly garbage: readonly VariableVersion[]
}

/** Where the parts of one record are. */
export class Parts {
  readonly #sets = new Map<string, Map<number, Slots>>()
  readonly #loaded = new Map<string, Map<number, object>>()
  readonly #garbage: VariableVersion[] = []
  readonly #commits: Record<string, number> = {}
  #commit: number

  constructor(commits: Commits = {}, loaded: readonly LoadedPart[] = []) {
    this.#commit = Math.max(0, ...Object.values(commits))
    for (const part of loaded.toSorted((a, b) => b.commit - a.commit)) {
      const { name, version, set, key, writer } = part
      const confirmed = commits[writer] ?? 0
      const all = this.#sets.getOrInsertComputed(set, () => new Map())
      const slots = all.get(key)
      if (part.commit > confirmed || slots?.spare !== undefined)
        this.#garbage.push({ name, version })
      else if (slots !== undefined) all.set(key, { ...slots, spare: { name, version } })
      else {
        all.set(key, { current: { name, version }, spare: undefined })
        this.#loaded.getOrInsertComputed(set, () => new Map()).set(key, part.content)
        this.#commits[writer] = confirmed
      }
    }
  }

  /** The stored contents of a set, by key. They are handed out once. */
  take(set: string): ReadonlyMap<number, object> {
    const contents = this.#loaded.get(set) ?? new Map()
    this.#loaded.delete(set)
    return contents
  }

  commit(
    record: string,
    { head, sets }: SplitDocument,
    writer: string,
    newId: () => string,
  ): Commit {
    const commit = this.#commit + 1
    const parts: Array<readonly [VariableVersion, Uint8Array]> = []
    for (const [set, changed] of sets) {
      for (const [key, content] of changed) {
        const all = this.#sets.getOrInsertComputed(set, () => new Map())
        const before = all.get(key)
        const current = before?.spare ?? { name: partPrefix + newId(), version: '' }
        all.set(key, { current, spare: before?.current })
        const part: StoredPart = { record, set, key, content, writer, commit }
        parts.push([current, pack(part)])
      }
    }
    if (parts.length > 0) {
      this.#commit = commit
      this.#commits[writer] = commit
    }
    const garbage = this.#garbage.splice(0)
    for (const [set, all] of this.#sets) {
      if (sets.has(set)) continue
      this.#sets.delete(set)
      for (const { current, spare } of all.values())
        garbage.push(current, ...(spare ? [spare] : []))
    }
    return { parts, head: sets.size > 0 ? { ...head, commits: this.#commits } : head, garbage }
  }
}
