/** The state of the cluster's own parts: log replicas, actors, events, metrics. */
import type { ClusterEvent } from '../../../../protocol/events.ts'
import { Canvass, Positions } from '../../../../protocol/log.ts'
import type { Message, Payload, Reply } from '../../../../protocol/message.ts'
import type { ActorInfo, NodeInfo, ReadLog } from '../../../../protocol/node.ts'
import { GetMaster } from '../../../../protocol/operator/index.ts'
import { type Pid, pid } from '../../../../src/runtime/index.ts'
import type {
  ActorRow,
  ActorsView,
  EventsView,
  LinesView,
  LogView,
  MetricsView,
  ReplicaRow,
} from '../../../../src/ui/view-models.ts'
import { authorize } from '../../access/viewers.ts'
import type { Cluster } from '../../cluster/client.ts'
import type { Contents } from '../../mirror/index.ts'
import { eventRow } from '../event-rows.ts'
import { samplesMax } from '../history.ts'
import type { PageLocation } from '../location.ts'
import { nodeNames } from '../nodes.ts'
import { byText, entryOf, textFilter } from '../pagination.ts'
import { rounded, withoutUndefined } from '../rows.ts'
import type { ViewSources } from './sources.ts'

const answerMs = 700
/** Id of the masters' log on their nodes. */
const logId = 'log'

export async function logView(
  _: PageLocation,
  __: Contents,
  { context, history }: ViewSources,
): Promise<LogView> {
  // Replicas answer without a leader, which is when this page matters most.
  if (context.leader() !== undefined || history.masters.length === 0) {
    const { get_master } = await context.reads.read(GetMaster)
    history.masters = [...(get_master.masters ?? [])].sort(byText)
  }
  return {
    page: 'log',
    replicas: await Promise.all(history.masters.map((node) => replica(node, context.cluster))),
  }
}

async function replica(node: string, cluster: Cluster): Promise<ReplicaRow> {
  const to = pid(logId, node)
  const positions = await ask(cluster, to, Positions, {})
  if (positions === undefined) return { node, status: 'no answer' }
  // With a non-existent holder the answer names the holder of the lease.
  const lease = await ask(cluster, to, Canvass, { holder: '' })
  const { status, begin, learned, end, promised } = positions
  return {
    node,
    status,
    begin,
    learned,
    end,
    promised,
    ...withoutUndefined({ holder: lease?.holder, leaseMs: lease?.remaining_ms }),
  }
}

/** Undefined if there is no answer in time, or a refusal. */
function ask<M extends Message>(
  cluster: Cluster,
  to: Pid,
  message: M,
  body: Payload<M>,
): Promise<Reply<M> | undefined> {
  return cluster.turn((cx, settle) => {
    cx.ask(to, message, body, { timeoutMs: answerMs }, (outcome) =>
      settle(outcome.ok ? outcome.value : undefined),
    )
  })
}

/** Maximum number shown, since nobody would read more. */
const actorsMax = 300

/** All nodes, including the one in the address. */
async function nodesOf({ query }: PageLocation, { context: { cluster, subjects } }: ViewSources) {
  const nodes = await nodeNames(cluster, subjects.cluster)
  return { nodes, node: query.get('node') ?? nodes[0] ?? '' }
}

/** `/actors?node=master-1` */
export async function actorsView(
  location: PageLocation,
  _: Contents,
  sources: ViewSources,
): Promise<ActorsView> {
  const { cluster, subjects } = sources.context
  const { nodes, node } = await nodesOf(location, sources)
  const info = (await cluster.call(subjects.nodeActors(node), {})) as unknown as NodeInfo
  const matches = textFilter(location)
  const rows = treeOf(info.actors).filter(
    ({ id, label }) => matches === undefined || matches(id, label),
  )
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
export async function linesView(
  location: PageLocation,
  _: Contents,
  sources: ViewSources,
): Promise<LinesView> {
  authorize(sources.context, 'access_mesos_logs')
  const { cluster, subjects } = sources.context
  const { nodes, node } = await nodesOf(location, sources)
  const answer = await cluster.call(subjects.nodeLog(node), { lines: linesShown })
  const { level, lines } = answer as unknown as Reply<typeof ReadLog>
  const matches = textFilter(location)
  return {
    page: 'lines',
    nodes,
    node,
    level,
    rows: lines
      .filter(({ message, fields }) => matches === undefined || matches(message, fields))
      .map(({ number, time, level: own, message, fields }) => ({
        ...{ id: number, at: time, level: own, message },
        fields: fields === '{}' ? '' : fields,
      }))
      .reverse(),
  }
}

/** Children below their parents, busiest first. */
function treeOf(actors: readonly ActorInfo[]): ActorRow[] {
  const children = new Map<string | undefined, ActorInfo[]>()
  for (const actor of actors) entryOf(children, actor.parent, () => []).push(actor)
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
export function eventsView(
  location: PageLocation,
  contents: Contents,
  { history }: ViewSources,
): EventsView {
  const kind = location.query.get('kind') ?? ''
  const matches = textFilter(location)
  const wanted = ({ type }: ClusterEvent) =>
    kind === '' || type.toLowerCase().startsWith(`${kind}_`)
  const heard = history.events(matches === undefined ? eventsShown : eventsShown * 10, wanted)
  const rows = heard.map((each) => eventRow(each, contents, history))
  return {
    page: 'events',
    total: history.eventCount,
    rows: rows
      .filter(({ name, text }) => matches === undefined || matches(name, text))
      .slice(0, eventsShown),
  }
}

const metricsShown = 200
/** Number of points in the small chart next to a value. */
const linePoints = 60

export function metricsView(
  location: PageLocation,
  _: Contents,
  { context, history }: ViewSources,
): MetricsView {
  authorize(context, 'get_endpoints', '/metrics/snapshot')
  const matches = textFilter(location)
  const names = [...history.latest.keys()].filter((name) => matches === undefined || matches(name))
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
