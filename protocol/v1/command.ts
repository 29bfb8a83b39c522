/** Commands, checks and executors. */
import Type, { type Static } from 'typebox'
import { Bytes, named, Uint32 } from '../schemas/schema.ts'
import { ContainerInfo, DiscoveryInfo, NetworkProtocol } from './container.ts'
import { DurationInfo, ExecutorId, FrameworkId } from './ids.ts'
import { Labels, Resource, Secret } from './resources.ts'

const environmentVariable = Type.Object({
  name: Type.String(),
  type: Type.Optional(Type.Enum(['UNKNOWN', 'VALUE', 'SECRET'], { default: 'VALUE' })),
  value: Type.Optional(Type.String()),
  secret: Type.Optional(Secret),
})
export interface EnvironmentVariable extends Static<typeof environmentVariable> {}
export const EnvironmentVariable = named<EnvironmentVariable>(
  'Environment.Variable',
  environmentVariable,
)

const environment = Type.Object({ variables: Type.Optional(Type.Array(EnvironmentVariable)) })
export interface Environment extends Static<typeof environment> {}
export const Environment = named<Environment>('Environment', environment)

const commandUri = Type.Object({
  value: Type.String(),
  executable: Type.Optional(Type.Boolean()),
  extract: Type.Optional(Type.Boolean({ default: true })),
  cache: Type.Optional(Type.Boolean()),
  /** Meseta only: uses the cache while the server says that the file has not changed. */
  revalidate: Type.Optional(Type.Boolean()),
  output_file: Type.Optional(Type.String()),
})
/** A file to fetch into the sandbox before the command starts. */
export interface CommandUri extends Static<typeof commandUri> {}
export const CommandUri = named<CommandUri>('CommandInfo.URI', commandUri)

const commandInfo = Type.Object({
  uris: Type.Optional(Type.Array(CommandUri)),
  environment: Type.Optional(Environment),
  /** True: `value` goes to `/bin/sh -c`. False: `value` is the program and `arguments` its argv. */
  shell: Type.Optional(Type.Boolean({ default: true })),
  value: Type.Optional(Type.String()),
  arguments: Type.Optional(Type.Array(Type.String())),
  user: Type.Optional(Type.String()),
})
export interface CommandInfo extends Static<typeof commandInfo> {}
export const CommandInfo = named<CommandInfo>('CommandInfo', commandInfo)

export const CheckType = Type.Enum(['UNKNOWN', 'COMMAND', 'HTTP', 'TCP'])
export type CheckType = Static<typeof CheckType>

const checkInfo = Type.Object({
  type: Type.Optional(CheckType),
  command: Type.Optional(Type.Object({ command: CommandInfo })),
  http: Type.Optional(Type.Object({ port: Uint32, path: Type.Optional(Type.String()) })),
  tcp: Type.Optional(Type.Object({ port: Uint32 })),
  delay_seconds: Type.Optional(Type.Number({ default: 15 })),
  interval_seconds: Type.Optional(Type.Number({ default: 10 })),
  timeout_seconds: Type.Optional(Type.Number({ default: 20 })),
})
export interface CheckInfo extends Static<typeof checkInfo> {}
export const CheckInfo = named<CheckInfo>('CheckInfo', checkInfo)

const healthCheck = Type.Object({
  delay_seconds: Type.Optional(Type.Number({ default: 15 })),
  interval_seconds: Type.Optional(Type.Number({ default: 10 })),
  timeout_seconds: Type.Optional(Type.Number({ default: 20 })),
  consecutive_failures: Type.Optional(
    Type.Integer({ minimum: 0, maximum: 2 ** 32 - 1, default: 3 }),
  ),
  grace_period_seconds: Type.Optional(Type.Number({ default: 10 })),
  /** Not in Mesos. The interval until the first success, while the grace period lasts. */
  start_interval_seconds: Type.Optional(Type.Number({ minimum: 0 })),
  /** Not in Mesos. While its sandbox has no file `.ready`, the task is unhealthy, but is not killed for that. */
  needs_ready_file: Type.Optional(Type.Boolean()),
  type: Type.Optional(CheckType),
  command: Type.Optional(CommandInfo),
  http: Type.Optional(
    Type.Object({
      protocol: Type.Optional(NetworkProtocol),
      scheme: Type.Optional(Type.String()),
      port: Uint32,
      path: Type.Optional(Type.String()),
      statuses: Type.Optional(Type.Array(Uint32)),
    }),
  ),
  tcp: Type.Optional(Type.Object({ protocol: Type.Optional(NetworkProtocol), port: Uint32 })),
})
export interface HealthCheck extends Static<typeof healthCheck> {}
export const HealthCheck = named<HealthCheck>('HealthCheck', healthCheck)

const killPolicy = Type.Object({
  grace_period: Type.Optional(DurationInfo),
  /**
   * How long a running task goes on when its agent drains, so that its framework can replace it
   * first. The framework gets a TASK_RUNNING with REASON_AGENT_DRAINING, and kills the task when it
   * is replaced.
   */
  drain_delay: Type.Optional(DurationInfo),
  /** When its agent drains, the task goes on until those without this field have ended. */
  drain_last: Type.Optional(Type.Boolean()),
})
/** How a task is killed: SIGTERM, then SIGKILL after the grace period. */
export interface KillPolicy extends Static<typeof killPolicy> {}
export const KillPolicy = named<KillPolicy>('KillPolicy', killPolicy)

const executorInfo = Type.Object({
  type: Type.Optional(Type.Enum(['UNKNOWN', 'DEFAULT', 'CUSTOM'])),
  executor_id: ExecutorId,
  framework_id: Type.Optional(FrameworkId),
  command: Type.Optional(CommandInfo),
  container: Type.Optional(ContainerInfo),
  resources: Type.Optional(Type.Array(Resource)),
  name: Type.Optional(Type.String()),
  /** Deprecated. */
  source: Type.Optional(Type.String()),
  data: Type.Optional(Bytes),
  discovery: Type.Optional(DiscoveryInfo),
  shutdown_grace_period: Type.Optional(DurationInfo),
  labels: Type.Optional(Labels),
  /** Meseta only, in LAUNCH: if an executor with this id runs on the agent, the task goes to it. */
  reuse: Type.Optional(Type.Boolean()),
})
export interface ExecutorInfo extends Static<typeof executorInfo> {}
export const ExecutorInfo = named<ExecutorInfo>('ExecutorInfo', executorInfo)
