/**
 * What a node does about its own membership in the log of a replicated state. No I/O.
 *
 * Every log begins with one member, the first replica, and only if all nodes that may hold data are up and empty.
 * The others join through the log's own changes of members. Each node adds or removes only itself, so nodes with
 * different settings, as in a rolling update, never undo each other's changes.
 */
import type { Ensemble, Status } from '../../../protocol/log/index.ts'
import { WRITER_LAG, WRITER_STALLED_MS_MAX } from '../state.ts'
import type { Settings } from './settings.ts'

export interface Report {
  readonly status: Status
  readonly ensemble: Ensemble
  readonly learned: number
  readonly stalled_ms?: number
}

/** Of the replicas that answer, by node. */
export type Reports = ReadonlyMap<string, Report>

export type Step =
  /** Its membership is as it should be. */
  | { readonly type: 'VOTE' | 'FORWARD' }
  | { readonly type: 'WAIT'; readonly why: string }
  /** Its data belongs to another state. Only an operator can choose between the two. */
  | { readonly type: 'REFUSE'; readonly why: string }
  | { readonly type: 'INITIALIZE' }
  /** A removed replica can return only with an empty store. */
  | { readonly type: 'EMPTY' }
  | { readonly type: 'CHANGE'; readonly change: 'add' | 'remove'; readonly guide: string }

/** The latest members that any replica with data knows. */
export function latestEnsemble(reports: Reports): Ensemble | undefined {
  const known = [...reports.values()].flatMap(({ status, ensemble }) =>
    status === 'EMPTY' ? [] : ensemble,
  )
  return known.sort((a, b) => b.version - a.version)[0]
}

/** Without an earlier report to go by, this many positions allow for appends that are under way. */
const BUSY_LAG = 256

/**
 * The position up to which a node must have read the log in order to serve. A node that returns from a freeze or a
 * partition would otherwise take all requests at once, and hold them until it has caught up. Others follow
 * the log within half a second, so they have read what the replicas had learned a second before.
 */
export function positionToServe(reports: Reports, before: Reports): number {
  const positions = [...reports].map(([node, { learned }]) => {
    const earlier = before.get(node)
    return earlier === undefined
      ? learned - BUSY_LAG
      : Math.min(learned, earlier.learned) - WRITER_LAG
  })
  return Math.max(0, ...positions)
}

/** Those that vote among the latest members, in the same order on every node. */
export function votersOf(reports: Reports): string[] {
  const { version, replicas = [] } = latestEnsemble(reports) ?? {}
  const votes = (report?: Report) =>
    report?.status === 'VOTING' && report.ensemble.version === version
  return replicas.filter((node) => votes(reports.get(node))).sort()
}

/**
 * The voter that should serve. A replica that has returned serves again only when it has read the log, and one whose
 * disk has hung only when that has recovered. If none is ready, a disk that works is enough.
 */
export function chooseServer(reports: Reports, behind: ReadonlySet<string>): string | undefined {
  const voters = votersOf(reports)
  const hasDisk = (node: string) => (reports.get(node)?.stalled_ms ?? 0) <= WRITER_STALLED_MS_MAX
  return voters.find((node) => !behind.has(node)) ?? voters.find(hasDisk) ?? voters[0]
}

export function nextStep(settings: Settings, reports: Reports): Step {
  const { node, replicas } = settings
  const own = reports.get(node)
  if (own === undefined) return { type: 'WAIT', why: 'this replica reads its disk' }
  if (holdsAnotherState(own, reports)) {
    const why = `${settings.path} on ${node} holds a separate state, and states cannot be merged. To keep using it, start ${node} with its former replicas. To join the others, stop ${node} and move that directory away`
    return { type: 'REFUSE', why }
  }
  const isWanted = replicas.includes(node)
  if (isWanted && own.status === 'VOTING') return { type: 'VOTE' }
  const ensemble = latestEnsemble(reports)
  if (ensemble === undefined) return firstStep(settings, reports)
  if (ensemble.replicas.length === 0) {
    const why = `no replica with data knows the members, and ${describe(settings.nodes, reports)}`
    return { type: 'WAIT', why }
  }
  const voters = votersOf(reports)
  const [guide] = voters
  if (guide === undefined || voters.length < ensemble.quorum) {
    const why = `it takes ${ensemble.quorum} of ${ensemble.replicas.join(', ')}, and ${describe(ensemble.replicas, reports)}`
    return { type: 'WAIT', why }
  }
  if (!isWanted)
    return ensemble.replicas.includes(node)
      ? { type: 'CHANGE', change: 'remove', guide }
      : { type: 'FORWARD' }
  if (own.status === 'REMOVED') return { type: 'EMPTY' }
  return { type: 'CHANGE', change: 'add', guide }
}

/** Whether following the latest members would hide this replica's data. */
function holdsAnotherState(own: Report, reports: Reports): boolean {
  const held = votedIn(own)
  if (held === undefined) return false
  // A log stores no members while it has only its first one. So this node began it, and is no longer named first.
  if (held.replicas.length === 0) return true
  return [...reports.values()]
    .flatMap((report) => votedIn(report) ?? [])
    .some((other) => other.version >= held.version && !isSameLog(held, other))
}

function votedIn({ status, ensemble }: Report): Ensemble | undefined {
  return status === 'VOTING' || status === 'RETURNING' ? ensemble : undefined
}

/** A log gets its id with its first change of members. Until then, only its first member identifies it. */
function isSameLog(a: Ensemble, b: Ensemble): boolean {
  if (a.origin !== undefined && b.origin !== undefined) return a.origin.id === b.origin.id
  return (a.origin ?? a).replicas[0] === (b.origin ?? b).replicas[0]
}

/** No replica that answers has data. One that does not answer may have all of it. */
function firstStep({ node, replicas, nodes }: Settings, reports: Reports): Step {
  const [first] = replicas
  if (node !== first)
    return {
      type: 'WAIT',
      why: `no replica with data answers, and only ${first} starts a new state`,
    }
  const silent = nodes.filter((each) => !reports.has(each))
  if (silent.length === 0) return { type: 'INITIALIZE' }
  const why = `a new state starts when all nodes that may have data are up and empty, and ${describe(silent, reports)}`
  return { type: 'WAIT', why }
}

function describe(nodes: readonly string[], reports: Reports): string {
  const each = (node: string) => {
    const status = reports.get(node)?.status
    return status === undefined ? `${node} does not answer` : `${node} is ${status}`
  }
  return nodes.map(each).join(', ')
}
