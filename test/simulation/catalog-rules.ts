/**
 * The catalog of a state equals one that is built afresh from the log on its node's disk. So a
 * restart changes nothing, and no entry was missed.
 */
import { Catalog } from '../../actors/state/catalog.ts'
import type { StateActor } from '../../actors/state/state.ts'
import type { Body } from '../../protocol/log/index.ts'
import { decodeRecord } from '../../protocol/state/records.ts'
import type { SimulatedHost } from './host.ts'
import { type Contents, readProgress, readRecord } from './log-disk.ts'
import { stateOf } from './views.ts'

/** The catalog of one state on several hosts. */
export class Catalogs {
  /** The number of comparisons so far. */
  compared = 0
  readonly #id: string
  readonly #path: string
  /** The beginning of the log when a catalog was last compared. */
  readonly #begins = new WeakMap<Catalog, number>()

  /** @param id of the state's actor @param path of its log's store */
  constructor(id: string, path: string) {
    this.#id = id
    this.#path = path
  }

  /**
   * Compares a catalog once after each truncation, because one that falls behind the next is
   * replaced with its faults. Returns the first difference.
   */
  afterTruncation(host: SimulatedHost): string | undefined {
    const catalog = this.#catalogOf(host)
    if (catalog === undefined) return undefined
    const disk = host.storage.contents(this.#path)
    const { begin } = readProgress(disk)
    if (begin === (this.#begins.get(catalog) ?? 0)) return undefined
    // A replica reports a truncation before that is on its disk.
    if (begin < catalog.begin) return undefined
    const fresh = build(disk, catalog.next)
    if (fresh === undefined) return undefined
    this.#begins.set(catalog, begin)
    return this.#compare(host, catalog, fresh)
  }

  /**
   * Compares a catalog with the whole log. They differ until it has read the last entry. A writer
   * reads no further: one that was replaced may notice that only at its next request.
   */
  atRest(host: SimulatedHost): string | undefined {
    const catalog = this.#catalogOf(host)
    if (catalog === undefined) return undefined
    const disk = host.storage.contents(this.#path)
    let end = readProgress(disk).begin
    while (learnedAt(disk, end) !== undefined) end++
    const isWriter = stateOf<StateActor>(host, this.#id)?.phase === 'open'
    const fresh = build(disk, isWriter ? catalog.next : end)
    return fresh && this.#compare(host, catalog, fresh)
  }

  /** A state that does not follow its log has a catalog only while it writes. */
  #catalogOf(host: SimulatedHost): Catalog | undefined {
    const state = stateOf<StateActor>(host, this.#id)
    return state?.follows ? state.catalog : undefined
  }

  #compare({ name }: SimulatedHost, catalog: Catalog, fresh: Catalog): string | undefined {
    this.compared++
    const difference = differenceOf(catalog, fresh)
    return difference && `the catalog of ${name} ${difference}, at position ${catalog.next}`
  }
}

function differenceOf(catalog: Catalog, fresh: Catalog): string | undefined {
  for (const name of new Set([...catalog.variables.keys(), ...fresh.variables.keys()])) {
    const kept = JSON.stringify(catalog.variables.get(name)) ?? 'nothing'
    const logged = JSON.stringify(fresh.variables.get(name)) ?? 'nothing'
    if (kept !== logged) return `has ${kept} for ${name}, and its log has ${logged}`
  }
  if ([...catalog.names.from('')].join() !== [...fresh.names.from('')].join())
    return 'lists other names than its log'
  if (catalog.liveBytes !== fresh.liveBytes)
    return `counts ${catalog.liveBytes} bytes, and its log has ${fresh.liveBytes}`
  return undefined
}

/**
 * The catalog of the entries before `next`. Undefined if the disk lacks one of them, or if the last
 * truncation is not among them: it may have removed a variable that a later entry writes again.
 */
function build(disk: Contents, next: number): Catalog | undefined {
  const { begin, learned } = readProgress(disk)
  const catalog = new Catalog(begin)
  let hasTruncation = begin === 0
  const end = pastControl(disk, next)
  for (let position = begin; position < end; position++) {
    const body = learnedAt(disk, position, learned)
    if (body === undefined) return undefined
    hasTruncation ||= body.type === 'TRUNCATE' && body.to === begin
    if (body.type !== 'APPEND') continue
    const entry = decodeRecord(body.data)
    if (!entry.ok) throw new Error(`position ${position} is not a record: ${entry.error}`)
    catalog.take(position, body.data.length, entry.value, false)
  }
  return hasTruncation ? catalog : undefined
}

/** Skips learned entries without data, such as a truncation, which a writer's catalog does not take. */
function pastControl(disk: Contents, from: number): number {
  let position = from
  while ((learnedAt(disk, position)?.type ?? 'APPEND') !== 'APPEND') position++
  return position
}

function learnedAt(
  disk: Contents,
  position: number,
  marked = readProgress(disk).learned,
): Body | undefined {
  const record = readRecord(disk, position)
  const isLearned =
    record?.learned || marked.some(([from, to]) => from <= position && position <= to)
  return record && isLearned ? (record.body ?? { type: 'NOP' }) : undefined
}
