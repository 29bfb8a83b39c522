/** Metrics of what containers share on the disk, under Mesos' names: downloads and disk quotas. */
import type { Disk } from '../../../src/runtime/index.ts'
import type { HostSupport } from '../../containers/index.ts'

export async function storageMetrics(
  { fetcher, disk: { quotas } }: HostSupport,
  disk: Disk,
): Promise<Record<string, number>> {
  const listed = (directory: string) => disk.list(directory).catch(() => [])
  const cached = await listed(fetcher.directory)
  const stats = await Promise.all(
    cached.map((name) => disk.stat(`${fetcher.directory}/${name}`).catch(() => undefined)),
  )
  const projects = quotas === undefined ? 0 : quotas.last - quotas.first + 1
  const taken = quotas === undefined ? [] : await listed(quotas.claims)
  return {
    'containerizer/fetcher/cache_size_total_bytes': fetcher.cacheBytes,
    'containerizer/fetcher/cache_size_used_bytes': stats.reduce(
      (sum, found) => sum + (found?.size ?? 0),
      0,
    ),
    'containerizer/mesos/disk/project_ids_total': projects,
    'containerizer/mesos/disk/project_ids_free': projects - taken.length,
  }
}
