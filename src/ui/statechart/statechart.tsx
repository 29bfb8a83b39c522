/** Draws a statechart, with the active states of one entity or with the number of entities in each state. */
import type { ElkPoint } from 'elkjs/lib/elk-api.js'
import { useRef, useState } from 'hono/jsx/dom'
import type { Chart } from '../../../protocol/entities/pages.ts'
import { useEffect } from '../effect.ts'
import { type Arrow, type Box, HEAD_HEIGHT, INSET, LINE_HEIGHT } from './graph.ts'
import { layOut, SCALE_MIN } from './layout.ts'

const BADGE_WIDTH = 38
const CORNER_RADIUS = 8
const compact = new Intl.NumberFormat('en', { notation: 'compact' })

interface Marks {
  /** Paths of states. */
  readonly active?: readonly string[]
  /** The states that a turn has entered, and those that it has left. */
  readonly entered?: readonly string[]
  readonly left?: readonly string[]
  readonly counts?: ReadonlyMap<string, number>
  /** The entity takes no more transitions. */
  readonly isDone?: boolean
  /** The address of the list of entities in a state. */
  readonly linkOf?: (path: string) => string
}

interface StatechartProps extends Marks {
  readonly chart: Chart
  /** Called when the chart is drawn, and when it marks other states. */
  readonly onMarked?: () => void
}

export function Statechart({ chart, onMarked, ...marks }: StatechartProps) {
  const frame = useRef<HTMLElement>(null)
  const [placed, setPlaced] = useState<{ root?: Box; problem?: string }>({})
  const badgeWidth = marks.counts ? BADGE_WIDTH : 0
  // Each update of the page brings an equal chart, which must not move.
  useEffect(() => {
    let isWanted = true
    layOut(chart, frame.current?.clientWidth ?? 0, badgeWidth).then(
      (root) => isWanted && setPlaced({ root }),
      (error: Error) => isWanted && setPlaced({ problem: error.message }),
    )
    return () => {
      isWanted = false
    }
  }, [JSON.stringify(chart), badgeWidth])
  const { root, problem } = placed
  const important = marks.entered?.length ? marks.entered : (marks.active ?? [])
  useEffect(() => {
    if (root === undefined || frame.current === null) return
    scrollToStates(frame.current, important)
    onMarked?.()
  }, [root, important.join('\n'), marks.entered === undefined])
  return (
    <figure class="statechart" aria-label="Statechart" ref={frame}>
      {root ? (
        <Drawing root={root} marks={marks} />
      ) : (
        <p class="muted">{problem ? `The statechart cannot be drawn: ${problem}.` : 'Drawing …'}</p>
      )}
    </figure>
  )
}

/** Scrolls the frame, and not the page, to the first of the innermost states, unless it is in view. */
function scrollToStates(frame: HTMLElement, paths: readonly string[]): void {
  const path = paths.find((each) => !paths.some((other) => other.startsWith(`${each}.`)))
  if (path === undefined) return
  const name = frame.querySelector(`.box[aria-label="${CSS.escape(path)}"] > .name`)
  if (name === null) return
  const inner = name.getBoundingClientRect()
  const outer = frame.getBoundingClientRect()
  const distance = (start: 'left' | 'top', end: 'right' | 'bottom') =>
    inner[start] - HEAD_HEIGHT >= outer[start] && inner[end] + HEAD_HEIGHT <= outer[end]
      ? 0
      : (inner[start] + inner[end] - outer[start] - outer[end]) / 2
  frame.scrollBy(distance('left', 'right'), distance('top', 'bottom'))
}

function Drawing({ root, marks }: { root: Box; marks: Marks }) {
  const { width = 0, height = 0, edges = [] } = root
  const { active, counts, isDone } = marks
  const below = (box: Box): Box[] => (box.children ?? []).flatMap((each) => [each, ...below(each)])
  const isNext = ({ owner }: Arrow) =>
    !counts && !isDone && owner !== undefined && (owner === '' || !!active?.includes(owner))
  return (
    <svg
      viewBox={`0 0 ${width} ${height}`}
      aria-label="States and transitions"
      style={{ maxWidth: `${width}px`, minWidth: `${width * SCALE_MIN}px` }}
    >
      <Lines lines={root.notes} x={INSET} y={2} />
      {below(root).map((box) => (
        <StateBox key={box.id} box={box} marks={marks} />
      ))}
      {edges.map((arrow) => (
        <Transition key={arrow.id} arrow={arrow} isNext={isNext(arrow)} />
      ))}
    </svg>
  )
}

