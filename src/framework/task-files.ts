/**
 * Reads the output and the files of a framework's tasks (protocol/scheduler/task-files.ts). A call waits
 * while the master or the agent restarts, and then goes on where it was.
 */
import { inspect } from 'node:util'
import { LRUCache } from 'lru-cache'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { advice, type ErrorBody, type ErrorReply } from '../../protocol/errors.ts'
import type {
  ListTaskFilesCall,
  ReadTaskFileCall,
  TaskFileEntry,
  TaskPlace,
} from '../../protocol/scheduler/task-files.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import { defined } from '../base/defined.ts'
import { CallError } from '../runtime/call-error.ts'
import type { Context } from '../runtime/index.ts'

export type { TaskFileEntry }

/** A task's id, or one of its statuses. A status also finds a task that the master has forgotten. */
export type TaskReference =
  string | Pick<TaskStatus, 'task_id' | 'agent_id' | 'executor_id' | 'container_status'>

export interface ListOptions {
  /** How long to wait for a master or an agent that is away. Default: 30 s. */
  readonly timeoutMs?: number
}

export interface ReadOptions extends ListOptions {
  /** The first byte. A negative number counts from the end. Default 0. */
  readonly offset?: number
  /** The most bytes. Default: all. */
  readonly length?: number
}

export interface StreamOptions extends ReadOptions {
  /** Waits for more until the task has ended, as `tail -f` does. */
  readonly follow?: boolean
}

/** What the driver lends to its files. */
interface Link {
  readonly cx: Context
  readonly frameworkId: string
  readonly callSubject: string
  inTurn(run: () => void): void
}

/** The calls for one file or directory. */
interface Visit {
  readonly taskId: string
  readonly path: string
  readonly timeoutMs: number
  /** The first answer sets it, so that all parts come from one sandbox. */
  place: TaskPlace
}

type Part = Reply<typeof ReadTaskFileCall>
type Page = Reply<typeof ListTaskFilesCall>
type Answer<T> = T | ErrorReply

const TIMEOUT_MS = 30_000
const ANSWER_MS = 5000
const PAUSE_MS = 250
/** How long one call waits at the end of a followed file, and the most that it brings. */
const FOLLOW_MS = 5000
const FOLLOW_BYTES = 65_536
/** Each brings up to 1 MB, and a broker drops a client that falls too far behind. */
const CALLS_MAX = 16
const PLACES_MAX = 10_000
/** Errors that pass when a restart or a launch is over. */
const PASSING = new Set([
  'AGENT_DISCONNECTED',
  'NO_LEADER',
  'RATE_LIMITED',
  'TASK_NOT_STARTED',
  'TIMEOUT',
])

