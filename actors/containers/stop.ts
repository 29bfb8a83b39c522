/**
 * Asks a program in an image to end. It is process 1 of its namespace, where the kernel drops every
 * signal that has no handler, and the runtime passes signals on to that process only.
 */
import { signalNumber } from '../../src/containers/signals.ts'
import { type Disk, type Ports, processSignals } from '../../src/runtime/index.ts'
import { writeText } from './host/cgroup-tree.ts'
import { type ContainerPaths, setupPath } from './paths.ts'
import { readText } from './record.ts'

export interface StopRequest {
  readonly signal: number
  /** All processes of a shell command get it, as they do without an image. */
  readonly isShell: boolean
}

/** @param wanted `stop_signal` of the container */
export function stopSignalOf(wanted = '', ofImage = ''): number {
  return signalNumber(wanted === 'image' ? ofImage : wanted) ?? processSignals.SIGTERM
}

/** As process 1, a shell would ignore the signal and go on with its next command. */
export function endingOn(signal: number, script: string): string {
  const isSimple = !/[;&|(`\n]/.test(script)
  return isSimple || signal === processSignals.SIGKILL ? script : `trap exit ${signal}; ${script}`
}

/** On disk, because the image is unknown after a restart of the agent. */
export function recordStop(run: ContainerPaths, request: StopRequest, disk: Disk): Promise<void> {
  return writeText(disk, requestPath(run), JSON.stringify(request))
}

/** Where the runtime writes the id of process 1 on the host. */
export function firstPidPath(run: ContainerPaths): string {
  return `${setupPath(run)}/first.pid`
}

/** Returns false if that process is unknown: it has not started, or an earlier release started it. */
export async function stopInImage(run: ContainerPaths, ports: Ports): Promise<boolean> {
  const pid = Number(await readText(firstPidPath(run), ports))
  const text = await readText(requestPath(run), ports)
  if (!(pid > 1) || text === '') return false
  const { signal, isShell } = JSON.parse(text) as StopRequest
  const status = await readText(`/proc/${pid}/status`, ports)
  const [, caught = '0'] = /^SigCgt:\s*(\w+)/m.exec(status) ?? []
  // A program with a handler ends its children in its own way. A wrapper without one never would.
  const isHandled = ((BigInt(`0x${caught}`) >> BigInt(signal - 1)) & 1n) === 1n
  return ports.processes.kill(pid, signal, isShell || !isHandled)
}

function requestPath(run: ContainerPaths): string {
  return `${setupPath(run)}/stop.json`
}
