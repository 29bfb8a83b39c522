/**
 * The leading master's metrics in Prometheus' conventions: base units, and labels instead of names.
 */

import type { GetMetrics } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { byLabel, type Family, type Sample, single } from '../../../src/base/metrics/prometheus.ts'
import { entryOf } from '../entry-of.ts'

/** Values by their names in GET_METRICS. */
export type MetricValues = ReadonlyMap<string, number>

export function metricValues({ get_metrics }: Reply<typeof GetMetrics>): MetricValues {
  return new Map(get_metrics.metrics.map(({ name, value = 0 }) => [name, value]))
}

/** Maximum number of roles with their own series. The others are summed up as `other`. */
const rolesMax = 200
/** Maximum number of frameworks with their own series. Those with the highest values get one. */
const frameworksMax = 200

const liveStates = ['staging', 'starting', 'running', 'killing', 'unreachable']
const endStates = 'finished failed killed error lost dropped gone gone_by_operator'.split(' ')

export function clusterFamilies(values: MetricValues): Family[] {
  const master = (name: string) => values.get(`master/${name}`)
  const tasks = (states: readonly string[]) =>
    Object.fromEntries(states.map((state) => [state, master(`tasks_${state}`)]))
  const connected = master('slaves_connected') ?? 0
  const active = master('slaves_active') ?? 0
  return [
    single(
      'gauge',
      'meseta_master_epoch',
      'Epoch of the leading master; increases with every new leader.',
      master('epoch'),
    ),
    single(
      'gauge',
      'meseta_master_uptime_seconds',
      'Seconds since the leading master started.',
      master('uptime_secs'),
    ),
    byLabel('gauge', 'meseta_agents', 'Number of agents by state.', 'state', {
      active,
      inactive: connected - active,
      disconnected: master('slaves_disconnected'),
      unreachable: master('slaves_unreachable'),
      recovered: master('slaves_recovered'),
    }),
    single('counter', 'meseta_agents_added_total', 'Registrations.', master('agents_added')),
    single('counter', 'meseta_agents_removed_total', 'Removals.', master('agents_removed')),
    byLabel('gauge', 'meseta_frameworks', 'Number of frameworks by state.', 'state', {
      active: master('frameworks_active'),
      disconnected: master('frameworks_disconnected'),
    }),
    byLabel(
      'gauge',
      'meseta_tasks',
      'Number of active tasks by state.',
      'state',
      tasks(liveStates),
    ),
    byLabel(
      'counter',
      'meseta_tasks_ended_total',
      'Ended tasks by final state.',
      'state',
      tasks(endStates),
    ),
    endReasons(values),
    ...resourceFamilies(values),
    single('gauge', 'meseta_offers_out', 'Pending offers.', master('outstanding_offers')),
    single('counter', 'meseta_offers_made_total', 'Offers made.', master('offers_made')),
    byLabel('counter', 'meseta_offers_refused_total', 'Unused offers.', 'outcome', {
      declined: master('offers_declined'),
      rescinded: master('offers_rescinded'),
    }),
    ...lendingFamilies(values),
    single(
      'gauge',
      'meseta_preemptions_pending',
      'Preemptions in their grace period.',
      master('preemptions_pending'),
    ),
    byLabel('counter', 'meseta_preemptions_total', 'Ended preemptions.', 'outcome', {
      killed: master('preemptions_killed'),
      released: master('preemptions_released'),
      withdrawn: master('preemptions_withdrawn'),
    }),
    single(
      'counter',
      'meseta_tasks_preempted_total',
      'Tasks killed for a waiting role.',
      master('tasks_preempted'),
    ),
    ...callFamilies(values),
    byLabel(
      'counter',
      'meseta_status_updates_total',
      'Task statuses received from agents.',
      'outcome',
      { forwarded: master('valid_status_updates'), invalid: master('invalid_status_updates') },
    ),
    ...durationFamilies(values),
    ...roleFamilies(values),
  ]
}

function endReasons(values: MetricValues): Family {
  const samples = [...values].flatMap(([name, value]) => {
    const [, state, source, reason] =
      /^master\/task_(\w+)\/source_(\w+)\/reason_(\w+)$/.exec(name) ?? []
    if (state === undefined || source === undefined || reason === undefined) return []
    const labels = { state, source: agentWord(source), reason: agentWord(reason) }
    return [{ labels, value }]
  })
  const help = 'Ended tasks by final state and reason, as far as a reason was given.'
  return { name: 'meseta_task_end_reasons_total', type: 'counter', help, samples }
}

/** Mesos' names of metrics still call agents slaves. */
function agentWord(name: string): string {
  return name.replace('slave', 'agent')
}

function resourceFamilies(values: MetricValues): Family[] {
  const kinds = [
    ['', ['cpus', 'gpus'], 1],
    ['_bytes', ['mem', 'disk'], mebibyte],
  ] as const
  return kinds.flatMap(([unit, resources, factor]) =>
    [
      ['capacity', 'total', 'Total resources of agents.'],
      ['allocated', 'used', 'Resources used by tasks and executors.'],
    ].map(([name, measured, help = '']): Family => {
      const samples = resources.flatMap((resource) =>
        [false, true].flatMap((revocable) => {
          const kind = revocable ? 'revocable_' : ''
          const value = values.get(`master/${resource}_${kind}${measured}`)
          const labels = { resource, revocable: String(revocable) }
          return value === undefined ? [] : [{ labels, value: value * factor }]
        }),
      )
      return { name: `meseta_resources_${name}${unit}`, type: 'gauge', help, samples }
    }),
  )
}

