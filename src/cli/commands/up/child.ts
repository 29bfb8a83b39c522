/**
 * One node of `meseta up`: a child process that is restarted with back-off when it dies. A channel
 * connects the two processes: when this one ends for any reason, the node notices and stops.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, closeSync, openSync, readFileSync } from 'node:fs'

export interface ChildOptions {
  readonly name: string
  /** Arguments of the command: `['start', 'master']`. */
  readonly args: readonly string[]
  readonly logPath: string
  /** Called at each start, at each unexpected end, and before each restart. */
  readonly onChange: (line: string) => void
  /** Receives the lines of the log as they are written. */
  readonly onOutput?: (text: string) => void
  /** How long an orderly stop may take before SIGKILL, ms. */
  readonly stopMs: number
}

const backoffMinMs = 200
const backoffMaxMs = 10_000
/** After a node has run this long, the next restart uses the shortest back-off. */
const settledMs = 10_000
/** How much of the log's end is shown when a node cannot start, in characters. */
const tailKept = 2000

export class SupervisedChild {
  readonly name: string
  readonly #options: ChildOptions
  #process: ChildProcess | undefined
  #stopping = false
  #backoffMs = backoffMinMs
  #restart: NodeJS.Timeout | undefined
  #firstReady: (() => void) | undefined
  #firstFailed: ((error: Error) => void) | undefined

  constructor(options: ChildOptions) {
    this.name = options.name
    this.#options = options
  }

  /** Undefined while it is down. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  /**
   * Resolves when the node reports that it is ready; rejects if it dies before that the first time.
   */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#firstReady = resolve
      this.#firstFailed = reject
      this.#spawn()
    })
  }

  #spawn(): void {
    const { args, logPath, onOutput } = this.#options
    const log = openSync(logPath, 'a')
    // In a session of its own, because Ctrl-C at the terminal is for this process, which stops all
    // nodes in order.
    const child = spawn(process.execPath, [...process.execArgv, process.argv[1]!, ...args], {
      stdio: ['ignore', onOutput ? 'pipe' : log, onOutput ? 'pipe' : log, 'ipc'],
      detached: true,
    })
    closeSync(log)
    this.#process = child
    const startedMs = performance.now()
    if (onOutput) {
      const tee = (chunk: Buffer) => {
        appendFileSync(logPath, chunk)
        onOutput(chunk.toString())
      }
      child.stdout?.on('data', tee)
      child.stderr?.on('data', tee)
    }
    child.on('message', () => this.#settle())
    // A process that cannot start emits no 'exit'.
    child.once('error', (error) => this.#ended(startedMs, error.message))
    child.once('exit', (code, signal) =>
      this.#ended(startedMs, signal === null ? `exit ${code}` : signal),
    )
  }

  #settle(): void {
    this.#firstReady?.()
    this.#firstReady = this.#firstFailed = undefined
  }

  #ended(startedMs: number, how: string): void {
    if (this.#process === undefined) return
    this.#process = undefined
    if (this.#stopping) return
    if (this.#firstFailed !== undefined) {
      this.#firstFailed(new Error(`${this.name} ended at once (${how}):\n${this.tail()}`))
      this.#firstReady = this.#firstFailed = undefined
      return
    }
    if (performance.now() - startedMs > settledMs) this.#backoffMs = backoffMinMs
    const waitMs = this.#backoffMs
    this.#backoffMs = Math.min(this.#backoffMs * 2, backoffMaxMs)
    this.#options.onChange(`${this.name} ended (${how}); restarting in ${waitMs} ms`)
    this.#restart = setTimeout(() => this.#spawn(), waitMs)
  }

  /** The end of its log. */
  tail(): string {
    try {
      return readFileSync(this.#options.logPath, 'utf8').slice(-tailKept).trim()
    } catch {
      return ''
    }
  }

  /** Stops it in order, or by force after `stopMs`. The process is gone when this resolves. */
  async stop(): Promise<void> {
    this.#stopping = true
    clearTimeout(this.#restart)
    const child = this.#process
    if (child === undefined) return
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()))
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), this.#options.stopMs)
    await gone
    clearTimeout(timer)
  }

  /** Kills it at once. */
  kill(): void {
    this.#stopping = true
    clearTimeout(this.#restart)
    this.#process?.kill('SIGKILL')
  }
}
