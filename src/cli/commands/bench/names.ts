/** The words for the cases and figures of a benchmark. */
import type { Case } from '../../../bench/plan.ts'
import { figure } from '../../../bench/testbed.ts'

export function percent(fraction: number): string {
  return `${(100 * fraction).toFixed(fraction > 0 && fraction < 0.01 ? 1 : 0)}%`
}

export function several(count: number, word: string): string {
  return `${figure(count)} ${word}${count === 1 ? '' : 's'}`
}

export function wordsOf(given: Case): string[] {
  const inFlight = 'in_flight' in given ? [`${figure(given.in_flight ?? 0)} in flight`] : []
  if ('entities' in given) {
    const { entities, bytes, history } = given
    return [
      entities === 1 ? '1 entity' : `${figure(entities)} entities`,
      `${figure(bytes)} B`,
      ...inFlight,
      ...(history ? [`history ${history}`] : []),
    ]
  }
  if ('nodes' in given) {
    const body = `${figure(given.bytes)} B${given.frozen ? ' frozen' : ''}`
    return [several(given.nodes, 'node'), body, inFlight[0] ?? 'one way']
  }
  const { agents, frameworks, transport, interval_ms, exclusive_offers } = given
  const way = {
    nats: 'NATS',
    'nats-compact': 'NATS with compact offers',
    'nats-json': 'NATS with JSON',
    json: 'HTTP with JSON',
    protobuf: 'HTTP with protobuf',
  }[transport]
  const cluster = [several(agents, 'agent'), several(frameworks, 'framework')]
  const mode = exclusive_offers === undefined ? [] : [exclusive_offers ? 'exclusive' : 'lending']
  return [...cluster, way, `interval ${figure(interval_ms)} ms`, ...mode, ...inFlight]
}

/** What all cases have in common, and what sets each apart. The first word names a single case. */
export function namesOf(cases: readonly Case[]): {
  readonly common: string
  readonly own: string[]
} {
  const words = cases.map(wordsOf)
  const [first = []] = words
  const differs = first.map((word, at) => words.some((each) => each[at] !== word))
  if (!differs.includes(true)) differs[0] = true
  return {
    common: first.filter((_, at) => !differs[at]).join(', '),
    own: words.map((each) => each.filter((_, at) => differs[at]).join(', ')),
  }
}