function lendingFamilies(values: MetricValues): Family[] {
  const total = (name: string, help: string) =>
    single('counter', `meseta_${name}_total`, help, values.get(`master/${name}`))
  const losses = [...values].flatMap(([name, value]) => {
    const [, id] = /^master\/frameworks\/(.+)\/offers_taken$/.exec(name) ?? []
    return id === undefined ? [] : [[id, value] as const]
  })
  losses.sort(([, left], [, right]) => right - left)
  return [
    total('offers_lent', 'Offers of slow frameworks whose resources others were allowed to use.'),
    total('offers_taken', 'Lent offers that were rescinded because others used their resources.'),
    total('accepts_conflicted', 'Accepts of lent offers whose tasks no longer fitted.'),
    byLabel(
      'counter',
      'meseta_framework_offers_taken_total',
      'Lent offers that a framework has lost to others.',
      'framework',
      Object.fromEntries(losses.slice(0, frameworksMax)),
    ),
  ]
}

function callFamilies(values: MetricValues): Family[] {
  const byType = (name: string, help: string, prefix: string) => {
    const below = [...values].filter(([each]) => each.startsWith(prefix))
    const counts = below.map(([each, value]) => [each.slice(prefix.length), value])
    return byLabel('counter', name, help, 'type', Object.fromEntries(counts))
  }
  return [
    byType('meseta_scheduler_calls_total', 'Calls from schedulers.', 'master/calls/'),
    byLabel(
      'counter',
      'meseta_scheduler_calls_refused_total',
      'Calls that had no effect.',
      'outcome',
      {
        refused: values.get('master/calls_refused'),
        dropped: values.get('master/dropped_messages'),
      },
    ),
    byType('meseta_scheduler_events_total', 'Events sent to schedulers.', 'master/events_sent/'),
    byType('meseta_operator_calls_total', 'Calls from operators.', 'master/operator_calls/'),
  ]
}

function durationFamilies(values: MetricValues): Family[] {
  const quantiles = { p50: '0.5', p90: '0.9', p99: '0.99' }
  return [
    ['allocation_run', 'allocator/mesos/allocation_run_ms', 'Working time of one allocation run.'],
    [
      ...['allocation_run_latency', 'allocator/mesos/allocation_run_latency_ms'],
      'Time from the request to the start of an allocation run.',
    ],
    [
      ...['registry_store', 'registrar/state_store_ms'],
      'Time until a change of the registry is on the disks of a quorum of masters.',
    ],
  ].map(([measured, source, help = '']): Family => {
    const samples = Object.entries(quantiles).flatMap(([part, quantile]) => {
      const ms = values.get(`${source}/${part}`)
      return ms === undefined ? [] : [{ labels: { quantile }, value: ms / 1000 }]
    })
    const sumMs = values.get(`${source}/sum`)
    const count = values.get(`${source}/count`)
    return {
      name: `meseta_${measured}_seconds`,
      type: 'summary',
      help,
      samples: [
        ...samples,
        ...(sumMs === undefined ? [] : [{ suffix: '_sum', value: sumMs / 1000 }]),
        ...(count === undefined ? [] : [{ suffix: '_count', value: count }]),
      ],
    }
  })
}

function roleFamilies(values: MetricValues): Family[] {
  const shares: Array<[string, number]> = []
  const quotas = new Map<string, Sample[]>()
  for (const [name, value] of values) {
    const [, shareRole] = /^allocator\/mesos\/roles\/(.*)\/shares\/dominant$/.exec(name) ?? []
    if (shareRole !== undefined) shares.push([shareRole, value])
    const [, role, resource, kind] =
      /^allocator\/mesos\/quota\/roles\/(.*)\/resources\/([^/]+)\/(\w+)$/.exec(name) ?? []
    if (role === undefined || resource === undefined || kind === undefined) continue
    const samples = entryOf(quotas, kind, () => [])
    if (samples.length < rolesMax * 4) samples.push({ labels: { role, resource }, value })
  }
  shares.sort(([, left], [, right]) => right - left)
  const listed = shares.slice(0, rolesMax)
  const others = shares.slice(rolesMax)
  if (others.length > 0) {
    listed.push(['other', others.reduce((sum, [, share]) => sum + share, 0)])
  }
  const helps = {
    guarantee: 'Guaranteed resources of a role, in the units of offers.',
    limit: 'Resource limits of a role, in the units of offers.',
    consumed: 'Resources charged to the quota of a role, in the units of offers.',
  }
  return [
    byLabel(
      'gauge',
      'meseta_role_share_ratio',
      'Dominant share of a role: its largest share of any resource in the cluster.',
      'role',
      Object.fromEntries(listed),
    ),
    ...Object.entries(helps).map(
      ([kind, help]): Family => ({
        name: `meseta_quota_${kind}`,
        type: 'gauge',
        help,
        samples: quotas.get(kind) ?? [],
      }),
    ),
  ]
}
