/** A small cluster, and the work that its users submit. All times are in seconds. */

export const resources = ['cpus', 'mem', 'gpus'] as const
export type Resource = (typeof resources)[number]
export type Amounts = Readonly<Record<Resource, number>>

export interface Host {
  readonly name: string
  readonly size: Amounts
  /** The value of its attribute `model`. */
  readonly model: string
}

/** A role of the top level. */
export interface Role {
  readonly name: string
  readonly weight: number
  readonly guarantee: Partial<Amounts>
  readonly limit: Partial<Amounts>
}

/** The lowest comes first. */
export const classes = ['spare', 'normal', 'preferred'] as const

export interface Work {
  /** Unique in the plan, and without the role. */
  readonly name: string
  /** A job with several tasks is an array. A framework requests its tasks, as `meseta run` does. */
  readonly kind: 'job' | 'gang' | 'service' | 'framework'
  readonly role: string
  readonly owner: string
  readonly class: (typeof classes)[number]
  /** Of each task. */
  readonly size: Amounts
  readonly count: number
  /** When it is submitted. */
  readonly atS: number
  /** The longest that a task runs. Those of an array run for at least half as long. */
  readonly runS: number
  /** The time limit, which no task reaches. */
  readonly limitS?: number
  /** The limit is the `time_limit` of the run, and not the `task_time_limit`. */
  readonly limitsRun?: boolean
  /** It runs only on hosts of this model. */
  readonly model?: string
  /** How long its tasks need to end after SIGTERM. Only for tasks that end in no other way. */
  readonly savingS?: number
  /** When an instance of the service crashes. */
  readonly crashS?: number
  /** When the service gets a new version. */
  readonly updateS?: number
}

export interface QueuePlan {
  /** Decides the randomness of the nodes. */
  readonly timing: number
  /** As for `world`. */
  readonly ioMs?: number
  readonly hosts: readonly Host[]
  readonly roles: readonly Role[]
  readonly work: readonly Work[]
  readonly preemption: 'off' | 'guarantees' | 'shares'
  /** Whether somebody runs `meseta queue`. That refreshes the scheduler's view, so it can hide a fault. */
  readonly isWatched: boolean
  readonly endS: number
}

/** From the notice of a preemption to the kill. */
export const graceS = 5
/** Longer than any run. */
export const endlessS = 100_000

export function roleOf(plan: QueuePlan, work: Work): Role {
  return plan.roles.find(({ name }) => name === work.role)!
}

export function rankOf(work: Work): number {
  return classes.indexOf(work.class)
}

/** How many of its tasks must fit for any to start. */
export function widthOf(work: Work): number {
  return work.kind === 'gang' ? work.count : 1
}

/** Whether its tasks start one after another. */
export function isArray({ kind, count }: Work): boolean {
  return count > 1 && (kind === 'job' || kind === 'framework')
}

/** The resources that its tasks use. */
export function usedBy(work: Work): Resource[] {
  return resources.filter((name) => work.size[name] > 0)
}

/** The tasks of an array never end at the same time. */
export function runTimeOf(work: Work, index: number): number {
  return isArray(work) ? work.runS * (1 - ((index * 0.618) % 1) / 2) : work.runS
}
