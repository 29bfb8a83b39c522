/** The state of the cluster's own parts: log replicas, actors, events, metrics. */

import type { ActorInfo, NodeInfo, ReadLog } from '../../../../protocol/node.ts'
import { GetHealthReports, GetMaster, noAnswer } from '../../../../protocol/operator/index.ts'
import type { Message, Reply } from '../../../../protocol/schemas/message.ts'
import { defined } from '../../../../src/base/defined.ts'
import { parsePid } from '../../../../src/runtime/index.ts'
import { noAcls, permissionsForMetrics } from '../../../../src/security/acl/index.ts'
import type {
  ActorRow,
  ActorsView,
  EventRow,
  EventsView,
  LinesView,
  LogView,
  MetricsView,
  MissingView,
  NodeChoice,
  ReplicaRow,
} from '../../../../src/ui/view-models/index.ts'
import { allows, authorize } from '../../access/viewers.ts'
import { askNodes } from '../../cluster/ask-nodes.ts'
import { ignoring } from '../../http/responses.ts'
import { eventRow } from '../event-rows.ts'
import { type ReceivedEvent, samplesMax } from '../history.ts'
import { nodeNames, nodesMax } from '../nodes.ts'
import { byText, paginate, partOf, searchText, textFilter } from '../pagination.ts'
import { rounded } from '../rows.ts'
import { withTimeout } from '../timeout.ts'
import type { Page } from './sources.ts'

/** The leader itself waits a second for a silent replica. */
const leaderMs = 2000

/** The leader tells of the replicas. A login that could ask them could also write to the log. */
export async function logView({ context, history }: Page): Promise<LogView> {
  const { reads, cluster } = context
  const known = context.leader()
  const read = <M extends Message>(call: M) =>
    known && withTimeout(reads.read(call), cluster.clock, leaderMs)
  const [master, health] = await Promise.all([read(GetMaster), read(GetHealthReports)])
  if (master !== undefined) history.masters = [...(master.get_master.masters ?? [])].sort(byText)
  const { masters } = history
  const page = {
    page: 'log' as const,
    ...defined({ leader: master && known && parsePid(known.pid).node }),
  }
  const needed = permissionsForMetrics(context.acls ?? noAcls, context.principal)
  if (!needed.every(([action, object]) => allows(context, action, object)))
    return { ...page, replicas: masters.map((node) => ({ node, status: 'hidden' })) }
  const seen = health?.get_health_reports.reports[0]?.logs[0]?.replicas
  // Nodes answer without a leader, which is when this page matters most.
  const running = seen === undefined ? await askNodes(masters, { actors_max: 0 }, context) : []
  const replicas = masters.map((node, index): ReplicaRow => {
    const {
      status = running[index] ? 'running' : noAnswer,
      begin,
      learned,
    } = seen?.find((each) => each.node === node) ?? {}
    return { node, status, ...defined({ begin, learned }) }
  })
  return { ...page, replicas }
}

/** All nodes, including the one in the address. */
async function nodesOf({ query, context: { cluster, subjects } }: Page): Promise<NodeChoice> {
  const running = await nodeNames(cluster, subjects.cluster)
  const node = query.get('node') ?? running[0] ?? ''
  const nodes = running.includes(node) ? running : [node, ...running]
  return { node, nodes, hasMoreNodes: running.length >= nodesMax }
}

const ifStopped = ignoring('NO_RESPONDERS')

const noNode: MissingView = {
  page: 'missing',
  title: 'Looking for nodes',
  text: 'No node has answered yet. This page keeps asking.',
}

function stoppedNode(choice: NodeChoice): MissingView {
  return {
    page: 'missing',
    choice,
    title: 'This node is not running',
    text: `${choice.node} has stopped, or has no connection to the brokers. Its page appears when it is back.`,
  }
}

/** `/actors?node=master-1` */
export async function actorsView(page: Page): Promise<ActorsView | MissingView> {
  const { cluster, subjects } = page.context
  const choice = await nodesOf(page)
  if (choice.node === '') return noNode
  const matching = page.query.get('q')?.trim()
  const query = matching ? { matching } : {}
  const answer = await cluster.call(subjects.nodeActors(choice.node), query).catch(ifStopped)
  if (answer === undefined) return stoppedNode(choice)
  const info = answer as unknown as NodeInfo
  const matches = textFilter(page)
  const rows = treeOf(info.actors).filter(({ id, label }) => matches(id, label))
  return {
    page: 'actors',
    ...choice,
    ...paginate(page, info.actors.length + info.truncated, rows, (row) => row),
    isCut: info.next !== undefined,
    backlog: info.backlog,
    deadLetters: info.dead_letters.count,
    lost: info.dead_letters.last.slice(-5).map(({ type, to, why }) => `${type} to ${to}: ${why}`),
  }
}

/** All that a node keeps. */
const linesMax = 1000

