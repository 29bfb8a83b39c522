/** Decides what a statechart shows as boxes, arrows and lines of text, and how much room each needs. */
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js'
import type { Chart } from '../../../protocol/entities/pages.ts'

export type Direction = 'RIGHT' | 'DOWN'
/** The width of a text in pixels. */
export type Measure = (text: string, style: 'name' | 'note') => number

export interface Box extends ElkNode {
  /** `initial` and `any` are not states, but the places where some arrows begin. */
  readonly kind: Chart['states'][number]['kind'] | 'initial' | 'any'
  readonly name: string
  readonly path: string
  readonly isRegion: boolean
  readonly notes: readonly string[]
  children?: Box[]
  edges?: Arrow[]
}

export interface Arrow extends ElkExtendedEdge {
  /** The path of the state that has this transition. Absent for the arrow to an initial state. */
  readonly owner?: string
}

export const HEAD_HEIGHT = 34
export const LINE_HEIGHT = 16
export const INSET = 12
const PADDING = 18
const LINES_MAX = 6
const TEXT_LENGTH_MAX = 44

/** ELK does not pass these on to nested states. */
const levelOptions = {
  'elk.spacing.nodeNode': '28',
  'elk.spacing.edgeNode': '18',
  'elk.spacing.edgeEdge': '14',
  'elk.layered.spacing.nodeNodeBetweenLayers': '20',
  'elk.layered.spacing.edgeNodeBetweenLayers': '14',
  'elk.layered.cycleBreaking.strategy': 'DEPTH_FIRST',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
}

/** @param badgeWidth room beside each name, for a count */
export function graphOf(
  chart: Chart,
  direction: Direction,
  measure: Measure,
  badgeWidth: number,
): Box {
  const { states, transitions } = chart
  const contains = (outer: number, inner: number | undefined): boolean =>
    inner !== undefined && (inner === outer || contains(outer, states[inner]!.parent))
  const notes = states.map(({ invokes }) => invokes.map((name) => `invoke ${name}`))
  const moves = new Map<string, { source: string; from: number; to: number; labels: string[] }>()
  for (const { from, to = from, label } of transitions) {
    // As arrows, the transitions that stay inside their target would hide the flow.
    if (contains(to, from)) {
      notes[from]!.push(to === from ? `on ${label}` : `on ${label} → ${states[to]!.name}`)
      continue
    }
    const source = contains(from, to) ? `any ${from}` : `${from}`
    const move = moves.get(`${from} ${to}`) ?? { source, from, to, labels: [] }
    moves.set(`${from} ${to}`, move)
    move.labels.push(label)
  }

  const widthOf = (lines: readonly string[]) =>
    Math.max(0, ...lines.map((line) => measure(line, 'note')))
  const edges: Arrow[] = [...moves].map(([id, { source, from, to, labels }]) => {
    const lines = fitted(labels)
    const label = {
      text: lines.join('\n'),
      width: widthOf(lines) + 14,
      height: lines.length * LINE_HEIGHT + 4,
      layoutOptions: { 'elk.edgeLabels.inline': 'true' },
    }
    return { id, sources: [source], targets: [`${to}`], owner: states[from]!.path, labels: [label] }
  })
  for (const [index, { is_initial, parent }] of states.entries())
    if (is_initial)
      edges.push({ id: `to ${index}`, sources: [`initial ${parent}`], targets: [`${index}`] })

  const sources = new Set(edges.flatMap((edge) => edge.sources))
  const marker = (
    kind: 'initial' | 'any',
    parent: number,
    width: number,
    height: number,
  ): Box[] => {
    const id = `${kind} ${parent}`
    return sources.has(id)
      ? [{ id, kind, name: '', path: '', isRegion: false, notes: [], width, height }]
      : []
  }
  const boxOf = (index: number): Box => {
    const { name: whole, path, kind, parent } = states[index]!
    const name = index === 0 ? '' : shortened(whole)
    const lines = fitted(notes[index]!).map((line) =>
      index === 0 ? `in any state: ${line}` : line,
    )
    const symbolWidth = kind === 'atomic' || kind === 'compound' ? 0 : 18
    const nameWidth = measure(name, 'name') + symbolWidth + badgeWidth
    const width = Math.max(40, nameWidth, widthOf(lines)) + 2 * INSET
    const height =
      (index === 0 ? 0 : HEAD_HEIGHT) + (lines.length && lines.length * LINE_HEIGHT + 4)
    const isRegion = parent !== undefined && states[parent]!.kind === 'parallel'
    const box = { id: `${index}`, kind, name, path, isRegion, notes: lines }
    const inner = states.flatMap((state, at) => (state.parent === index ? boxOf(at) : []))
    if (inner.length === 0) return { ...box, width, height }
    return {
      ...box,
      children: [
        ...marker('initial', index, 10, 10),
        ...inner,
        ...marker('any', index, measure('any state', 'note') + 2 * INSET, 24),
      ],
      layoutOptions: {
        ...levelOptions,
        ...(isRegion && { 'elk.alignment': direction === 'DOWN' ? 'TOP' : 'LEFT' }),
        'elk.padding': `[top=${height + 8},left=${PADDING},bottom=${PADDING},right=${PADDING}]`,
        'elk.nodeSize.constraints': 'MINIMUM_SIZE',
        // ELK turns this size with the direction in nested states.
        'elk.nodeSize.minimum': direction === 'DOWN' && index > 0 ? `(0,${width})` : `(${width},0)`,
      },
    }
  }

  const root = boxOf(0)
  const layoutOptions = {
    ...root.layoutOptions,
    'elk.algorithm': 'layered',
    'elk.direction': direction,
    'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
    'elk.json.shapeCoords': 'ROOT',
    'elk.json.edgeCoords': 'ROOT',
  }
  return { ...root, edges, layoutOptions }
}

function fitted(lines: readonly string[]): string[] {
  const unique = [...new Set(lines)].map(shortened)
  if (unique.length <= LINES_MAX) return unique
  return [...unique.slice(0, LINES_MAX - 1), `and ${unique.length - LINES_MAX + 1} more`]
}

function shortened(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX - 1)}…` : text
}
