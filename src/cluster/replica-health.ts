/** Asks replicas directly. That works without a leader, but only with the login of an admin. */
import {
  type AgedReport,
  GetReport,
  healthReporterId,
  type LogView,
  noAnswer,
  reportIntervalMs,
} from '../../protocol/operator/index.ts'
import type { Ask } from '../framework/asking.ts'
import { pid } from '../runtime/index.ts'
import type { ClusterClient } from './connection.ts'
import { nodesOf } from './nodes.ts'
import { look } from './replicas.ts'

export interface Place {
  readonly node: string
  /** The node's module. */
  readonly kind: string
  readonly log: string
}

/** The replicas of all nodes that answer. */
export async function findReplicas(client: ClusterClient): Promise<Place[]> {
  return (await nodesOf(client, { matching: 'log replica' })).flatMap(
    ({ node, kind = '', actors }) =>
      actors
        .filter(({ label }) => label === 'log replica')
        .map(({ id }) => ({ node, log: id, kind })),
  )
}

/** Members that are not among the places count as silent. */
export async function lookAtReplicas(ask: Ask, places: readonly Place[]): Promise<AgedReport[]> {
  const answers = await Promise.all(
    places.map(async (place) => ({ ...place, ...(await look(ask, place.log, place.node)) })),
  )
  const heard = answers.filter(({ replica }) => replica.status !== noAnswer)
  const report = (node: string, kind: string, view: LogView): AgedReport => {
    return { node, kind, host: '', age_ms: 0, logs: [view] }
  }
  return [
    ...(await reportsOf(ask, new Set(heard.map(({ node }) => node)))),
    ...heard.map(({ node, kind, log, ensemble, replica: { status, disk_error } }) => {
      const replicas = [{ node, status, ...(disk_error && { disk_error }) }]
      return report(node, kind, { log, replicas, ...(ensemble && { ensemble }) })
    }),
    ...[...Map.groupBy(answers, ({ log }) => log)].map(([log, own]) => {
      const all = new Set(
        own.flatMap(({ node, ensemble }) => [node, ...(ensemble?.replicas ?? [])]),
      )
      const silent = [...all].filter(
        (node) => !heard.some((each) => each.log === log && each.node === node),
      )
      return report('', own[0]!.kind, {
        log,
        replicas: silent.map((node) => ({ node, status: noAnswer })),
      })
    }),
  ]
}

/** Only these tell for how long a replica has been silent. */
async function reportsOf(ask: Ask, nodes: ReadonlySet<string>): Promise<AgedReport[]> {
  const asked = [...nodes].map((node) =>
    ask(pid(healthReporterId, node), GetReport, {}, reportMs).then(
      (report) => [{ ...report, age_ms: reportIntervalMs }],
      () => [],
    ),
  )
  return (await Promise.all(asked)).flat()
}

const reportMs = 2000
