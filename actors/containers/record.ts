/** Finds a container's process by its record, and ensures that nothing of it survives. */

import type { TaskUsage } from '../../protocol/v1/status.ts'
import { sleep } from '../../src/base/time.ts'
import { readUtf8 } from '../../src/runtime/disk-text.ts'
import {
  type Disk,
  DiskError,
  type Identity,
  type Ports,
  type ProcessHandle,
  type ProcessSignal,
  parseExit,
  parseIdentity,
  parseUsage,
  type RecordedOutput,
  recordSuffixes as suffixes,
} from '../../src/runtime/index.ts'
import type { ContainerPaths } from './paths.ts'

/** Exit status as in shells; undefined if it is unknown for good. */
export type ExitStatus = number | undefined

/** How often, and for how long, to look for a file that a launcher is about to write, ms. */
export const retryMs = 20
export const retriesMax = 250
const exitRetriesMax = 50

export type FoundProcess = ProcessHandle | { readonly status: number } | 'NEVER_STARTED' | 'LOST'

/**
 * @param record prefix of its files
 * @param output for a process that writes to pipes
 */
export async function findProcess(
  record: string,
  ports: Ports,
  output?: RecordedOutput,
): Promise<FoundProcess> {
  const shim = await claim(record, ports)
  if (shim === undefined) return 'NEVER_STARTED'
  const handle = await ports.processes.adopt(shim.pid, shim.startTime, output)
  if (handle !== undefined) return handle
  const status = await collectExitStatus(record, ports)
  return status === undefined ? 'LOST' : { status }
}

/**
 * The exit status of a command whose watched process is gone. Kills everything left of it, in case
 * its launcher was killed.
 */
export async function collectExitStatus(record: string, ports: Ports): Promise<ExitStatus> {
  const status = await readExit(record, ports)
  if (status === undefined) await killCommand(record, ports)
  ports.processes.endRemains(record)
  return status
}

/** Waits for the end of a measured process. */
export async function awaitEnd(
  record: string,
  { exited }: ProcessHandle,
  ports: Ports,
): Promise<{ readonly status: ExitStatus; readonly usage: TaskUsage | undefined }> {
  const { code, usage } = await exited
  if (code !== null) return { status: code, usage }
  // If another process started it, only its record tells, which is written after a moment.
  const status = await collectExitStatus(record, ports)
  return { status, usage: await readUsage(record, ports) }
}

/** Undefined if it has not ended, or its launcher was killed. */
export async function readUsage(record: string, { disk }: Ports): Promise<TaskUsage | undefined> {
  try {
    return parseUsage(await disk.readlink(`${record}${suffixes.usage}`))
  } catch (error) {
    if (error instanceof DiskError) return undefined
    throw error
  }
}

/** Ensures that nothing of a record is alive or can still start, however far its start has come. */
export async function destroyRecord(record: string, ports: Ports): Promise<void> {
  const watched = await claim(record, ports)
  if (watched === undefined) return
  await destroyCommand(record, watched, ports)
  ports.processes.endRemains(record)
}

async function destroyCommand(record: string, watched: Identity, ports: Ports): Promise<void> {
  for (let retries = 0; retries < retriesMax; retries++) {
    if (await killCommand(record, ports)) return
    // If the command has no record yet, the launcher still has to write it.
    if ((await ports.processes.adopt(watched.pid, watched.startTime)) === undefined) return
    await pause(ports)
  }
}

/** Returns false if the command has no record. */
async function killCommand(record: string, ports: Ports): Promise<boolean> {
  const command = await readIdentity(`${record}${suffixes.pid}`, ports)
  if (command === undefined) return false
  const alive = await ports.processes.adopt(command.pid, command.startTime)
  if (alive !== undefined) ports.processes.kill(command.pid, 'SIGKILL', true)
  return true
}

export function pause({ clock }: Ports, ms = retryMs): Promise<void> {
  return sleep(clock, ms)
}

/** Finds the process that may start the command, or prevents any start. */
async function claim(record: string, ports: Ports): Promise<Identity | undefined> {
  const path = `${record}${suffixes.shim}`
  for (let retries = 0; ; retries++) {
    const identity = await readIdentity(path, ports)
    if (identity !== undefined) return identity
    try {
      // A dangling link. Creating it is exclusive, like the claim of a process that wants to start
      // the command.
      await ports.disk.symlink('recovered', path)
      return undefined
    } catch (error) {
      if (error instanceof DiskError && error.code === 'NOT_FOUND') return undefined
      if (!(error instanceof DiskError && error.code === 'EXISTS')) throw error
    }
    if ((await ports.disk.stat(path))?.kind === 'symlink' || retries === retriesMax)
      return undefined
    await pause(ports)
  }
}

/** The first process of a container; undefined if it has not started. */
export function readFirst(
  { control }: ContainerPaths,
  ports: Ports,
): Promise<Identity | undefined> {
  return readIdentity(`${control}${suffixes.pid}`, ports)
}

/** Signals the process group of its command. Returns false if it does not run. */
export async function signalContainer(
  run: ContainerPaths,
  signal: ProcessSignal,
  ports: Ports,
): Promise<boolean> {
  const first = await readFirst(run, ports)
  if (first === undefined) return false
  // Another process may have the same id by now.
  const alive = await ports.processes.adopt(first.pid, first.startTime)
  return alive !== undefined && ports.processes.kill(first.pid, signal, true)
}

export async function readIdentity(path: string, ports: Ports): Promise<Identity | undefined> {
  return parseIdentity(await readText(path, ports))
}

async function readExit(record: string, ports: Ports): Promise<ExitStatus> {
  for (let retries = 0; ; retries++) {
    const status = parseExit(await readText(`${record}${suffixes.exit}`, ports))
    if (status !== undefined || retries === exitRetriesMax) return status
    await pause(ports)
  }
}

/** Empty if the file is not there. */
export async function readText(path: string, { disk }: Pick<Ports, 'disk'>): Promise<string> {
  try {
    return await readUtf8(path, disk)
  } catch (error) {
    if (
      error instanceof DiskError &&
      (error.code === 'NOT_FOUND' || error.code === 'NOT_A_DIRECTORY')
    )
      return ''
    throw error
  }
}

export function writeText(disk: Disk, path: string, text: string, mode?: number): Promise<void> {
  return disk.writeFile(path, new TextEncoder().encode(text), mode)
}