/** `/actors?node=master-1&tab=log` */
export async function linesView(page: Page): Promise<LinesView | MissingView> {
  authorize(page.context, 'access_mesos_logs')
  const { cluster, subjects } = page.context
  const choice = await nodesOf(page)
  if (choice.node === '') return noNode
  const answer = await cluster
    .call(subjects.nodeLog(choice.node), { lines: linesMax })
    .catch(ifStopped)
  if (answer === undefined) return stoppedNode(choice)
  const { level, lines } = answer as unknown as Reply<typeof ReadLog>
  const matches = textFilter(page)
  const rows = lines
    .map(({ number, time, level: own, message, fields }) => ({
      id: number,
      at: time,
      level: own,
      message,
      fields: pairsOf(fields),
    }))
    .filter((row) => matches(row.level, `${row.message} ${row.fields}`))
    .reverse()
  return {
    page: 'lines',
    ...choice,
    ...paginate(page, lines.length, rows, (row) => row),
    level,
    dropped: (lines[0]?.number ?? 1) - 1,
  }
}

/** `epoch=1 node="master 1"`: a readable form of a JSON document. */
function pairsOf(fields: string): string {
  try {
    return Object.entries(JSON.parse(fields) as object)
      .map(([name, value]) => `${name}=${wordOf(value)}`)
      .join(' ')
  } catch {
    return fields
  }
}

function wordOf(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value)
}

/** Children below their parents, with the branches that have restarts first, and then the busiest. */
function treeOf(actors: readonly ActorInfo[]): ActorRow[] {
  const children = Map.groupBy(actors, ({ parent }) => parent)
  const parents = new Map(actors.map(({ id, parent }) => [id, parent]))
  const troubled = new Set(actors.filter(({ restarts }) => restarts > 0).map(({ id }) => id))
  for (const id of troubled) troubled.add(parents.get(id) ?? id)
  const order = (left: ActorInfo, right: ActorInfo) =>
    Number(troubled.has(right.id)) - Number(troubled.has(left.id)) ||
    rounded(right.busy) - rounded(left.busy)
  const rows: ActorRow[] = []
  const visit = (parent: string | undefined, depth: number) => {
    const siblings = children.get(parent) ?? []
    for (const actor of siblings.sort(order)) {
      const { id, label, state, phase, mailbox, busy, rate, restarts, age_seconds } = actor
      rows.push({
        id,
        depth,
        label,
        state: state ?? phase,
        mailbox,
        busy: rounded(busy),
        rate: rounded(rate),
        restarts,
        ageSeconds: Math.round(age_seconds),
      })
      visit(id, depth + 1)
    }
  }
  visit(undefined, 0)
  return rows
}

/** `/events?kind=task`. With `until=ID`, the list is paused at that event. */
export function eventsView(page: Page): EventsView {
  const { query, contents, history } = page
  const ids = history.eventIds()
  const latest = ids[0] ?? 0
  const until = Number(query.get('until') ?? latest)
  const listed = ids.filter((id) => id <= until)
  const rowOf = (event: ReceivedEvent) => eventRow(event, contents, history)
  const common = {
    page: 'events' as const,
    hasDropped: history.hasDroppedEvents,
    latest,
    newer: ids.length - listed.length,
  }
  const kind = query.get('kind') ?? ''
  if (kind === '' && searchText(page) === '') {
    // Without a filter, only the events of one page are decoded.
    const part = partOf(page, listed.length, listed.length)
    return {
      ...common,
      ...part,
      rows: history.events(part.size, listed[part.from] ?? 0).map(rowOf),
    }
  }
  const matches = textFilter(page)
  const rows = history
    .events(listed.length, until)
    .map(rowOf)
    .filter((row) => (kind === '' || row.kind === kind) && matches(sentenceOf(row)))
  return { ...common, ...paginate(page, listed.length, rows, (row) => row) }
}

/** The words of a row, as the page shows them. */
function sentenceOf({ kind, name, text }: EventRow): string {
  return `${kind === 'leader' ? 'master' : kind} ${name} ${text}`
}

/** Number of points in the small chart next to a value. */
const linePoints = 60

export function metricsView(page: Page): MetricsView {
  const { context, history } = page
  authorize(context, 'get_endpoints', '/metrics/snapshot')
  const matches = textFilter(page)
  const names = [...history.latest.keys()].filter((name) => matches(name))
  const step = Math.ceil(samplesMax / linePoints)
  const rowOf = (name: string) => {
    const values = history.values(name)
    return {
      name,
      value: rounded(values.at(-1) ?? 0),
      values: values.filter((__, index) => (values.length - 1 - index) % step === 0).map(rounded),
    }
  }
  return {
    page: 'metrics',
    ...paginate(page, history.latest.size, names.sort(byText), rowOf),
    omitted: history.omittedMetrics,
  }
}
