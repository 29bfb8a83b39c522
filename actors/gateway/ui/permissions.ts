/** What a login may do, so that its pages show nothing else. Masters and agents still decide. */

import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { rolesOfFramework } from '../../../src/security/acl/index.ts'
import type { PageAction } from '../../../src/ui/view-models/index.ts'
import { allows } from '../access/viewers.ts'
import type { GatewayContext } from '../context.ts'

export function seesMetrics(context: GatewayContext): boolean {
  return allows(context, 'get_endpoints', '/metrics/snapshot')
}

/** Whether it may tear a framework down, and rescind its offers. */
export function mayInterfere(context: GatewayContext, info: FrameworkInfo | undefined): boolean {
  return (
    allows(context, 'teardown_frameworks', info?.principal) &&
    rolesOfFramework(info ?? {}).every((role) => allows(context, 'use_role', role))
  )
}

const withoutObjects = [
  ...['drain_agents', 'deactivate_agents', 'reactivate_agents', 'mark_agents_gone'],
  ...['update_maintenance_schedules', 'start_maintenances', 'stop_maintenances'],
  'access_mesos_logs',
] as const

export function deniedActions(context: GatewayContext, isReadOnly: boolean): PageAction[] {
  const denied: PageAction[] = withoutObjects.filter((action) => !allows(context, action))
  if (!seesMetrics(context)) denied.push('view_metrics')
  if (!allows(context, 'use_role', '*')) denied.push('view_actors')
  if (isReadOnly) denied.push('change')
  return denied
}
