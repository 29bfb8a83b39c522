/**
 * Keeps the figures of a workload. The frameworks report what happens to their tasks.
 *
 * Rates and shares cover the time from `begin` to `end`. Waits cover every task that waited at any
 * moment of that time, whether it starts then, later or never.
 */
import { fairShares, jainIndex } from './fairness.ts'
import { type Job, sum } from './jobs.ts'
import { type WaitFigures, Waits } from './waits.ts'

/** The role of all slow frameworks. They cause their own waits, so totals and fairness leave it out. */
export const slowRole = 'slow'

/** As in `-o json`, like the types below. */
export interface Counts {
  tasks_submitted: number
  tasks_started: number
  /** Launches that the master dropped, because their offer was no longer valid. */
  tasks_retried: number
  offers: number
  offers_rescinded: number
}

export interface RoleFigures extends WaitFigures {
  readonly role: string
  /** Means over time. */
  readonly cpus: number
  readonly fair_cpus: number
}

export interface Moment {
  readonly seconds: number
  readonly utilisation: number
  readonly tasks_waiting: number
}

export interface WorkloadFigures extends WaitFigures {
  readonly seconds: number
  readonly counts: Readonly<Counts>
  readonly per_second: Readonly<Counts>
  /** The mean share of the CPUs that ran tasks. */
  readonly utilisation: number
  /** Jain's index of `cpus / fair_cpus` of the roles. Null if nothing ran. */
  readonly fairness: number | null
  readonly roles: readonly RoleFigures[]
  readonly timeline: readonly Moment[]
}

interface Account {
  readonly waits: Waits
  /** Job -> the number of its tasks that have not started. Jobs after `end` are left out. */
  readonly waiting: Map<Job, number>
  runningCpus: number
  /** Of running and waiting tasks. */
  wantedCpus: number
  usedCpuMs: number
  fairCpuMs: number
}

const momentsMax = 300

export class Tally {
  tasksWaiting = 0
  /** The waiting tasks whose waits count. */
  tasksAwaited = 0
  readonly #cpus: number
  readonly #now: () => number
  readonly #accounts = new Map<string, Account>()
  readonly #waits = new Waits()
  readonly #timeline: Moment[] = []
  readonly #counts: Counts = {
    tasks_submitted: 0,
    tasks_started: 0,
    tasks_retried: 0,
    offers: 0,
    offers_rescinded: 0,
  }
  #phase: 'warming' | 'measuring' | 'ended' = 'warming'
  #beginMs = 0
  #sampledMs = 0

  /** @param now the clock of `Job.submittedMs` */
  constructor(cpus: number, roles: readonly string[], now: () => number) {
    this.#cpus = cpus
    this.#now = now
    for (const role of new Set(roles))
      this.#accounts.set(role, {
        waits: new Waits(),
        waiting: new Map(),
        runningCpus: 0,
        wantedCpus: 0,
        usedCpuMs: 0,
        fairCpuMs: 0,
      })
  }

  get utilisation(): number {
    return sum([...this.#accounts.values()].map(({ runningCpus }) => runningCpus)) / this.#cpus
  }

  count(name: keyof Counts, amount = 1): void {
    if (this.#phase === 'measuring') this.#counts[name] += amount
  }

  submitted(role: string, job: Job): void {
    const account = this.#accounts.get(role)!
    account.wantedCpus += job.tasks * job.each.cpus
    this.tasksWaiting += job.tasks
    this.count('tasks_submitted', job.tasks)
    if (this.#phase === 'ended') return
    account.waiting.set(job, job.tasks)
    this.tasksAwaited += job.tasks
  }

  started(role: string, job: Job): void {
    const account = this.#accounts.get(role)!
    account.runningCpus += job.each.cpus
    this.tasksWaiting--
    this.count('tasks_started')
    const left = account.waiting.get(job)
    if (left === undefined) return
    if (left === 1) account.waiting.delete(job)
    else account.waiting.set(job, left - 1)
    this.tasksAwaited--
    if (this.#phase === 'warming') return
    for (const waits of this.#waitsOf(role)) waits.addStarted(this.#now() - job.submittedMs)
  }

  finished(role: string, job: Job): void {
    const account = this.#accounts.get(role)!
    account.runningCpus -= job.each.cpus
    account.wantedCpus -= job.each.cpus
  }

  begin(): void {
    this.#phase = 'measuring'
    this.#beginMs = this.#now()
    this.#sampledMs = this.#beginMs
    this.sample()
  }

  /** Counts the present state for the time since the last sample. */
  sample(): void {
    if (this.#phase !== 'measuring') return
    const elapsedMs = this.#now() - this.#sampledMs
    this.#sampledMs += elapsedMs
    const accounts = [...this.#accounts.values()]
    const demands = accounts.map(({ wantedCpus }) => wantedCpus)
    const shares = fairShares(demands, this.#cpus)
    for (const [at, account] of accounts.entries()) {
      account.usedCpuMs += account.runningCpus * elapsedMs
      account.fairCpuMs += shares[at]! * elapsedMs
    }
    this.#timeline.push({
      seconds: (this.#sampledMs - this.#beginMs) / 1000,
      utilisation: this.utilisation,
      tasks_waiting: this.tasksWaiting,
    })
  }

  end(): void {
    this.sample()
    this.#phase = 'ended'
  }

  /** Gives up on the tasks that still wait, and returns the figures. */
  close(): WorkloadFigures {
    for (const [role, { waiting }] of this.#accounts) {
      for (const [{ submittedMs }, tasks] of waiting)
        for (const waits of this.#waitsOf(role))
          waits.addNotStarted(this.#now() - submittedMs, tasks)
      waiting.clear()
    }
    const measuredMs = this.#sampledMs - this.#beginMs
    const roles = [...this.#accounts].map(([role, { usedCpuMs, fairCpuMs, waits }]) => ({
      role,
      cpus: usedCpuMs / measuredMs,
      fair_cpus: fairCpuMs / measuredMs,
      ...waits.figures(),
    }))
    const competing = roles.filter(({ role, fair_cpus }) => role !== slowRole && fair_cpus > 0)
    const rates = Object.entries(this.#counts).map(([name, count]) => [
      name,
      (1000 * count) / measuredMs,
    ])
    const stride = Math.ceil(this.#timeline.length / momentsMax)
    return {
      seconds: measuredMs / 1000,
      ...this.#waits.figures(),
      counts: this.#counts,
      per_second: Object.fromEntries(rates),
      utilisation: sum(roles.map(({ cpus }) => cpus)) / this.#cpus,
      fairness: jainIndex(competing.map(({ cpus, fair_cpus }) => cpus / fair_cpus)),
      roles,
      timeline: this.#timeline.filter((_, at) => at % stride === 0),
    }
  }

  #waitsOf(role: string): Waits[] {
    const { waits } = this.#accounts.get(role)!
    return role === slowRole ? [waits] : [waits, this.#waits]
  }
}
