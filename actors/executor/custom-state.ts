/** The state of a custom executor's actor. */

import type { ExecutorEnded } from '../../protocol/agent/container.ts'
import type { Format } from '../../protocol/encoding/codec.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { AgentInfo } from '../../protocol/v1/agent.ts'
import type { ExecutorInfo } from '../../protocol/v1/command.ts'
import type { Volume } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { type Container, type ContainerTermination, newContainer } from '../containers/index.ts'
import type { ExecutorArgs } from './environment.ts'

export interface CustomArgs extends ExecutorArgs {
  readonly executor: ExecutorInfo
  /** Tasks that it has or is about to get, so that its container starts with enough resources. */
  readonly tasks?: readonly TaskInfo[]
  readonly agent: AgentInfo
  /** Address of the broker for programs, passed on as MESETA_NATS_URL. */
  readonly natsUrl: string
  readonly registrationTimeoutMs: number
  /** For an executor that outlived a restart of the agent. */
  readonly reregistrationTimeoutMs: number
  readonly heartbeatMs: number
  readonly recovered: boolean
}

export type Cause = NonNullable<Payload<typeof ExecutorEnded>['cause']>

export interface CustomState {
  readonly args: CustomArgs
  readonly container: Container
  /** Its login, if its agent created one. */
  login: Volume | undefined
  /** Its unfinished tasks. */
  readonly tasks: Map<string, TaskInfo>
  /** Whether its container is about to get the limits for these tasks. */
  isResizing: boolean
  /** Format of its last call, which answers and events use too. */
  format: Format
  /** Number of LAUNCH and LAUNCH_GROUP events that this actor has published. */
  launches: number
  subscribed: boolean
  /** False after the broker reported that nobody listens to its events. */
  listening: boolean
  /** Monotonic time at which it is killed; infinite until it is told to shut down. */
  forceMs: number
  /** Why the agent destroys it, if it does. */
  cause: Cause | undefined
  exit: ContainerTermination | undefined
}

export function newCustomState(args: CustomArgs): CustomState {
  return {
    args,
    login: undefined,
    tasks: new Map(args.tasks?.map((task) => [task.task_id.value, task])),
    container: newContainer(args.run, args.context.support),
    isResizing: false,
    format: 'msgpack',
    launches: 0,
    subscribed: false,
    listening: false,
    forceMs: Number.POSITIVE_INFINITY,
    cause: undefined,
    exit: undefined,
  }
}

export function addressOf({ args }: CustomState) {
  return {
    agent: args.context.agent_id,
    framework: args.context.framework.id?.value ?? '',
    executor: args.context.executor_id,
    container: args.container_id,
  }
}
