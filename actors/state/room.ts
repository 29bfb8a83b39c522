/**
 * How much a state may hold. `variablesMax` bounds the variables that commits create. Spare variables do not count
 * for that: their owner removes them when the state nears what its memory and its disk can hold.
 */
import { type Failure, failure } from '../../protocol/errors.ts'
import type { Room } from '../../protocol/state.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Context } from '../../src/runtime/index.ts'
import type { StateActor } from './state.ts'

/** What a node needs besides its catalog, and for each variable, including garbage. */
const NODE_BYTES = 128 * mebibyte
const VARIABLE_BYTES = 1024
/** The log needs this much disk for each byte of its variables, and some more however small it is (compaction.ts). */
const DISK_RATIO = 4
const DISK_BYTES_MIN = 32 * mebibyte

/** The number of variables that count for `variablesMax`. */
export function countedVariables(state: StateActor): number {
  const { catalog, spare } = state
  return catalog.variables.size - countOf(state, spare.prefixes) + countOf(state, spare.except)
}

/** By how much a change raises that number. */
export function growthOf(
  { catalog, spare }: StateActor,
  stored: readonly string[],
  expunged: readonly string[],
  except = spare.except,
): number {
  const counts = (name: string) => !hasPrefix(name, spare.prefixes) || hasPrefix(name, except)
  const exists = (name: string) => catalog.variables.has(name)
  return (
    stored.filter((name) => !exists(name) && counts(name)).length -
    expunged.filter((name) => exists(name) && counts(name)).length
  )
}

/**
 * Why the state has no room for a commit, if it has none.
 * @param excess above 1, the commit removes something, and no spare variable may stop it
 */
export function roomProblem(
  state: StateActor,
  stored: readonly string[],
  expunged: readonly string[],
  excess: number,
  cx: Context,
): Failure | undefined {
  const { catalog, spare, variablesMax, adding } = state
  const { variables } = catalog
  const existing = [...stored, ...expunged].filter((name) => variables.has(name)).length
  if (stored.length <= existing) return undefined
  const isRemoval = excess > 1
  const growth = growthOf(state, stored, expunged, isRemoval ? [] : spare.except)
  if (growth <= 0) return undefined
  const limit = Math.ceil(variablesMax * (1 + excess))
  const isOver = (count: number) => count + growth > limit
  const full = () => failure('STATE_FULL', { limit: variablesMax })
  if (isRemoval)
    return isOver(variables.size) && isOver(variables.size - countOf(state, spare.prefixes))
      ? full()
      : undefined
  // Counting by prefix takes longer, so the total comes first.
  if (isOver(variables.size + adding) && isOver(countedVariables(state) + adding)) return full()
  if (spare.except.length === 0) return undefined
  const isExhausted =
    variables.size > (1 + excess) * variablesInMemory(cx) ||
    catalog.liveBytes > (1 + excess) * state.bytesMax
  if (!isExhausted || countOf(state, spare.except) === 0) return undefined
  const message = 'The state has filled its memory or its disk, and keeps all given-up messages.'
  return { ...full(), message }
}

export function roomOf(state: StateActor, cx: Context): Room {
  const { catalog, variablesMax, bytesMax } = state
  return {
    variables: catalog.variables.size,
    variables_max: Math.min(variablesMax, variablesInMemory(cx)),
    bytes: catalog.liveBytes,
    bytes_max: Math.min(bytesMax, Number.MAX_SAFE_INTEGER),
  }
}

/** Finds out how many bytes of variables the disk can hold. Nothing waits for that, since a disk may hang. */
export function measureDisk(state: StateActor, cx: Context): void {
  const { disk, catalog } = state
  if (disk === undefined) return
  cx.job(
    () => cx.ports.disk.space(disk.path),
    (space) => {
      if (!space.ok) return
      const usable = Math.min(disk.bytes, space.value.free + catalog.bytesBefore(catalog.next))
      state.bytesMax = Math.max(0, usable - DISK_BYTES_MIN) / DISK_RATIO
    },
  )
}

function variablesInMemory(cx: Context): number {
  const bytes = cx.host.memory()
  return Math.floor(Math.max(bytes - NODE_BYTES, bytes / 8) / VARIABLE_BYTES)
}

function countOf({ catalog }: StateActor, prefixes: readonly string[]): number {
  return prefixes.reduce((total, prefix) => total + catalog.names.count(prefix), 0)
}

function hasPrefix(name: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix))
}
