/**
 * The framework of a chaos run. It launches a constant number of short tasks a second, each at most
 * once, and records what becomes of them. Each command records that it ran.
 */
import { appendFileSync } from 'node:fs'
import type { Offer } from '../../protocol/v1/offer.ts'
import { type TaskStatus, terminalTaskStates } from '../../protocol/v1/status.ts'
import { type Connected, connectScheduler, type Driver, Room } from '../../src/framework/index.ts'

export interface WorkloadOptions {
  readonly servers: readonly string[]
  readonly perSecond: number
  /** Each command appends the id of its task to this file. */
  readonly ran: string
  /** The framework appends each subscription and status to this file, as a line of JSON. */
  readonly log: string
  /** Called at the first offers after each subscription. */
  readonly onOffers: () => void
}

/** What the framework knows of one of its tasks. */
export interface TaskRecord {
  /** The terminal states that the framework was told. */
  readonly ends: Set<string>
  /** Uuids of the terminal statuses. A repeated status has the same one. */
  readonly uuids: Set<string>
  /** The reason in the first terminal status, if any. */
  reason?: string
}

const tickMs = 20
const each = { cpus: 0.1, mem: 8 }
/** Keeps some tasks running at any time. */
const taskSeconds = 0.3
/**
 * Maximum number of unfinished tasks, in seconds of work, so that a slow machine is not overloaded.
 */
const openSeconds = 2

export class Workload {
  /** All launched tasks, by id. */
  readonly tasks = new Map<string, TaskRecord>()
  readonly #options: WorkloadOptions
  readonly #waiting: string[] = []
  #created = 0
  #ended = 0
  #finished = 0
  #fresh = false
  #timer: NodeJS.Timeout | undefined
  #connected: Connected | undefined

  constructor(options: WorkloadOptions) {
    this.#options = options
  }

  /** Tasks that were launched but have no known end. */
  get open(): number {
    return this.tasks.size - this.#ended
  }

  /** Tasks that have finished. */
  get finished(): number {
    return this.#finished
  }

  /** Tasks that wait for an offer. */
  get waiting(): number {
    return this.#waiting.length
  }

  async start(): Promise<void> {
    this.#connected = await connectScheduler({
      servers: this.#options.servers,
      framework: {
        name: 'chaos',
        user: 'root',
        failover_timeout: 600,
        checkpoint: true,
        capabilities: [{ type: 'PARTITION_AWARE' }],
      },
      retryMs: 50,
      retryMsMax: 500,
      silenceMs: 5000,
      callbacks: {
        subscribed: () => {
          this.#fresh = true
          this.#log({ msg: 'subscribed' })
        },
        offers: (offers, driver) => this.#offers(offers, driver),
        update: (status) => this.#update(status),
      },
    })
    // It checks what the cluster reports, so the SDK must not hide anything.
    this.#connected.driver.useRawStatuses()
    const { perSecond } = this.#options
    let lastMs = performance.now()
    let due = 0
    this.#timer = setInterval(() => {
      const nowMs = performance.now()
      const room = perSecond * openSeconds - this.open - this.waiting
      due = Math.min(room, due + ((nowMs - lastMs) / 1000) * perSecond)
      lastMs = nowMs
      for (; due >= 1; due--) this.#waiting.push(`t${this.#created++}`)
    }, tickMs)
  }

  /** Creates no more tasks. Waiting ones are still launched. */
  stop(): void {
    clearInterval(this.#timer)
  }

  /** Ends the framework. Idempotent. */
  async close(): Promise<void> {
    this.stop()
    this.#connected?.driver.teardown()
    await this.#connected?.close()
  }

  #offers(offers: readonly Offer[], driver: Driver): void {
    if (this.#fresh) {
      this.#fresh = false
      this.#options.onOffers()
    }
    for (const offer of offers) {
      const room = new Room(offer)
      const fitting = []
      while (this.#waiting.length > 0 && room.lacks(each).length === 0) {
        const id = this.#waiting.shift()!
        this.tasks.set(id, { ends: new Set(), uuids: new Set() })
        fitting.push({
          name: id,
          task_id: { value: id },
          agent_id: offer.agent_id,
          resources: room.take(each),
          command: { value: `echo ${id} >> ${this.#options.ran}; sleep ${taskSeconds}` },
        })
      }
      driver.launch([offer], fitting, { refuse_seconds: 0 })
    }
  }

  #log(fields: object): void {
    appendFileSync(this.#options.log, `${JSON.stringify({ time: Date.now(), ...fields })}\n`)
  }

  #update(status: TaskStatus): void {
    const { task_id, state, reason, source, message } = status
    const uuid = status.uuid && Buffer.from(status.uuid).toString('hex')
    this.#log({ msg: 'status', task: task_id.value, state, reason, source, message, uuid })
    const task = this.tasks.get(task_id.value)
    if (task === undefined || !terminalTaskStates.has(state)) return
    if (task.ends.size === 0) {
      this.#ended++
      if (state === 'TASK_FINISHED') this.#finished++
      if (reason !== undefined) task.reason = reason
    }
    task.ends.add(state)
    if (uuid !== undefined) task.uuids.add(uuid)
  }
}
