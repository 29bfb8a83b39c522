/** The chart of the roles' shares: one level of the tree of roles, over time. */

import { ancestorsOf } from '../../../../src/resources/index.ts'
import type { PageLocation } from '../../../../src/ui/address.ts'
import {
  type ShareChart,
  type ShareSeries,
  shareKinds,
} from '../../../../src/ui/view-models/index.ts'
import { type History, sampleMs, samplesMax } from '../history.ts'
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
  const slots = steps.flat()
  const ranked = rolesBelow(role, seen)
    .map((name) => ({ name, size: shares.totalIn(slots, name, kind) }))
    .filter(({ size }) => size > 0)
    .sort((left, right) => right.size - left.size)
    .map(({ name }) => name)
  const sumOf = (names: readonly string[]) => shares.bySlot(names, kind)
  const seriesOf = (name: string, of: ShareSeries['of'], bySlot: Float64Array) => ({
    name,
    of,
    values: steps.map((step) => averageOf(step.map((slot) => bySlot[slot] ?? 0))),
  })

  const drawn = ranked.slice(0, rolesMax).sort(byText)
  const omitted = ranked.slice(rolesMax)
  const series: ShareSeries[] = drawn.map((name) => seriesOf(name, 'role', sumOf([name])))
  // Dominant shares may refer to different resources, so they have no sum and no difference.
  const adds = kind !== 'dominant'
  if (adds && omitted.length > 0) series.push(seriesOf('', 'others', sumOf(omitted)))
  if (role !== undefined && seen.has(role)) {
    const all = sumOf([role])
    const below = sumOf(ranked)
    const own =
      adds && ranked.length > 0
        ? seriesOf(
            role,
            'own',
            all.map((share, slot) => Math.max(0, share - (below[slot] ?? 0))),
          )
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
  // Samples are a little more than `sampleMs` apart, and more if the master is busy. That is not a gap.
  for (const lateMs of [sampleMs, 2 * sampleMs]) {
    for (const [slot, at] of times.entries()) {
      const next = steps[stepOf(at + lateMs)]
      if (next?.length === 0) next.push(slot)
    }
  }
  return { from, stepMs, steps }
}

function averageOf(shares: readonly number[]): number | null {
  if (shares.length === 0) return null
  return Math.round((shares.reduce((sum, share) => sum + share) / shares.length) * 1e4) / 1e4
}
