/**
 * An executor's side of the protocol with its agent (docs/reference/executor-api.md). It subscribes
 * again whenever messages may have been lost, and repeats each status until the agent has stored it.
 * `_agent_link.py` is its twin.
 */
import { randomBytes } from 'node:crypto'
import type { Event } from '../../../protocol/agent/executor.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { hex } from '../../base/uuid.ts'
import type { Outcome } from './orders.ts'

export interface LinkPorts {
  readonly frameworkId: string
  readonly executorId: string
  /** Publishes a call, or drops it. An answer goes to the subject of events. */
  send(call: Uint8Array, wantsAnswer: boolean): void
  /** Monotonic, ms. */
  now(): number
  /** Since the Unix epoch, ms. */
  time(): number
}

const SUBSCRIBE_AGAIN_MS = 1000
const UPDATE_AGAIN_MS = 5000

export class AgentLink {
  readonly #ports: LinkPorts
  /** Tasks without an acknowledged status, by their id. */
  readonly #tasks = new Map<string, TaskInfo>()
  /** Unacknowledged statuses by their uuid, the oldest first. */
  readonly #updates = new Map<string, TaskStatus>()
  #mark: string | undefined
  #isSubscribed = false
  /** When to repeat the subscription or the statuses. */
  #repeatMs = 0
  #heardMs: number
  #askedMs = Number.NEGATIVE_INFINITY

  constructor(ports: LinkPorts) {
    this.#ports = ports
    this.#heardMs = ports.now()
  }

  /** Whether the agent has stored every status. */
  get isSettled(): boolean {
    return this.#updates.size === 0
  }

  get silenceMs(): number {
    return this.#ports.now() - this.#heardMs
  }

  /** The statuses follow SUBSCRIBED one by one, because together they may not fit into a message. */
  subscribe(): void {
    this.#isSubscribed = false
    this.#repeatMs = this.#ports.now() + SUBSCRIBE_AGAIN_MS
    const subscribe = { unacknowledged_tasks: [...this.#tasks.values()], mark: this.#mark }
    this.#call({ type: 'SUBSCRIBE', subscribe })
  }

  /** Takes an event, or the answer to a heartbeat. Returns the tasks to start. */
  receive(event: Event): readonly TaskInfo[] {
    this.#heardMs = this.#ports.now()
    this.#mark = event.mark ?? this.#mark
    switch (event.type) {
      case 'SUBSCRIBED':
      case 'SHUTDOWN':
        if (this.#isSubscribed) return []
        this.#isSubscribed = true
        this.#repeatUpdates()
        return []
      case 'HEARTBEAT':
        if (event.resubscribe) this.subscribe()
        return []
      case 'ACKNOWLEDGED':
        this.#updates.delete(hex(event.acknowledged.uuid))
        this.#tasks.delete(event.acknowledged.task_id.value)
        return []
      case 'LAUNCH':
        return this.#admit([event.launch.task])
      case 'LAUNCH_GROUP':
        return this.#admit(event.launch_group.task_group.tasks ?? [])
      default:
        return []
    }
  }

  update(task_id: TaskInfo['task_id'], outcome: Outcome): void {
    const uuid = randomBytes(16)
    const timestamp = this.#ports.time() / 1000
    const status = { task_id, ...outcome, uuid, timestamp, source: 'SOURCE_EXECUTOR' } as const
    if (this.#isSubscribed && this.isSettled) this.#repeatMs = this.#ports.now() + UPDATE_AGAIN_MS
    this.#updates.set(hex(uuid), status)
    if (this.#isSubscribed) this.#call({ type: 'UPDATE', update: { status } })
  }

  message(data: Uint8Array): void {
    this.#call({ type: 'MESSAGE', message: { data } })
  }

  /** The agent answers with SHUTDOWN, unless a task is on its way. */
  askToLeave(): void {
    if (this.#isSubscribed) this.#call({ type: 'HEARTBEAT', idle: true })
  }

  /** Repeats what is due, and asks an agent that has been silent for `patienceMs`. */
  tick(patienceMs: number): void {
    const now = this.#ports.now()
    if (now - Math.max(this.#heardMs, this.#askedMs) >= patienceMs) {
      this.#askedMs = now
      this.#call({ type: 'HEARTBEAT' }, true)
    }
    if (now < this.#repeatMs) return
    if (this.#isSubscribed) this.#repeatUpdates()
    else this.subscribe()
  }

  /** The agent may already have dropped a task that the pending SUBSCRIBE does not list. */
  #admit(tasks: readonly TaskInfo[]): readonly TaskInfo[] {
    if (!this.#isSubscribed) return []
    for (const { task_id, agent_id } of tasks)
      this.#tasks.set(task_id.value, { name: '', task_id, agent_id })
    return tasks
  }

  #repeatUpdates(): void {
    this.#repeatMs = this.#ports.now() + UPDATE_AGAIN_MS
    for (const status of this.#updates.values()) this.#call({ type: 'UPDATE', update: { status } })
  }

  #call(body: object, wantsAnswer = false): void {
    const { frameworkId, executorId } = this.#ports
    const ids = { framework_id: { value: frameworkId }, executor_id: { value: executorId } }
    this.#ports.send(encode({ ...ids, ...body }), wantsAnswer)
  }
}
