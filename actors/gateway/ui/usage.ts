/** The current resource usage of a task, as measured by its agent. */
import type { Reply } from '../../../protocol/message.ts'
import type { GetContainers } from '../../../protocol/operator/index.ts'
import type { Usage } from '../../../src/ui/view-models.ts'
import { askAgent } from '../agent/calls.ts'
import type { GatewayContext } from '../context.ts'
import { json } from '../http/responses.ts'
import { withoutUndefined } from './rows.ts'

/** `?agent=ID&container=ID`: null if the container is gone or nothing is measured there. */
export async function usageOf(query: URLSearchParams, context: GatewayContext): Promise<Response> {
  const wanted = query.get('container')
  const call = { type: 'GET_CONTAINERS', get_containers: { show_nested: true } } as const
  const answer = await askAgent(query.get('agent') ?? '', call, context)
  const { containers = [] } = (answer as Reply<typeof GetContainers>).get_containers
  const found = containers.find(({ container_id }) => container_id.value === wanted)
  const measured = found?.resource_statistics
  if (measured === undefined) return json(null)
  const { timestamp, cpus_user_time_secs: user, cpus_system_time_secs: system } = measured
  const usage: Usage = {
    at: timestamp * 1000,
    ...withoutUndefined({
      cpuSeconds: user === undefined ? undefined : user + (system ?? 0),
      mem: measured.mem_rss_bytes === undefined ? undefined : measured.mem_rss_bytes / 2 ** 20,
    }),
  }
  return json(usage)
}