const symbols: Readonly<Partial<Record<Box['kind'], string>>> = {
  final: 'M0 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0M4 0a2 2 0 1 0 4 0a2 2 0 1 0-4 0M5 0h2',
  history: 'M0 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0M4-3v6M8-3v6M4 0h4',
  parallel: 'M4-5v10M8-5v10',
}

function StateBox({ box, marks }: { box: Box; marks: Marks }) {
  const { active, left, counts, linkOf } = marks
  const { x = 0, y = 0, width = 0, height = 0, kind, name, path, notes, children, isRegion } = box
  if (kind === 'initial') return <circle class="initial" cx={x + 5} cy={y + 5} r="5" />
  if (kind === 'any') {
    return (
      <g class="any" transform={`translate(${x} ${y})`}>
        <rect width={width} height={height} rx="12" />
        <Lines lines={['any state']} x={INSET} y={4} />
      </g>
    )
  }
  const symbol = symbols[kind]
  const count = counts?.get(path)
  const drawn = (
    <g
      class={`box ${children ? 'outer' : 'leaf'}${isRegion ? ' region' : ''}${left?.includes(path) ? ' left' : ''}`}
      transform={`translate(${x} ${y})`}
      aria-label={path}
      aria-current={active?.includes(path) === true}
    >
      <rect width={width} height={height} rx="8" />
      {symbol && <path d={symbol} transform={`translate(${INSET} ${HEAD_HEIGHT / 2})`} />}
      <text class="name" x={INSET + (symbol ? 18 : 0)} y={HEAD_HEIGHT / 2}>
        {name}
      </text>
      {counts && kind !== 'history' && (
        <text class={count ? 'badge some' : 'badge'} x={width - INSET} y={HEAD_HEIGHT / 2}>
          {compact.format(count ?? 0)}
        </text>
      )}
      <Lines lines={notes} x={INSET} y={HEAD_HEIGHT - 5} />
    </g>
  )
  // No entity rests in a history state.
  if (linkOf === undefined || kind === 'history') return drawn
  return (
    <a href={linkOf(path)} aria-label={`Entities in ${path}`}>
      {drawn}
    </a>
  )
}

function Transition({ arrow, isNext }: { arrow: Arrow; isNext: boolean }) {
  const points = (arrow.sections ?? []).flatMap(({ startPoint, bendPoints = [], endPoint }) => [
    startPoint,
    ...bendPoints,
    endPoint,
  ])
  const [before, tip] = points.slice(-2)
  if (before === undefined || tip === undefined) return null
  const degrees = (Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI
  return (
    <g class={isNext ? 'arrow next' : 'arrow'}>
      <path d={rounded(points)} />
      <polygon
        points="0,0 -8,-4 -8,4"
        transform={`translate(${tip.x} ${tip.y}) rotate(${degrees})`}
      />
      {arrow.labels?.map(({ x = 0, y = 0, width = 0, height, text = '' }) => (
        <g key={text}>
          <rect x={x} y={y} width={width} height={height} rx="10" />
          <Lines lines={text.split('\n')} x={x + width / 2} y={y + 2} />
        </g>
      ))}
    </g>
  )
}

function Lines({ lines, x, y }: { lines: readonly string[]; x: number; y: number }) {
  return (
    <g>
      {lines.map((line, index) => (
        <text key={index} x={x} y={y + (index + 0.5) * LINE_HEIGHT}>
          {line}
        </text>
      ))}
    </g>
  )
}

/** A path through the points, with round corners. */
function rounded(points: readonly ElkPoint[]): string {
  const near = (corner: ElkPoint, { x, y }: ElkPoint) => {
    const share = Math.min(0.5, CORNER_RADIUS / Math.hypot(x - corner.x, y - corner.y))
    return `${corner.x + (x - corner.x) * share} ${corner.y + (y - corner.y) * share}`
  }
  const steps = points.map((point, index) => {
    const before = points[index - 1]
    const after = points[index + 1]
    if (!before || !after) return `${before ? 'L' : 'M'}${point.x} ${point.y}`
    return `L${near(point, before)}Q${point.x} ${point.y} ${near(point, after)}`
  })
  return steps.join('')
}
