/**
 * How much a state may hold. `variablesMax` bounds the variables that commits create. Spare variables do not count
 * for that: their owner removes them when the state nears what its memory and its disk can hold.
 */
import { type Failure, failure } from '../../protocol/errors.ts'
import type { Room } from '../../protocol/state/index.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Context } from '../../src/runtime/index.ts'
import type { VariableKind } from './catalog.ts'
import type { StateActor } from './state.ts'

/** What a node needs besides its catalog, and for each variable, including garbage. */
const NODE_BYTES = 128 * mebibyte
const VARIABLE_BYTES = 1024
/** The log needs this much disk for each byte of its variables, and some more however small it is (compaction.ts). */
const DISK_RATIO = 4
const DISK_BYTES_MIN = 32 * mebibyte

/** The number of variables that count for `variablesMax`. */
export function countedVariables({ catalog }: StateActor): number {
  return catalog.counts.ordinary + catalog.counts.kept
}

/** By how much a change raises that number, or the number of variables of other kinds. */
export function growthOf(
  { catalog, kindOf }: StateActor,
  stored: readonly string[],
  expunged: readonly string[],
  kinds: readonly VariableKind[] = ['ordinary', 'kept'],
): number {
  const counts = (name: string) => kinds.includes(kindOf(name))
  const exists = (name: string) => catalog.variables.has(name)
  return (
    stored.filter((name) => !exists(name) && counts(name)).length -
    expunged.filter((name) => exists(name) && counts(name)).length
  )
}

/**
 * Why the state has no room for a commit, if it has none.
 * @param excess above 1, the commit removes something, and only ordinary variables may stop it
 */
export function roomProblem(
  state: StateActor,
  stored: readonly string[],
  expunged: readonly string[],
  excess: number,
  cx: Context,
): Failure | undefined {
  const { catalog, variablesMax, adding } = state
  const { variables, counts } = catalog
  const existing = [...stored, ...expunged].filter((name) => variables.has(name)).length
  if (stored.length <= existing) return undefined
  const isRemoval = excess > 1
  const growth = growthOf(state, stored, expunged, isRemoval ? ['ordinary'] : undefined)
  if (growth <= 0) return undefined
  const limit = Math.ceil(variablesMax * (1 + excess))
  const isOver = (count: number) => count + growth > limit
  const full = () => failure('STATE_FULL', { limit: variablesMax })
  if (isRemoval) return isOver(counts.ordinary) ? full() : undefined
  if (isOver(countedVariables(state) + adding)) return full()
  if (counts.kept === 0) return undefined
  const isExhausted =
    variables.size > (1 + excess) * variablesInMemory(cx) ||
    catalog.liveBytes > (1 + excess) * state.bytesMax
  if (!isExhausted) return undefined
  const message = 'The state has filled its memory or its disk, and keeps its given-up messages.'
  return { ...full(), message }
}

export function roomOf(state: StateActor, cx: Context): Room {
  const { catalog, variablesMax, bytesMax } = state
  return {
    variables: catalog.variables.size,
    variables_max: Math.min(variablesMax, variablesInMemory(cx)),
    kept: catalog.counts.kept,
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
