/**
 * How the command of a container is started: as a recorded process, which outlives the agent.
 * So `kill -9` of the agent loses neither a task nor an exit status.
 */

import { type Streams, withStreamHolder } from '../../src/containers/exec/input.ts'
import type { RecordedOutput, SpawnOptions } from '../../src/runtime/index.ts'
import type { ContainerConfig } from './config.ts'
import type { HostSupport } from './host/support.ts'
import { sandboxPath } from './launchers/oci-config.ts'
import type { ContainerPaths } from './paths.ts'
import type { RunsAs, UserRequest } from './user.ts'

export interface Program {
  /** Program and arguments. */
  readonly argv: readonly string[]
  /** All variables except those of its user. */
  readonly env: Readonly<Record<string, string>>
  readonly userRequest: UserRequest
  readonly containerConfig: ContainerConfig
  /** Of its host, for further processes in the container. */
  readonly support?: HostSupport | undefined
  /** Set if another program holds its standard streams. */
  readonly streams?: Streams
}

export function spawnOptions(
  run: ContainerPaths,
  { argv, env, streams, containerConfig }: Program,
  user: RunsAs,
): SpawnOptions {
  const [command = '', ...args] = argv
  const hasImage = containerConfig.container?.mesos?.image !== undefined
  const home = user.isOfTeam && { HOME: hasImage ? sandboxPath : run.sandbox }
  return {
    ...holdStreams({ command, args }, streams),
    cwd: run.sandbox,
    env: { ...user.variables, ...home, ...env },
    ...recordedOutput(run),
    // The program that rotates the files needs them itself, and gives pipes to the command.
    pipesOutput: !streams?.outputBytesMax,
    detached: true,
    ...user.ids,
  }
}

export function recordedOutput({ sandbox, control }: ContainerPaths): RecordedOutput {
  return { record: control, stdoutPath: `${sandbox}/stdout`, stderrPath: `${sandbox}/stderr` }
}

/** Wraps a command with the program that holds its streams. */
export function holdStreams<Start extends Pick<SpawnOptions, 'command' | 'args'>>(
  start: Start,
  streams: Streams | undefined,
): Start {
  if (streams === undefined) return start
  const [command = '', ...args] = withStreamHolder([start.command, ...start.args], streams)
  return { ...start, command, args }
}
