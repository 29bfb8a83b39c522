/**
 * Containers that operators start on an agent. Standalone containers belong to no framework. Others
 * are nested in the container of a task or an executor, or in another operator's container. These
 * are Mesos' calls, including their older names for nested containers. A request cannot wait for
 * ever, so each WAIT_CONTAINER has a time limit and may be repeated.
 */
import Type, { type Static } from 'typebox'
import { accepted, answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { Int32, mapOf, named } from '../schemas/schema.ts'
import { CommandInfo } from '../v1/command.ts'
import { ContainerInfo } from '../v1/container.ts'
import { ContainerId } from '../v1/ids.ts'
import { Resource, ValueScalar } from '../v1/resources.ts'
import { TaskState, TaskStatusReason } from '../v1/status.ts'

/** Maximum time that one WAIT_CONTAINER waits, ms. */
export const waitContainerMsMax = 30_000

const id = { container_id: ContainerId }

const launch = {
  ...id,
  command: Type.Optional(CommandInfo),
  container: Type.Optional(ContainerInfo),
}

const launched = Type.Object({
  /** A container with this id exists already. The call did not change it. */
  already_launched: Type.Optional(Type.Boolean()),
  /**
   * Its files or its image are still being fetched. Repeat the call to learn whether it has
   * started.
   */
  starting: Type.Optional(Type.Boolean()),
})
/** The result of a launch. */
export interface ContainerLaunched extends Static<typeof launched> {}
export const ContainerLaunched = named<ContainerLaunched>('Container.Launched', launched)

const ended = Type.Object({
  /** The wait status of wait(2): the exit code times 256. Absent if unknown. */
  exit_status: Type.Optional(Int32),
  state: Type.Optional(TaskState),
  reason: Type.Optional(TaskStatusReason),
  limitation: Type.Optional(Type.Object({ resources: Type.Optional(Type.Array(Resource)) })),
  message: Type.Optional(Type.String()),
  /** Meseta only: it has not ended yet. */
  running: Type.Optional(Type.Boolean()),
})
/** How a container ended. */
export interface ContainerEnded extends Static<typeof ended> {}
export const ContainerEnded = named<ContainerEnded>('Container.Ended', ended)

const wait = {
  ...id,
  /** Maximum time to wait; default 0. */
  wait_ms: Type.Optional(Type.Integer({ minimum: 0, maximum: waitContainerMsMax })),
}
const kill = { ...id, signal: Type.Optional(Int32) }

export const LaunchContainer = member(
  'LAUNCH_CONTAINER',
  'Starts a standalone container or, with a `parent`, a nested one. Answered when it runs or has failed to start.',
  {
    launch_container: Type.Object({
      ...launch,
      resources: Type.Optional(Type.Array(Resource)),
      limits: Type.Optional(mapOf(ValueScalar)),
    }),
  },
  ContainerLaunched,
)

export const WaitContainer = answered(
  'WAIT_CONTAINER',
  'Waits for the end of a container and returns its exit status.',
  { wait_container: Type.Object(wait) },
  { wait_container: ContainerEnded },
)

export const KillContainer = member(
  'KILL_CONTAINER',
  'Sends a signal, by default SIGKILL, to the first process of a container.',
  { kill_container: Type.Object(kill) },
  accepted,
)

export const RemoveContainer = member(
  'REMOVE_CONTAINER',
  'Removes an ended container and its sandbox.',
  { remove_container: Type.Object(id) },
  accepted,
)

export const LaunchNestedContainer = member(
  'LAUNCH_NESTED_CONTAINER',
  'Like LAUNCH_CONTAINER, for a nested container.',
  { launch_nested_container: Type.Object(launch) },
  ContainerLaunched,
)

export const WaitNestedContainer = answered(
  'WAIT_NESTED_CONTAINER',
  'As WAIT_CONTAINER.',
  { wait_nested_container: Type.Object(wait) },
  { wait_nested_container: ContainerEnded },
)

export const KillNestedContainer = member(
  'KILL_NESTED_CONTAINER',
  'As KILL_CONTAINER.',
  { kill_nested_container: Type.Object(kill) },
  accepted,
)

export const RemoveNestedContainer = member(
  'REMOVE_NESTED_CONTAINER',
  'As REMOVE_CONTAINER.',
  { remove_nested_container: Type.Object(id) },
  accepted,
)

export const containerCalls = [
  LaunchContainer,
  WaitContainer,
  KillContainer,
  RemoveContainer,
  LaunchNestedContainer,
  WaitNestedContainer,
  KillNestedContainer,
  RemoveNestedContainer,
] as const
