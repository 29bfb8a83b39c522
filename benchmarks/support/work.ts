/** Calls to the scheduler of services and jobs. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ApplyWork, GetServices } from '../../protocol/work/index.ts'
import { type ClusterClient, connectCluster } from '../../src/cluster/connection.ts'
import { callScheduler } from '../../src/submit/client.ts'
import type { BenchCluster } from './bench-cluster.ts'

/** Resolves when a scheduler leads. */
export async function schedulerClient({ url, cluster }: BenchCluster): Promise<ClusterClient> {
  const options = { nats_url: url, nats_credentials: '', cluster, request_timeout_ms: 60_000 }
  const client = await connectCluster(options)
  for (;;) {
    try {
      await callScheduler(client, GetServices, {})
      return client
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'NO_SCHEDULER') throw error
      await sleep(20)
    }
  }
}

export async function applyWork(
  client: ClusterClient,
  work: Record<string, object>,
): Promise<void> {
  await callScheduler(client, ApplyWork, { apply_work: { work } })
}

/** Resolves when this many instances run. */
export async function untilRunning(
  client: ClusterClient,
  count: number,
  pollMs = 20,
): Promise<void> {
  for (;;) {
    const { get_services } = await callScheduler(client, GetServices, {})
    const running = get_services.services.reduce((sum, service) => sum + service.running, 0)
    if (running >= count) return
    await sleep(pollMs)
  }
}
