/**
 * Writes a node's log without waiting for a disk that hangs. The last lines before a crash matter most, so each goes
 * to the kernel at once, into a pipe. If the log is a file, `cat` copies the pipe to it, and outlives a crash.
 *
 * A pipe that stays full is not waited for. Lines then wait in memory, and beyond a limit they are dropped.
 */
import { spawn } from 'node:child_process'
import { constants, existsSync, fstatSync, openSync, readFileSync, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { attempt } from '../../base/attempt.ts'

/** How long a full pipe may hold up the event loop, and how often it is tried after that. */
const PATIENCE_MS = 100
/** How long a process that ends waits for its log. */
const LAST_PATIENCE_MS = 5000
const WAITING_BYTES_MAX = 4 * 2 ** 20

/** It ends with its input, and not with a signal to all processes of a task. `cat` fails on a full disk. */
const copying = `trap '' HUP INT TERM; until /bin/cat 2>/dev/null; do /bin/sleep 1; done`

export interface Output {
  write(text: string): void
}

interface Pipe {
  /** Does not block. */
  readonly fd: number
  /** Closes it. The result tells whether all that it held has arrived. */
  end(): () => boolean
}

const outputs = new Map<number, Output | undefined>()

/**
 * Undefined for a terminal or a socket, which no disk stands behind, and on systems other than Linux.
 * @param direct takes the lines if the pipe breaks
 * @param notice the line that says how many were dropped
 */
export function patientOutput(
  fd: number,
  direct: Output,
  notice: (dropped: number) => string,
): Output | undefined {
  return outputs.getOrInsertComputed(fd, () => {
    const pipe = attempt(() => pipeTo(fd))
    return pipe && new PatientOutput(pipe, direct, notice)
  })
}

function pipeTo(fd: number): Pipe | undefined {
  if (process.platform !== 'linux') return undefined
  const stat = fstatSync(fd)
  if (stat.isFile()) return existsSync('/bin/cat') ? throughCat(fd) : undefined
  if (!stat.isFIFO()) return undefined
  // Opened anew, because others who share the descriptor expect it to block.
  const own = openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK)
  return { fd: own, end: () => () => true }
}

function throughCat(file: number): Pipe | undefined {
  const shell = spawn('/bin/sh', ['-c', copying, 'meseta-log'], {
    env: {},
    cwd: '/',
    stdio: ['pipe', file, 'ignore'],
    detached: true,
  }).on('error', () => {})
  if (shell.pid === undefined) return undefined
  const input = shell.stdin as Socket & { readonly _handle: { readonly fd: number } }
  const pipe = {
    // The stream would close its descriptor when the shell ends, and another file could get the number.
    get fd(): number {
      return input.destroyed ? -1 : input._handle.fd
    },
    end() {
      input.destroy()
      const stat = () => attempt(() => readFileSync(`/proc/${shell.pid}/stat`, 'latin1'))
      return () => stat()?.includes(') Z ') ?? true
    },
  }
  input.unref()
  shell.unref()
  return pipe
}

class PatientOutput implements Output {
  readonly #pipe: Pipe
  readonly #direct: Output
  readonly #notice: (dropped: number) => string
  readonly #waiting: Buffer[] = []
  #waitingBytes = 0
  #dropped = 0
  /** Set while the pipe counts as stuck. */
  #retry: NodeJS.Timeout | undefined
  #hasEnded = false

  constructor(pipe: Pipe, direct: Output, notice: (dropped: number) => string) {
    this.#pipe = pipe
    this.#direct = direct
    this.#notice = notice
    process.once('exit', () => this.#end())
  }

  write(text: string): void {
    if (this.#hasEnded) this.#direct.write(text)
    else if (this.#dropped > 0 || this.#waitingBytes > WAITING_BYTES_MAX) this.#dropped++
    else {
      this.#add(text)
      if (this.#retry === undefined) this.#flushOrRetry(PATIENCE_MS)
    }
  }

  #add(text: string): void {
    const bytes = Buffer.from(text)
    this.#waiting.push(bytes)
    this.#waitingBytes += bytes.length
  }

  #flushOrRetry(patienceMs: number): void {
    this.#retry = within(patienceMs, () => this.#flush())
      ? undefined
      : setTimeout(() => this.#flushOrRetry(0), PATIENCE_MS).unref()
  }

  /** Writes as much as the pipe takes. Returns whether nothing is left. */
  #flush(): boolean {
    for (let [bytes] = this.#waiting; bytes !== undefined; [bytes] = this.#waiting) {
      const written = this.#take(bytes)
      if (written === 0) return false
      this.#waitingBytes -= written
      if (written < bytes.length) this.#waiting[0] = bytes.subarray(written)
      else this.#waiting.shift()
    }
    if (this.#dropped === 0) return true
    this.#add(this.#notice(this.#dropped))
    this.#dropped = 0
    return this.#flush()
  }

  /** Returns how many of the bytes are done with. */
  #take(bytes: Buffer): number {
    try {
      return writeSync(this.#pipe.fd, bytes)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0
      this.#direct.write(bytes.toString())
      return bytes.length
    }
  }

  /** Whoever waits for this process reads the log next. */
  #end(): void {
    if (within(LAST_PATIENCE_MS, () => this.#flush())) within(LAST_PATIENCE_MS, this.#pipe.end())
    this.#hasEnded = true
  }
}

const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))

/** Blocks until the function returns true, but no longer than the time. Returns whether it has. */
function within(ms: number, isDone: () => boolean): boolean {
  for (const untilMs = performance.now() + ms; !isDone(); Atomics.wait(never, 0, 0, 1))
    if (performance.now() >= untilMs) return false
  return true
}
