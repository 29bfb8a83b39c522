/** `/metrics` for Prometheus, and `/metrics/snapshot` with Mesos' names. */

import type { NodeInfo } from '../../../protocol/node.ts'
import { GetMaster, GetMetrics, type MasterCall } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { parseDuration } from '../../../src/base/input/duration.ts'
import {
  exposition,
  expositionType,
  type Family,
  single,
} from '../../../src/base/metrics/prometheus.ts'
import { withTimeout } from '../../../src/base/time.ts'
import type { Health } from '../../../src/health/index.ts'
import { parsePid } from '../../../src/runtime/index.ts'
import { version } from '../../../src/version.ts'
import { authorize } from '../access/viewers.ts'
import { askNodes } from '../cluster/ask-nodes.ts'
import { readHealth, type Work } from '../cluster/health.ts'
import type { GatewayContext } from '../context.ts'
import { Query } from '../http/query.ts'
import { ignoring, text, withBody } from '../http/responses.ts'
import { documentResponse } from '../v0/responses.ts'
import { clusterFamilies, type MetricValues, metricValues } from './cluster-families.ts'
import { expiryFamilies } from './expiry-families.ts'
import { healthFamilies } from './health-families.ts'
import { queueMetrics, withMesosNames } from './mesos-names.ts'
import { nodeFamilies } from './node-families.ts'
import { workloadFamilies } from './workload-families.ts'

/** The gateway's own series are available even if no master answers. */
const scrapeTimeoutMs = 2000

export async function handlePrometheus(context: GatewayContext): Promise<Response> {
  const { clock } = context.cluster
  const [values, known, health, expiries = []] = await Promise.all([
    withTimeout(readValues(context).catch(ignoring()), clock, scrapeTimeoutMs),
    withTimeout(readNodes(context).catch(ignoring()), clock, scrapeTimeoutMs),
    readHealth(context, undefined, { with_metrics: true }),
    withTimeout(expiryFamilies(context).catch(ignoring()), clock, scrapeTimeoutMs),
  ])
  const families: Family[] = [
    {
      name: 'meseta_info',
      type: 'gauge',
      help: 'Version of this gateway, and the name of its cluster.',
      samples: [{ labels: { version, cluster: context.subjects.cluster }, value: 1 }],
    },
    single(
      'gauge',
      'meseta_master_leading',
      'Whether there is a leading master.',
      values === undefined ? 0 : 1,
    ),
    single(
      'gauge',
      'meseta_scrape_complete',
      'Whether all masters answered.',
      values !== undefined && known?.nodes.length === known?.masters ? 1 : 0,
    ),
    single('gauge', 'meseta_masters', 'Configured number of masters.', known?.masters),
    ...(values === undefined ? [] : clusterFamilies(values)),
    ...nodeFamilies(known?.nodes ?? []),
    ...healthFamilies(health),
    ...workFamilies(health, clock.now()),
    ...expiries,
    ...context.cluster.traffic.families(),
  ]
  return prometheusResponse(families)
}

/** In Prometheus' text format. */
export function prometheusResponse(families: readonly Family[]): Response {
  const body = new TextEncoder().encode(exposition(families))
  return withBody(200, body, { 'content-type': expositionType })
}

export async function handleSnapshot(request: Request, context: GatewayContext) {
  const query = new Query(request)
  const timeout = parseDuration(query.text('timeout') ?? '1week')
  if (!timeout.ok) return text(400, `timeout ${timeout.error}, or as in 5secs.`)
  const all = await mesosMetrics(context, timeout.value, readValues(context).catch(ignoring()))
  return documentResponse(all, request, query, context.cluster.clock)
}

/** The answer to GET_METRICS, with the same names. Rejects with CallRefused if no master leads. */
export async function metricsDocument(
  { get_metrics = {} }: Extract<MasterCall, { type: 'GET_METRICS' }>,
  context: GatewayContext,
): Promise<Reply<typeof GetMetrics> & { type: string }> {
  // With a short time-out, the gateway's own values would pass before the master refuses.
  authorize(context, 'get_endpoints', '/metrics/snapshot')
  const { nanoseconds = Number.POSITIVE_INFINITY } = get_metrics.timeout ?? {}
  const all = await mesosMetrics(context, nanoseconds / 1e6, readValues(context))
  const metrics = Object.entries(all).map(([name, value]) => ({ name, value }))
  return { type: 'GET_METRICS', get_metrics: { metrics } }
}

/** All metrics with Mesos' names. What is not known in time is left out. */
async function mesosMetrics(
  context: GatewayContext,
  timeoutMs: number,
  pendingValues: Promise<MetricValues | undefined>,
): Promise<Record<string, number>> {
  const { leader, cluster } = context
  const { clock, traffic } = cluster
  const [values, known] = await Promise.all([
    withTimeout(pendingValues, clock, timeoutMs),
    withTimeout(readNodes(context).catch(ignoring()), clock, timeoutMs),
  ])
  const { nodes = [], masters = 0 } = known ?? {}
  const leading = leader()
  return {
    // Alerts look for 0, not for a missing value.
    'master/elected': 0,
    ...(values !== undefined && withMesosNames(values)),
    ...queueMetrics(nodes, masters, leading && parsePid(leading.pid).node),
    'master/event_queue_http_requests': cluster.underWay,
    'master/operator_event_stream_subscribers': traffic.streams('operator'),
  }
}

async function readValues({ reads }: GatewayContext): Promise<MetricValues> {
  return metricValues(await reads.read(GetMetrics))
}

interface Nodes {
  /** The masters that answered. */
  readonly nodes: readonly NodeInfo[]
  readonly masters: number
}

async function readNodes(context: GatewayContext): Promise<Nodes> {
  const { masters = [] } = (await context.reads.read(GetMaster)).get_master
  const infos = await askNodes(masters, {}, context)
  return { nodes: infos.filter((node) => node !== undefined), masters: masters.length }
}

/** Empty if the cluster runs without a scheduler of services and jobs, or the login may not ask it. */
function workFamilies(
  { scheduler, problems, services = [], jobs = [] }: Health & Work,
  nowMs: number,
): Family[] {
  const isMissed = problems.some(({ code }) => code === 'scheduler-silent')
  if (!isMissed && (scheduler === 'none' || scheduler === 'denied')) return []
  const help = 'Whether the scheduler of services and jobs answers.'
  const isUp = scheduler === 'up'
  const up = single('gauge', 'meseta_scheduler_up', help, Number(isUp && !isMissed))
  return isUp ? [up, ...workloadFamilies(services, jobs, nowMs)] : [up]
}
