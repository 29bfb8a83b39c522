/**
 * The scheduler of one Spark application: keeps as many executors running as its driver wants. It has
 * no connections of its own, so tests can play both the driver and the master.
 */

import { isDeepStrictEqual } from 'node:util'
import type { InverseOffer, Offer } from '../../../protocol/v1/offer.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { backoff } from '../../base/time.ts'
import { type Driver, type Need, Room } from '../../framework/index.ts'
import type { Clock } from '../../runtime/ports.ts'
import { hasAttribute } from '../../workloads/fit/attributes.ts'
import { featuresNeeded, missingInOffer } from '../../workloads/fit/features.ts'
import type { FromDriver, ToDriver } from './channel.ts'
import { type ExecutorTemplate, executorTask } from './executor-task.ts'
import { shareOut } from './locality.ts'

/** The calls to the master. "Driver" means Spark's driver in this folder. */
export type Master = Pick<
  Driver,
  | 'frameworkId'
  | 'launch'
  | 'decline'
  | 'request'
  | 'revive'
  | 'suppress'
  | 'kill'
  | 'acceptInverse'
>

export interface ExecutorsOptions {
  readonly template: ExecutorTemplate
  /** As in `rack:r7`. */
  readonly attributes: readonly string[]
  readonly localityWaitMs: number
  readonly clock: Clock
  /** The IP addresses of the agents, by host name. */
  addresses(): Readonly<Record<string, string>>
  send(message: ToDriver): void
  /** A line for the user. */
  note(line: string): void
  /** An executor did not start. `isHopeless`: none ever will. */
  startFailed(hostname: string, status: TaskStatus, isHopeless: boolean): void
  /** Called after every event. */
  changed(): void
}

interface Executor {
  readonly id: string
  readonly taskId: string
  readonly agentId: string
  readonly hostname: string
  isReady: boolean
  /** It no longer counts towards what the driver wants. */
  isLeaving: boolean
}

/** Executors that did not start on an agent, since the last one that did. */
interface Failures {
  readonly count: number
  /** Until then its offers are declined; on the monotonic clock. */
  readonly untilMs: number
}

const REFUSE_SECONDS = 5
/** How long to decline an agent that is of no use for now. */
const AVOID_MS = 60_000
/** Failures on one agent that end an application that has never had an executor. */
const FAILURES_MAX = 3
const PAUSE_MS = { first: 2000, max: 300_000 }
/** How long the driver waits to learn why an executor is gone. Its tasks do not restart until then. */
const REASON_WAIT_MS = 10_000
/** How long before maintenance the executors leave an agent. */
const MAINTENANCE_LEAD_MS = 300_000
/** How long after the deadline of a preemption an executor may still be leaving. */
const PREEMPTION_LATE_MS = 60_000

export class Executors {
  readonly #options: ExecutorsOptions
  readonly #master: Master
  /** By Spark's id, until the driver has been told of their end. */
  readonly #executors = new Map<string, Executor>()
  readonly #failures = new Map<string, Failures>()
  readonly #timers = new Set<unknown>()
  #launched = 0
  #wanted = 0
  #localTasks: Readonly<Record<string, number>> = {}
  /** When the wait for hosts with data ends; undefined while no executor is missing. */
  #localUntilMs: number | undefined
  /** The needs that the master has, as text. */
  #requested: string | undefined
  /** Until when it has declined offers of suitable agents. */
  #avoidsUntilMs = -Infinity
  #hasWorked = false
  #isStopping = false

  constructor(master: Master, options: ExecutorsOptions) {
    this.#master = master
    this.#options = options
  }

  /** How many have not ended. */
  get size(): number {
    return this.#executors.size
  }

  /** Whether the driver has no executor only because no offer comes. */
  get isWaiting(): boolean {
    const isChoosy =
      this.#localShares().size > 0 || this.#options.clock.monotonic() < this.#avoidsUntilMs
    return this.#wanted > 0 && this.#staying().length === 0 && !isChoosy
  }

