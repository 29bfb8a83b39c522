/** When logins and certificates end. */
import { certificateEnds } from '../../../src/adapters/nats/expiries.ts'
import type { Family } from '../../../src/base/metrics/prometheus.ts'
import { clusterExpiries } from '../../../src/health/node-expiries.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster/client.ts'
import type { GatewayContext } from '../context.ts'
import { readTls } from '../http/tls.ts'

/** Every node answers, so they are asked far less often than Prometheus scrapes. */
const keptMs = 5 * 60_000
/** Of each kind, only those that end first: there may be one for each of thousands of agents. */
const seriesMax = 20

interface Reading {
  readonly atMs: number
  readonly families: Promise<Family[]>
}
const readings = new WeakMap<Cluster, Reading>()

export function expiryFamilies(context: GatewayContext): Promise<Family[]> {
  const { cluster } = context
  const atMs = cluster.clock.monotonic()
  const known = readings.get(cluster)
  if (known !== undefined && atMs - known.atMs < keptMs) return known.families
  const read = cluster.run<Family[]>((cx, settle) =>
    cx.job(
      () => readFamilies(context, cx.ports),
      (outcome) => {
        if (outcome.ok) readings.set(cluster, { atMs, families: Promise.resolve(outcome.value) })
        settle(outcome.ok ? outcome.value : [])
      },
    ),
  )
  // The last reading stands in until this one is done, so that an alert does not flap.
  readings.set(cluster, { atMs, families: known?.families ?? read })
  read.catch(() => readings.delete(cluster))
  return known?.families ?? read
}

async function readFamilies(
  { options, subjects, hostname }: GatewayContext,
  { transport, clock, random, disk }: Ports,
): Promise<Family[]> {
  const connection = await transport.connect({ name: 'meseta gateway expiries' })
  const ofCluster = await clusterExpiries(
    connection,
    subjects.cluster,
    clock,
    random.uuid(),
  ).finally(() => connection.close())
  const served = certificateEnds((await readTls(options, disk))?.cert ?? '')
  const own = { kind: 'gateway_certificate', name: hostname, endMs: Math.min(...served) }
  const counts = new Map<string, number>()
  const samples = new Map<string, Family['samples'][number]>()
  for (const { kind, name, endMs } of served.length === 0 ? ofCluster : [own, ...ofCluster]) {
    const count = counts.get(kind) ?? 0
    if (count === seriesMax) continue
    counts.set(kind, count + 1)
    samples.set(`${kind} ${name}`, { labels: { kind, name }, value: endMs / 1000 })
  }
  return [
    {
      name: 'meseta_expiry_timestamp_seconds',
      type: 'gauge',
      help: 'End of a login or certificate of a node or broker, since the Unix epoch.',
      samples: [...samples.values()],
    },
  ]
}
