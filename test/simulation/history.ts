/**
 * Records what really happened and what clients were told, and checks the rules that need only
 * this. Each rule has a name, and a violated one throws `Violation`. Task histories need linear
 * scans only.
 */
import type { Offer } from '../../protocol/v1/offer.ts'
import {
  type OperationStatus,
  type TaskStatus,
  terminalTaskStates,
} from '../../protocol/v1/status.ts'
import { assertionRule, type Failure } from './outcome.ts'

/** A rule was violated. */
export class Violation extends Error {
  readonly rule: string
  constructor(rule: string, reason: string) {
    super(reason)
    this.name = 'Violation'
    this.rule = rule
  }
}

/** Any other error than a `Violation` breaks S5, unless it comes from an assertion. */
export function failureOf(error: unknown, atMs: number, phase: string): Failure {
  const [rule, reason] =
    error instanceof Violation
      ? [error.rule, error.message]
      : ['S5', String((error as Error).stack ?? error)]
  const isAssertion = rule === 'S5' && reason.includes('broken invariant: ')
  return { rule: isAssertion ? assertionRule : rule, reason, atMs, phase }
}

/** How a task ended, and why. */
interface TaskEnd {
  readonly state: string
  readonly reason?: string
  /** Of the status that said so; empty if it came without one. */
  readonly uuid: string
  /** Which instance was told. */
  readonly instance?: object
}

export interface TaskHistory {
  readonly id: string
  readonly framework: string
  readonly agentId: string
  readonly cpus: number
  readonly mem: number
  readonly port: number | undefined
  /** Number of processes started for it in the whole cluster. */
  starts: number
  end: TaskEnd | undefined
  lastState: string
  /** Whether its agent has said that it runs. */
  hasRun: boolean
  /** Uuids of the reported statuses. */
  readonly heard: Set<string>
  /** A former task had its id. */
  readonly isReused: boolean
  readonly formerEnd: TaskEnd | undefined
}

/**
 * Names for a task whose launch or agent was lost, according to the master, which knows less, and
 * to the agent.
 */
const lost: ReadonlySet<string> = new Set(['TASK_GONE', 'TASK_LOST', 'TASK_DROPPED'])

export class History {
  readonly tasks = new Map<string, TaskHistory>()
  /** Tasks that have not ended. */
  readonly #open = new Set<TaskHistory>()
  /** The framework and instance that each offer was made to. */
  readonly #offers = new Map<string, readonly [framework: string, instance: object]>()
  readonly #removed = new Set<string>()
  /** Instances of frameworks, numbered in the order of their start. */
  readonly #instances = new WeakMap<object, number>()
  #begun = 0
  /** Called for each noteworthy event. */
  readonly #mark: (situation: string) => void

  /** Called for each task that a framework launches, and for each status that it receives. */
  readonly #note: (framework: string, kind: 'launches' | 'hears', text: string) => void

  constructor(
    mark: (situation: string) => void,
    note: (framework: string, kind: 'launches' | 'hears', text: string) => void = () => {},
  ) {
    this.#mark = mark
    this.#note = note
  }

  get unended(): TaskHistory[] {
    return [...this.#open]
  }

  /** Another instance of a framework, which will replace the earlier ones. */
  begins(instance: object): void {
    this.#instances.set(instance, this.#begun++)
  }

  launched(
    task: Pick<TaskHistory, 'id' | 'framework' | 'agentId' | 'cpus' | 'mem' | 'port'>,
  ): void {
    const former = this.tasks.get(task.id)
    const launched: TaskHistory = {
      ...task,
      starts: 0,
      end: undefined,
      lastState: 'TASK_STAGING',
      hasRun: false,
      // Statuses of the former task may be delivered again.
      heard: new Set(former?.heard),
      isReused: former !== undefined,
      formerEnd: former?.end,
    }
    this.#note(task.framework, 'launches', task.id)
    this.tasks.set(task.id, launched)
    this.#open.add(launched)
  }

  /** A framework has ended itself. Its tasks end with it, and nobody is told how. */
  tornDown(framework: string): void {
    for (const task of this.unended)
      if (task.framework === framework) this.#end(task, { state: 'TORN DOWN', uuid: '' })
  }

  /** An agent leaves the registry for maintenance, and may return under its id. */
  removed(agentId: string): void {
    this.#removed.add(agentId)
  }

  /** Whether a task was lost with its agent, or a master may have meant the former one with its id. */
  #isGivenUp({ agentId, end, isReused }: TaskHistory): boolean {
    return isReused || end?.reason === 'REASON_AGENT_REMOVED' || this.#removed.has(agentId)
  }

