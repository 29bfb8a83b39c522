/**
 * The launcher of recorded processes: a small program that starts commands, watches them,
 * copies their output, and writes their records. It outlives its owner until the last command has ended, so that no exit
 * status is lost. It also saves time, because a fork copies the page tables of the forking process,
 * which would block a large agent.
 *
 * There is a version in Perl, which Debian and most other systems include, and one in Node for the
 * rest. If the launcher is killed, its commands run on. This process then watches them and copies
 * their output, and they end without a known exit status. What it had not started yet, the next launcher does.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import {
  ProcessError,
  type ProcessHandle,
  type RecordedOutput,
  type SpawnOptions,
} from '../../runtime/ports.ts'
import { parseUsage } from '../../runtime/process-record.ts'
import { encodeLaunch } from './launch-frame.ts'
import { needsNamespaces, withNamespaces } from './namespaces.ts'
import { isolatesInPerl } from './perl-isolation.ts'
import type { Exit } from './start-process.ts'

/** What a launcher needs from the watcher of processes that are not its children. */
export interface Watcher {
  /** Reports the end of a process that is not a child of this one. */
  readonly awaitEnd: (pid: number, startTime: string, output: RecordedOutput) => Promise<Exit>
  /** Called at the end of a process whose launcher does not end what it left behind. */
  readonly endRemains: (record: string) => void
}

interface Starting {
  readonly options: SpawnOptions
  readonly resolve: (handle: ProcessHandle | Promise<ProcessHandle>) => void
  readonly reject: (error: ProcessError) => void
  /** Whether an earlier launcher was killed before it answered. */
  readonly isRepeated: boolean
}

interface Running {
  readonly pid: number
  readonly startTime: string
  readonly output: RecordedOutput
  readonly ended: (exit: Exit | Promise<Exit>) => void
}

const ENOENT = 2
const EACCES = 13
const EEXIST = 17

export class Launcher {
  /** Program and arguments. */
  readonly #program: readonly string[]
  readonly #watcher: Watcher
  readonly #instead: Launcher | undefined
  #process: ChildProcess | undefined
  #ready = false
  /** Whether processes that a command leaves behind end with it. */
  #contained = false
  /** The program does not work here, so it is not tried again. */
  #broken = false
  #lastId = 0
  #line = ''
  readonly #starting = new Map<number, Starting>()
  readonly #running = new Map<number, Running>()

  /** @param instead takes over if this program does not work here */
  constructor(program: readonly string[], watcher: Watcher, instead?: Launcher) {
    this.#program = program
    this.#watcher = watcher
    this.#instead = instead
  }

  /** Starts without an answer yet. */
  get starting(): number {
    return this.#starting.size + (this.#instead?.starting ?? 0)
  }

