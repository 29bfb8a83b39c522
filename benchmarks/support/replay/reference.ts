/**
 * The scheduler of the textbooks, as a reference: jobs start in the order of their roles' dominant
 * shares, and the first that does not fit gets a reservation. Others may start if they do not delay
 * it (EASY backfilling). It knows sizes and time limits but no run times, and decides in no time.
 */
import { invariant } from '../../../src/base/invariant.ts'
import { type Job, type Size, tasksIn, type Workload } from './workload.ts'

/** The index of an agent for each task of a job. */
type Placement = readonly number[]

interface Run {
  readonly job: Job
  readonly placement: Placement
  readonly started: number
}

interface Reservation {
  /** The latest start; Infinity if a job without a time limit is in the way. */
  readonly startsBy: number
  /** What each agent then has beside the reserving job. */
  readonly spare: readonly Size[]
}

/** The second at which each job starts. */
export function scheduleByReference(workload: Workload): number[] {
  const scheduler = new Reference(workload)
  for (const job of workload.jobs) {
    scheduler.runUntil(job.submitted)
    scheduler.submit(job)
  }
  scheduler.runUntil(Number.POSITIVE_INFINITY)
  return workload.jobs.map((job) => scheduler.startOf(job))
}

class Reference {
  readonly #workload: Workload
  readonly #starts = new Map<Job, number>()
  readonly #waiting = new Set<Job>()
  #runs: Run[] = []
  /** It stays first until it starts, whatever happens to the shares. */
  #reserving: Job | undefined
  #now = 0

  constructor(workload: Workload) {
    this.#workload = workload
  }

  submit(job: Job): void {
    this.#waiting.add(job)
    this.#schedule()
  }

  runUntil(second: number): void {
    while (this.#runs.length > 0) {
      const next = Math.min(...this.#runs.map(endOf))
      if (next > second) break
      this.#now = next
      this.#runs = this.#runs.filter((run) => endOf(run) > next)
      this.#schedule()
    }
    this.#now = second
  }

  startOf(job: Job): number {
    const start = this.#starts.get(job)
    invariant(start !== undefined, 'every job fits the empty cluster')
    return start
  }

  /** Each start changes the shares, so the order is computed again. */
  #schedule(): void {
    for (let run = this.#nextRun(); run !== undefined; run = this.#nextRun()) {
      this.#runs.push(run)
      this.#starts.set(run.job, run.started)
      this.#waiting.delete(run.job)
      if (run.job === this.#reserving) this.#reserving = undefined
    }
  }

  #nextRun(): Run | undefined {
    const queue = this.#queue()
    const first = this.#reserving ?? queue[0]
    if (first === undefined) return undefined
    const empty = Array.from({ length: this.#workload.agents }, () => this.#workload.size)
    const free = this.#runs.reduce((rooms, run) => changed(rooms, run, -1), empty)
    const placement = place(first, free)
    if (placement !== undefined) return { job: first, placement, started: this.#now }

    this.#reserving = first
    const { startsBy, spare } = this.#reserve(first, free)
    const unreserved = free.map((room, agent) => smaller(room, spare[agent] as Size))
    for (const job of queue) {
      const endsInTime =
        Number.isFinite(startsBy) && limitOf({ job, started: this.#now }) <= startsBy
      const backfilled = place(job, endsInTime ? free : unreserved)
      if (backfilled !== undefined) return { job, placement: backfilled, started: this.#now }
    }
    return undefined
  }

  /** The sort is stable, so jobs of equal shares stay in the order of their submission. */
  #queue(): Job[] {
    const { size: agent } = this.#workload
    const used = new Map<string, Size>()
    for (const { job } of this.#runs)
      used.set(job.role, added(used.get(job.role) ?? nothing, job.size, job.tasks))
    const shareOf = ({ role }: Job) => {
      const { cpus, mem } = used.get(role) ?? nothing
      return Math.max(cpus / agent.cpus, mem / agent.mem)
    }
    return [...this.#waiting].sort((a, b) => shareOf(a) - shareOf(b))
  }

  /** Among jobs without a time limit, the youngest is likely to end first. */
  #reserve(job: Job, free: Size[]): Reservation {
    let rooms = free
    for (const run of this.#runs.toReversed().sort((a, b) => limitOf(a) - limitOf(b) || 0)) {
      rooms = changed(rooms, run, 1)
      const placement = place(job, rooms)
      if (placement !== undefined)
        return { startsBy: limitOf(run), spare: changed(rooms, { job, placement }, -1) }
    }
    throw new Error('a job does not fit the empty cluster')
  }
}

const nothing: Size = { cpus: 0, mem: 0 }

function endOf({ job, started }: Run): number {
  return started + job.seconds
}

function limitOf({ job, started }: Omit<Run, 'placement'>): number {
  return started + (job.timeLimit ?? Number.POSITIVE_INFINITY)
}

/** Fills the agents with the fewest free CPUs first (best fit). */
function place({ tasks, size }: Job, rooms: readonly Size[]): Placement | undefined {
  const places = [...rooms.entries()]
    .sort(([, a], [, b]) => a.cpus - b.cpus)
    .flatMap(([agent, room]) => Array<number>(tasksIn(room, size)).fill(agent))
  return places.length < tasks ? undefined : places.slice(0, tasks)
}

/** The rooms after a job has taken its place (-1), or has left it (1). */
function changed(
  rooms: readonly Size[],
  { job, placement }: Omit<Run, 'started'>,
  sign: 1 | -1,
): Size[] {
  const result = [...rooms]
  for (const agent of placement) result[agent] = added(result[agent] as Size, job.size, sign)
  return result
}

function added(to: Size, size: Size, times: number): Size {
  return { cpus: to.cpus + times * size.cpus, mem: to.mem + times * size.mem }
}

function smaller(a: Size, b: Size): Size {
  return { cpus: Math.min(a.cpus, b.cpus), mem: Math.min(a.mem, b.mem) }
}
