/** Mesos' names for metrics that Meseta names differently. */
import type { NodeInfo } from '../../../protocol/node.ts'
import type { MetricValues } from './cluster-families.ts'

/** Mesos' name, and the counters that it is the sum of. */
const sums: Readonly<Record<string, readonly string[]>> = {
  'master/messages_unregister_framework': ['master/calls/teardown'],
  'master/messages_launch_tasks': ['master/calls/accept'],
  'master/messages_decline_offers': ['master/calls/decline'],
  'master/messages_revive_offers': ['master/calls/revive'],
  'master/messages_suppress_offers': ['master/calls/suppress'],
  'master/messages_kill_task': ['master/calls/kill'],
  'master/messages_reconcile_tasks': ['master/calls/reconcile'],
  'master/messages_reconcile_operations': ['master/calls/reconcile_operations'],
  'master/messages_resource_request': ['master/calls/request'],
  'master/messages_status_update_acknowledgement': ['master/calls/acknowledge'],
  'master/messages_operation_status_update_acknowledgement': [
    'master/calls/acknowledge_operation_status',
  ],
  'master/messages_framework_to_executor': ['master/calls/message'],
  'master/messages_register_slave': ['master/slave_registrations'],
  'master/messages_reregister_slave': ['master/slave_reregistrations'],
  // Older names.
  'master/slave_shutdowns_scheduled': ['master/slave_unreachable_scheduled'],
  'master/slave_shutdowns_canceled': ['master/slave_unreachable_canceled'],
  'master/slave_shutdowns_completed': ['master/slave_unreachable_completed'],
  // Meseta has no such messages.
  'master/messages_authenticate': [],
  'master/messages_deactivate_framework': [],
}

/**
 * All values, under every name that a Mesos client may request. Names that the master uses itself
 * are kept.
 */
export function withMesosNames(values: MetricValues): Record<string, number> {
  const all: Record<string, number> = {}
  for (const [name, parts] of Object.entries(sums)) {
    all[name] = parts.reduce((sum, part) => sum + (values.get(part) ?? 0), 0)
  }
  return { ...all, ...Object.fromEntries(values) }
}

/** The same for an agent. */
const ofAgent: Readonly<Record<string, string | undefined>> = {
  'gc/path_removals_pending': 'slave/gc/path_removals_pending',
  'gc/path_removals_succeeded': 'slave/gc/path_removals_succeeded',
  'gc/path_removals_failed': 'slave/gc/path_removals_failed',
  'containerizer/fetcher/task_fetches_succeeded': undefined,
  'containerizer/fetcher/task_fetches_failed': undefined,
  'containerizer/fetcher/cache_size_total_bytes': undefined,
  'containerizer/fetcher/cache_size_used_bytes': undefined,
  'containerizer/mesos/container_destroy_errors': undefined,
  'containerizer/mesos/disk/project_ids_free': undefined,
  'containerizer/mesos/disk/project_ids_total': undefined,
  'containerizer/mesos/filesystem/containers_new_rootfs': undefined,
  'containerizer/mesos/provisioner/bind/remove_rootfs_errors': undefined,
  'containerizer/mesos/provisioner/remove_container_errors': undefined,
}

/**
 * All values of an agent. Metrics that Meseta's agents do not have are 0, because monitoring
 * considers a missing name an error.
 */
export function withMesosAgentNames(values: MetricValues): Record<string, number> {
  const all: Record<string, number> = {}
  for (const [name, own = ''] of Object.entries(ofAgent)) all[name] = values.get(own) ?? 0
  return { ...all, ...Object.fromEntries(values) }
}

/**
 * Mesos' metrics of the master's queues and of the replicated log, from the nodes of all masters.
 */
export function queueMetrics(
  nodes: readonly NodeInfo[],
  masters: number,
  leader: string | undefined,
): Record<string, number> {
  const actors = nodes.find(({ node }) => node === leader)?.actors ?? []
  const waitingFor = (id: string) => actors.find((actor) => actor.id === id)?.mailbox ?? 0
  const votes = actors.some(({ id, state }) => id === 'log' && state === 'voting')
  return {
    'master/event_queue_messages': waitingFor('master'),
    'master/event_queue_dispatches':
      waitingFor('intake-frameworks') + waitingFor('intake-operators'),
    'allocator/event_queue_dispatches': waitingFor('allocator'),
    'allocator/mesos/event_queue_dispatches': waitingFor('allocator'),
    'registrar/queued_operations': waitingFor('registrar'),
    'registrar/log/recovered': votes ? 1 : 0,
    'registrar/log/ensemble_size': masters,
    // Mesos has a log for each module; here there is one for all.
    'overlay/log/recovered': votes ? 1 : 0,
    'overlay/log/ensemble_size': masters,
  }
}
