/** Line charts that start at zero, with the current value above. */
import { useState } from 'hono/jsx/dom'
import { clockTime, count } from './format.ts'
import type { Series } from './view-models/index.ts'

const room = 1.1

/** The pointer shows the same time in all charts of a row. */
export function Charts({ series }: { series: readonly Series[] }) {
  const [share, setShare] = useState<number>()
  if (series.some(({ values }) => values.length < 2) || series.length === 0) {
    return <p class="muted small">The first values appear in a few seconds.</p>
  }
  const move = ({ currentTarget, clientX }: PointerEvent) => {
    const { left, width } = (currentTarget as HTMLElement).getBoundingClientRect()
    setShare(Math.min(1, Math.max(0, (clientX - left) / width)))
  }
  return (
    <div class="charts">
      {series.map((each) => (
        <Chart
          key={each.name}
          series={each}
          share={share}
          move={move}
          leave={() => setShare(undefined)}
        />
      ))}
    </div>
  )
}

interface ChartProps {
  readonly series: Series
  readonly share: number | undefined
  readonly move: (event: PointerEvent) => void
  readonly leave: () => void
}

function Chart({ series, share, move, leave }: ChartProps) {
  const { name, unit, values, from, to, limit } = series
  if (values.length < 2) return null
  const last = values.length - 1
  const index = share === undefined ? last : Math.round(share * last)
  const max = Math.max(...values, limit ?? 0, 0.001) * room
  const value = values[index] ?? 0
  const at = from + ((to - from) * index) / last
  const left = `${(100 * index) / last}%`
  return (
    <figure class="chart">
      <figcaption>{name}</figcaption>
      <p>
        <b>{count(value >= 10 ? Math.round(value) : Number(value.toPrecision(2)))}</b> {unit}
      </p>
      <div
        class="plot"
        role="img"
        aria-label={`${name}: now ${count(values[last] ?? 0)} ${unit}, at most ${count(Math.max(...values))}`}
        onPointerMove={move}
        onPointerLeave={leave}
      >
        <Line values={values} max={max} />
        {limit !== undefined && <s style={{ top: `${heightOf(limit, max)}%` }} />}
        {share !== undefined && index < last && (
          <u style={{ left }}>
            <span>{clockTime(at)}</span>
          </u>
        )}
        <i style={{ left, top: `${heightOf(value, max)}%` }} />
      </div>
      <p class="axis">
        <span>{clockTime(from).slice(0, 5)}</span>
        <span>{clockTime(to).slice(0, 5)}</span>
      </p>
    </figure>
  )
}

/** In percent from the top. */
const heightOf = (value: number, max: number) => 100 - (100 * value) / max

function Line({ values, max }: { values: readonly number[]; max: number }) {
  const last = values.length - 1
  const points = values
    .map((value, index) => `${index} ${heightOf(value, max).toFixed(1)}`)
    .join('L')
  return (
    <svg viewBox={`0 0 ${last} 100`} preserveAspectRatio="none" aria-hidden="true">
      <path class="area" d={`M0 100L${points}L${last} 100z`} />
      <path d={`M${points}`} />
    </svg>
  )
}

/** A small line chart within a table row. */
export function Spark({ values }: { values: readonly number[] }) {
  const max = Math.max(...values, 0.001) * room
  return <span class="plot spark">{values.length > 1 && <Line values={values} max={max} />}</span>
}
