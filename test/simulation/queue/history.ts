/** All that the rules know of a run: the plan, the processes on the hosts, and what `meseta queue` has shown. */
import type { QueuePlan, Work } from './plan.ts'

export interface Task {
  readonly work: Work
  readonly host: string
  readonly startS: number
  /** It is an instance of the service's second version. */
  readonly isUpdated?: boolean
  /** Infinite while it runs. */
  endS: number
  /** When it got SIGTERM, if it needs time to end. */
  toldS?: number
  /** An instance is `replaced` by an update. Any other end by a signal is a kill. */
  end?: 'finished' | 'crashed' | 'replaced' | 'killed'
}

/** When it began to end. Infinite if it has not. */
export function toldOf({ toldS, endS }: Task): number {
  return toldS ?? endS
}

export interface Entry {
  readonly work: Work
  /** Absent if it waits for something else than resources. */
  readonly position?: number | undefined
  readonly startsByS?: number | undefined
  readonly preemptsAtS?: number | undefined
  readonly reasons: ReadonlyArray<{ code: string; message: string; host?: string }>
}

/** One answer of `meseta queue`. */
export interface Look {
  readonly atS: number
  readonly entries: readonly Entry[]
}

export interface History {
  readonly plan: QueuePlan
  /** In the order of their starts. */
  readonly tasks: readonly Task[]
  readonly looks: readonly Look[]
  readonly endS: number
}

/** Work that has fewer tasks than its user has asked for. */
export interface Waiter {
  readonly work: Work
  /** How many it lacks. */
  readonly count: number
  /** Since when it has lacked some without a break. */
  readonly beganS: number
  /** The same, or its last start if that is later. */
  readonly sinceS: number
  /** In the last look. */
  readonly entry: Entry | undefined
}

export interface Moment {
  readonly atS: number
  readonly running: readonly Task[]
  readonly ended: readonly Task[]
  readonly waiting: readonly Waiter[]
  /** The last one. */
  readonly look: Look | undefined
  /** The task that starts next, and is not yet among those that run. */
  readonly starting?: Task
}

/** A broken rule. */
export interface Finding {
  readonly rule: string
  readonly atS: number
  /** The work that suffers. */
  readonly work: Work
  readonly reason: string
}

/** What "at once" means: a restart after a crash, a lapsed claim and a few offers fit into this time. */
export const patienceS = 10

/** One for each second, and one just before each start. */
export function momentsOf({ plan, tasks, looks, endS }: History): Moment[] {
  const seconds = Array.from({ length: Math.floor(endS) + 1 }, (_, atS) => ({ atS }))
  const starts = tasks.map((starting) => ({ atS: starting.startS, starting }))
  const times: Array<Pick<Moment, 'atS' | 'starting'>> = [...starts, ...seconds]
  const started: Task[] = []
  let waiting: Waiter[] = []
  return times
    .sort((a, b) => a.atS - b.atS)
    .map((time) => {
      const { atS, starting } = time
      const look = looks.findLast((each) => each.atS < atS)
      waiting = plan.work.flatMap((work) => {
        const own = started.filter((task) => task.work === work)
        const count = lackOf(work, own, atS)
        if (count <= 0) return []
        const beganS = waiting.find((each) => each.work === work)?.beganS ?? atS
        const sinceS = Math.max(beganS, own.at(-1)?.startS ?? 0)
        const entry = look?.entries.find((each) => each.work === work)
        return { work, count, beganS, sinceS, entry }
      })
      const running = started.filter((task) => task.endS > atS)
      const ended = started.filter((task) => task.endS <= atS)
      if (starting !== undefined) started.push(starting)
      return { ...time, running, ended, waiting, look }
    })
}

function lackOf(work: Work, started: readonly Task[], atS: number): number {
  if (atS < work.atS) return 0
  // These frameworks do not repeat a task that was killed.
  if (work.kind === 'framework') return work.count - started.length
  const isUpdated = atS >= (work.updateS ?? Number.POSITIVE_INFINITY)
  const counted = started.filter((task) =>
    task.endS > atS ? (task.isUpdated ?? false) === isUpdated : task.end === 'finished',
  )
  // A gang starts again only when all its tasks have ended.
  return work.kind === 'gang' && counted.length > 0 ? 0 : work.count - counted.length
}

/**
 * The first time that a waiter has had a complaint at every moment for `patienceS`, without a start.
 * @param complain returns undefined if all is well
 */
export function firstLasting(
  rule: string,
  moments: readonly Moment[],
  complain: (waiter: Waiter, moment: Moment) => string | undefined,
): Finding | undefined {
  let before = new Map<Work, number>()
  for (const moment of moments) {
    const now = new Map<Work, number>()
    for (const waiter of moment.waiting) {
      const { work, sinceS } = waiter
      const complaint = complain(waiter, moment)
      if (complaint === undefined) continue
      const fromS = Math.max(sinceS, before.get(work) ?? moment.atS)
      const reason = `for ${patienceS} s, ${work.name} ${complaint}`
      if (moment.atS - fromS >= patienceS) return { rule, atS: moment.atS, work, reason }
      now.set(work, fromS)
    }
    before = now
  }
  return undefined
}

/** Whether `meseta queue` says that room is kept for it. */
export function isShownToReserve({ entry }: Waiter): boolean {
  const holds = entry?.reasons.some(({ code }) => code === 'HOLDS_RESOURCES')
  return holds === true || entry?.startsByS !== undefined
}

/** True also if `meseta queue` does not show both. */
export function mayBeBefore(one: Waiter, other: Waiter): boolean {
  const a = one.entry?.position
  const b = other.entry?.position
  return a === undefined || b === undefined || a < b
}
