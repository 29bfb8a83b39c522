/**
 * Asks a program to end. In an image it is process 1 of its namespace, where the kernel drops every
 * signal that has no handler, and the runtime passes signals on to that process only.
 */
import { signalNumber } from '../../src/containers/signals.ts'
import { type Disk, type Ports, processSignals } from '../../src/runtime/index.ts'
import { dockerState } from './launchers/docker.ts'
import { type ContainerPaths, setupPath } from './paths.ts'
import { pause, readFirst, readText, writeText } from './record.ts'
import type { Program } from './spawn.ts'

const suspendLooksMax = 25

export interface StopRequest {
  readonly signal: number
  /** All processes of a shell command get it, as they do without an image. */
  readonly isShell: boolean
}

/** @param wanted `stop_signal` of the container */
export function stopSignalOf(wanted = '', ofImage = ''): number {
  return signalNumber(wanted === 'image' ? ofImage : wanted) ?? processSignals.SIGTERM
}

/**
 * Makes a shell wait for its current command after the signal, and then exit. As process 1 it would
 * go on with the next one. Elsewhere it would ignore some signals, such as SIGQUIT in bash.
 */
export function endingOn(signal: number, script: string): string {
  return signal === processSignals.SIGKILL ? script : `trap exit ${signal}; ${script}`
}

/** Some shells turn into such a command, which may rely on being process 1. */
export function isSingleCommand(script: string): boolean {
  return !/[;&|(`\n]/.test(script)
}

/** The program for a task without an image. */
export function withStopSignal(program: Program): Program {
  const { command: { shell = true, value = '' } = {}, container } = program.containerConfig
  if (!shell || container?.stop_signal === undefined) return program
  return {
    ...program,
    argv: ['/bin/sh', '-c', endingOn(stopSignalOf(container.stop_signal), value)],
  }
}

/** On disk, because the image is unknown after a restart of the agent. */
export function recordStop(run: ContainerPaths, request: StopRequest, disk: Disk): Promise<void> {
  return writeText(disk, requestPath(run), JSON.stringify(request))
}

/** Where the runtime writes the id of process 1 on the host. */
export function firstPidPath(run: ContainerPaths): string {
  return `${setupPath(run)}/first.pid`
}

/**
 * The program may already run while it is `starting`: the runtime writes its id only afterwards.
 * It is `unknown` if it is not prepared, or has ended.
 */
export async function stopInImage(
  run: ContainerPaths,
  ports: Ports,
): Promise<'sent' | 'starting' | 'unknown'> {
  const text = await readText(requestPath(run), ports)
  if (text === '') return 'unknown'
  const pid = Number(await readText(firstPidPath(run), ports))
  if (!(pid > 1)) return 'starting'
  const { signal, isShell } = JSON.parse(text) as StopRequest
  if (await stopShell(await commandOf(pid, ports), signal, ports).catch(() => false)) return 'sent'
  // A program with a handler ends its children in its own way. A wrapper without one never would.
  const isHandled = await hasHandler(pid, signal, ports)
  return ports.processes.kill(pid, signal, isShell || !isHandled) ? 'sent' : 'unknown'
}

/** The init of `init_process` ends with its first child, which leads a process group. */
async function commandOf(pid: number, ports: Ports): Promise<number> {
  const read = (name: string) => readText(`/proc/${pid}/${name}`, ports).catch(() => '')
  if (!/^\/(dev\/|\.meseta-)init\0/.test(await read('cmdline'))) return pid
  return Number.parseInt(await read(`task/${pid}/children`), 10) || pid
}

/** Docker signals only process 1. Resolves when a shell in that place has no children left. */
export async function stopShellInDocker(run: ContainerPaths, ports: Ports): Promise<void> {
  const state = await dockerState(run, ports)
  if (state === undefined) return
  const { Id, State, Config } = state
  // The daemon's ids mean other processes to an agent in a container.
  if (!(await readText(`/proc/${State.Pid}/cgroup`, ports)).includes(Id)) return
  await stopShell(State.Pid, stopSignalOf(Config.StopSignal), ports)
}

/**
 * COMPAT(0.9.0): its launcher kills all that is left when the command ends, as the kernel does after
 * process 1. Its commands lack the score that today's get. False if nothing was signalled.
 */
export async function stopUnderOldLauncher(
  run: ContainerPaths,
  signal: number,
  ports: Ports,
): Promise<boolean> {
  const first = await readFirst(run, ports)
  if (first === undefined) return false
  const score = await readText(`/proc/${first.pid}/oom_score_adj`, ports)
  return Number(score) !== 1000 && stopShell(first.pid, signal, ports)
}

/**
 * The end of process 1 kills all others, and a shell ends as soon as a script below it does. So the shell
 * is suspended until they have ended. False if the process is no shell, or its script handles the signal.
 */
async function stopShell(pid: number, signal: number, ports: Ports): Promise<boolean> {
  const { processes } = ports
  const [program = '', ...args] = (await readText(`/proc/${pid}/cmdline`, ports)).split('\0')
  if (processes.endChildren === undefined || !/(^|\/)(a|ba|da|k|z)?sh$/.test(program)) return false
  const isHandled = await hasHandler(pid, signal, ports)
  const [, script = ''] = args
  const hasOnlyOurTrap = script.startsWith(endingOn(signal, '')) && script.lastIndexOf('trap') === 0
  if (isHandled && !hasOnlyOurTrap) return false
  processes.kill(pid, 'SIGSTOP', false)
  // A signal that ends it would overtake the first one.
  for (let looks = 0; looks < suspendLooksMax && (await isActive(pid, ports)); looks++)
    await pause(ports)
  processes.kill(pid, signal, true)
  await processes.endChildren(pid, signal)
  // Without a handler it would go on with its next command.
  processes.kill(pid, isHandled ? 'SIGCONT' : 'SIGKILL', false)
  return true
}

async function isActive(pid: number, ports: Ports): Promise<boolean> {
  return /^State:\s*[RSD]/m.test(await statusOf(pid, ports))
}

function statusOf(pid: number, ports: Ports): Promise<string> {
  return readText(`/proc/${pid}/status`, ports).catch(() => '')
}

/** False if the process has ended. */
export async function hasHandler(pid: number, signal: number, ports: Ports): Promise<boolean> {
  const status = await statusOf(pid, ports)
  const [, caught = '0'] = /^SigCgt:\s*(\w+)/m.exec(status) ?? []
  return ((BigInt(`0x${caught}`) >> BigInt(signal - 1)) & 1n) === 1n
}

function requestPath(run: ContainerPaths): string {
  return `${setupPath(run)}/stop.json`
}