  fromDriver(message: FromDriver): void {
    if (message.type === 'stop') this.#stop()
    else if (message.type === 'want') {
      this.#wanted = this.#isStopping ? 0 : message.count
      // Each stage gets its own wait.
      if (!isDeepStrictEqual(message.localTasks, this.#localTasks)) this.#localUntilMs = undefined
      this.#localTasks = message.localTasks
    } else this.#heardOf(message.id, message.type)
    this.#request()
  }

  /** A new subscription knows nothing of earlier calls. */
  subscribed(): void {
    this.#requested = undefined
    this.#request()
  }

  offers(offers: readonly Offer[]): void {
    const answers = offers.map((offer) => {
      const avoidMs = this.#avoidMs(offer)
      return { offer, avoidMs, tasks: avoidMs > 0 ? [] : this.#fill(offer) }
    })
    // First, or the master may offer as much again after the launches.
    this.#request()
    for (const { offer, avoidMs, tasks } of answers) {
      if (tasks.length > 0) this.#master.launch([offer], tasks, { refuse_seconds: 0 })
      else this.#master.decline([offer], { refuse_seconds: avoidMs / 1000 || REFUSE_SECONDS })
    }
  }

  update(status: TaskStatus): void {
    const { state, reason, task_id } = status
    const executor = this.#find(({ taskId }) => taskId === task_id.value)[0]
    const isOutOfReach = state === 'TASK_UNREACHABLE' || state === 'TASK_UNKNOWN'
    if (executor === undefined || !(isTerminal(state) || isOutOfReach)) return
    const isUnasked = !executor.isLeaving
    // So that it ends if its agent returns.
    if (isOutOfReach) this.#kill(executor)
    const hasExited = state === 'TASK_FAILED' || state === 'TASK_FINISHED' || state === 'TASK_ERROR'
    const isFailure = hasExited && isUnasked && reason !== 'REASON_CONTAINER_PREEMPTED'
    const why = status.message ?? state
    this.#forget(executor, why, isFailure)
    if (isFailure && !executor.isReady) this.#startFailed(executor, status)
    else if (isUnasked) this.#options.note(`${nameOf(executor)} is lost: ${why}`)
    this.#request()
  }

  inverseOffers(offers: readonly InverseOffer[]): void {
    for (const offer of offers) {
      const { agent_id, preemption } = offer
      const dueMs = preemption ? 0 : this.#untilMaintenanceMs(offer)
      // The master asks again when it is time, unless the maintenance is called off.
      const refuse_seconds = Math.min(Math.max(dueMs / 1000, REFUSE_SECONDS), 3600)
      this.#master.acceptInverse([offer], { refuse_seconds })
      if (dueMs > 0) continue
      const isAsked = ({ taskId, agentId }: Executor) =>
        preemption?.task_ids.some(({ value }) => value === taskId) ?? agentId === agent_id?.value
      const reason = preemption ? `role ${preemption.role} needs its resources` : 'maintenance'
      for (const executor of this.#staying().filter(isAsked)) {
        this.#giveBack(executor, reason)
        // The master does not enforce the start of maintenance, nor a preemption that it has called
        // off. An executor cannot resume its work, and might wait for ever for a peer to take its data.
        const lateMs = preemption ? PREEMPTION_LATE_MS : 0
        this.#after(this.#untilStartMs(offer) + lateMs, () => this.#kill(executor))
      }
    }
    this.#request()
  }

  /** Ends its timers. */
  close(): void {
    for (const timer of this.#timers) this.#options.clock.clearTimeout(timer)
  }

  #heardOf(id: string, news: 'ready' | 'leaving' | 'disconnected' | 'kill'): void {
    const executor = this.#executors.get(id)
    if (executor === undefined) {
      // It reached the driver after the cluster had given up on it.
      this.#options.send({ type: 'ended', id, reason: 'its task has ended', isFailure: false })
    } else if (news === 'ready') {
      executor.isReady = true
      this.#hasWorked = true
      this.#failures.delete(executor.agentId)
    } else if (news === 'leaving') executor.isLeaving = true
    else if (news === 'kill') this.#kill(executor)
    else {
      this.#after(REASON_WAIT_MS, () => {
        if (!this.#executors.has(id)) return
        const reason = 'its connection to the driver broke'
        const isUnasked = !executor.isLeaving
        if (isUnasked) this.#options.note(`${nameOf(executor)} is lost: ${reason}`)
        this.#kill(executor)
        this.#forget(executor, reason, isUnasked)
      })
    }
  }

  /** Spark stops the executors that it knows. */
  #stop(): void {
    this.#isStopping = true
    this.#wanted = 0
    for (const executor of this.#executors.values()) {
      if (!executor.isReady) this.#kill(executor)
      executor.isLeaving = true
    }
  }

  #giveBack(executor: Executor, reason: string): void {
    this.#options.note(`giving back ${nameOf(executor)}: ${reason}`)
    executor.isLeaving = true
    if (executor.isReady) this.#options.send({ type: 'decommission', id: executor.id, reason })
    else this.#kill(executor)
  }

