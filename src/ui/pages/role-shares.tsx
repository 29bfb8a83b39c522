/** The shares of roles over time: stacked for one resource, and as lines for dominant shares. */

import { useState } from 'hono/jsx/dom'
import { clockTime, count, percent, plural } from '../format.ts'
import { Choice, fieldLinks, linkTo } from '../links.tsx'
import { hrefWith, type PageLocation } from '../location.ts'
import type { ShareChart, ShareSeries } from '../view-models/index.ts'

const kinds = { cpus: 'CPUs', mem: 'Memory', dominant: 'Dominant share' }
const spans = { '10m': '10 minutes', '1h': '1 hour' }

interface SharesProps {
  readonly chart: ShareChart
  readonly location: PageLocation
}

export function RoleShares({ chart, location }: SharesProps) {
  const { role } = chart
  return (
    <section class="role-shares" aria-labelledby="role-shares">
      <div class="tools">
        <h2 id="role-shares">Share of the cluster{role && `: ${role}`}</h2>
        {role && linkTo(hrefWith(location, { role: '' }), 'All roles')}
        <span class="gap" />
        <Choice links={fieldLinks(location, 'share', kinds, 'cpus')} />
        <Choice links={fieldLinks(location, 'last', spans, '1h')} />
      </div>
      {chart.series.length > 0 ? (
        <Shares chart={chart} location={location} />
      ) : (
        <p class="muted">
          No allocation {role && 'to this role '}was recorded in this time. The gateway looks every
          5 seconds.
        </p>
      )}
    </section>
  )
}

function Shares({ chart, location }: SharesProps) {
  const { kind, from, stepMs, series, omitted } = chart
  // A time, not an index, so that the cursor stays with its values while the chart moves on.
  const [pointedAt, setPointedAt] = useState<number>()
  const [lit, setLit] = useState<number>()
  const steps = series[0]?.values.length ?? 0
  const last = steps - 1
  const within = (step: number) => Math.max(0, Math.min(last, Math.floor(step)))
  const step = pointedAt === undefined ? last : within((pointedAt - from) / stepMs)
  const point = (to: number) => setPointedAt(from + within(to) * stepMs)
  const move = ({ currentTarget, clientX }: PointerEvent) => {
    const { left, width } = (currentTarget as HTMLElement).getBoundingClientRect()
    point(((clientX - left) / width) * steps)
  }
  const press = (event: KeyboardEvent) => {
    const by = {
      ArrowLeft: -1,
      ArrowRight: 1,
      PageDown: -12,
      PageUp: 12,
      Home: -steps,
      End: steps,
    }[event.key]
    if (by === undefined || event.altKey) return
    event.preventDefault()
    if (step + by >= last) setPointedAt(undefined)
    else point(step + by)
  }
  const labelOf = ({ name, of }: ShareSeries) =>
    ({ role: name, own: `${name} itself`, others: plural(omitted, 'other role') })[of]
  const when = pointedAt === undefined ? 'now' : clockTime(from + step * stepMs)
  const spoken =
    series[0]?.values[step] === null
      ? 'no data'
      : series.map((each) => `${labelOf(each)} ${percent(each.values[step] ?? 0)}`).join(', ')
  const isStacked = kind !== 'dominant'
  const edges = isStacked ? stack(series) : series.map(({ values }) => values.map(Number))
  const top = axisTop(Math.max(...edges.flat()))
  const runs = runsOf(series[0]?.values ?? [])
  const gaps = runs.filter(({ isKnown }) => !isKnown)
  const across = (part: number) => `${(100 * part) / steps}%`
  return (
    <div class="share-chart">
      <div class="share-axes">
        <p class="share-levels" aria-hidden="true">
          {[4, 3, 2, 1, 0].map((level) => (
            <span key={level}>{count((100 * top * level) / 4)} %</span>
          ))}
        </p>
        <div
          class="share-plot"
          role="slider"
          tabIndex={0}
          aria-label={`${kinds[kind]} by role over time`}
          aria-valuemin={0}
          aria-valuemax={last}
          aria-valuenow={step}
          aria-valuetext={`${when}: ${spoken}`}
          onPointerMove={move}
          onPointerDown={move}
          onPointerLeave={({ pointerType }) => pointerType !== 'touch' && setPointedAt(undefined)}
          onBlur={() => setPointedAt(undefined)}
          onKeyDown={press}
        >
          {gaps.map(({ begin, end }) => (
            <s key={begin} style={{ left: across(begin), width: across(end - begin) }} />
          ))}
          <svg viewBox={`0 0 ${steps} 100`} preserveAspectRatio="none" aria-hidden="true">
            {series.map((each, index) => (
              <path
                key={labelOf(each)}
                class={`${lookOf(each, index, isStacked)}${(lit ?? index) === index ? '' : ' dim'}`}
                d={pathOf(
                  runs,
                  top,
                  edges[index]!,
                  isStacked ? (edges[index - 1] ?? []) : undefined,
                )}
              />
            ))}
          </svg>
          {pointedAt !== undefined && <u style={{ left: across(step + 0.5) }} />}
        </div>
        <p class="axis" aria-hidden="true">
          {[0, 0.5, 1].map((part) => (
            <span key={part}>{clockTime(from + part * steps * stepMs)}</span>
          ))}
        </p>
      </div>
      <div class="share-legend">
        <table aria-label="Legend">
          <thead>
            <tr>
              <th scope="col">Role</th>
              <th scope="col">{when}</th>
              <th scope="col">average</th>
            </tr>
          </thead>
          <tbody>
            {series.map((each, index) => (
              <tr
                key={labelOf(each)}
                onPointerEnter={() => setLit(index)}
                onPointerLeave={() => setLit(undefined)}
              >
                <th scope="row" title={labelOf(each)}>
                  <svg viewBox="0 0 20 10" aria-hidden="true">
                    <path
                      class={lookOf(each, index, isStacked)}
                      d={isStacked ? 'M0 0H20V10H0z' : 'M0 5H20'}
                    />
                  </svg>
                  {each.of === 'role' && each.name !== chart.role ? (
                    <a
                      href={hrefWith(location, { role: each.name })}
                      onFocus={() => setLit(index)}
                      onBlur={() => setLit(undefined)}
                      onClick={() => setLit(undefined)}
                    >
                      {each.name}
                    </a>
                  ) : (
                    labelOf(each)
                  )}
                </th>
                <td>{each.values[step] === null ? '–' : percent(each.values[step] ?? 0)}</td>
                <td>{percent(averageOf(each))}</td>
              </tr>
            ))}
          </tbody>
        </table>
        {!isStacked && omitted > 0 && <p>Not shown: {plural(omitted, 'smaller role')}</p>}
        {gaps.length > 0 && (
          <p>
            <s />
            no data from the master
          </p>
        )}
      </div>
    </div>
  )
}

