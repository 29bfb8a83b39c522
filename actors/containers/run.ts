/**
 * The files of a container, and how its command is started: as a recorded process, which outlives
 * the agent. So `kill -9` of the agent loses neither a task nor an exit status.
 */

import { held, type Streams } from '../../src/containers/exec/input.ts'
import type { RecordedOutput, SpawnOptions } from '../../src/runtime/index.ts'
import type { Wants } from './isolator.ts'
import type { RunsAs, Wish } from './user.ts'

/** The files of one container. */
export interface Run {
  /** Working directory of the command; holds `stdout` and `stderr`. */
  readonly sandbox: string
  /**
   * Prefix of the paths of its record, which is outside the sandbox, where the task cannot change
   * it.
   */
  readonly control: string
}

export interface Program {
  /** Program and arguments. */
  readonly argv: readonly string[]
  /** All variables except those of its user. */
  readonly env: Readonly<Record<string, string>>
  readonly wish: Wish
  readonly wants: Wants
  /** Set if another program holds its standard streams. */
  readonly streams?: Streams
}

export function spawnOptions(
  run: Run,
  { argv, env, streams }: Program,
  user: RunsAs,
): SpawnOptions {
  const [command = '', ...args] = argv
  return {
    ...holdStreams({ command, args }, streams),
    cwd: run.sandbox,
    env: { ...user.variables, ...env },
    ...recordedOutput(run),
    // The program that rotates the files needs them itself, and gives pipes to the command.
    pipesOutput: !streams?.outputBytesMax,
    detached: true,
    ...user.ids,
  }
}

export function recordedOutput({ sandbox, control }: Run): RecordedOutput {
  return { record: control, stdoutPath: `${sandbox}/stdout`, stderrPath: `${sandbox}/stderr` }
}

/** Wraps a command with the program that holds its streams. */
export function holdStreams<Start extends Pick<SpawnOptions, 'command' | 'args'>>(
  start: Start,
  streams: Streams | undefined,
): Start {
  if (streams === undefined) return start
  const [command = '', ...args] = held([start.command, ...start.args], streams)
  return { ...start, command, args }
}
