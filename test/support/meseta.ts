/** The command as its users run it: a separate process with output and an exit code. */
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { createColors } from 'picocolors'
import { run } from '../../src/cli/command-line.ts'
import { readCatalog } from '../../src/cli/load.ts'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import type { UpFile } from '../../src/host/up/up-file.ts'
import { installedData } from '../../src/installed.ts'
import type { Terminal } from '../../src/terminal/terminal.ts'
import { mesetaCommand, userEnvironment } from './cluster.ts'
import { isRunning } from './process.ts'
import { temporaryDirectory } from './temp.ts'
import { until } from './wait.ts'

const root = resolve(import.meta.dirname, '..', '..')
/** The sources are transpiled at each start, and several commands may start at once. */
const exitTimeoutMs = 120_000

const bundles = pathToFileURL(installedData('src/cli/bundles/'))
/** With the build's catalog, a command line loads only its own command, as it does for users. */
const catalog = existsSync(bundles) ? readCatalog(bundles) : undefined

/** The result of a command. */
export interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A running command. */
export class Running {
  readonly child: ChildProcess
  readonly ended: Promise<Ended>
  stdout = ''
  stderr = ''

  /** @param input its standard input; default: none */
  constructor(args: readonly string[], env: NodeJS.ProcessEnv = {}, input?: Uint8Array | 'open') {
    // Runs in this folder, so that Node finds the loader of the sources.
    this.child = spawn(process.execPath, [...mesetaCommand(), ...args], {
      cwd: root,
      env: { ...userEnvironment(), ...env },
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    })
    if (input !== undefined && input !== 'open') this.child.stdin?.end(input)
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
    })
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text
    })
    this.ended = new Promise((resolvePromise) => {
      this.child.once('close', (code) =>
        resolvePromise({ code, stdout: this.stdout, stderr: this.stderr }),
      )
    })
  }

  /** Resolves when its standard output or error matches. */
  async says(pattern: RegExp): Promise<void> {
    await until(() => pattern.test(this.stdout) || pattern.test(this.stderr), {
      what: `the command to say ${pattern}`,
      timeoutMs: exitTimeoutMs,
    }).catch((error) => {
      throw new Error(`${error.message}; it said:\n${this.stdout}${this.stderr}`)
    })
  }
}

/** Commands that start programs, or need a process for other reasons. */
const needProcess = ['up', 'start', 'run', 'mpi', 'container', 'completion', 'version']

/**
 * Runs a command to its end. Most run in this process, because starting one takes longer than
 * anything that they do.
 */
export function meseta(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Ended> {
  const [name = ''] = args
  return process.env.MESETA_BIN !== undefined || needProcess.includes(name)
    ? new Running(args, env).ended
    : runHere(args, env)
}

/** For any command that ends before it starts something. */
export async function runHere(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Ended> {
  const written: Record<'stdout' | 'stderr', Buffer[]> = { stdout: [], stderr: [] }
  const terminal: Terminal = {
    out: (text) => void written.stdout.push(Buffer.from(text)),
    err: (text) => void written.stderr.push(Buffer.from(text)),
    note: (line) => void written.stderr.push(Buffer.from(`${line}\n`)),
    live: false,
    onClosed: () => {},
    columns: () => 80,
    color: createColors(false),
    env: { ...userEnvironment(), ...env },
  }
  const code = await run(args, terminal, catalog)
  const [stdout, stderr] = [written.stdout, written.stderr].map(
    (parts) => `${Buffer.concat(parts)}`,
  )
  return { code, stdout: stdout!, stderr: stderr! }
}

/** `meseta up` in its own directory, ready to use. */
export class RunningUp extends Running {
  readonly #given: string

  /** @param directory empty: its default, in the state directory of this process */
  constructor(args: readonly string[] = [], directory = temporaryDirectory('up')) {
    super(['up', '--port', '0', ...(directory ? ['--work-dir', directory] : []), ...args])
    this.#given = directory
    // Processes that a failing test leaves behind are killed.
    process.once('exit', () => {
      this.child.kill('SIGKILL')
      if (this.directory !== '') killProcessesIn(this.directory)
    })
  }

  get directory(): string {
    return this.#given || (/work dir +(\S+)/.exec(this.stdout)?.[1] ?? '')
  }

  /** Ends it as Ctrl-C does. */
  async stop(): Promise<void> {
    this.child.kill('SIGINT')
    await this.ended
  }

  /** Resolves when the cluster is ready to use. */
  async ready(): Promise<this> {
    await Promise.race([
      this.says(/^The cluster \S+ is up/m),
      this.ended.then(({ stdout, stderr }) => {
        throw new Error(`up ended before it was ready:\n${stdout}${stderr}`)
      }),
    ])
    return this
  }

  /** The current content of `up.json`. */
  get file(): UpFile {
    return JSON.parse(readFileSync(join(this.directory, 'up.json'), 'utf8')) as UpFile
  }

  /** The printed address, which signs a browser in, and then shows this page. */
  signInAddress(page = '/'): string {
    const printed = /web pages +(\S+)/.exec(this.stdout)?.[1] ?? ''
    return page === '/' ? printed : printed.replace('#', `?at=${encodeURIComponent(page)}#`)
  }

  get webAddress(): string {
    return new URL(this.signInAddress()).origin
  }

  /** The variables in the line that it prints for other clients. */
  get variables(): Record<string, string> {
    const words = /^ {2}export (.*)/m.exec(this.stdout)?.[1]?.split(' ') ?? []
    return Object.fromEntries(words.map((word) => word.replaceAll("'", '').split('=')))
  }

  /** Process ids of the broker and all nodes. */
  get pids(): number[] {
    return Object.values(this.file.pids)
  }

  /** Runs a command on this cluster. */
  run(...args: string[]): Promise<Ended> {
    return meseta(args, { MESETA_NATS_URL: this.file.nats })
  }

  /** Starts a command on this cluster. */
  begin(...args: string[]): Running {
    return new Running(args, { MESETA_NATS_URL: this.file.nats })
  }
}

/** Resolves when all of these processes have ended. */
export async function allGone(pids: readonly number[]): Promise<void> {
  await until(() => !pids.some(isRunning), {
    what: `the end of ${pids.join(', ')}`,
    timeoutMs: 60_000,
    intervalMs: 100,
  })
}
