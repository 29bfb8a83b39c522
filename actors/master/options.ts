/** Options of a master. The defaults match Mesos, except that offers are lent. */

import Type, { type Static } from 'typebox'
import { MesetaError } from '../../protocol/errors.ts'
import { preemptionSettings } from '../../protocol/master/preemption.ts'
import type { DomainInfo } from '../../protocol/v1/agent.ts'
import { formatFault, parseFaultDomain } from '../../src/resources/index.ts'
import { NOMINATION_TIMEOUT_MS } from '../allocator/index.ts'
import { logSettings } from '../log/index.ts'

const milliseconds = (description: string, value: number) =>
  Type.Number({ description: `${description}, in milliseconds`, default: value, minimum: 1 })

const count = (description: string, value: number) =>
  Type.Integer({ description, default: value, minimum: 1 })

export const MasterOptions = Type.Object({
  work_dir: Type.String({
    description: 'directory for data that must survive restarts',
    default: '/var/lib/meseta/master',
  }),
  log_dir: Type.String({
    description: "directory of this master's log replica; default: log in the work directory",
    default: '',
  }),
  backup_dir: Type.String({
    description:
      'directory for backups of the registry: one file a day, the last 14 are kept; default: none',
    default: '',
    placeholder: 'DIR',
    path: true,
  }),
  ...logSettings,
  lease_ms: milliseconds(
    'how long a leader may act without hearing from a quorum of replicas; after that another one is elected',
    2000,
  ),
  hostname: Type.String({
    description: 'host name shown to frameworks; default: the name of this host',
    default: '',
  }),
  allocator: Type.String({
    description:
      'order in which roles and frameworks get offers: drf, priority, random, or the path of a policy module',
    default: 'drf',
  }),
  allocation_interval_ms: milliseconds('time between allocation cycles', 1000),
  min_allocatable_resources: Type.String({
    description: 'smallest amount worth offering, with ";" for and, "|" for or',
    default: 'cpus:0.01|mem:32',
  }),
  filter_gpu_resources: Type.Boolean({
    description: 'offer agents with gpus only to frameworks with the capability GPU_RESOURCES',
    default: true,
  }),
  fair_sharing_excluded_resource_names: Type.Array(Type.String(), {
    description: 'resources to leave out when computing fair shares',
    default: [],
  }),
  fault_domain: Type.String({
    description:
      'REGION/ZONE of this master; agents in other regions are offered only to frameworks with REGION_AWARE',
    default: '',
    placeholder: 'REGION/ZONE',
  }),
  whitelist: Type.String({
    description:
      'file that lists the hosts whose agents are offered, one per line, read every 5 seconds; default: all hosts',
    default: '',
    placeholder: 'FILE',
    path: true,
  }),
  allocator_agent_recovery_factor: Type.Number({
    description:
      'after a failover with quotas, no offers are made until this fraction of the agents has re-registered',
    default: 0.8,
    minimum: 0,
    maximum: 1,
  }),
  allocator_recovery_timeout_ms: milliseconds('maximum time to wait for these agents', 600_000),
  weights: Type.Array(Type.String(), { description: 'ROLE=WEIGHT, ...', default: [] }),
  nomination_timeout_ms: Type.Optional(
    Type.Number({
      description:
        'longest time for which room is kept for a task that smaller ones overtake, in milliseconds; 0: keep no room',
      default: NOMINATION_TIMEOUT_MS,
      minimum: 0,
    }),
  ),
  ...preemptionSettings,
  agent_ping_timeout_ms: milliseconds('time an agent has to answer a ping', 15_000),
  max_agent_ping_timeouts: count('unanswered pings before an agent is marked unreachable', 5),
  agent_reregister_timeout_ms: milliseconds(
    'time that a disconnected agent, or any agent after a failover, has to re-register',
    600_000,
  ),
  agent_removal_rate_limit: Type.String({
    description:
      'highest rate at which agents are marked unreachable, as in 10/1mins; default: no limit',
    default: '',
    placeholder: 'COUNT/TIME',
  }),
  recovery_agent_removal_limit: Type.String({
    description:
      'a new leader steps down if more than this share of the agents does not re-register in time',
    default: '100%',
    placeholder: 'PERCENT',
  }),
  registry_gc_interval_ms: milliseconds(
    'time between cleanups of old agents in the registry',
    900_000,
  ),
  registry_max_agent_age_ms: milliseconds(
    'how long unreachable and gone agents stay in the registry',
    14 * 24 * 3600 * 1000,
  ),
  registry_max_agent_count: count(
    'maximum number of unreachable agents, and of gone agents, in the registry',
    102_400,
  ),
  offer_timeout_ms: Type.Number({
    description: 'time after which offers are rescinded, in milliseconds; 0: never',
    default: 0,
    minimum: 0,
  }),
  exclusive_offers: Type.Optional(
    Type.Boolean({
      description:
        'allocate as Mesos does: an offer blocks its resources until it is answered, idle frameworks keep their place, and freed resources wait for the next cycle',
      default: false,
    }),
  ),
  rate_limits: Type.String({
    description:
      "calls per second allowed for frameworks, by principal: Mesos' JSON document, or the path of a file with it; default: no limits",
    default: '',
    placeholder: 'JSON|FILE',
    path: 'or-json',
  }),
  authenticate: Type.Boolean({
    description:
      'the broker identifies callers, as configured by "meseta security"; frameworks may then use only their own roles, and not run tasks as root, unless --acls allows it',
    default: false,
  }),
  acls: Type.String({
    description:
      "access rules: Mesos' ACL document as JSON, or the path of a file with it; default: no rules",
    default: '',
    placeholder: 'JSON|FILE',
    path: 'or-json',
  }),
  member_logins: Type.Optional(
    Type.Array(Type.String(), {
      description:
        'NAME, ...: logins of the role member that are so old that brokers do not tell them from operators',
    }),
  ),
  heartbeat_interval_ms: milliseconds('time between heartbeats to a framework', 15_000),
  max_completed_frameworks: count('completed frameworks kept in memory', 50),
  max_completed_tasks_per_framework: count(
    'completed tasks kept in memory for each framework',
    1000,
  ),
  max_unreachable_tasks_per_framework: count(
    'tasks on unreachable agents kept for each framework',
    1000,
  ),
  max_queued_calls_per_framework: count('calls that can wait for each framework', 100_000),
})
export type MasterOptions = Static<typeof MasterOptions>

/**
 * The fault domain of the master.
 * @throws MesetaError USAGE if it cannot be read
 */
export function domainOf({ fault_domain }: MasterOptions): DomainInfo | undefined {
  if (fault_domain === '') return undefined
  const parsed = parseFaultDomain(fault_domain)
  if (!parsed.ok)
    throw new MesetaError('USAGE', { problem: `fault_domain: ${formatFault(parsed.error)}` })
  return parsed.value
}
