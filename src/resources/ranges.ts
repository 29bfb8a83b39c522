/**
 * Sets of unsigned integers as lists of inclusive ranges.
 *
 * The canonical form is sorted by begin, with overlapping and adjacent ranges merged. Every
 * function accepts any list of valid ranges (begin <= end) and returns a canonical one; a canonical
 * list is not copied. Bounds are safe integers, which `validateResource` (R4) checks.
 */
import type { Resource, ValueRange } from '../../protocol/v1/resources.ts'

export type RangeList = readonly ValueRange[]

/** The canonical form; the argument itself if it is already canonical. */
export function coalesce(ranges: RangeList): RangeList {
  return isCanonical(ranges) ? ranges : merge([...ranges])
}

export function unionRanges(left: RangeList, right: RangeList): RangeList {
  if (right.length === 0) return coalesce(left)
  if (left.length === 0) return coalesce(right)
  return merge([...left, ...right])
}

/** The part of `left` that is not in `right`, which may contain other integers too. */
export function subtractRanges(left: RangeList, right: RangeList): RangeList {
  const minuend = coalesce(left)
  const subtrahend = coalesce(right)
  if (subtrahend.length === 0) return minuend
  const result: ValueRange[] = []
  let next = 0
  for (const range of minuend) {
    let begin = range.begin
    while (next < subtrahend.length && subtrahend[next]!.end < begin) next++
    // `next` stays on a hole that may extend into the following range.
    for (let i = next; i < subtrahend.length && subtrahend[i]!.begin <= range.end; i++) {
      const hole = subtrahend[i]!
      if (hole.begin > begin) result.push({ begin, end: hole.begin - 1 })
      begin = hole.end + 1
      next = i
    }
    if (begin <= range.end) result.push({ begin, end: range.end })
  }
  return result
}

/** Whether every integer of `inner` is in `outer`. */
export function containsRanges(outer: RangeList, inner: RangeList): boolean {
  const holders = coalesce(outer)
  let at = 0
  for (const range of coalesce(inner)) {
    while (at < holders.length && holders[at]!.end < range.begin) at++
    const holder = holders[at]
    if (holder === undefined || range.begin < holder.begin || range.end > holder.end) return false
  }
  return true
}

export function inRanges(ranges: RangeList, value: number): boolean {
  return ranges.some(({ begin, end }) => begin <= value && value <= end)
}

/** The ranges of all resources named `ports`, as they are. */
export function portRanges(list: readonly Resource[] = []): RangeList {
  return list.flatMap(({ name, ranges }) => (name === 'ports' && ranges?.range) || [])
}

export function equalRanges(left: RangeList, right: RangeList): boolean {
  const a = coalesce(left)
  const b = coalesce(right)
  return (
    a.length === b.length &&
    a.every((range, i) => range.begin === b[i]!.begin && range.end === b[i]!.end)
  )
}

/** Number of integers in the ranges. */
export function countRanges(ranges: RangeList): number {
  let count = 0
  for (const range of coalesce(ranges)) count += range.end - range.begin + 1
  return count
}

/** `[31000-31004, 31006-31006]` */
export function formatRanges(ranges: RangeList): string {
  return `[${ranges.map((range) => `${range.begin}-${range.end}`).join(', ')}]`
}

function isCanonical(ranges: RangeList): boolean {
  for (let i = 1; i < ranges.length; i++) {
    if (ranges[i]!.begin <= ranges[i - 1]!.end + 1) return false
  }
  return true
}

/** Sorts `ranges` in place. The sort takes linear time for its usual input, two sorted runs. */
function merge(ranges: ValueRange[]): RangeList {
  ranges.sort((a, b) => a.begin - b.begin)
  const result: ValueRange[] = []
  let current: ValueRange | undefined
  for (const range of ranges) {
    if (current === undefined || range.begin > current.end + 1) {
      current = range
      result.push(current)
    } else if (range.end > current.end) {
      current = { begin: current.begin, end: range.end }
      result[result.length - 1] = current
    }
  }
  return result
}