  /**
   * A4: offer ids are unique for ever, though the broker may deliver an offer twice. M2: only one
   * instance of a framework receives it.
   */
  offered(framework: string, instance: object, offers: readonly Offer[]): void {
    for (const { id } of offers) {
      const [other = framework, told = instance] = this.#offers.get(id.value) ?? []
      if (other !== framework)
        throw new Violation('A4', `offer ${id.value} was made to ${other}, and to ${framework}`)
      if (told !== instance)
        throw new Violation('M2', `offer ${id.value} is told to two instances of ${framework}`)
      if (this.#offers.has(id.value)) this.#mark('an offer delivered again')
      else this.#offers.set(id.value, [framework, instance])
    }
  }

  /** T1: a task starts at most one process in the whole cluster. */
  started(taskId: string, host: string): void {
    const task = this.tasks.get(taskId)
    if (task === undefined)
      throw new Violation('T1', `${taskId} runs on ${host}, launched by nobody`)
    task.starts++
    if (task.isReused) this.#mark('a task runs under a former id')
    if (task.starts > 1)
      throw new Violation('T1', `${taskId} was started a second time, on ${host}`)
    if (task.end?.state === 'TASK_DROPPED' && !(task.isReused && task.end.uuid === ''))
      throw new Violation('T2', `${taskId} was said to be dropped, and starts on ${host}`)
  }

  /**
   * T2: one terminal state for each launch, followed only by repetitions of the same status. A
   * replaced instance may receive old messages after its successor has asked and learned of the
   * end.
   */
  told(framework: string, instance: object, status: TaskStatus): void {
    const id = status.task_id.value
    const uuid = Buffer.from(status.uuid ?? []).toString('hex')
    this.#note(framework, 'hears', `${id} ${status.state} ${status.reason ?? ''} ${uuid}`)
    const task = this.tasks.get(id)
    // Reconciling others' tasks is answered as if they did not exist.
    if (uuid === '' && task?.framework !== framework) return
    if (task === undefined)
      throw new Violation('M2', `${framework} is told of ${id}, which nobody launched`)
    if (task.framework !== framework)
      throw new Violation('M2', `${framework} is told of ${id} of ${task.framework}`)
    this.#mark(status.state)
    if (status.reason !== undefined) this.#mark(status.reason)
    if (task.heard.has(uuid)) {
      this.#mark('a status delivered again')
      // A later instance cannot tell the end of the former task from that of the new one.
      const { end, formerEnd } = task
      if (end === undefined && formerEnd?.uuid === uuid && formerEnd.instance !== instance)
        this.#end(task, { state: 'TASK_LOST', uuid: '', instance })
      return
    }
    if (uuid !== '') noteFromAgent(task, status.state, uuid)
    if (task.end?.uuid === '' && uuid !== '' && this.#isGivenUp(task)) {
      // Its agent has returned, so the agent's statuses count from now on.
      this.#mark('a task of a removed agent told again')
      task.end = undefined
      this.#open.add(task)
    }
    if (this.#isOlder(task, instance, uuid)) this.#mark('an older state told to a former instance')
    else if (terminalTaskStates.has(status.state)) this.#ended(task, instance, status, uuid)
    else if (task.end !== undefined) {
      // A status that does not come from an agent has no uuid: a master answered that has not heard
      // of the end yet.
      if (uuid !== '') throw new Violation('T2', `${id} is ${status.state} after ${task.end.state}`)
      this.#mark('an older state told by reconciliation')
    }
    task.lastState = status.state
  }

  /**
   * Whether an agent's status follows a master's claim, to a later instance, that the agent is
   * lost.
   */
  #isOlder({ end }: TaskHistory, instance: object, uuid: string): boolean {
    if (uuid === '' || end?.uuid !== '' || end.instance === undefined) return false
    return this.#numberOf(instance) < this.#numberOf(end.instance)
  }

  #numberOf(instance: object): number {
    return this.#instances.get(instance) ?? 0
  }

  toldOfOperation(framework: string, { operation_id, state, message }: OperationStatus): void {
    this.#note(framework, 'hears', `${operation_id?.value} ${state} ${message ?? ''}`)
    this.#mark(state)
  }

  #end(task: TaskHistory, end: TaskEnd): void {
    task.end = end
    this.#open.delete(task)
  }

  #ended(task: TaskHistory, instance: object, { state, reason }: TaskStatus, uuid: string): void {
    const before = task.end
    if (before === undefined) {
      this.#end(task, { state, uuid, instance, ...(reason && { reason }) })
      if (task.isReused && uuid === '') return
      if (state === 'TASK_FINISHED' && task.starts === 0)
        throw new Violation('T2', `${task.id} finished and never ran`)
      if (state === 'TASK_DROPPED' && task.starts > 0)
        throw new Violation('T2', `${task.id} was dropped, and ran`)
      return
    }
    const isLostTwice = before.uuid === '' && lost.has(before.state) && lost.has(state)
    // An answer to a question from before the end was known. The master has forgotten the task
    // since.
    if (uuid === '') this.#mark('a forgotten task told by reconciliation')
    else if (isLostTwice) this.#mark('told lost in two ways')
    else if (before.state !== state)
      throw new Violation('T2', `${task.id} is ${state} after ${before.state}`)
    else if (before.uuid !== '')
      throw new Violation('T2', `${task.id} has two statuses ${state}: ${before.uuid}, ${uuid}`)
  }
}

/** T7: no new status takes a task back from running to starting. */
function noteFromAgent(task: TaskHistory, state: string, uuid: string): void {
  task.heard.add(uuid)
  // The earlier status may have been about the former task with this id.
  if (state === 'TASK_STARTING' && task.hasRun && !task.isReused)
    throw new Violation('T7', `${task.id} is TASK_STARTING after TASK_RUNNING`)
  task.hasRun ||= state === 'TASK_RUNNING'
}