/** The files in the sandboxes of the framework's own tasks. Its methods reject with a CallError. */
export class TaskFiles {
  readonly #link: Link
  /** Where the latest tasks ran, because a new master does not know those that have ended. */
  readonly #places = new LRUCache<string, TaskPlace>({
    maxSize: PLACES_MAX,
    sizeCalculation: () => 1,
  })
  /** Rejects what is being waited for. */
  readonly #aborts = new Set<() => void>()
  readonly #queued: Array<() => void> = []
  #calls = 0
  #isClosed = false

  constructor(link: Link) {
    this.#link = link
  }

  /**
   * The content of a file, as it is now. `path` is relative to the task's sandbox.
   * @example console.log(String(await driver.files.read(status, 'stderr', { offset: -1000 })))
   */
  async read(task: TaskReference, path = 'stdout', options: ReadOptions = {}): Promise<Buffer> {
    checkOptions(options, 'read', 'offset', 'length')
    return Buffer.concat(await Array.fromAsync(this.stream(task, path, options)))
  }

  /**
   * The same in parts, for a large file or a growing one.
   * @example await pipeline(driver.files.stream(status, 'model.bin'), createWriteStream('model.bin'))
   */
  async *stream(
    task: TaskReference,
    path = 'stdout',
    options: StreamOptions = {},
  ): AsyncGenerator<Buffer, void> {
    const { offset: start = 0, length = Number.POSITIVE_INFINITY, follow = false } = options
    checkOptions(options, 'stream', 'offset', 'length', 'follow')
    checkRange(start, length)
    const visit = visitOf(task, path, options)
    const partAt = (offset: number, length: number, waits = false) => {
      const most = Math.min(length, waits ? FOLLOW_BYTES : Number.MAX_SAFE_INTEGER)
      const fields = { offset, length: most, wait_ms: waits ? FOLLOW_MS : 0 }
      return this.#ask<Part>('READ_TASK_FILE', visit, fields)
    }
    let offset = start < 0 ? Math.max(0, (await partAt(0, 0)).size + start) : start
    let left = length
    let end: number | undefined
    let waits = follow
    do {
      const part = await partAt(offset, Math.min(left, (end ?? Infinity) - offset), waits)
      const { data, size } = part
      // Otherwise, reading a file that grows fast would never end.
      if (!follow) end ??= size
      if (data.length > 0) yield Buffer.from(data.buffer, data.byteOffset, data.length)
      left -= data.length
      offset = part.offset + data.length
      // A followed file that was truncated starts anew.
      if (follow && size < offset && offset > start) offset = 0
      waits = follow && offset >= size
      if (offset >= size && (part.ended || !follow)) return
    } while (left > 0 && offset < (end ?? Infinity))
  }

  /** The entries of a directory, by name. */
  async list(task: TaskReference, path = '.', options: ListOptions = {}): Promise<TaskFileEntry[]> {
    checkOptions(options, 'list')
    const visit = visitOf(task, path, options)
    const entries: TaskFileEntry[] = []
    let after: string | undefined
    do {
      const page = await this.#ask<Page>('LIST_TASK_FILES', visit, defined({ after }))
      entries.push(...page.entries)
      after = page.next
    } while (after !== undefined)
    return entries
  }

  /** The scheduler calls this itself, with each status. */
  note(status: TaskStatus): void {
    const { task_id, agent_id, container_status } = status
    const known = this.#places.get(task_id.value)
    // A status from the master may lack the container.
    const saysLess = !container_status?.container_id && known?.agent_id?.value === agent_id?.value
    if (agent_id !== undefined && !saysLess) this.#places.set(task_id.value, placeOf(status))
  }

  /** The SDK calls this itself when the framework has ended. */
  close(): void {
    this.#isClosed = true
    for (const abort of this.#aborts) abort()
  }

  async #ask<T extends Part | Page>(
    type: string,
    visit: Visit,
    fields: { readonly wait_ms?: number; readonly after?: string },
  ): Promise<T> {
    const { cx, frameworkId } = this.#link
    const { taskId, path, timeoutMs } = visit
    const { wait_ms = 0 } = fields
    let deadlineMs: number | undefined
    for (;;) {
      const body = { task_id: { value: taskId }, ...visit.place, path, ...fields }
      const call = { type, framework_id: { value: frameworkId }, [type.toLowerCase()]: body }
      const send = () => {
        deadlineMs ??= cx.monotonic() + wait_ms + timeoutMs
        return this.#request<T>(call, wait_ms + Math.min(ANSWER_MS, timeoutMs))
      }
      const answer = await (wait_ms > 0 ? send() : this.#inQueue(send))
      if (!('error' in answer)) {
        visit.place = answer.place
        return answer
      }
      const { code } = answer.error
      const known = this.#places.get(taskId)
      if (code === 'UNKNOWN_TASK' && known !== undefined && visit.place !== known)
        visit.place = known
      else if (PASSING.has(code) && cx.monotonic() < deadlineMs!) await this.#pause()
      else throw errorOf(answer.error)
    }
  }

  async #inQueue<T>(send: () => Promise<T>): Promise<T> {
    if (this.#calls < CALLS_MAX) this.#calls++
    else await new Promise<void>((resolve) => this.#queued.push(resolve))
    try {
      return await send()
    } finally {
      const next = this.#queued.shift()
      if (next === undefined) this.#calls--
      else next()
    }
  }

  #request<T>(call: object, timeoutMs: number): Promise<Answer<T>> {
    const { cx, callSubject } = this.#link
    return this.#inActor((resolve) =>
      cx.request(callSubject, encode(call), { timeoutMs }, (outcome) => {
        const reply = outcome.ok ? decode(outcome.value) : undefined
        if (reply?.ok) resolve(reply.value.value as Answer<T>)
        else if (!outcome.ok && outcome.error.code === 'NO_RESPONDERS')
          resolve({ error: { code: 'NO_LEADER', message: 'No master answers.' } })
        else resolve({ error: { code: 'TIMEOUT', message: "The task's agent does not answer." } })
      }),
    )
  }

  #pause(): Promise<void> {
    const { cx } = this.#link
    return this.#inActor((resolve) => cx.after(`files ${cx.newId()}`, PAUSE_MS, () => resolve()))
  }

  /** An actor that has stopped calls nothing back, so `close` ends the wait. */
  #inActor<T>(begin: (resolve: (value: T) => void) => void): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const abort = () => {
      const next = 'Read the files before you tear the framework down or close it.'
      reject(new CallError('CONNECTION_CLOSED', 'The framework has ended.', next))
    }
    this.#aborts.add(abort)
    if (this.#isClosed) abort()
    else this.#link.inTurn(() => begin(resolve))
    return promise.finally(() => this.#aborts.delete(abort))
  }
}

function visitOf(
  task: TaskReference,
  path: string,
  { timeoutMs = TIMEOUT_MS }: ListOptions,
): Visit {
  const taskId = typeof task === 'string' ? task : task?.task_id?.value
  if (typeof taskId !== 'string')
    throw new TypeError(`expected the id or a status of a task, not ${inspect(task)}`)
  if (typeof path !== 'string') throw new TypeError(`the path must be a text, not ${inspect(path)}`)
  if (!(timeoutMs > 0)) throw new TypeError(`the timeoutMs must be above 0, not ${timeoutMs}`)
  return { taskId, path, timeoutMs, place: typeof task === 'string' ? {} : placeOf(task) }
}

function placeOf(status: Exclude<TaskReference, string>): TaskPlace {
  const { agent_id, executor_id, container_status } = status
  return defined({ agent_id, executor_id, container_id: container_status?.container_id })
}

function checkOptions(options: ListOptions, method: string, ...own: string[]): void {
  const wrong = Object.keys(options).find((name) => name !== 'timeoutMs' && !own.includes(name))
  if (wrong !== undefined) throw new TypeError(`${wrong} is not an option of files.${method}`)
}

function checkRange(offset: number, length: number): void {
  if (!Number.isSafeInteger(offset))
    throw new TypeError(`the offset must be a whole number, not ${inspect(offset)}`)
  if (!(Number.isSafeInteger(length) || length === Infinity) || length < 0)
    throw new TypeError(`the length must be a whole number from 0 up, not ${inspect(length)}`)
}

function errorOf({ code, message, details }: ErrorBody): CallError {
  // The catalogue's other advice is for operators, or for calls that change something.
  const hasAdvice = ['NO_SANDBOX', 'UNKNOWN_TASK', 'TASK_NOT_STARTED'].includes(code)
  return new CallError(code, message, hasAdvice ? advice(code, details) : '', details)
}