  start(options: SpawnOptions, isRepeated = false): Promise<ProcessHandle> {
    if (this.#broken && this.#instead !== undefined) return this.#instead.start(options)
    // Only the launcher in Perl has a substitute.
    if (needsNamespaces(options) && !(isolatesInPerl && this.#instead !== undefined))
      return withNamespaces(options).then((wrapped) => this.start(wrapped))
    const id = ++this.#lastId
    const frame = encodeLaunch(id, options)
    if (frame === undefined) {
      const why = 'a NUL character cannot be given to a process'
      return Promise.reject(new ProcessError('SPAWN_FAILED', why))
    }
    return new Promise((resolve, reject) => {
      this.#starting.set(id, { options, resolve, reject, isRepeated })
      this.#send(frame)
    })
  }

  /** All requests of one turn of the event loop are sent in one write. */
  #send(frame: Buffer): void {
    const { stdin } = this.#launcher()
    if (stdin === null) return
    if (stdin.writableCorked === 0) {
      stdin.cork()
      setImmediate(() => stdin.uncork())
    }
    stdin.write(frame)
  }

  /** Releases the running commands. They continue, and the launcher with them. */
  close(): void {
    const launcher = this.#process
    this.#process = undefined
    this.#running.clear()
    launcher?.stdin?.end()
    this.#instead?.close()
  }

  #launcher(): ChildProcess {
    if (this.#process !== undefined) return this.#process
    const [command = '', ...args] = this.#program
    const launcher = spawn(command, args, {
      // In its own session, because Ctrl-C at the terminal is for its owner, who stops in order.
      detached: true,
      // Otherwise each child looks up again the library functions that only children call.
      env: { LD_BIND_NOW: '1' },
      // It may outlive its owner, and must not keep the owner's terminal or log open.
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    this.#ready = false
    this.#line = ''
    launcher.unref()
    for (const stream of [launcher.stdin, launcher.stdout]) {
      ;(stream as unknown as { unref(): void }).unref()
      stream?.on('error', () => this.#lost(launcher))
    }
    launcher.stdout.setEncoding('latin1').on('data', (text: string) => this.#receive(text))
    launcher.on('error', () => this.#lost(launcher))
    launcher.on('close', () => this.#lost(launcher))
    this.#process = launcher
    return launcher
  }

  #receive(text: string): void {
    const lines = (this.#line + text).split('\n')
    this.#line = lines.pop() ?? ''
    for (const line of lines) {
      const [id = '', what, first = '', ...rest] = line.split(' ')
      if (id === 'ready') {
        this.#ready = true
        this.#contained = what === 'contained'
      } else if (what === 'started') this.#started(Number(id), Number(first), rest[0] ?? '')
      else if (what === 'ended') this.#ended(Number(id), Number(first), rest[0] ?? '')
      else if (what === 'failed') this.#refuse(Number(id), Number(first), rest.join(' '))
    }
  }

  #started(id: number, pid: number, startTime: string): void {
    const starting = this.#starting.get(id)
    if (starting === undefined) return
    this.#starting.delete(id)
    const { record = '', stdoutPath = '', stderrPath = '' } = starting.options
    const output = { record, stdoutPath, stderrPath }
    const exited = new Promise<Exit>((ended) =>
      this.#running.set(id, { pid, startTime, output, ended }),
    )
    starting.resolve({ pid, startTime, exited })
  }

  #ended(id: number, code: number, used: string): void {
    const running = this.#running.get(id)
    if (running === undefined) return
    this.#running.delete(id)
    if (!this.#contained) this.#watcher.endRemains(running.output.record)
    const usage = parseUsage(used)
    running.ended({ code, signal: null, ...(usage && { usage }) })
  }

  #refuse(id: number, errno: number, why: string): void {
    const code = errno === ENOENT ? 'NOT_FOUND' : errno === EACCES ? 'DENIED' : 'SPAWN_FAILED'
    const starting = this.#starting.get(id)
    // The killed launcher had claimed it.
    const reason = starting?.isRepeated && errno === EEXIST ? 'its launcher was killed' : why
    starting?.reject(new ProcessError(code, reason))
    this.#starting.delete(id)
  }

  #lost(launcher: ChildProcess): void {
    if (this.#process !== launcher) return
    this.#process = undefined
    const starting = [...this.#starting.values()]
    const worked = this.#ready
    this.#starting.clear()
    if (worked || this.#instead === undefined) {
      for (const { options, resolve, reject, isRepeated } of starting) {
        // The next launcher refuses what this one has claimed, so nothing starts twice.
        if (worked && !isRepeated) resolve(this.start(options, true))
        else reject(new ProcessError('SPAWN_FAILED', 'the launcher ended'))
      }
    } else {
      this.#broken = true
      for (const { options, resolve } of starting) resolve(this.#instead.start(options))
    }
    for (const { pid, startTime, output, ended } of this.#running.values()) {
      const end = this.#watcher.awaitEnd(pid, startTime, output)
      ended(end)
      void end.then(() => this.#watcher.endRemains(output.record))
    }
    this.#running.clear()
  }
}
