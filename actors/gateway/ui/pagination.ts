/** Cuts long lists into pages: the browser gets the rows of one page and their total number. */
import type { PageLocation } from './location.ts'

/** Number of rows in a page. */
export const pageSize = 100

/** Index of the first row for an address. */
export function offsetOf({ query }: PageLocation): number {
  const page = Math.floor(Number(query.get('page') ?? 1))
  return page > 1 && page < 1e9 ? (page - 1) * pageSize : 0
}

/**
 * The rows `from` to `from + partSize` in an order, without sorting all of them if few are needed.
 * @param compare negative if `left` comes first
 */
export function pageOfRows<T>(
  rows: readonly T[],
  from: number,
  compare: (left: T, right: T) => number,
): T[] {
  const wanted = from + pageSize
  const first = wanted * 20 < rows.length ? leading(rows, wanted, compare) : [...rows].sort(compare)
  return first.slice(from, wanted)
}

/**
 * The first `count` rows in order. Collects candidates, and cuts them when there are twice as many.
 */
function leading<T>(rows: readonly T[], count: number, compare: (a: T, b: T) => number): T[] {
  let kept: T[] = []
  let last: T | undefined
  for (const row of rows) {
    if (last !== undefined && compare(row, last) >= 0) continue
    kept.push(row)
    if (kept.length < count * 2) continue
    kept = kept.sort(compare).slice(0, count)
    last = kept.at(-1)
  }
  return kept.sort(compare).slice(0, count)
}

/** Whether one of the texts contains the search text, ignoring case. */
export function textFilter({
  query,
}: PageLocation): ((...texts: readonly string[]) => boolean) | undefined {
  const text = (query.get('q') ?? '').trim().toLowerCase()
  if (text === '') return undefined
  return (...texts) => texts.some((each) => each.toLowerCase().includes(text))
}

/** Compares numbers within texts as numbers: host2 comes before host10. */
const collator = new Intl.Collator('en', { numeric: true })
export const byText = (left: string, right: string) => collator.compare(left, right)

/** The most frequent values first. */
export function countedValues(
  counts: ReadonlyMap<string, number>,
  label: (value: string) => string = (value) => value,
  max = 50,
) {
  const frequent = (left: [string, number], right: [string, number]) =>
    right[1] - left[1] || byText(left[0], right[0])
  return leading([...counts], max, frequent).map(([value, count]) => ({
    value,
    label: label(value),
    count,
  }))
}

export function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}

/** The entry of a map, created if missing. */
export function entryOf<Key, Value>(map: Map<Key, Value>, key: Key, make: () => Value): Value {
  let value = map.get(key)
  if (value === undefined) {
    value = make()
    map.set(key, value)
  }
  return value
}
