/** Combines the reports, which overlap and differ in age, into one picture of logs and servers. */
import {
  type AgedReport,
  noAnswer,
  type ReplicaView,
  reportFreshMs,
  type ServerView,
} from '../../protocol/operator/index.ts'
import { nodeName, type Server } from '../security/servers/server.ts'
import { latestEnsembles } from './ensembles.ts'

export interface LogHealth {
  readonly log: string
  /** The module of its nodes. */
  readonly kind: string
  readonly quorum: number
  /** A member of which nobody says anything is taken to vote. */
  readonly members: readonly ReplicaView[]
  /** Number of members that vote. */
  readonly voting: number
}

export interface Picture {
  /** The fresh ones, the youngest first. */
  readonly reports: readonly AgedReport[]
  readonly logs: readonly LogHealth[]
  /** Empty for a cluster that was set up by hand. */
  readonly servers: readonly Server[]
  /** Pairs of nodes that both report, but do not hear each other. */
  readonly apart: ReadonlyArray<readonly [string, string]>
  /** The latest that is known of a replica, which need not be a member. */
  viewOf(log: string, node: string): ReplicaView | undefined
  /** Whether it has been silent for longer than an election, a restart or a quick reboot takes. */
  isLongSilent(node: string): boolean
  serverOf(node: string): Server | undefined
  /** How a server runs. One that has never reported is taken to run like the others, in a directory of its own. */
  setupOf(server: Server): ServerView['without_unit']
  /** The name of a node's server, or else its own. */
  nameOf(node: string): string
}

export const replicatedParts = ['master', 'scheduler', 'authority'] as const

const longSilenceMs = 60_000

export function pictureOf(all: readonly AgedReport[]): Picture {
  const sorted = all.toSorted((a, b) => a.age_ms - b.age_ms)
  const reports = sorted.filter(({ age_ms }) => age_ms < reportFreshMs)
  const views = reports.flatMap(({ node: by, logs }) =>
    logs.flatMap(({ log, replicas }) => replicas.map((view) => ({ by, log, view }))),
  )
  const viewsOf = Map.groupBy(views, ({ log, view }) => `${log}@${view.node}`)
  const latest = (log: string, node: string, by: string) =>
    viewsOf.get(`${log}@${node}`)?.find((each) => each.by === by)?.view
  const misses = (log: string, by: string, node: string) =>
    by !== node && latest(log, node, by)?.status === noAnswer
  const isApart = (log: string, a: string, b: string) => misses(log, a, b) && misses(log, b, a)
  const ofServers = sorted.flatMap(({ server }) => server ?? [])
  const [list] = ofServers.toSorted((a, b) => b.version - a.version)
  const servers = list?.servers ?? []
  const serverOf = (node: string) =>
    servers.find(
      (server) =>
        node === daemonName(server) ||
        [...replicatedParts, 'gateway' as const].some((part) => nodeName(part, server) === node),
    )
  const nameOf = (node: string) => serverOf(node)?.name ?? node
  const apart = views
    .filter(({ by, log, view }) => by < view.node && isApart(log, by, view.node))
    .map(({ by, view }) => [by, view.node] as const)
  // Of two that miss each other, neither is down. That also holds for a command beside one of them.
  const heard = new Set(apart.flat().map(nameOf))
  const viewOf = (log: string, node: string) => {
    const own = viewsOf.get(`${log}@${node}`)?.map(({ view }) => view) ?? []
    return own.find(({ status }) => status !== noAnswer && heard.has(nameOf(node))) ?? own[0]
  }
  return {
    reports,
    servers,
    viewOf,
    serverOf,
    nameOf,
    apart,
    logs: logsOf(sorted, viewOf),
    isLongSilent: (node) =>
      views.some(({ view }) => view.node === node && (view.silent_ms ?? 0) > longSilenceMs),
    setupOf: ({ id }) => {
      const own = ofServers.find((each) => each.id === id)
      return own === undefined ? elsewhere(list?.without_unit) : own.without_unit
    },
  }
}

/** The `--dir` of one server says nothing about another server's `--dir`. */
export function elsewhere(setup: ServerView['without_unit']): ServerView['without_unit'] {
  return setup?.config === undefined
    ? setup
    : { directory: 'ITS-DIR', config: 'ITS-DIR/config.toml' }
}

/** The name under which the daemon of a server reports. */
export const daemonName = ({ id }: Pick<Server, 'id'>): string => `daemon-${id}`

/** Whether none of its replicas answers. */
export function isDown({ logs, viewOf, reports }: Picture, server: Server): boolean {
  const known = logs.flatMap(({ log, kind }) => {
    const part = replicatedParts.find((each) => each === kind)
    return (part && viewOf(log, nodeName(part, server))) ?? []
  })
  if (known.length > 0) return known.every(({ status }) => status === noAnswer)
  // Replicas do not watch a server that has not joined their logs.
  const isReporting = reports.some((each) => each.server?.id === server.id)
  return (
    !isReporting &&
    reports.some((each) => each.server?.closed.some(({ server: id }) => id === server.id))
  )
}

function logsOf(reports: readonly AgedReport[], viewOf: Picture['viewOf']): LogHealth[] {
  const told = reports.flatMap(({ node, kind, age_ms, logs }) =>
    logs.map(({ log, ensemble, replicas }) => {
      const { status = 'VOTING' } = replicas.find((each) => each.node === node) ?? {}
      return { kind, log, ensemble, replica: { status }, isFresh: age_ms < reportFreshMs }
    }),
  )
  return [...Map.groupBy(told, ({ kind, log }) => `${kind}/${log}`).values()].flatMap((group) => {
    // Old reports only tell of a log whose replicas have all fallen silent.
    const fresh = group.filter(({ isFresh }) => isFresh)
    const status = fresh.length > 0 ? 'VOTING' : noAnswer
    const { kind, log } = group[0]!
    return latestEnsembles(fresh.length > 0 ? fresh : group).map(({ replicas, quorum }) => {
      const members = replicas.toSorted().map((node) => viewOf(log, node) ?? { node, status })
      const voting = members.filter((each) => each.status === 'VOTING').length
      return { log, kind, quorum, members, voting }
    })
  })
}