  #kill(executor: Executor): void {
    if (!this.#executors.has(executor.id)) return
    executor.isLeaving = true
    this.#master.kill(executor.taskId, { agentId: executor.agentId })
  }

  #forget({ id }: Executor, reason: string, isFailure: boolean): void {
    this.#executors.delete(id)
    this.#options.send({ type: 'ended', id, reason, isFailure })
  }

  #startFailed({ agentId, hostname }: Executor, status: TaskStatus): void {
    const now = this.#options.clock.monotonic()
    const before = this.#failures.get(agentId)
    // Executors that were launched together fail together.
    if (before !== undefined && now < before.untilMs && status.state !== 'TASK_ERROR') {
      if (this.#isHopeless()) this.#options.startFailed(hostname, status, true)
      return
    }
    const count = (before?.count ?? 0) + 1
    const pauseMs = backoff(PAUSE_MS.first, PAUSE_MS.max, count - 1)
    this.#failures.set(agentId, { count, untilMs: now + pauseMs })
    const isRefused = status.state === 'TASK_ERROR' && !this.#hasWorked
    this.#options.startFailed(hostname, status, isRefused || this.#isHopeless())
  }

  /** An executor that is starting on an agent without failures may still succeed. */
  #isHopeless(): boolean {
    return (
      !this.#hasWorked &&
      [...this.#failures.values()].some(({ count }) => count >= FAILURES_MAX) &&
      this.#staying().every(({ agentId }) => this.#failures.has(agentId))
    )
  }

  /** For how long no executor should start on the agent of an offer; 0: it may. */
  #avoidMs(offer: Offer): number {
    const { attributes, template, clock, note } = this.#options
    if (template.container && missingInOffer(offer, featuresNeeded([template]))) return AVOID_MS
    if (!attributes.every((each) => hasAttribute(offer, each))) return AVOID_MS
    const now = clock.monotonic()
    const isInMaintenance = this.#untilMaintenanceMs(offer) === 0
    const untilMs = isInMaintenance
      ? now + AVOID_MS
      : (this.#failures.get(offer.agent_id.value)?.untilMs ?? now)
    if (untilMs <= now) return 0
    if (isInMaintenance && this.isWaiting)
      note(`no executor starts on ${offer.hostname}, because its maintenance is due`)
    this.#avoidsUntilMs = Math.max(this.#avoidsUntilMs, untilMs)
    this.#after(untilMs - now)
    return untilMs - now
  }

  /** The time until executors must leave; infinite without maintenance, or after it. */
  #untilMaintenanceMs(offer: Offer | InverseOffer): number {
    const startMs = this.#untilStartMs(offer)
    const durationMs = Number(offer.unavailability?.duration?.nanoseconds ?? Infinity) / 1e6
    return startMs + durationMs < 0 ? Infinity : Math.max(0, startMs - MAINTENANCE_LEAD_MS)
  }

  #untilStartMs({ unavailability }: Offer | InverseOffer): number {
    return Number(unavailability?.start.nanoseconds ?? Infinity) / 1e6 - this.#options.clock.now()
  }

  #fill(offer: Offer): TaskInfo[] {
    const { template, addresses } = this.#options
    const { agent_id, hostname } = offer
    const room = new Room(offer)
    // The agent's attributes were compared as values, which is more exact than the patterns.
    const { on: _, ...need } = this.#need()
    const shares = this.#localShares()
    const local = shares.get(addresses()[hostname] ?? '') ?? 0
    const count = local + this.#missing() - sum(shares.values())
    const tasks: TaskInfo[] = []
    while (tasks.length < count && room.lacks(need).length === 0) {
      const id = String(++this.#launched)
      const task = executorTask(template, this.#master.frameworkId, id)
      const place = { taskId: task.task_id.value, agentId: agent_id.value, hostname }
      this.#executors.set(id, { id, ...place, isReady: false, isLeaving: false })
      tasks.push({ ...task, agent_id, resources: room.take(need) })
    }
    return tasks
  }

  /** Tells the master what is missing, if that has changed. */
  #request(): void {
    const { clock, localityWaitMs, changed } = this.#options
    if (this.#missing() === 0) this.#localUntilMs = undefined
    else if (this.#localUntilMs === undefined && Object.keys(this.#localTasks).length > 0) {
      this.#localUntilMs = clock.monotonic() + localityWaitMs
      this.#after(localityWaitMs)
    }
    const needs = this.#needs()
    const text = JSON.stringify(needs)
    if (text !== this.#requested) {
      this.#requested = text
      if (needs.length === 0) this.#master.suppress()
      else {
        this.#master.request(needs)
        this.#master.revive()
      }
    }
    changed()
  }

  #needs(): Need[] {
    const need = this.#need()
    const shares = this.#localShares()
    const agents = shares.size > 0 ? Object.entries(this.#options.addresses()) : []
    const local = [...shares].map(([address, count]) => {
      const names = agents.filter(([, ip]) => ip === address).map(([name]) => literal(name))
      return { ...need, count, on: { ...need.on, host: names.join('|') } }
    })
    const count = this.#missing() - sum(shares.values())
    return [...local, ...(count > 0 ? [{ ...need, count }] : [])]
  }

  #need(): Need {
    const { cores, mem, gpus } = this.#options.template.settings
    return { cpus: cores, mem, gpus, on: patternsOf(this.#options.attributes) }
  }

  /** How many of the missing executors wait for each address. */
  #localShares(): Map<string, number> {
    const { clock, addresses, template } = this.#options
    if (clock.monotonic() >= (this.#localUntilMs ?? -Infinity)) return new Map()
    const byName = addresses()
    const ofAgents = new Set(Object.values(byName))
    const staying = this.#staying()
    const hosts = Object.entries(this.#localTasks)
      .filter(([address]) => ofAgents.has(address))
      .map(([address, tasks]) => {
        const executors = staying.filter(({ hostname }) => byName[hostname] === address).length
        return { address, tasks, executors }
      })
    return shareOut(hosts, this.#missing(), template.settings.slots)
  }

  #missing(): number {
    return Math.max(0, this.#wanted - this.#staying().length)
  }

  #staying(): Executor[] {
    return this.#find(({ isLeaving }) => !isLeaving)
  }

  #find(matches: (executor: Executor) => boolean): Executor[] {
    return [...this.#executors.values()].filter(matches)
  }

  /** Looks at its needs again after that time. */
  #after(delayMs: number, run = () => {}): void {
    const timer = this.#options.clock.setTimeout(
      () => {
        this.#timers.delete(timer)
        run()
        this.#request()
      },
      // Timers may fire a millisecond early.
      Math.max(0, delayMs) + 1,
    )
    this.#timers.add(timer)
  }
}

/** Attributes as in `rack:r7`, as the patterns of a need or a job. */
export function patternsOf(attributes: readonly string[]): Record<string, string> {
  const pairs = attributes.map((each) => each.split(/:(.*)/s, 2))
  return Object.fromEntries(pairs.map(([name, value = '']) => [name, literal(value)]))
}

function literal(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')
}

function nameOf({ id, hostname }: Executor): string {
  return `executor ${id} on ${hostname}`
}

function sum(numbers: Iterable<number>): number {
  return [...numbers].reduce((a, b) => a + b, 0)
}
