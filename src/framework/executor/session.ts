/**
 * The life of an executor and of its tasks: what each event means for them, and when the process
 * ends. It runs no function itself. `_executor_session.py` is its twin.
 *
 * Nothing can stop a function that ignores its kill. The session abandons it after the grace period,
 * and ends the process as soon as no other task runs.
 */
import type { Event } from '../../../protocol/agent/executor.ts'
import { clipped, excessText } from '../../../protocol/sizes.ts'
import type { KillPolicy } from '../../../protocol/v1/command.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { AgentLink, type LinkPorts } from './agent-link.ts'
import { type Claim, newClaim, type Order, type Outcome, type Report, takeClaim } from './orders.ts'

export interface SessionPorts extends LinkPorts {
  readonly idleMs: number
  /** The time between SHUTDOWN and SIGKILL. */
  readonly shutdownMs: number
  /** How long it waits for its agent. */
  readonly recoveryMs: number
  /** The broker's limit for a message, bytes. */
  maxPayload(): number
  order(order: Order): void
  warn(text: string): void
}

interface Run {
  readonly number: number
  readonly task: TaskInfo
  readonly claim: Claim
  readonly launchedMs: number
  startedMs: number | undefined
  /** After a kill: its final status, whatever its function does, and when it is abandoned. */
  ending: { readonly outcome: Outcome; forceMs: number } | undefined
}

const KILL_GRACE_MS = 10_000
/** The agent sends a heartbeat every 15 s by default, so it is rarely asked. */
const PATIENCE_MS = 20_000
const MOMENT_MS = 1000
const MESSAGE_LENGTH_MAX = 16_384

export class Session {
  readonly link: AgentLink
  readonly #ports: SessionPorts
  readonly #runs = new Map<number, Run>()
  readonly #byTask = new Map<string, Run>()
  /** Runs that were reported as ended, but whose functions go on. */
  readonly #abandoned = new Set<number>()
  #capabilities: readonly (string | undefined)[] = []
  #launches = 0
  #lastEndMs: number
  #askedToLeaveMs = Number.NEGATIVE_INFINITY
  /** Why every task fails, after the author's setup or an uncaught exception. */
  #failure: Outcome | undefined
  #phase:
    | { readonly is: 'serving' | 'exited' }
    | { readonly is: 'stopping'; readonly code: number } = { is: 'serving' }

  constructor(ports: SessionPorts) {
    this.#ports = ports
    this.link = new AgentLink(ports)
    this.#lastEndMs = ports.now()
  }

  onEvent(event: Event): void {
    for (const task of this.link.receive(event)) this.#launch(task)
    if (event.type === 'SUBSCRIBED') {
      const { capabilities = [] } = event.subscribed.framework_info
      this.#capabilities = capabilities.map(({ type }) => type)
      this.#ports.order({ type: 'subscribed', dataBytesMax: this.#dataBytesMax })
    } else if (event.type === 'KILL') {
      const run = this.#byTask.get(event.kill.task_id.value)
      const outcome = { state: 'TASK_KILLED', message: 'the task was killed' } as const
      if (run !== undefined) this.#kill(run, outcome, graceOf(run, event.kill.kill_policy))
    } else if (event.type === 'MESSAGE')
      this.#ports.order({ type: 'message', data: new Uint8Array(event.message.data) })
    else if (event.type === 'SHUTDOWN') this.#stop(0)
    else if (event.type === 'ERROR') this.#stop(1, event.error.message)
    this.#exitIfDone()
  }

  onReport(report: Report): void {
    if (report.type === 'started') this.#started(report.run)
    else if (report.type === 'ended') this.#ended(report.run, report.outcome)
    else if (report.type === 'failed') this.#fail(report.message)
    else if (report.type === 'stop') this.#stop(0)
    else this.link.message(report.data)
  }

  /** Call it several times a second. */
  tick(): void {
    const { recoveryMs } = this.#ports
    const now = this.#ports.now()
    this.link.tick(Math.min(PATIENCE_MS, recoveryMs / 4))
    for (const run of this.#runs.values()) this.#enforceTimes(run, now)
    if (this.link.silenceMs > recoveryMs)
      this.#stop(1, `the agent has not answered for ${recoveryMs / 1000} s`)
    if (this.#phase.is === 'serving') this.#leaveIfIdle(now)
    this.#exitIfDone()
  }

  /** JSON takes a third more, and the way to the scheduler adds fields. */
  get #dataBytesMax(): number {
    return Math.floor(this.#ports.maxPayload() / 2)
  }

  #launch(task: TaskInfo): void {
    if (this.#byTask.has(task.task_id.value)) return
    const refusal = this.#phase.is === 'serving' ? this.#failure : this.#dropped()
    if (refusal !== undefined) {
      this.link.update(task.task_id, refusal)
      return
    }
    const run: Run = {
      number: ++this.#launches,
      task,
      claim: newClaim(),
      launchedMs: this.#ports.now(),
      startedMs: undefined,
      ending: undefined,
    }
    this.#runs.set(run.number, run)
    this.#byTask.set(task.task_id.value, run)
    this.#ports.order({ type: 'launch', run: run.number, task, claim: run.claim })
  }

  #started(number: number): void {
    const run = this.#runs.get(number)
    if (run === undefined) return
    run.startedMs = this.#ports.now()
    if (run.ending === undefined) this.link.update(run.task.task_id, { state: 'TASK_RUNNING' })
  }

  #ended(number: number, outcome: Outcome): void {
    this.#abandoned.delete(number)
    const run = this.#runs.get(number)
    if (run === undefined) return
    const size = outcome.data?.length ?? 0
    const message = `the result has ${excessText(size, this.#dataBytesMax)}`
    const own = size > this.#dataBytesMax ? ({ state: 'TASK_FAILED', message } as const) : outcome
    this.#end(run, run.ending?.outcome ?? own)
  }

