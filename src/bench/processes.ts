/**
 * The processes and files of a benchmark on this host. They end with this process, even if it is
 * killed, and no setting of the host leads them to a real cluster.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  type NatsServer,
  type NatsServerOptions,
  startNatsServer,
} from '../adapters/nats/nats-server.ts'
import { attempt } from '../base/attempt.ts'
import { BenchError } from './failure.ts'

const startTimeoutMs = 120_000
const stopTimeoutMs = 5000
/** How much of the end of a process' log is shown after a failure, in characters. */
const logKept = 4000

/** Resources used by a process since its start. */
export interface Usage {
  /** User and system time, ms. */
  readonly cpuMs: number
  /** Resident memory, bytes. */
  readonly rssBytes: number
}

export interface BenchProcess {
  readonly pid: number
  readonly name: string
  usage(): Usage
  /** Resolves when it is gone. */
  stop(): Promise<void>
  /** The same with SIGKILL. */
  kill(): Promise<void>
}

export interface Started extends BenchProcess {
  readonly child: ChildProcess
}

export class Processes {
  readonly #failure = Promise.withResolvers<never>()
  /** Rejects when a process ends by itself, because the figures mean nothing then. */
  readonly failed = this.#failure.promise
  readonly #root: string
  readonly #remover: ChildProcess
  readonly #running = new Set<BenchProcess>()
  readonly #fail = this.#failure.reject
  #isClosed = false

  constructor(parent = tmpdir()) {
    try {
      this.#root = mkdtempSync(join(parent, 'meseta-bench-'))
    } catch (error) {
      const problem = `cannot make a temporary directory: ${(error as Error).message}`
      throw new BenchError(problem, 'Set TMPDIR to a directory that you can write to.')
    }
    // Each process holds the pipe to this shell, so it wakes when the last of them is gone.
    this.#remover = spawn('/bin/sh', ['-c', 'read _; exec rm -rf "$0"', this.#root], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    })
    this.failed.catch(() => {})
  }

