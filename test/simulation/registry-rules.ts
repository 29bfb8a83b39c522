/**
 * The registry over the terms of all masters (R1, R2). Each record is the result of the last
 * acknowledged change, or of a later one without an answer, and only the highest epoch changes the
 * registry (E2). All changes of one term are ordered, so a linear scan replaces a search for a
 * linearization.
 */
import type { Registry, RegistryOperation } from '../../protocol/master/registrar.ts'
import {
  apply,
  type Change,
  type Contents,
  changesOf,
  fromRegistry,
} from '../../src/registry/index.ts'
import { Violation } from './history.ts'

/** One request to a registrar. */
export interface Write {
  readonly changes: readonly Change[]
  isAnswered: boolean
}

/** The time from one recovery of the registry to the next. */
interface Reign {
  readonly epoch: number
  /** The recovered records by kind and id, as text. */
  readonly base: ReadonlyMap<string, string>
  /** Includes all requested changes since. */
  readonly contents: Contents
  readonly writes: Write[]
}

export class RegistryHistory {
  /** By epoch, lowest first. */
  readonly #reigns: Reign[] = []

  /** A master receives the registry that it starts with. */
  recovered(registry: Registry): void {
    const { epoch } = registry
    if (this.#reigns.some((reign) => reign.epoch === epoch))
      throw new Violation('E2', `the registry was recovered twice under epoch ${epoch}`)
    const contents = fromRegistry(registry)
    const reign = { epoch, base: recordsOf(contents), contents, writes: [] }
    this.#reigns.push(reign)
    this.#reigns.sort((one, other) => one.epoch - other.epoch)
    const at = this.#reigns.indexOf(reign)
    check(this.#reigns[at - 1], reign)
    const next = this.#reigns[at + 1]
    if (next !== undefined) check(reign, next)
  }

  /**
   * A registrar gets a request from the master of this epoch; undefined if it has not recovered.
   */
  asked(epoch: number, operations: readonly RegistryOperation[]): Write | undefined {
    const reign = this.#reigns.find((each) => each.epoch === epoch)
    if (reign === undefined) return undefined
    const changes = operations.flatMap((each) => changesOf(apply(reign.contents, each)))
    // Copied, because a record that is deleted and added again would otherwise change its place in
    // the map.
    const write = { changes: structuredClone(changes), isAnswered: false }
    reign.writes.push(write)
    return write
  }

  /** The master receives the confirmation, perhaps after another has begun to lead. */
  answered(epoch: number, write: Write): void {
    write.isAnswered = true
    const at = this.#reigns.findIndex((each) => each.epoch === epoch)
    const [reign, next] = this.#reigns.slice(at, at + 2)
    if (next !== undefined) check(reign, next)
  }
}

function check(reign: Reign | undefined, next: Reign): void {
  if (reign === undefined) return
  const possible = new Map<string, Set<string | undefined>>()
  for (const [key, value] of reign.base) possible.set(key, new Set([value]))
  for (const { changes, isAnswered } of reign.writes)
    for (const change of changes) {
      const key = `${change.kind} ${change.id}`
      const after = change.value === undefined ? undefined : textOf(change.value)
      const before = possible.get(key) ?? new Set([undefined])
      possible.set(key, isAnswered ? new Set([after]) : before.add(after))
    }
  for (const key of new Set([...possible.keys(), ...next.base.keys()])) {
    const found = next.base.get(key)
    const allowed = possible.get(key) ?? new Set([undefined])
    if (!allowed.has(found))
      throw new Violation(
        'R2',
        `epoch ${next.epoch} begins with ${key} ${short(found)}; epoch ${reign.epoch} left ${[...allowed].map(short).join(' or ')}`,
      )
  }
}

function recordsOf({ epoch: _, ...kinds }: Contents): Map<string, string> {
  const records = new Map<string, string>()
  for (const [kind, all] of Object.entries(kinds))
    for (const [id, value] of all) records.set(`${kind} ${id}`, textOf(value))
  return records
}

/** Equal for equal documents, whatever the order of their fields. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_, each) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  )
}

function short(text: string | undefined): string {
  return text === undefined ? 'absent' : text.slice(0, 120)
}
