/** What the supervision of child processes needs from the operating system. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, closeSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { findNatsServer } from '../../adapters/nats/nats-server.ts'
import { unlessFull } from '../../adapters/storage/full-disk.ts'
import { systemClock } from '../../adapters/system/system-clock.ts'
import type { Clock } from '../../runtime/ports.ts'
import type { Channel } from './channel.ts'

/** A child, or an adopted process that behaves like one. It also emits `exit`. */
export interface Process extends Channel {
  readonly pid?: number | undefined
  kill(signal: NodeJS.Signals): unknown
  disconnect(): void
}

/** `blocked` is Linux's uninterruptible sleep. */
export type ProcessState = 'stopped' | 'blocked' | 'running' | 'sleeping'

export interface Output {
  /** Without one, the process writes to the output of this process. */
  readonly logPath?: string | undefined
  /** Receives the output as it is written. */
  readonly onOutput?: ((text: string) => void) | undefined
}

export interface Programs {
  spawn(command: readonly string[], output: Output): Process
  /** For a process that is not a child. @throws if it has ended */
  kill(pid: number, signal: NodeJS.Signals): void
  stateOf(pid: number): ProcessState
  cpuMsOf(pid: number): number
  /** The path of nats-server; undefined if it is not installed. */
  findBroker(): string | undefined
  /** Resolves if the broker answers. */
  probeBroker(host: string, port: number, signal: AbortSignal): Promise<void>
}

export interface ProcessPorts {
  readonly clock: Clock
  readonly programs: Programs
}

export const systemProcessPorts: ProcessPorts = {
  clock: systemClock,
  programs: {
    spawn: spawnDetached,
    kill: (pid, signal) => void process.kill(pid, signal),
    stateOf,
    cpuMsOf,
    findBroker: () => findNatsServer(),
    probeBroker,
  },
}

function spawnDetached(
  [program = '', ...args]: readonly string[],
  { logPath, onOutput }: Output,
): Process {
  const log =
    logPath === undefined ? 'inherit' : (unlessFull(() => openSync(logPath, 'a')) ?? 'ignore')
  // The child gets its own session: Ctrl-C is for this process, which stops all nodes in order.
  const child = spawn(program, args, {
    stdio: ['ignore', onOutput ? 'pipe' : log, onOutput ? 'pipe' : log, 'ipc'],
    detached: true,
  })
  if (typeof log === 'number') closeSync(log)
  const tee = (chunk: Buffer) => {
    if (logPath !== undefined) unlessFull(() => appendFileSync(logPath, chunk))
    onOutput?.(chunk.toString())
  }
  child.stdout?.on('data', tee)
  child.stderr?.on('data', tee)
  return child
}

/**
 * Does what each client does first: it waits for the greeting, and shakes hands. It does not log in,
 * because an expired login or a wrong clock is not the fault of the broker.
 */
async function probeBroker(host: string, port: number, signal: AbortSignal): Promise<void> {
  const socket = connect({ host, port, signal }).on('error', () => {})
  await once(socket, 'data', { signal })
  const secure = connectTls({ socket, rejectUnauthorized: false }).on('error', () => {})
  // A refusal is an answer too.
  await once(secure, 'secureConnect', { signal }).catch(() => signal.throwIfAborted())
  secure.end().resume()
}

/** USER_HZ is 100 on all architectures of Node. */
const tickMs = 10

/** Of all its threads, because one may wait for another. */
function stateOf(pid: number): ProcessState {
  const tasks = `/proc/${pid}/task`
  const states = unlessGone(() => readdirSync(tasks)).map((id) => statOf(`${tasks}/${id}`)[0])
  if (states.includes('T') || states.includes('t')) return 'stopped'
  if (states.includes('D')) return 'blocked'
  return states.includes('R') ? 'running' : 'sleeping'
}

function cpuMsOf(pid: number): number {
  const [user = 0, system = 0] = statOf(`/proc/${pid}`).slice(11, 13).map(Number)
  return (user + system) * tickMs
}

/** The fields that follow the name, as in proc_pid_stat(5). */
function statOf(directory: string): string[] {
  return unlessGone(() => {
    const text = readFileSync(`${directory}/stat`, 'latin1')
    return text.slice(text.lastIndexOf(')') + 2).split(' ')
  })
}

function unlessGone(read: () => string[]): string[] {
  try {
    return read()
  } catch {
    return []
  }
}
