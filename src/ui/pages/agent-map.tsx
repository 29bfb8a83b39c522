/**
 * A map of all agents with one cell for each. It uses canvases, because ten thousand elements would
 * take seconds.
 */

import { useRef, useState } from 'hono/jsx/dom'
import { PageHeader, type PageProps } from '../components.tsx'
import { useEffect } from '../effect.ts'
import { count, plural } from '../format.ts'
import { Choice, fieldLinks } from '../links.tsx'
import { href, hrefWith } from '../location.ts'
import { State } from '../marks.tsx'
import { type AgentCondition, conditionLetters, type MapView } from '../view-models/index.ts'
import { AgentBars } from './agent-bars.tsx'
import { ListOrMap } from './agent-list.tsx'

const conditions = Object.fromEntries(
  Object.entries(conditionLetters).map(([name, letter]) => [letter, name as AgentCondition]),
)

const shades = { cpus: 'CPUs', mem: 'Memory', disk: 'Disk' }

type Group = MapView['groups'][number]

interface Pointed {
  readonly host: string
  readonly condition: AgentCondition
  readonly step: number
}

export function MapPage({ view, location }: PageProps<MapView>) {
  const [pointed, setPointed] = useState<Pointed>()
  const { total, by, groups, frameworks } = view
  const size = total > 3000 ? 12 : total > 800 ? 18 : 26
  const shade = location.query.get('shade') ?? 'cpus'
  const lit = location.query.get('framework') ?? ''
  return (
    <>
      <PageHeader title="Agents">
        {plural(total, 'agent')}
        {groups.length > 1 && `, by ${by}`}
      </PageHeader>
      <div class="tools">
        <span class="gap" />
        <ListOrMap isMap />
      </div>
      <div class="map">
        {view.bars ? (
          <AgentBars bars={view.bars} resource={shade === 'mem' ? 'mem' : 'cpus'} lit={lit} />
        ) : (
          <div class="groups">
            {groups.map((group) => (
              <section key={group.name} class={groups.length > 12 ? 'dense' : ''}>
                <h2>{group.name || (groups.length > 1 ? 'Others' : 'All')}</h2>
                <Cells group={group} size={size} point={setPointed} />
              </section>
            ))}
          </div>
        )}
        <aside class="side">
          <div class="pointed" aria-live="polite">
            {pointed ? (
              <>
                <h2>{pointed.host}</h2>
                <State state={pointed.condition} />
                <p class="muted">
                  {Math.round((100 * pointed.step) / 6)} to{' '}
                  {Math.round((100 * (pointed.step + 1)) / 6)} % allocated
                </p>
              </>
            ) : (
              <p class="muted">
                {total === 0
                  ? 'There are no agents.'
                  : view.bars
                    ? 'Each block is a task, as wide as its share of the agent. Tasks of one name stand out together.'
                    : 'Point at an agent to see its name. Click it to open it.'}
              </p>
            )}
          </div>
          <section>
            <h2>{view.bars ? 'Width by' : 'Shaded by'}</h2>
            <Choice links={fieldLinks(location, 'shade', shades, 'cpus')} />
            {!view.bars && (
              <>
                <div class="ramp">
                  {[0, 1, 2, 3, 4, 5].map((step) => (
                    <i key={step} style={{ '--step': String(step) }} />
                  ))}
                </div>
                <p class="axis small muted">
                  <span>0 % allocated</span>
                  <span>100 %</span>
                </p>
              </>
            )}
          </section>
          {frameworks.length > 0 && (
            <section class="lights">
              <h2>Highlight a framework</h2>
              {frameworks.map(({ id, name, agents }) => (
                <a
                  key={id}
                  href={hrefWith(location, { framework: id === lit ? '' : id })}
                  aria-current={id === lit ? 'true' : undefined}
                >
                  {name}
                  <span>{plural(agents, 'agent')}</span>
                </a>
              ))}
              {view.frameworksTotal > frameworks.length && (
                <p class="partial">
                  The {frameworks.length} on the most agents, of{' '}
                  {plural(view.frameworksTotal, 'framework')}
                </p>
              )}
            </section>
          )}
        </aside>
      </div>
    </>
  )
}

interface CellsProps {
  readonly group: Group
  readonly size: number
  readonly point: (pointed: Pointed | undefined) => void
}

const gap = 3

