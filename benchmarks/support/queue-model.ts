/** The books and the queue of a scheduler without a cluster, to measure and to test single decisions. */
import { Books } from '../../actors/scheduler/core/books.ts'
import type { TaskGroup } from '../../actors/scheduler/core/groups.ts'
import type { ClusterSurvey } from '../../actors/scheduler/core/survey.ts'
import type { TaskRecord } from '../../actors/scheduler/core/task-records.ts'
import { priorityOf, type Workload } from '../../actors/scheduler/core/workload.ts'
import { trialRequest } from '../../actors/scheduler/placement/fit.ts'
import { capacityOf } from '../../actors/scheduler/placement/queue/capacity.ts'
import { decide, type Placer } from '../../actors/scheduler/placement/queue/decision.ts'
import {
  type Decision,
  NO_DECISION,
  type Want,
} from '../../actors/scheduler/placement/queue/model.ts'
import type { Waiter } from '../../actors/scheduler/placement/waiter.ts'
import type { AgentState, Resource } from '../../protocol/v1/index.ts'
import { type SomeAmounts, toAmounts } from '../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../src/workloads/fit/constraints.ts'
import { type ServiceDocument, service } from '../../src/workloads/spec.ts'

export interface Work {
  /** With its role, as in `lab/train`. */
  readonly name: string
  readonly cpus: number
  readonly gpus?: number
  /** Seconds. */
  readonly limit?: number
  readonly class?: 'spare' | 'normal' | 'preferred'
  readonly kind?: 'job' | 'gang' | 'service'
  /** Number of its waiting tasks. Default: 1. */
  readonly count?: number
}

interface Quotas {
  readonly limits?: Readonly<Record<string, SomeAmounts>>
  readonly guarantees?: Readonly<Record<string, SomeAmounts>>
}

export class QueueModel {
  readonly books = new Books({ main: '*', storage: 'services' })
  readonly waiters: Waiter[] = []
  decision: Decision = NO_DECISION
  nowMs = 0
  timeoutMs = 86_400_000
  readonly #survey: ClusterSurvey
  readonly #wants = new Map<Waiter, Want>()
  readonly #workloads = new Map<string, Workload>()
  readonly #tasks = new Map<string, TaskRecord[]>()

  /** The agents are called `a0`, `a1` and so on. */
  constructor(count: number, size: SomeAmounts, { limits = {}, guarantees = {} }: Quotas = {}) {
    const amounts = { mem: 1_000_000, disk: 1_000_000, ...size }
    const total_resources = Object.entries(amounts).map(
      ([name, value = 0]): Resource => ({ name, type: 'SCALAR', scalar: { value } }),
    )
    const agents = Array.from({ length: count }, (_, index) => {
      const agent_info = { id: { value: `a${index}` }, hostname: `a${index}` }
      return { agent_info, active: true, total_resources } as AgentState
    })
    this.#survey = {
      registered: agents,
      agents,
      awaited: [],
      inactive: new Set(),
      total: toAmounts(amounts, count),
      own: { byAgent: new Map(), byTopRole: new Map() },
      weights: new Map(),
      limits: new Map(Object.entries(limits)),
      guarantees: new Map(Object.entries(guarantees)),
      consumed: new Map(),
      storage: [],
    }
  }

  /** Books a task that starts now, and returns its id. */
  start(work: Work, agentId: string): string {
    const task_id = `${work.name}-${this.books.serial}`
    const place = { agent_id: agentId, host: agentId, places: {}, ports: {} }
    const record = { task_id, index: 0, version: 1, launched_ms: this.nowMs, ...place }
    const task: TaskRecord = { ...record, state: 'running' }
    this.#tasks.getOrInsert(work.name, []).push(task)
    this.books.add(this.#workloadOf(work), task)
    return task_id
  }

  submit(work: Work): Waiter {
    const { name, kind = 'job', count = 1, limit } = work
    const template = templateOf(work)
    const workload = this.#workloadOf(work)
    const group: TaskGroup = {
      record: workload.record,
      name,
      pending: Array.from({ length: count }, (_, index) => ({ index, version: 1 })),
      members: [],
      place: template.place,
      access: {},
      killGrace: undefined,
      together: kind === 'gang',
      timeLimit: limit,
      template: () => template,
      variables: () => ({}),
    }
    const wait = { group, submittedMs: this.waiters.length, beganMs: this.nowMs, running: 0 }
    const role = name.split('/')[0] as string
    const waiter = { group, workload, role, isLasting: workload.isLasting, wait }
    const request = trialRequest(template, new Constraints(template.place), new SpreadCounts([]))
    const size = toAmounts(template)
    this.#wants.set(waiter, { waiter, role, size, count: group.together ? count : 1, request })
    this.waiters.push(waiter)
    return waiter
  }

  /** @param offered the waiters that have an offer, and its agent. They start if the gate lets them. */
  decide(offered: ReadonlyMap<Waiter, string> = new Map()): Decision {
    const started: Waiter[] = []
    const placer: Placer = {
      place: (waiter, _most, gate) => {
        const want = this.#wants.get(waiter) as Want
        const agentId = offered.get(waiter)
        if (agentId === undefined || !gate.fitsQuotas(want)) return 'blocked'
        if ((gate.leftOn(want, agentId)?.cpus ?? want.size.cpus) < want.size.cpus) return 'blocked'
        gate.noteStart(want, agentId)
        started.push(waiter)
        return 'done'
      },
      unplaced: (waiter) => [this.#wants.get(waiter) as Want],
    }
    this.decision = decide(
      {
        waiters: [...this.waiters],
        books: this.books,
        roles: { main: '*', storage: 'services' },
        surveyor: { last: this.#survey },
        servedMs: new Map(),
        capacity: capacityOf(this.#survey),
        offered: new Map(),
        restarts: [],
        isClosed: () => false,
        timeoutMs: this.timeoutMs,
        nowMs: this.nowMs,
        monotonicMs: this.nowMs,
        random: (this.nowMs * 0.000618) % 1,
        last: this.decision,
      },
      placer,
    )
    for (const waiter of started) {
      this.waiters.splice(this.waiters.indexOf(waiter), 1)
      this.start({ name: waiter.group.name, cpus: 0 }, offered.get(waiter) as string)
    }
    return this.decision
  }

  /** The first work of a name decides what its tasks are like. */
  #workloadOf(work: Work): Workload {
    const known = this.#workloads.get(work.name)
    if (known !== undefined) return known
    const { name, kind, limit } = work
    const template = templateOf(work)
    const read: Partial<Workload> = {
      record: name,
      document: { name, created_ms: 0 },
      isLasting: kind === 'service',
      rank: priorityOf(work),
      templateOf: () => template,
      ...(kind === 'gang' && { gangOf: () => this.#tasks.get(name) }),
      deadlineMs: ({ launched_ms }: TaskRecord) => limit && launched_ms + 1000 * limit,
    }
    this.#workloads.set(name, read as Workload)
    return read as Workload
  }
}

function templateOf({ cpus, gpus }: Work): ServiceDocument {
  const read = service.read({ command: 'true', cpus, ...(gpus && { gpus }) })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  return read.value
}
