/**
 * Mesos' calls about containers. Some are streams, which the gateway builds from sessions of the
 * agent (protocol/agent/sessions.ts). Others may take long, and the gateway repeats them until they are
 * answered.
 */
import Type from 'typebox'
import { containerCalls } from '../../../protocol/operator/containers.ts'
import { type AnyOf, member, validator } from '../../../protocol/schemas/family.ts'
import { Bytes } from '../../../protocol/schemas/schema.ts'
import { CommandInfo } from '../../../protocol/v1/command.ts'
import { ContainerInfo, TtyInfo } from '../../../protocol/v1/container.ts'
import { ContainerId } from '../../../protocol/v1/ids.ts'

const container = Type.Object({ container_id: ContainerId })

const processIo = Type.Object({
  type: Type.Enum(['DATA', 'CONTROL']),
  data: Type.Optional(
    Type.Object({
      type: Type.Optional(Type.Enum(['STDIN', 'STDOUT', 'STDERR'])),
      data: Type.Optional(Bytes),
    }),
  ),
  control: Type.Optional(
    Type.Object({
      type: Type.Optional(Type.Enum(['TTY_INFO', 'HEARTBEAT'])),
      tty_info: Type.Optional(TtyInfo),
    }),
  ),
})

const calls = [
  member(
    'LAUNCH_NESTED_CONTAINER_SESSION',
    'Runs a command beside a task, while its client reads.',
    {
      launch_nested_container_session: Type.Object({
        container_id: ContainerId,
        command: CommandInfo,
        container: Type.Optional(ContainerInfo),
      }),
    },
  ),
  member('ATTACH_CONTAINER_OUTPUT', 'What a task writes from now on.', {
    attach_container_output: container,
  }),
  ...containerCalls,
] as const

export type ContainerCall = AnyOf<typeof calls>

export const containerCallNames: ReadonlySet<unknown> = new Set(calls.map(({ name }) => name))

export const validateContainerCall = validator(calls, { noun: 'call' })

/** One record of a request with input. */
const attachInput = [
  member('ATTACH_CONTAINER_INPUT', 'Input for a command: first its container, then the data.', {
    attach_container_input: Type.Object({
      type: Type.Enum(['CONTAINER_ID', 'PROCESS_IO']),
      container_id: Type.Optional(ContainerId),
      process_io: Type.Optional(processIo),
    }),
  }),
] as const

export type InputRecord = AnyOf<typeof attachInput>['attach_container_input']

export const validateInput = validator(attachInput, { noun: 'record' })
