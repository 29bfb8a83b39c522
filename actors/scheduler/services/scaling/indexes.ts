/**
 * The indexes of the instances that a service should have. Pure. They are 0 to `count - 1`, unless
 * scaling by demand has ended instances in between. The others keep their indexes, because their
 * names and their data depend on them.
 */
import type { Service } from '../service.ts'

type Indexed = Pick<Service, 'count' | 'gaps'>

/** In ascending order. */
export function indexesOf({ count, gaps = [] }: Indexed): number[] {
  const skipped = new Set(gaps)
  const indexes: number[] = []
  for (let index = 0; indexes.length < count; index++) if (!skipped.has(index)) indexes.push(index)
  return indexes
}

/** New instances fill the lowest gaps. Those with the highest indexes end. */
export function setCount(service: Indexed, count: number): void {
  const gaps = service.gaps?.slice(Math.max(0, count - service.count)) ?? []
  setIndexes(service, indexesOf({ count, gaps }))
}

export function removeIndexes(service: Indexed, removed: readonly number[]): void {
  const gone = new Set(removed)
  const staying = indexesOf(service).filter((index) => !gone.has(index))
  setIndexes(service, staying)
}

/** Grows the service until it has this index. */
export function includeIndex(service: Indexed, index: number): void {
  const { count, gaps = [] } = service
  const position = gaps.indexOf(index)
  if (position >= 0) setCount(service, count + position + 1)
  else if (index >= count + gaps.length) setCount(service, index + 1)
}

function setIndexes(service: Indexed, indexes: readonly number[]): void {
  const used = new Set(indexes)
  const gaps = [...Array(indexes.at(-1) ?? 0).keys()].filter((index) => !used.has(index))
  service.count = indexes.length
  if (gaps.length > 0) service.gaps = gaps
  else delete service.gaps
}
