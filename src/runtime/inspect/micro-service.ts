/**
 * Presents a node as one NATS micro service (ADR-32), so that the NATS tools and `meseta actor` can
 * see it. It answers `$SRV.PING|INFO|STATS`, without a name, by name and by id, and lists its
 * actors on its endpoint. It reads cells outside of their turns, which is safe because it changes
 * nothing.
 */
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import {
  type ActorInfo,
  type ActorsQuery,
  expiryPrefix,
  type NodeInfo,
  nodeServiceName,
  nodeServiceVersion,
} from '../../../protocol/node.ts'
import { version } from '../../version.ts'
import type { Cell, Owner } from '../actor/cell.ts'
import type { Delivery, Subscription } from '../ports.ts'

/** Maximum number of actors in one answer, which also has the number of those left out. */
const ACTORS_MAX = 10_000
const ENDPOINT = 'actors'

/** Starts answering. The subscriptions end when they are closed. */
export function openService(node: Owner): Subscription[] {
  const connection = node.connections.lane()
  const stats = { requests: 0, processingMs: 0 }
  const identity = {
    name: nodeServiceName,
    id: node.incarnation,
    version: nodeServiceVersion,
    metadata: { cluster: node.cluster, node: node.name },
  }
  const endpoint = { name: ENDPOINT, subject: node.subjects.nodeActors(node.name), queue_group: '' }
  const answers: Record<string, () => object> = {
    PING: () => ({
      type: 'io.nats.micro.v1.ping_response',
      ...identity,
      metadata: { ...identity.metadata, ...expiriesOf(node) },
    }),
    INFO: () => ({
      type: 'io.nats.micro.v1.info_response',
      ...identity,
      description: 'a node that hosts actors',
      endpoints: [endpoint],
    }),
    STATS: () => ({
      type: 'io.nats.micro.v1.stats_response',
      ...identity,
      started: new Date(node.ports.clock.now() - ageMs(node)).toISOString(),
      endpoints: [
        {
          ...endpoint,
          num_requests: stats.requests,
          num_errors: 0,
          last_error: '',
          processing_time: Math.round(stats.processingMs * 1e6),
          average_processing_time: Math.round(
            (stats.processingMs * 1e6) / Math.max(1, stats.requests),
          ),
        },
      ],
    }),
  }
  const subscriptions = Object.entries(answers).flatMap(([verb, answer]) => {
    const subjects = [
      `$SRV.${verb}`,
      `$SRV.${verb}.${identity.name}`,
      `$SRV.${verb}.${identity.name}.${identity.id}`,
    ]
    return subjects.map((subject) =>
      connection.subscribe(subject, ({ reply }) => {
        if (reply !== undefined) connection.publish(reply, encode(answer(), 'json'))
      }),
    )
  })
  subscriptions.push(
    connection.subscribe(endpoint.subject, (delivery) => {
      const before = node.ports.clock.monotonic()
      const decoded = decode(delivery.data)
      // Any payload is a request; an empty one, as tools send it, is answered in JSON.
      const { format, value } = decoded.ok ? decoded.value : { format: 'json' as const, value: {} }
      respondListing(node, delivery, format, Object(value))
      stats.requests++
      stats.processingMs += node.ports.clock.monotonic() - before
    }),
  )
  return subscriptions
}

function expiriesOf({ connections }: Owner): Record<string, string> {
  const all = connections.actors.expiries?.() ?? []
  return Object.fromEntries(
    all.map(({ kind, endMs }) => [`${expiryPrefix}${kind}`, new Date(endMs).toISOString()]),
  )
}

/** Lists as many actors as one message of the broker holds. */
function respondListing(
  node: Owner,
  { reply }: Delivery,
  format: 'json' | 'msgpack',
  query: ActorsQuery,
): void {
  if (reply === undefined) return
  const clients = node.connections.lane()
  const { actors_max: wanted } = query
  const max = typeof wanted === 'number' && wanted >= 0 ? Math.min(wanted, ACTORS_MAX) : ACTORS_MAX
  const cells = max === 0 ? [] : cellsOf(node, query)
  const actors = cells.slice(0, max).map((cell) => describeCell(node, cell))
  for (;;) {
    const next = actors.length < cells.length ? cells[actors.length - 1]?.serial : undefined
    const bytes = encode({ ...describeNode(node, actors), ...(next && { next }) }, format)
    if (bytes.length <= clients.maxPayload || actors.length <= 1) {
      clients.publish(reply, bytes)
      return
    }
    actors.length = Math.floor((0.9 * actors.length * clients.maxPayload) / bytes.length) || 1
  }
}

/** By serial, so parents come before their children, and no page skips an actor when others end. */
function cellsOf(node: Owner, { after, matching }: ActorsQuery): Cell[] {
  let cells = [...node.cells()]
  if (typeof matching === 'string') {
    const matches = (text: string) => String(text).toLowerCase().includes(matching.toLowerCase())
    const found = new Set(
      cells.filter(({ id, spec }) => matches(id) || matches(spec.behaviour.label)),
    )
    for (const { parent } of found) if (parent !== undefined) found.add(parent)
    cells = [...found]
  }
  const first = typeof after === 'number' ? after : 0
  return cells.filter(({ serial }) => serial > first).sort((a, b) => a.serial - b.serial)
}

function describeNode(node: Owner, actors: ActorInfo[]): NodeInfo {
  const { overflow } = node.deadLetters
  const { gaps, breaks, malformed } = node.peers
  const { host } = node.ports
  const usage = host.ownProcess?.()
  return {
    node: node.name,
    cluster: node.cluster,
    incarnation: node.incarnation,
    age_seconds: ageMs(node) / 1000,
    kind: node.kind,
    host: host.hostname,
    version,
    ...(usage && { pid: usage.pid, memory_bytes: usage.residentBytes }),
    backlog: node.backlog,
    dead_letters: {
      count: node.deadLetters.count,
      last: node.deadLetters.last.map((letter) => ({ ...letter })),
    },
    ...(overflow && { overflow }),
    gaps,
    breaks,
    malformed,
    actors,
    truncated: node.registry.size - actors.length,
  }
}

function describeCell(node: Owner, cell: Cell): ActorInfo {
  const nowMs = node.ports.clock.monotonic()
  const { rate, busy } = cell.meter.read(nowMs)
  const state = stateOf(cell)
  return {
    id: cell.id,
    pid: cell.self,
    label: cell.spec.behaviour.label,
    ...(cell.parent && { parent: cell.parent.id }),
    phase: cell.phase,
    ...(state !== undefined && { state }),
    mailbox: cell.mailbox.size,
    mailbox_max: cell.mailbox.max,
    handled: cell.handled,
    rate,
    busy,
    restarts: cell.restarts,
    timers: cell.timers,
    subscriptions: cell.subscriptions,
    links: cell.links.size,
    age_seconds: (nowMs - cell.startedMs) / 1000,
    ...(cell.spec.annotations && { annotations: cell.spec.annotations }),
  }
}

/** `leading`, `a.b`, `(a, b)` for parallel states; undefined for a handler table. */
function stateOf(cell: Cell): string | undefined {
  const value = (cell.snapshot as { value?: unknown } | undefined)?.value
  return value === undefined ? undefined : stateText(value)
}

function stateText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value)
  const parts = Object.entries(value).map(([name, inner]) => `${name}.${stateText(inner)}`)
  return parts.length === 1 ? (parts[0] ?? '') : `(${parts.join(', ')})`
}

function ageMs(node: Owner): number {
  return node.ports.clock.monotonic() - node.startedMs
}
