/** One run of frameworks that compete for offers: work, the last jobs, and an idle time. */

import type { Cluster } from '../cluster.ts'
import { begin } from '../faults.ts'
import { Violation } from '../history.ts'
import type { Outcome, RunOptions } from '../outcome.ts'
import { runStory } from '../story.ts'
import { isWhole } from '../views.ts'
import { taskVariable } from '../workload.ts'
import { readBooks } from './books.ts'
import { Framework } from './framework.ts'
import { Displacement, Idleness, Promises } from './nomination-rules.ts'
import type { OffersPlan } from './plan.ts'
import {
  checkIdle,
  checkRunning,
  Limits,
  MeanShares,
  Shares,
  type Task,
  Waits,
  Waste,
} from './rules.ts'
import { Terms } from './terms.ts'

/** Shorter than any task. */
const lookMs = 250
const idleMs = 10_000
const phaseMsMax = 600_000

export function runOffers(plan: OffersPlan, options: RunOptions = {}): Promise<Outcome> {
  return runStory(plan.cluster, options, (cluster) => new OffersRun(plan, cluster).phases())
}

class OffersRun {
  readonly #plan: OffersPlan
  readonly #cluster: Cluster
  readonly #terms: Terms
  readonly #waits: Waits
  readonly #limits: Limits
  readonly #idleness: Idleness
  readonly #rules: ReadonlyArray<Pick<Waits, 'look'>>
  #frameworks: readonly Framework[] = []
  readonly #frozen = new Set<string>()

  constructor(plan: OffersPlan, cluster: Cluster) {
    this.#plan = plan
    this.#cluster = cluster
    this.#terms = new Terms(plan)
    this.#waits = new Waits(plan)
    this.#limits = new Limits(plan)
    this.#idleness = new Idleness(plan)
    this.#rules = [
      new Promises(plan),
      new Displacement(plan),
      new Shares(plan),
      new MeanShares(plan),
      new Waste(plan),
      this.#waits,
    ]
  }

  async phases(): Promise<void> {
    await this.#boot()
    this.#startFrameworks()
    await this.#pass(this.#plan.cluster.chaosMs)
    for (const framework of this.#frameworks) framework.refuseJobs()
    await this.#until('the last jobs start', () => !this.#waits.isAnyDue && this.#frozen.size === 0)
    for (const framework of this.#frameworks) framework.cancelJob()
    await this.#pass(Math.max(lookMs, ...this.#plan.frameworks.map(({ thinkMs }) => thinkMs)))
    await this.#until('every task has ended', () => this.#cluster.history.unended.length === 0)
    await this.#idle()
  }

  async #boot(): Promise<void> {
    const { hosts, operators, trace, plan } = this.#cluster
    for (const each of plan.agents) trace.note(each.name, 'is', JSON.stringify(each))
    await operators.open()
    for (const host of hosts.values()) host.start()
    await this.#until('all agents are there', () => isWhole(this.#cluster))
    for (const [role, amount] of this.#plan.guarantees)
      operators.begin({ type: 'quota', role, amount, agent: '', at: 0, forMs: 0 })
    for (const [role, weight] of this.#plan.weights ?? [])
      operators.begin({ type: 'weight', role, amount: weight - 1, agent: '', at: 0, forMs: 0 })
    await this.#until('the quotas and weights are set', () => operators.isDone)
  }

  #startFrameworks(): void {
    const cluster = this.#cluster
    const { clock, trace } = cluster
    this.#frameworks = this.#plan.frameworks.map((each) => new Framework(each, cluster))
    for (const { host, plan } of this.#frameworks) {
      trace.note(plan.name, 'is', JSON.stringify({ ...plan, sizes: undefined }))
      clock.setTimeout(() => host.start(), plan.startMs)
    }
    for (const fault of cluster.plan.faults) {
      if (fault.type !== 'pause') continue
      clock.setTimeout(() => {
        const end = begin(cluster, fault)
        this.#frozen.add(fault.node)
        clock.setTimeout(() => {
          end()
          this.#frozen.delete(fault.node)
        }, fault.forMs)
      }, fault.at)
    }
  }

  async #idle(): Promise<void> {
    // The end of the last task still causes offers, and these may replace lent ones.
    await this.#pass(this.#plan.cluster.allocationMs)
    for (const { counts } of this.#frameworks) Object.assign(counts, { offers: 0, rescinds: 0 })
    await this.#pass(idleMs)
    for (const { plan, counts } of this.#frameworks)
      checkIdle(this.#plan, plan.name, counts, idleMs)
  }

  #pass(ms: number): Promise<void> {
    const { clock } = this.#cluster
    const endMs = clock.monotonic() + ms
    return this.#until('time passes', () => clock.monotonic() >= endMs)
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const { clock } = this.#cluster
    for (let waitedMs = 0; !holds(); waitedMs += lookMs) {
      if (waitedMs > phaseMsMax) throw new Violation(`L ${what}`, `not within ${phaseMsMax} ms`)
      await new Promise<void>((resolve) => clock.setTimeout(resolve, lookMs))
      const running = this.#running()
      checkRunning(this.#plan, running)
      const awake = this.#frameworks.filter(({ plan }) => !this.#frozen.has(plan.name))
      const waiting = awake.flatMap((framework) => framework.waiting ?? [])
      const books = readBooks(this.#plan, this.#cluster.masters[0]!)
      const kept = this.#terms.look(books, clock.monotonic())
      for (const rule of this.#rules) rule.look(waiting, running, clock.monotonic(), kept)
      const offered = awake.map((framework) => framework.offered)
      this.#limits.look(offered, running, clock.monotonic())
      this.#idleness.look(waiting, running, offered, clock.monotonic())
    }
  }

  #running(): Task[] {
    const { agents, history } = this.#cluster
    return agents
      .flatMap(({ processes }) => processes.running())
      .map(({ options }) => {
        const { id, framework } = history.tasks.get(options.env[taskVariable]!)!
        return this.#frameworks.find(({ plan }) => plan.name === framework)!.tasks.get(id)!
      })
  }
}
