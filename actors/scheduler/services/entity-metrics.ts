/**
 * Adds up the metrics that the nodes of a service report (protocol/work/entity-metrics.ts). Nothing is stored, so the
 * counters begin at 0 with each leader.
 *
 * A counter grows by what each instance has added since its last report. If one reports 70 turns after 50, the total
 * grows by 20. If it restarts and reports 5, the total grows by 5. So a total never falls when an instance ends.
 */
import { checker } from '../../../protocol/schemas/message.ts'
import {
  type EntityMetrics,
  METERED_TYPES_MAX,
  NodeEntityMetrics,
  type TypeMetrics,
} from '../../../protocol/work/entity-metrics.ts'
import type { TaskRecord } from '../core/task-records.ts'

const check = checker('metrics', NodeEntityMetrics)

type Counters = Omit<TypeMetrics, 'waiting' | 'waiting_since_ms'>

interface Totals {
  readonly types: Map<string, Counters>
  elections: number
}

export class EntityTotals {
  /** When this leader began. */
  readonly #sinceMs: number
  readonly #reports = new WeakMap<TaskRecord, NodeEntityMetrics>()
  /** By the workload of their service. */
  readonly #totals = new WeakMap<object, Totals>()

  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs
  }

  /** @param given comes from a task, and may be anything */
  add(workload: object, task: TaskRecord, given: unknown): void {
    if (given === undefined || check(given) !== undefined) return
    const report = given as NodeEntityMetrics
    // What an instance has counted under another leader would look like a burst.
    const known =
      this.#reports.get(task) ?? (report.started_ms < this.#sinceMs ? report : undefined)
    const last = known?.started_ms === report.started_ms ? known : undefined
    const totals = this.#totals.getOrInsert(workload, { types: new Map(), elections: 0 })
    this.#reports.set(task, report)
    totals.elections += growth(report.elections, last?.elections)
    for (const next of report.types) {
      const total = totals.types.get(next.type)
      if (total === undefined && totals.types.size >= METERED_TYPES_MAX) continue
      const before = last?.types.find(({ type }) => type === next.type)
      totals.types.set(next.type, added(total, next, before))
    }
  }

  /** Undefined if no instance has reported. */
  of(workload: object, members: readonly TaskRecord[]): EntityMetrics | undefined {
    const totals = this.#totals.get(workload)
    if (totals === undefined) return undefined
    const running = members.filter(({ state }) => state === 'running')
    const reported = running.flatMap((task) => this.#reports.get(task)?.types ?? [])
    const types = [...totals.types.values()].map((counters) => {
      const own = reported.filter(({ type }) => type === counters.type)
      const times = own.flatMap(({ waiting_since_ms }) => waiting_since_ms ?? [])
      const waiting = own.reduce((sum, each) => sum + each.waiting, 0)
      const isWaiting = waiting > 0 && times.length > 0
      return { ...counters, waiting, ...(isWaiting && { waiting_since_ms: Math.min(...times) }) }
    })
    return { types, elections: totals.elections }
  }
}

function added(total: Counters | undefined, next: Counters, last: Counters | undefined): Counters {
  const sum = (field: 'turns_ms' | 'refusals' | 'failures') =>
    (total?.[field] ?? 0) + growth(next[field], last?.[field])
  return {
    type: next.type,
    turns: next.turns.map((count, at) => (total?.turns[at] ?? 0) + growth(count, last?.turns[at])),
    turns_ms: sum('turns_ms'),
    refusals: sum('refusals'),
    failures: sum('failures'),
  }
}

/** A counter that has fallen has begun again. */
function growth(next: number, last = 0): number {
  return next >= last ? next - last : next
}
