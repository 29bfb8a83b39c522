/** The state of the cluster's own parts: log replicas, actors, events, metrics. */

import type { ClusterEvent } from '../../../../protocol/master/events.ts'
import type { ActorInfo, NodeInfo, ReadLog } from '../../../../protocol/node.ts'
import { GetHealthReports, GetMaster, noAnswer } from '../../../../protocol/operator/index.ts'
import type { Message, Reply } from '../../../../protocol/schemas/message.ts'
import { defined } from '../../../../src/base/defined.ts'
import { parsePid } from '../../../../src/runtime/index.ts'
import { noAcls, permissionsForMetrics } from '../../../../src/security/acl/index.ts'
import type {
  ActorRow,
  ActorsView,
  EventsView,
  LinesView,
  LogView,
  MetricsView,
  ReplicaRow,
} from '../../../../src/ui/view-models/index.ts'
import { allows, authorize } from '../../access/viewers.ts'
import { askNodes } from '../../cluster/ask-nodes.ts'
import { eventRow } from '../event-rows.ts'
import { samplesMax } from '../history.ts'
import { nodeNames } from '../nodes.ts'
import { byText, searchText, textFilter } from '../pagination.ts'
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

/** Maximum number shown, since nobody would read more. */
const actorsMax = 300

/** All nodes, including the one in the address. */
async function nodesOf({ query, context: { cluster, subjects } }: Page) {
  const nodes = await nodeNames(cluster, subjects.cluster)
  return { nodes, node: query.get('node') ?? nodes[0] ?? '' }
}

/** `/actors?node=master-1` */
export async function actorsView(page: Page): Promise<ActorsView> {
  const { cluster, subjects } = page.context
  const { nodes, node } = await nodesOf(page)
  const matching = page.query.get('q')?.trim()
  const query = matching ? { matching } : {}
  const info = (await cluster.call(subjects.nodeActors(node), query)) as unknown as NodeInfo
  const matches = textFilter(page)
  const rows = treeOf(info.actors).filter(({ id, label }) => matches(id, label))
  return {
    page: 'actors',
    nodes,
    node,
    total: info.actors.length + info.truncated,
    backlog: info.backlog,
    deadLetters: info.dead_letters.count,
    lost: info.dead_letters.last.slice(-5).map(({ type, to, why }) => `${type} to ${to}: ${why}`),
    rows: rows.slice(0, actorsMax),
  }
}

const linesShown = 300

/** `/actors?node=master-1&tab=log` */
export async function linesView(page: Page): Promise<LinesView> {
  authorize(page.context, 'access_mesos_logs')
  const { cluster, subjects } = page.context
  const { nodes, node } = await nodesOf(page)
  const answer = await cluster.call(subjects.nodeLog(node), { lines: linesShown })
  const { level, lines } = answer as unknown as Reply<typeof ReadLog>
  const matches = textFilter(page)
  return {
    page: 'lines',
    nodes,
    node,
    level,
    rows: lines
      .filter(({ message, fields }) => matches(message, fields))
      .map(({ number, time, level: own, message, fields }) => ({
        id: number,
        at: time,
        level: own,
        message,
        fields: fields === '{}' ? '' : fields,
      }))
      .reverse(),
  }
}

/** Children below their parents, busiest first. */
function treeOf(actors: readonly ActorInfo[]): ActorRow[] {
  const children = Map.groupBy(actors, ({ parent }) => parent)
  const rows: ActorRow[] = []
  const visit = (parent: string | undefined, depth: number) => {
    const siblings = children.get(parent) ?? []
    for (const actor of siblings.sort((left, right) => right.busy - left.busy)) {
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

const eventsShown = 200

/** `/events?kind=task` */
export function eventsView(page: Page): EventsView {
  const { query, contents, history } = page
  const kind = query.get('kind') ?? ''
  const matches = textFilter(page)
  const wanted = ({ type }: ClusterEvent) =>
    kind === '' || type.toLowerCase().startsWith(`${kind}_`)
  const heard = history.events(searchText(page) === '' ? eventsShown : eventsShown * 10, wanted)
  const rows = heard.map((each) => eventRow(each, contents, history))
  return {
    page: 'events',
    total: history.eventCount,
    rows: rows.filter(({ name, text }) => matches(name, text)).slice(0, eventsShown),
  }
}

const metricsShown = 200
/** Number of points in the small chart next to a value. */
const linePoints = 60

export function metricsView(page: Page): MetricsView {
  const { context, history } = page
  authorize(context, 'get_endpoints', '/metrics/snapshot')
  const matches = textFilter(page)
  const names = [...history.latest.keys()].filter((name) => matches(name))
  const step = Math.ceil(samplesMax / linePoints)
  return {
    page: 'metrics',
    total: names.length,
    rows: names
      .sort(byText)
      .slice(0, metricsShown)
      .map((name) => {
        const values = history.values(name)
        return {
          name,
          value: rounded(values.at(-1) ?? 0),
          values: values
            .filter((__, index) => (values.length - 1 - index) % step === 0)
            .map(rounded),
        }
      }),
  }
}