  #end({ number, task }: Run, outcome: Outcome): void {
    this.#runs.delete(number)
    this.#byTask.delete(task.task_id.value)
    this.#lastEndMs = this.#ports.now()
    const message = outcome.message && clipped(outcome.message, MESSAGE_LENGTH_MAX).toWellFormed()
    this.link.update(task.task_id, { ...outcome, ...(message && { message }) })
  }

  /** A repeated kill may shorten the grace period, but never extends it. */
  #kill(run: Run, outcome: Outcome, graceMs: number): void {
    const forceMs = this.#ports.now() + graceMs
    if (run.ending !== undefined) run.ending.forceMs = Math.min(run.ending.forceMs, forceMs)
    else if (takeClaim(run.claim)) this.#end(run, outcome)
    else {
      run.ending = { outcome, forceMs }
      if (this.#capabilities.includes('TASK_KILLING_STATE'))
        this.link.update(run.task.task_id, { state: 'TASK_KILLING' })
      this.#ports.order({ type: 'kill', run: run.number })
    }
  }

  #enforceTimes(run: Run, now: number): void {
    const { ending, startedMs = now, task } = run
    const limitMs = (task.max_completion_time?.nanoseconds ?? Number.POSITIVE_INFINITY) / 1e6
    if (ending === undefined) {
      if (now - startedMs <= limitMs) return
      const reason = 'REASON_MAX_COMPLETION_TIME_REACHED'
      const message = `the task has run for more than ${limitMs / 1000} s`
      this.#kill(run, { state: 'TASK_FAILED', reason, message }, graceOf(run))
    } else if (now >= ending.forceMs) {
      this.#abandoned.add(run.number)
      const message = `${ending.outcome.message}, but its function has not ended. It ends with the executor`
      this.#end(run, { ...ending.outcome, message })
    }
  }

  #fail(message: string): void {
    this.#failure = { state: 'TASK_FAILED', message }
    for (const run of this.#runs.values()) this.#kill(run, this.#failure, 0)
  }

  #dropped(): Outcome {
    const state = this.#capabilities.includes('PARTITION_AWARE') ? 'TASK_DROPPED' : 'TASK_LOST'
    return { state, reason: 'REASON_EXECUTOR_TERMINATED', message: 'the executor is ending' }
  }

  #leaveIfIdle(now: number): void {
    const isSpoiled = this.#abandoned.size > 0 || this.#failure !== undefined
    if (isSpoiled && this.#runs.values().every(({ startedMs }) => startedMs === undefined)) {
      // An abandoned function may block those that wait.
      for (const run of this.#runs.values())
        if (now - run.launchedMs > MOMENT_MS && takeClaim(run.claim))
          this.#end(run, this.#dropped())
    }
    if (this.#runs.size > 0 || !this.link.isSettled) return
    if (!isSpoiled && now - this.#lastEndMs < this.#ports.idleMs) return
    if (now - this.#askedToLeaveMs < MOMENT_MS) return
    this.#askedToLeaveMs = now
    this.link.askToLeave()
  }

  #stop(code: number, problem?: string): void {
    if (this.#phase.is !== 'serving') return
    if (problem !== undefined) this.#ports.warn(`${problem}, so the executor exits`)
    this.#phase = { is: 'stopping', code }
    const { shutdownMs } = this.#ports
    // The statuses must leave before the agent's SIGKILL.
    const graceMs = Math.max(shutdownMs / 2, shutdownMs - MOMENT_MS)
    const outcome = { state: 'TASK_KILLED', message: 'the executor was shut down' } as const
    for (const run of this.#runs.values()) this.#kill(run, outcome, graceMs)
  }

  #exitIfDone(): void {
    if (this.#phase.is !== 'stopping' || this.#runs.size > 0) return
    if (!this.link.isSettled && this.#ports.now() - this.#lastEndMs < MOMENT_MS) return
    this.#ports.order({ type: 'exit', code: this.#phase.code })
    this.#phase = { is: 'exited' }
  }
}

function graceOf({ task }: Run, policy?: KillPolicy): number {
  const period = policy?.grace_period ?? task.kill_policy?.grace_period
  return period === undefined ? KILL_GRACE_MS : period.nanoseconds / 1e6
}
