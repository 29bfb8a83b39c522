/** `/metrics` for Prometheus, and `/metrics/snapshot` with Mesos' names. */

import type { Reply } from '../../../protocol/message.ts'
import type { NodeInfo } from '../../../protocol/node.ts'
import { GetMaster, GetMetrics, type MasterCall } from '../../../protocol/operator.ts'
import { GetJobs, GetServices } from '../../../protocol/work.ts'
import { exposition, expositionType, type Family, single } from '../../../src/exposition.ts'
import { parseDuration } from '../../../src/input/duration.ts'
import { parsePid } from '../../../src/runtime/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { version } from '../../../src/version.ts'
import type { Services } from '../context.ts'
import { Query } from '../http/query.ts'
import { CallRefused, text, withBody } from '../http/responses.ts'
import { askScheduler } from '../ui/work-calls.ts'
import { documentAnswer } from '../v0/answers.ts'
import { clusterFamilies, type Values } from './cluster-families.ts'
import { queueMetrics, withMesosNames } from './mesos-names.ts'
import { nodeFamilies } from './node-families.ts'
import { workFamilies } from './work-families.ts'

/** The gateway's own series are available even if no master answers. */
const patienceMs = 2000
/** One master that is down must not hide the series of the others. */
const nodePatienceMs = 1000

export async function prometheusPage(services: Services): Promise<Response> {
  const { clock } = services.cluster
  const [values, known, work] = await Promise.all([
    inTime(readValues(services).catch(refused), patienceMs, clock),
    inTime(readNodes(services).catch(refused), patienceMs, clock),
    inTime(readWork(services).catch(refused), patienceMs, clock),
  ])
  const families: Family[] = [
    {
      name: 'meseta_info',
      type: 'gauge',
      help: 'Version of this gateway, and the name of its cluster.',
      samples: [{ labels: { version, cluster: services.subjects.cluster }, value: 1 }],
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
    ...(work ?? []),
    ...services.cluster.traffic.families(),
  ]
  return exposed(families)
}

/** In Prometheus' text format. */
export function exposed(families: readonly Family[]): Response {
  const body = new TextEncoder().encode(exposition(families))
  return withBody(200, body, { 'content-type': expositionType })
}

export async function snapshotPage(request: Request, services: Services) {
  const { headers } = request
  const query = new Query(request)
  const timeout = parseDuration(query.text('timeout') ?? '1week')
  if (!timeout.ok) return text(400, `timeout ${timeout.error}, or as in 5secs.`)
  const all = await mesosMetrics(services, timeout.value, readValues(services).catch(refused))
  return documentAnswer(all, { headers, query }, services.cluster.clock)
}

/** The answer to GET_METRICS, with the same names. Rejects with CallRefused if no master leads. */
export async function metricsDocument(
  { get_metrics = {} }: Extract<MasterCall, { type: 'GET_METRICS' }>,
  services: Services,
): Promise<Reply<typeof GetMetrics> & { type: string }> {
  const { nanoseconds = Number.POSITIVE_INFINITY } = get_metrics.timeout ?? {}
  const all = await mesosMetrics(services, nanoseconds / 1e6, readValues(services))
  const metrics = Object.entries(all).map(([name, value]) => ({ name, value }))
  return { type: 'GET_METRICS', get_metrics: { metrics } }
}

/** All metrics with Mesos' names. What is not known in time is left out. */
async function mesosMetrics(
  services: Services,
  timeoutMs: number,
  asked: Promise<Values | undefined>,
): Promise<Record<string, number>> {
  const { leader, cluster } = services
  const { clock, traffic } = cluster
  const [values, known] = await Promise.all([
    inTime(asked, timeoutMs, clock),
    inTime(readNodes(services).catch(refused), timeoutMs, clock),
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

async function readValues({ reads }: Services): Promise<Values> {
  const { get_metrics } = await reads.read(GetMetrics)
  return new Map(get_metrics.metrics.map(({ name, value = 0 }) => [name, value]))
}

interface Nodes {
  /** The masters that answered. */
  readonly nodes: readonly NodeInfo[]
  readonly masters: number
}

async function readNodes({ reads, cluster, subjects }: Services): Promise<Nodes> {
  const { masters = [] } = (await reads.read(GetMaster)).get_master
  const answers = masters.map((node) =>
    inTime(
      cluster.call(subjects.nodeActors(node), {}).catch(refused),
      nodePatienceMs,
      cluster.clock,
    ),
  )
  const told = (await Promise.all(answers)) as unknown as Array<NodeInfo | undefined>
  return { nodes: told.filter((node) => node !== undefined), masters: masters.length }
}

/** Rejects with CallRefused without a scheduler of services and jobs. */
async function readWork(services: Services): Promise<Family[]> {
  const [{ get_services }, { get_jobs }] = await Promise.all([
    askScheduler(GetServices, {}, services),
    askScheduler(GetJobs, {}, services),
  ])
  return workFamilies(get_services.services, get_jobs.jobs)
}

function refused(error: unknown): undefined {
  if (!(error instanceof CallRefused)) throw error
}

/** Undefined if it takes too long. */
function inTime<T>(work: Promise<T>, ms: number, clock: Clock): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => resolve(undefined), Math.min(ms, 2 ** 31 - 1))
    work.then(resolve, reject).finally(() => clock.clearTimeout(timer))
  })
}
