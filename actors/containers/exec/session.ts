/**
 * Sessions: commands that run in a container, with input and output for a client. Their streams are
 * files, and a small program (session.pl) monitors each session. So a session survives a restart of
 * the agent, and ends without the agent's help when the client or the task is gone.
 */

import { posix } from 'node:path'
import { perl, type Streams, type WindowSize } from '../../../src/containers/exec/input.ts'
import {
  type InputChunk,
  type Output,
  readOutput,
  writeChunk,
} from '../../../src/containers/exec/streams.ts'
import {
  type Disk,
  type Ports,
  type ProcessHandle,
  parseExit,
  recordSuffixes,
  type SpawnOptions,
} from '../../../src/runtime/index.ts'
import { closedMode } from '../access.ts'
import type { ContainerPaths } from '../paths.ts'
import { forgetProgram, recordOf } from '../programs.ts'
import { readFirst, readIdentity, readText } from '../record.ts'
import type { Program } from '../spawn.ts'
import { requireUser } from '../user.ts'
import { nestedProcess } from './nested-process.ts'

export type { InputChunk } from '../../../src/containers/exec/streams.ts'

export interface Session {
  readonly run: ContainerPaths
  /** Name of the record of its process. */
  readonly name: string
  /** Directory of its streams. */
  readonly directory: string
  readonly process: ProcessHandle
}

/** Starts a command in the container of a task. */
export async function openSession(
  run: ContainerPaths,
  id: string,
  program: Program,
  window: WindowSize | undefined,
  ports: Ports,
): Promise<Session> {
  const { disk, processes } = ports
  const [name, directory] = sessionPaths(run, id)
  await checkPerl(disk)
  const owner = await readFirst(run, ports)
  if (owner === undefined) throw new Error('the container is not running')
  const streams = { directory, window, owner: owner.pid }
  const options = await nestedProcess(run, name, { ...program, streams }, ports)
  await makeStreams(directory, options, disk)
  const process = await processes.spawn({
    ...options,
    // Receives the reason if the command cannot start.
    stderrPath: `${directory}/stderr.0`,
  })
  return { run, name, directory, process }
}

/** Finds a session that was started before the agent restarted, if it still runs. */
export async function findSession(
  run: ContainerPaths,
  id: string,
  ports: Ports,
): Promise<Session | undefined> {
  const [name, directory] = sessionPaths(run, id)
  const found = await readIdentity(`${recordOf(run, name)}${recordSuffixes.pid}`, ports)
  const process = found && (await ports.processes.adopt(found.pid, found.startTime))
  return process && { run, name, directory, process }
}

/** Reads the output from the given offsets on, at most `bytesMax` bytes of each stream. */
export async function readSession(
  { directory }: Session,
  offsets: { readonly stdout: number; readonly stderr: number },
  bytesMax: number,
  { disk }: Ports,
): Promise<{ readonly stdout: Uint8Array; readonly stderr: Uint8Array }> {
  const read = (output: Output) => readOutput(disk, directory, output, offsets[output], bytesMax)
  const [stdout, stderr] = await Promise.all([read('stdout'), read('stderr')])
  return { stdout, stderr }
}

/** Where input is written, and the process that reads it. */
export interface StdinPipe {
  readonly directory: string
  readonly process: { readonly pid: number }
}

/** Tells the process that its client is alive, and that there may be new input. */
export function wakeReader({ process }: Pick<StdinPipe, 'process'>, { processes }: Ports): void {
  processes.kill(process.pid, 'SIGCONT', false)
}

/**
 * Writes input. Returns false if the command has not consumed the previous piece yet.
 * @param number larger than for any earlier piece
 * @param id given by the client, which may send the piece again
 */
export async function writeSession(
  stdin: StdinPipe,
  chunk: InputChunk,
  number: number,
  ports: Ports,
  id?: number,
): Promise<boolean> {
  const isTaken = await writeChunk(ports.disk, stdin.directory, chunk, number, id)
  wakeReader(stdin, ports)
  return isTaken
}

/** The exit code once the command has ended; -1 if it was lost. */
export async function exitCodeOf({ run, name, process }: Session, ports: Ports): Promise<number> {
  const { code } = await process.exited
  return (
    code ?? parseExit(await readText(`${recordOf(run, name)}${recordSuffixes.exit}`, ports)) ?? -1
  )
}

/** Ends the command if necessary, and removes its files. */
export async function forgetSession(
  { run, name, directory }: Session,
  ports: Ports,
): Promise<void> {
  await forgetProgram(name, run, ports)
  await ports.disk.removeTree(directory)
}

function sessionPaths(run: ContainerPaths, id: string): [name: string, directory: string] {
  const name = `session-${id}`
  return [name, `${recordOf(run, name)}.io`]
}

/**
 * For a task whose input is open. A program in an image is started by root, who then holds its
 * streams too.
 */
export async function withStreams(
  run: ContainerPaths,
  program: Program,
  input: Pick<Streams, 'window'>,
  { disk, host }: Ports,
): Promise<Program> {
  await checkPerl(disk)
  const directory = recordOf(run, 'input')
  const hasImage = program.containerConfig.container?.mesos?.image !== undefined
  const user = await requireUser(program.userRequest, host)
  await makeStreams(directory, (!hasImage && user.ids) || {}, disk)
  return { ...program, streams: { directory, window: input.window } }
}

/** Where to write input for a task's own command; undefined if its input is not open. */
export async function findInput(run: ContainerPaths, ports: Ports): Promise<StdinPipe | undefined> {
  const directory = recordOf(run, 'input')
  const process = await readFirst(run, ports)
  const isOpen = process !== undefined && (await ports.disk.stat(directory)) !== undefined
  return isOpen ? { directory, process } : undefined
}

async function checkPerl(disk: Disk): Promise<void> {
  if ((await disk.stat(perl)) === undefined)
    throw new Error(`streams of commands need ${perl}, which this host does not have`)
}

/** Their directory belongs to the user that holds them. */
async function makeStreams(
  directory: string,
  { uid, gid = uid }: Pick<SpawnOptions, 'uid' | 'gid'>,
  disk: Disk,
): Promise<void> {
  await disk.makeDirectory(posix.dirname(directory), 0o755)
  await disk.makeDirectory(directory, closedMode)
  if (uid !== undefined && gid !== undefined) await disk.giveTo(directory, { uid, gid })
}