  /** A new directory. */
  directory(): string {
    return mkdtempSync(join(this.#root, 'work-'))
  }

  async broker(options: NatsServerOptions = {}): Promise<NatsServer & BenchProcess> {
    const server = await startNatsServer({ ...options, directory: this.#root }).catch(
      ({ message }: Error) => {
        throw new BenchError(message)
      },
    )
    const broker = { ...server, ...this.#watch('the broker', server, server.exited) }
    if (this.#isClosed) await broker.kill()
    return broker
  }

  /**
   * Runs Node with these arguments, and with the broker's address in `MESETA_NATS_URL`: others can
   * read arguments. Resolves when the program sends its first message.
   */
  async start(name: string, args: readonly string[], url: string): Promise<Started> {
    if (this.#isClosed) throw new BenchError('the benchmark has ended')
    // The channel also tells the program when this process is gone.
    const child = spawn(process.execPath, [...process.execArgv, ...args], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc', this.#remover.stdin],
      env: environmentFor(url),
      // Ctrl-C in the terminal must not end it before its last figures are read.
      detached: true,
    })
    const log = keepLog(child)
    const exited = new Promise<string>((resolve) => {
      child.once('error', ({ message }) => resolve(message))
      child.once('exit', (code, signal) => resolve(`${signal ?? `exit code ${code}`}\n${log()}`))
    })
    const end = async (signal: NodeJS.Signals) => {
      child.kill(signal)
      const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs)
      await exited
      clearTimeout(timer)
    }
    const ends = { pid: child.pid ?? 0, stop: () => end('SIGTERM'), kill: () => end('SIGKILL') }
    const started = { ...this.#watch(name, ends, exited), child }
    const timer = setTimeout(() => {
      this.#fail(new BenchError(`${name} was not up after ${startTimeoutMs / 1000} s\n${log()}`))
    }, startTimeoutMs).unref()
    await Promise.race([new Promise((resolve) => child.once('message', resolve)), this.failed])
    clearTimeout(timer)
    return started
  }

  /** Ends all processes in reverse order of starting, and removes all files. */
  async close(how: 'stop' | 'kill' = 'kill'): Promise<void> {
    this.#isClosed = true
    for (const each of [...this.#running].reverse()) await each[how]()
    rmSync(this.#root, { recursive: true, force: true })
    const remover = this.#remover
    if (remover.kill()) await new Promise((resolve) => remover.once('exit', resolve))
  }

  #watch(
    name: string,
    own: Pick<BenchProcess, 'pid' | 'stop' | 'kill'>,
    exited: Promise<string>,
  ): BenchProcess {
    const end = (how: 'stop' | 'kill') => {
      this.#running.delete(watched)
      return own[how]()
    }
    const { pid } = own
    const watched: BenchProcess = {
      pid,
      name,
      usage: () => usageOf(pid),
      stop: () => end('stop'),
      kill: () => end('kill'),
    }
    this.#running.add(watched)
    void exited.then((why) => {
      if (this.#running.delete(watched)) this.#fail(new BenchError(`${name} ended: ${why.trim()}`))
    })
    return watched
  }
}

/** The environment of a program that must find this broker, and nothing of the host's cluster. */
export function environmentFor(url: string): NodeJS.ProcessEnv {
  const others = Object.entries(process.env).filter(
    ([name]) => !/^(?:MESETA_|MESOS_|NOTIFY_SOCKET$)/.test(name),
  )
  return { ...Object.fromEntries(others), MESETA_CONFIG: '/dev/null', MESETA_NATS_URL: url }
}

/** For a program that `start` runs: makes it end with its parent, and returns the broker's address. */
export function joinParent(): string {
  process.on('disconnect', () => process.exit())
  if (!process.connected) process.exit()
  return process.env.MESETA_NATS_URL ?? ''
}

function keepLog({ stdout, stderr }: ChildProcess): () => string {
  let text = ''
  for (const stream of [stdout, stderr]) {
    stream?.setEncoding('utf8').on('data', (chunk: string) => {
      text = (text + chunk).slice(-logKept)
    })
  }
  return () => text.trim()
}

/** Of the benchmark's own process. */
export function ownUsage(): Usage {
  const { user, system } = process.cpuUsage()
  return { cpuMs: (user + system) / 1000, rssBytes: process.memoryUsage.rss() }
}

/** Linux reports CPU time to programs in ticks of 10 ms. NaN on other systems. */
export function usageOf(pid: number): Usage {
  try {
    const fields = statOf(pid)
    const kiB = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]
    return { cpuMs: (Number(fields[11]) + Number(fields[12])) * 10, rssBytes: Number(kiB) * 1024 }
  } catch {
    return { cpuMs: Number.NaN, rssBytes: Number.NaN }
  }
}

/** The fields of /proc/PID/stat from the third on. */
function statOf(pid: number | string): string[] {
  const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
  // The program's name in parentheses may contain any character.
  return text.slice(text.lastIndexOf(')') + 2).split(' ')
}

/**
 * CPU time of the processes of a child's session, including those that have ended. Linux adds
 * their time to their parents, so any other child of this process that has ended counts too.
 */
export function sessionCpuMs(session: number): number {
  const sum = (fields: readonly string[]) => fields.reduce((ms, each) => ms + 10 * Number(each), 0)
  const own = attempt(() => statOf(process.pid))
  if (own === undefined) return Number.NaN
  const members = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => attempt(() => statOf(pid)) ?? [])
    .filter((fields) => Number(fields[3]) === session)
  return sum([...own.slice(13, 15), ...members.flatMap((fields) => fields.slice(11, 15))])
}

/** CPU time of the running children of a process, and of the descendants that those have waited for, ms. */
export function childrenCpuMs(parent: number): {
  readonly own: number
  readonly waitedFor: number
} {
  const children = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => attempt(() => statOf(pid)) ?? [])
    .filter((fields) => Number(fields[1]) === parent)
  const sum = (user: number): number =>
    children.reduce((ms, fields) => ms + 10 * (Number(fields[user]) + Number(fields[user + 1])), 0)
  return { own: sum(11), waitedFor: sum(13) }
}