function Cells({ group, size, point }: CellsProps) {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [focused, setFocused] = useState(-1)
  const [width, setWidth] = useState(0)
  const columns = Math.max(1, Math.floor((width + gap) / (size + gap)))
  const rows = Math.ceil(group.hosts.length / columns)
  const height = rows * (size + gap) - gap
  useEffect(() => {
    const parent = canvas.current?.parentElement
    if (!parent) return
    const observer = new ResizeObserver(() => setWidth(parent.clientWidth))
    observer.observe(parent)
    return () => observer.disconnect()
  }, [])
  // Runs after each drawing of the page, because the colours follow the theme and the cells the
  // cluster.
  useEffect(() => {
    if (canvas.current && width > 0)
      draw(canvas.current, group, { columns, size, width, height, focused })
  })
  const at = ({ offsetX, offsetY }: MouseEvent) => {
    const column = Math.floor(offsetX / (size + gap))
    const index = Math.floor(offsetY / (size + gap)) * columns + column
    return column < columns && index < group.hosts.length ? index : -1
  }
  const show = (index: number) => {
    const host = group.hosts[index]
    const condition = conditions[group.conditions[index] ?? ''] ?? 'active'
    setFocused(index)
    point(host === undefined ? undefined : { host, condition, step: Number(group.steps[index]) })
  }
  const open = (index: number) => {
    const host = group.hosts[index]
    if (host !== undefined) window.location.hash = href('agents', host)
  }
  const press = (event: KeyboardEvent) => {
    const step = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: columns, ArrowUp: -columns }[event.key]
    if (event.key === 'Enter') open(focused)
    if (step === undefined) return
    event.preventDefault()
    show(Math.max(0, Math.min(group.hosts.length - 1, focused + step)))
  }
  return (
    <div class="cells">
      <canvas
        ref={canvas}
        tabIndex={0}
        role="img"
        aria-label={`${plural(group.hosts.length, 'agent')} of ${group.name || 'the cluster'}. Arrows choose one, Enter opens it; the list has the same agents.`}
        style={{ width: `${width}px`, height: `${height}px` }}
        onPointerMove={(event) => show(at(event))}
        onPointerLeave={() => setFocused(-1)}
        onClick={(event) => open(at(event))}
        onFocus={() => focused === -1 && show(0)}
        onKeyDown={press}
      />
      <p class="unseen">{count(group.hosts.length)}</p>
    </div>
  )
}

interface Grid {
  readonly columns: number
  readonly size: number
  readonly width: number
  readonly height: number
  readonly focused: number
}

/** Separate colours for agents with problems. */
const marked: Readonly<Record<string, string>> = {
  d: '--wait',
  e: '--wait',
  o: '--muted',
  c: '--lost',
  u: '--lost',
  r: '--wait',
}

function draw(canvas: HTMLCanvasElement, group: Group, grid: Grid): void {
  const { columns, size, width, height, focused } = grid
  const scale = devicePixelRatio || 1
  canvas.width = width * scale
  canvas.height = height * scale
  const context = canvas.getContext('2d')
  if (context === null) return
  context.scale(scale, scale)
  const colours = coloursOf(canvas)
  const isLit = (index: number) => group.lit === '' || group.lit[index] === '1'
  for (let index = 0; index < group.hosts.length; index++) {
    const x = (index % columns) * (size + gap)
    const y = Math.floor(index / columns) * (size + gap)
    const condition = group.conditions[index] ?? 'a'
    const mark = marked[condition]
    context.globalAlpha = isLit(index) ? 1 : 0.25
    context.beginPath()
    context.roundRect(x, y, size, size, size / 7)
    if (mark === undefined) {
      context.fillStyle = colours.steps[isLit(index) ? Number(group.steps[index]) : 0] ?? ''
      context.fill()
    } else {
      // An outline with a bar, which is recognisable without colour.
      context.fillStyle = context.strokeStyle = colours.of(mark)
      context.lineWidth = 1.5
      context.stroke()
      context.fillRect(x + size * 0.25, y + size / 2 - 1, size / 2, 2)
    }
    if (index !== focused) continue
    context.globalAlpha = 1
    context.strokeStyle = colours.of('--text')
    context.lineWidth = 2
    context.stroke()
  }
}

/** A canvas does not support CSS variables, so the colours are read from the page. */
function coloursOf(canvas: HTMLCanvasElement) {
  const sample = document.createElement('i')
  canvas.parentElement?.append(sample)
  const read = (value: string) => {
    sample.style.color = value
    return getComputedStyle(sample).color
  }
  const steps = [0, 1, 2, 3, 4, 5].map((step) =>
    read(`color-mix(in oklab, var(--used) ${step * 18}%, var(--track))`),
  )
  const marks = new Map(
    [...new Set([...Object.values(marked), '--text'])].map((name) => [name, read(`var(${name})`)]),
  )
  sample.remove()
  return { steps, of: (name: string) => marks.get(name) ?? '' }
}
