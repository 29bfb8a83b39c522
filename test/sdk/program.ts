/** A scenario's handle on a puppet: a process that runs one framework at a time. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fairTimeout } from '../support/fair-time.ts'
import { pythonCommand } from '../support/python.ts'
import { temporaryDirectory } from '../support/temp.ts'

export type Language = 'javascript' | 'python'

// biome-ignore lint/suspicious/noExplicitAny: scenarios look into documents of any kind
export type Fields = Record<string, any>

/** How to start a framework. */
export interface Start {
  readonly env?: Readonly<Record<string, string>>
  readonly id?: string
  readonly role?: string
  readonly servers?: string | readonly string[]
  readonly credentials?: string
  readonly cluster?: string
  /** Further options of `connectScheduler`. Its `framework` is merged. */
  readonly javascript?: Fields
  /** Further keywords of `Driver`. */
  readonly python?: Fields
}

export interface Launch {
  readonly id: string
  readonly command: string
  /** Further fields of the TaskInfo. */
  readonly fields?: Fields
}

const folder = join(import.meta.dirname, 'puppets')
const cache = temporaryDirectory('puppets')
const EVENT_MS = 30_000

export function commandOf(language: Language, file: string): string[] {
  return language === 'python'
    ? [...pythonCommand(), join(folder, `${file}.py`)]
    : ['env', `NODE_COMPILE_CACHE=${cache}`, process.execPath, join(folder, `${file}.ts`)]
}

export class Program {
  /** The events since its framework has started. */
  events: Fields[] = []
  /** Its standard error, and any other output. */
  log = ''
  readonly #child: ChildProcessWithoutNullStreams
  readonly #exited: Promise<unknown>
  readonly #answers = new Map<number, (line: Fields) => void>()
  readonly #watchers = new Set<() => void>()
  /** Events that `next` has returned. */
  readonly #taken = new WeakSet<Fields>()
  #lastId = 0

  constructor(language: Language) {
    const [command = '', ...args] = commandOf(language, 'puppet')
    const { PATH, XDG_STATE_HOME } = process.env
    this.#child = spawn(command, args, { env: { PATH, XDG_STATE_HOME } })
    this.#exited = once(this.#child, 'close')
    this.#child.stdin.on('error', () => {})
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.log += text
    })
    createInterface({ input: this.#child.stdout }).on('line', (text) => this.#read(text))
  }

  get isAlive(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  /**
   * Calls a function of a file in `puppets/`, in this program's language.
   * @param command `file.function`
   * @throws an error with the `code`, `message` and `name` of the function's
   */
  async do<T = Fields>(command: string, args: object = {}): Promise<T> {
    const id = ++this.#lastId
    const answered = new Promise<Fields>((resolve) => this.#answers.set(id, resolve))
    this.#child.stdin.write(`${JSON.stringify({ id, command, args })}\n`)
    const died = async () => ({ error: { message: `the program has exited:\n${this.log}` } })
    const { value, error }: Fields = await Promise.race([answered, this.#exited.then(died)])
    if (error) throw Object.assign(new Error(error.message), error)
    return value
  }

  /** Begins a framework. The event `subscribed` or `ended` follows. */
  async start(options: Start): Promise<void> {
    await this.do('framework.start', { env: {}, ...options })
  }

  /** Launches these tasks in one call. */
  async launch(...tasks: Launch[]): Promise<void> {
    await this.do('framework.launch', { tasks })
  }

  /** The first such event that it has not returned before. Fails if the framework ends instead. */
  next(event: string, fields: Fields = {}, timeoutMs = EVENT_MS): Promise<Fields> {
    const wanted = Object.entries({ event, ...fields })
    const { promise, resolve, reject } = Promise.withResolvers<Fields>()
    const failure = new Error(`no event ${event} ${JSON.stringify(fields)}`)
    const look = () => {
      const open = this.events.filter((each) => !this.#taken.has(each))
      const found = open.find((each) => wanted.every(([key, value]) => each[key] === value))
      if (found !== undefined) {
        this.#taken.add(found)
        this.#watchers.delete(look)
        resolve(found)
      } else if (open.some((each) => each.event === 'ended') || !this.isAlive) reject(failure)
    }
    const disarm = fairTimeout(timeoutMs, () => reject(failure))
    this.#watchers.add(look)
    void this.#exited.then(look)
    look()
    return promise.finally(() => {
      disarm()
      this.#watchers.delete(look)
    })
  }

  /** The status with this state, such as `TASK_RUNNING`. */
  status(task: string, state: string): Promise<Fields> {
    return this.next('update', { task, state })
  }

  /** Ends the process without a word to the master. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  /** Tears its framework down. A process that cannot do so soon is killed. */
  async reset(): Promise<void> {
    const disarm = fairTimeout(3000, () => void this.kill())
    await this.do('framework.reset').catch(() => this.kill())
    disarm()
    this.events = []
    this.log = ''
  }

  #read(text: string): void {
    const line: Fields = text.startsWith('{') ? JSON.parse(text) : {}
    if (line.event !== undefined) {
      this.events.push(line)
      for (const look of [...this.#watchers]) look()
    } else if (this.#answers.has(line.id)) this.#answers.get(line.id)?.(line)
    else this.log += `${text}\n`
  }
}
