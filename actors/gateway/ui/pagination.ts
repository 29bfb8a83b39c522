/** Cuts long lists into pages: the browser gets the rows of one page and their total number. */
import type { PageLocation } from '../../../src/ui/address.ts'
import type { Facet, Pagination } from '../../../src/ui/view-models/index.ts'

/** Number of rows in a page. */
export const pageSize = 100

/** The part of the matching entries that an address asks for. */
export function partOf({ query }: PageLocation, total: number, matching: number): Pagination {
  const page = Math.floor(Number(query.get('page') ?? 1))
  const offset = page > 1 && page < 1e9 ? (page - 1) * pageSize : 0
  const lastOffset = Math.max(0, Math.ceil(matching / pageSize) - 1) * pageSize
  const from = Math.min(offset, lastOffset)
  return { total, matching, from, size: pageSize, query: query.toString() }
}

/** The page of a sorted list that an address asks for. */
export function paginate<T, Row>(
  location: PageLocation,
  total: number,
  matching: readonly T[],
  rowOf: (entry: T) => Row,
): Pagination & { readonly rows: Row[] } {
  const part = partOf(location, total, matching.length)
  return { ...part, rows: matching.slice(part.from, part.from + part.size).map(rowOf) }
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

export function searchText({ query }: PageLocation): string {
  return (query.get('q') ?? '').trim().toLowerCase()
}

/** Whether one of the texts contains the search text, ignoring case. */
export function textFilter(location: PageLocation): (...texts: readonly string[]) => boolean {
  const text = searchText(location)
  return (...texts) => text === '' || texts.some((each) => each.toLowerCase().includes(text))
}

/** Compares numbers within texts as numbers: host2 comes before host10. */
const collator = new Intl.Collator('en', { numeric: true })
export const byText = (left: string, right: string) => collator.compare(left, right)

const facetValuesMax = 50

/** The most frequent values first. */
export function facetOf(
  field: string,
  title: string,
  counts: ReadonlyMap<string, number>,
  label = (value: string) => value,
): Facet {
  const frequent = (left: [string, number], right: [string, number]) =>
    right[1] - left[1] || byText(left[0], right[0])
  const most = leading([...counts], facetValuesMax, frequent)
  return {
    field,
    title,
    values: most.map(([value, count]) => ({ value, label: label(value), count })),
    total: counts.size,
  }
}

export function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
