/**
 * How the command of a container is started: as a recorded process, which outlives the agent.
 * So `kill -9` of the agent loses neither a task nor an exit status.
 */

import { holderVariables, type Streams, withStreamHolder } from '../../src/containers/exec/input.ts'
import type { RecordedOutput, SpawnOptions } from '../../src/runtime/index.ts'
import type { ContainerConfig } from './config.ts'
import type { HostSupport } from './host/support.ts'
import { sandboxPath } from './launchers/oci-mounts.ts'
import type { ContainerPaths } from './paths.ts'
import type { RunsAs, UserRequest } from './user.ts'

/** Without a locale, programs such as Java's cannot name files with other letters than ASCII. */
const locale = { LANG: 'C.UTF-8' }

export interface Program {
  /** Program and arguments. */
  readonly argv: readonly string[]
  /** All variables except its user's variables. */
  readonly env: Readonly<Record<string, string>>
  readonly userRequest: UserRequest
  /** For a further process in a container: it asks for a user other than the task's. */
  readonly hasOwnUser?: boolean
  readonly containerConfig: ContainerConfig
  /** Of its host, for further processes in the container. */
  readonly support?: HostSupport | undefined
  /** Set if another program holds its standard streams. */
  readonly streams?: Streams
  /** The agent's size for rotating its output, unless it is a job or its container has one. 0 or absent: never. */
  readonly outputBytesMax?: number
}

/** @param added the variables of its isolators */
export function spawnOptions(
  run: ContainerPaths,
  { argv, env, streams, containerConfig: { container }, outputBytesMax = 0 }: Program,
  user: RunsAs,
  added: Readonly<Record<string, string>> = {},
): SpawnOptions {
  const [command = '', ...args] = argv
  const hasImage = container?.mesos?.image !== undefined
  const isPlain = !hasImage && container?.type !== 'DOCKER'
  const home = user.isBuiltIn && { HOME: hasImage ? sandboxPath : run.sandbox }
  // The output of a job is its result.
  const ownMaxMb = container?.output_max ?? ('MESETA_JOB' in env ? 0 : undefined)
  const options = {
    command,
    args,
    cwd: run.sandbox,
    // An image may lack this locale.
    env: { ...(isPlain && locale), ...user.variables, ...home, ...env, ...added },
    ...recordedOutput(run),
    pipesOutput: true,
    // Two more files would slow down frameworks with masses of short tasks.
    ...(('MESETA_SERVICE' in env || 'MESETA_JOB' in env) && { stampsOutput: true }),
    outputBytesMax: Math.ceil(ownMaxMb === undefined ? outputBytesMax : ownMaxMb * 1e6),
    detached: true,
    ...user.ids,
  }
  return isPlain ? holdStreams(options, streams) : options
}

export function recordedOutput({ sandbox, control }: ContainerPaths): RecordedOutput {
  return { record: control, stdoutPath: `${sandbox}/stdout`, stderrPath: `${sandbox}/stderr` }
}

/** Wraps a command with the program that holds its streams. */
export function holdStreams<
  Start extends Pick<SpawnOptions, 'command' | 'args'> & Partial<SpawnOptions>,
>(start: Start, streams: Streams | undefined): Start {
  if (streams === undefined) return start
  const [command = '', ...args] = withStreamHolder([start.command, ...start.args], streams)
  return { ...start, command, args, ...(start.env && { env: holderVariables(start.env) }) }
}
