/** Frameworks in the format of Mesos' older endpoints. */
import type { FrameworkState } from '../../../protocol/v1/index.ts'
import type { Document } from '../v1/documents.ts'
import { capabilityNames, resourceSums } from './agents.ts'
import { labelList } from './tasks.ts'
import { seconds } from './times.ts'

export function frameworkSummary(framework: FrameworkState): Document {
  const { framework_info: info, active, connected, recovered } = framework
  return {
    id: info.id?.value ?? '',
    name: info.name,
    used_resources: resourceSums(framework.allocated_resources),
    offered_resources: resourceSums(framework.offered_resources),
    capabilities: capabilityNames(info.capabilities),
    hostname: info.hostname ?? '',
    webui_url: info.webui_url ?? '',
    active,
    connected,
    recovered,
  }
}

/** Everything except the lists of tasks, offers and executors. */
export function frameworkObject(framework: FrameworkState): Document {
  const { framework_info: info, registered_time, reregistered_time } = framework
  const { allocated_resources = [], offered_resources = [] } = framework
  const isMultiRole = info.capabilities?.some(({ type }) => type === 'MULTI_ROLE')
  return {
    ...frameworkSummary(framework),
    user: info.user,
    failover_timeout: info.failover_timeout ?? 0,
    checkpoint: info.checkpoint ?? false,
    registered_time: seconds(registered_time),
    unregistered_time: seconds(framework.unregistered_time),
    ...(info.principal !== undefined && { principal: info.principal }),
    resources: resourceSums([...allocated_resources, ...offered_resources]),
    ...(reregistered_time !== undefined && { reregistered_time: seconds(reregistered_time) }),
    ...(isMultiRole ? { roles: info.roles ?? [] } : { role: info.role ?? '*' }),
    ...(info.labels !== undefined && { labels: labelList(info.labels) }),
    offer_constraints: framework.offer_constraints ?? {},
  }
}