function lookOf({ of }: ShareSeries, index: number, isStacked: boolean): string {
  return `${isStacked ? 'share-band' : 'share-line'} series-${of === 'others' ? 'others' : index}`
}

function averageOf({ values }: ShareSeries): number {
  const known = values.filter((value) => value !== null)
  return known.reduce((sum, value) => sum + value, 0) / known.length
}

/** The upper edge of each series if they lie on top of each other. */
function stack(series: readonly ShareSeries[]): number[][] {
  let below: number[] = []
  return series.map(({ values }) => {
    below = values.map((value, step) => (value ?? 0) + (below[step] ?? 0))
    return below
  })
}

/** A round share whose quarters are round too. */
function axisTop(largest: number): number {
  return [0.004, 0.02, 0.04, 0.1, 0.2, 0.4, 0.6, 0.8].find((top) => largest <= top) ?? 1
}

/** Neighbouring steps that all have a sample, or all have none. */
interface Run {
  readonly begin: number
  end: number
  readonly isKnown: boolean
}

function runsOf(values: ShareSeries['values']): Run[] {
  const runs: Run[] = []
  for (const [step, value] of values.entries()) {
    const run = runs.at(-1)
    const isKnown = value !== null
    if (run?.isKnown === isKnown) run.end = step + 1
    else runs.push({ begin: step, end: step + 1, isKnown })
  }
  return runs
}

/** A line along `upper`, or with `lower` the band between the two. Neither crosses a gap. */
function pathOf(runs: readonly Run[], top: number, upper: number[], lower?: number[]): string {
  const corners = (edge: readonly number[], { begin, end }: Run) =>
    Array.from({ length: end - begin }, (_, index) => begin + index).flatMap((step) => {
      const y = Math.max(0, 100 - (100 * (edge[step] ?? 0)) / top).toFixed(1)
      return [`${step} ${y}`, `${step + 1} ${y}`]
    })
  const piece = (run: Run) =>
    lower === undefined
      ? `M${corners(upper, run).join('L')}`
      : `M${[...corners(upper, run), ...corners(lower, run).reverse()].join('L')}z`
  return runs
    .filter(({ isKnown }) => isKnown)
    .map(piece)
    .join('')
}
