/** The SDK's defaults, with which tasks outlive restarts. On the wire, an absent field means what it does in Mesos. */
import { frameworkVariables } from '../../protocol/access/task-logins.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import type { SchedulerOptions } from './callbacks.ts'

type Given = SchedulerOptions['framework']

const FAILOVER_SECONDS = 60
/** The scheduler replaces a service 90 s after its host fails, and up to 5 minutes after a crash. */
const SERVICE_FAILOVER_SECONDS = 600

export function namesPartitionAware({ capabilities = [] }: Given): boolean {
  return capabilities.some(({ type }) => type === 'PARTITION_AWARE')
}

/** What the master gets. The SDK needs the exact states of tasks, even if its author does not. */
export function withDefaults(
  given: Given,
  env: Readonly<Record<string, string | undefined>>,
): FrameworkInfo {
  // Without this one, an agent that has GPUs offers nothing at all.
  const { capabilities = [{ type: 'GPU_RESOURCES' }] } = given
  const failover = env.MESETA_SERVICE ? SERVICE_FAILOVER_SECONDS : FAILOVER_SECONDS
  return {
    ...given,
    user: given.user ?? (env[frameworkVariables.user] || 'nobody'),
    failover_timeout: given.failover_timeout ?? failover,
    checkpoint: given.checkpoint ?? true,
    capabilities: namesPartitionAware(given)
      ? capabilities
      : [...capabilities, { type: 'PARTITION_AWARE' }],
  }
}
