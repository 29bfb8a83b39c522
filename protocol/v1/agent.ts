/** Documents that describe agents and masters. */
import Type, { type Static } from 'typebox'
import { named, Uint32 } from '../schemas/schema.ts'
import { Address, AgentId, DurationInfo } from './ids.ts'
import { Attribute, Resource } from './resources.ts'

const place = Type.Object({ name: Type.String() })

const domainInfo = Type.Object({
  fault_domain: Type.Optional(Type.Object({ region: place, zone: place })),
})
export interface DomainInfo extends Static<typeof domainInfo> {}
export const DomainInfo = named<DomainInfo>('DomainInfo', domainInfo)

export const AgentCapabilityType = Type.Enum([
  'UNKNOWN',
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'RESERVATION_REFINEMENT',
  'RESOURCE_PROVIDER',
  'RESIZE_VOLUME',
  'AGENT_OPERATION_FEEDBACK',
  'AGENT_DRAINING',
  'TASK_RESOURCE_LIMITS',
])
export type AgentCapabilityType = Static<typeof AgentCapabilityType>

const agentCapability = Type.Object({ type: Type.Optional(AgentCapabilityType) })
export interface AgentCapability extends Static<typeof agentCapability> {}
export const AgentCapability = named<AgentCapability>('AgentInfo.Capability', agentCapability)

/** Optional features that tasks may need, by the names in `AgentInfo.features`. */
export const agentFeatures = {
  cpus: 'cpu limits',
  mem: 'memory limits',
  pids: 'process limits',
  mounts: 'read-only volumes and volumes outside the sandbox',
  images: 'images',
  registry: 'images from registries',
  network: 'separate networks',
  bridge: 'CNI networks such as bridge',
  docker: 'containers of type DOCKER',
  capabilities: 'capabilities for tasks without an image',
  names: 'names of services',
  options: 'container options such as tmpfs, read_only and sysctls',
  init: 'an init process',
  storage: 'named storage',
  after_main: 'tasks that start after the main task',
  start_interval: 'start intervals of health checks',
  ready_file: 'a health check beside a replicated state',
  time_warning: 'a signal before the time limit',
  container_names: 'all_ports, hostname, extra_hosts and dns',
  seccomp: 'the default seccomp filter, and profiles that come with a task',
  image_digests: 'digests of images, and logins for registries that come with a task',
  device_rules: 'MKNOD and read-only devices in an image',
  task_user: 'the user meseta-task',
  private_ports: 'private ports',
  network_policy: 'keeping the tasks of teams and projects apart',
} as const

/** The features that an offer lists if its agent has them. Frameworks look for them there. */
const declaredFeatures: readonly string[] = [
  'options',
  'init',
  'container_names',
  'after_main',
  'start_interval',
  'ready_file',
  'time_warning',
  'storage',
  'seccomp',
  'image_digests',
  'task_user',
  'private_ports',
  'network_policy',
] satisfies Array<keyof typeof agentFeatures>

/** What an agent says of the features that an option switches on. */
export const switchedOff = {
  docker: 'start it with --containerizers mesos,docker',
  names: 'start it with --names',
  task_user: 'start it without --no-switch-user, or write user = "root"',
}

const agentFeature = Type.Object({
  /** One of `agentFeatures`; later versions may have more. */
  name: Type.String(),
  /** Why the agent lacks the feature, and how to enable it. Absent: the agent has it. */
  missing: Type.Optional(Type.String()),
  /** It is missing only because the agent's settings do not ask for it. */
  switched_off: Type.Optional(Type.Boolean()),
})

const agentInfo = Type.Object({
  hostname: Type.String(),
  /** Where clients reach the agent over HTTP, at its hostname or `ip`. */
  port: Type.Optional(Type.Integer({ minimum: 0, maximum: 65535, default: 5051 })),
  /** Meseta only. */
  ip: Type.Optional(Type.String()),
  /** Meseta only: the address from which it reaches the cluster, if that is not `ip`. */
  source_ip: Type.Optional(Type.String()),
  resources: Type.Optional(Type.Array(Resource)),
  attributes: Type.Optional(Type.Array(Attribute)),
  id: Type.Optional(AgentId),
  domain: Type.Optional(DomainInfo),
  /** Meseta only: optional features that its tasks may need. */
  features: Type.Optional(Type.Array(agentFeature)),
})
export interface AgentInfo extends Static<typeof agentInfo> {}
export const AgentInfo = named<AgentInfo>('AgentInfo', agentInfo)

/** The names of those that an agent lacks. */
export function missingFeatures(features: AgentInfo['features'] = []): string[] {
  return features.flatMap(({ name, missing }) => (missing === undefined ? [] : name))
}

/** Why an agent does not enforce the network policy, or what to do about it. Undefined if it does. */
export function lackOfPolicy({ features = [] }: AgentInfo): string | undefined {
  const feature = features.find(({ name }) => name === 'network_policy')
  // COMPAT(0.9.0): its agents list other features, but not this one.
  return feature === undefined && features.length > 0 ? 'upgrade the agent' : feature?.missing
}

/** What an offer says about the features of its agent. */
export function featuresInOffer(features: AgentInfo['features'] = []): {
  readonly missing_features?: string[]
  readonly declared_features?: string[]
} {
  const missing_features = missingFeatures(features)
  const declared_features = features.flatMap(({ name, missing }) =>
    missing === undefined && declaredFeatures.includes(name) ? name : [],
  )
  return {
    ...(missing_features.length > 0 && { missing_features }),
    ...(declared_features.length > 0 && { declared_features }),
  }
}

export const MasterCapabilityType = Type.Enum([
  'UNKNOWN',
  'AGENT_UPDATE',
  'AGENT_DRAINING',
  'QUOTA_V2',
])
export type MasterCapabilityType = Static<typeof MasterCapabilityType>

const masterInfo = Type.Object({
  id: Type.String(),
  /** IPv4 address as a number. Deprecated by `address`, but required. */
  ip: Uint32,
  port: Uint32,
  pid: Type.Optional(Type.String()),
  hostname: Type.Optional(Type.String()),
  version: Type.Optional(Type.String()),
  address: Type.Optional(Address),
  domain: Type.Optional(DomainInfo),
  capabilities: Type.Optional(
    Type.Array(Type.Object({ type: Type.Optional(MasterCapabilityType) })),
  ),
})
export interface MasterInfo extends Static<typeof masterInfo> {}
export const MasterInfo = named<MasterInfo>('MasterInfo', masterInfo)

const drainConfig = Type.Object({
  max_grace_period: Type.Optional(DurationInfo),
  mark_gone: Type.Optional(Type.Boolean({ default: false })),
})
export interface DrainConfig extends Static<typeof drainConfig> {}
export const DrainConfig = named<DrainConfig>('DrainConfig', drainConfig)

const drainInfo = Type.Object({
  state: Type.Enum(['UNKNOWN', 'DRAINING', 'DRAINED']),
  config: DrainConfig,
})
export interface DrainInfo extends Static<typeof drainInfo> {}
export const DrainInfo = named<DrainInfo>('DrainInfo', drainInfo)

const versionInfo = Type.Object({
  version: Type.String(),
  build_date: Type.Optional(Type.String()),
  build_time: Type.Optional(Type.Number()),
  build_user: Type.Optional(Type.String()),
  git_sha: Type.Optional(Type.String()),
  git_branch: Type.Optional(Type.String()),
  git_tag: Type.Optional(Type.String()),
})
export interface VersionInfo extends Static<typeof versionInfo> {}
export const VersionInfo = named<VersionInfo>('VersionInfo', versionInfo)
