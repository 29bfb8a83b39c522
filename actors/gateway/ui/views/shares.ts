/** The chart of the roles' shares: one level of the tree of roles, over time. */
import { ancestorsOf } from '../../../../src/resources/index.ts'
import {
  type ShareChart,
  type ShareSeries,
  shareKinds,
} from '../../../../src/ui/share-view-model.ts'
import { type History, sampleMs, samplesMax } from '../history.ts'
import type { PageLocation } from '../location.ts'
import { byText } from '../pagination.ts'

/** More colours cannot be told apart. */
const rolesMax = 8
const stepsMax = 180
const shortSpanMs = 600_000

export function shareChart({ query }: PageLocation, history: History, nowMs: number): ShareChart {
  const kind = shareKinds.find((each) => each === query.get('share')) ?? 'cpus'
  const role = query.get('role') || undefined
  const spanMs = query.get('last') === '10m' ? shortSpanMs : samplesMax * sampleMs
  const { shares } = history
  const { from, stepMs, steps } = stepsOf(shares.times, spanMs, nowMs)
  const seen = new Set(shares.roles.filter((name) => history.seesRole(name)))
  const readerOf = (name: string) => shares.reader(name, kind)
  const slots = steps.flat()
  const ranked = rolesBelow(role, seen)
    .map((name) => ({ name, size: sum(slots, readerOf(name)) }))
    .filter(({ size }) => size > 0)
    .sort((left, right) => right.size - left.size)
    .map(({ name }) => name)
  const totalOf = (names: readonly string[]) => {
    const readers = names.map(readerOf)
    return (slot: number) => sum(readers, (read) => read(slot))
  }
  const seriesOf = (name: string, of: ShareSeries['of'], read: (slot: number) => number) => ({
    name,
    of,
    values: steps.map((step) =>
      step.length === 0 ? null : Math.round((sum(step, read) / step.length) * 1e4) / 1e4,
    ),
  })

  const drawn = ranked.slice(0, rolesMax).sort(byText)
  const omitted = ranked.slice(rolesMax)
  const series: ShareSeries[] = drawn.map((name) => seriesOf(name, 'role', readerOf(name)))
  // Dominant shares may be those of different resources, so they have no sum and no difference.
  const adds = kind !== 'dominant'
  if (adds && omitted.length > 0) series.push(seriesOf('', 'others', totalOf(omitted)))
  if (role !== undefined && seen.has(role)) {
    const [all, below] = [readerOf(role), totalOf(ranked)]
    const own =
      adds && ranked.length > 0
        ? seriesOf(role, 'own', (slot) => Math.max(0, all(slot) - below(slot)))
        : seriesOf(role, 'role', all)
    if (own.values.some(Boolean)) series.unshift(own)
  }
  return { kind, ...(role && { role }), from, stepMs, series, omitted: omitted.length }
}

/** The next level of the tree. A team may see a role, but not its parent. */
function rolesBelow(parent: string | undefined, seen: ReadonlySet<string>): string[] {
  return [...seen].filter(
    (name) => ancestorsOf(name).find((each) => seen.has(each) || each === parent) === parent,
  )
}

/** Divides the time until now into equal steps, each with the slots of its samples. */
function stepsOf(times: readonly number[], spanMs: number, nowMs: number) {
  const begin = Math.max(nowMs - spanMs, Math.min(nowMs, ...times))
  const stepMs = Math.max(1, Math.ceil((nowMs - begin) / stepsMax / sampleMs)) * sampleMs
  // Fixed boundaries keep the past from flickering.
  const from = Math.floor(begin / stepMs) * stepMs
  const stepOf = (at: number) => Math.floor((at - from) / stepMs)
  const steps = Array.from({ length: stepOf(nowMs) + 1 }, (): number[] => [])
  for (const [slot, at] of times.entries()) steps[stepOf(at)]?.push(slot)
  // Samples are a little more than `sampleMs` apart, and more if the master is busy. That is no gap.
  for (const lateMs of [sampleMs, 2 * sampleMs]) {
    for (const [slot, at] of times.entries()) {
      const next = steps[stepOf(at + lateMs)]
      if (next?.length === 0) next.push(slot)
    }
  }
  return { from, stepMs, steps }
}

function sum<T>(items: readonly T[], valueIn: (item: T) => number): number {
  let total = 0
  for (const item of items) total += valueIn(item)
  return total
}
