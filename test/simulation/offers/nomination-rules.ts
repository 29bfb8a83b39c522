/** Large tasks get room beside a flood of small ones, and that costs the flood little. */
import { Violation } from '../history.ts'
import type { FrameworkPlan, OffersPlan } from './plan.ts'
import {
  cpusOf,
  fits,
  floodRunMsMax,
  isFlood,
  isWithinShare,
  type Offered,
  promisedMs,
  quickMs,
  shareOf,
  type Task,
  type Waiting,
} from './rules.ts'

/** Breaks a rule when a condition has held for too long without a break. */
class Spell {
  #sinceMs: number | undefined

  lasts(holds: boolean, nowMs: number, limitMs: number): boolean {
    this.#sinceMs = holds ? (this.#sinceMs ?? nowMs) : undefined
    return nowMs - (this.#sinceMs ?? nowMs) > limitMs
  }
}

/** The framework that requests tasks which are larger than a flood's. */
function requesterOf({ frameworks }: OffersPlan): FrameworkPlan | undefined {
  const isFlooded = frameworks.some(({ habit }) => habit === 'flooding')
  return frameworks.find(({ hasNeeds, sizes }) => isFlooded && hasNeeds && sizes[0]!.cpus > 1)
}

/** O12: a requested task or gang starts in time if only a flood with no smaller share is in its way. */
export class Promises {
  readonly #plan: OffersPlan
  #id: string | undefined
  #spell = new Spell()

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(waiting: readonly Waiting[], running: readonly Task[], nowMs: number): void {
    const large = waiting.find(({ framework }) => framework === requesterOf(this.#plan))
    if (large?.id !== this.#id) this.#spell = new Spell()
    this.#id = large?.id
    if (large === undefined) return
    const { framework, size, count } = large
    const lasting = running.filter((task) => !isFlood(task))
    const hasTasks = lasting.some((task) => task.framework === framework)
    const isOwed = !hasTasks || isWithinShare(this.#plan, large, running)
    const limitMs = promisedMs + framework.thinkMs
    if (!this.#spell.lasts(isOwed && fits(this.#plan, large, lasting), nowMs, limitMs)) return
    const what = `${count} × ${size.cpus} cpus`
    throw new Violation(
      'O12',
      `a flood has overtaken ${what} of ${framework.name} for ${limitMs} ms`,
    )
  }
}

/**
 * O13: while a flood waits, what is neither used nor offered has at most the size of one request and a
 * tenth of the cluster. It is nothing if older tasks that never end leave no room for the request.
 */
export class Idleness {
  readonly #plan: OffersPlan
  readonly #spell = new Spell()

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(
    waiting: readonly Waiting[],
    running: readonly Task[],
    offered: readonly Offered[],
    nowMs: number,
  ): void {
    const plan = this.#plan
    const requester = requesterOf(plan)
    const flood = waiting.find(isFlood)
    if (requester === undefined) return
    const [size] = requester.sizes
    const request = { id: '', framework: requester, size: size!, count: 1 }
    if (requester.habit === 'gathering') request.count = requester.jobTasks!
    const older = running.filter(
      ({ framework }) => framework.runMs !== undefined && framework.startMs < requester.startMs,
    )
    const total = plan.cluster.agents.reduce((sum, { cpus }) => sum + cpus, 0)
    const bound = fits(plan, request, older) ? request.count * size!.cpus + total / 10 : 0
    const ofOthers = offered.filter(({ framework }) => framework.habit !== 'flooding')
    const count = 1 + Math.floor(ofOthers.reduce((sum, { cpus }) => sum + cpus, bound))
    const isWasted = flood !== undefined && fits(plan, { ...flood, count }, running)
    if (this.#spell.lasts(isWasted, nowMs, quickMs))
      throw new Violation('O13', `over ${bound} cpus are kept idle, and a flood waits`)
  }
}

/** O14: large requests do not keep a flood below its share by more than one of their tasks. */
export class Displacement {
  readonly #plan: OffersPlan
  readonly #spell = new Spell()

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(waiting: readonly Waiting[], running: readonly Task[], nowMs: number): void {
    const requester = requesterOf(this.#plan)
    const role = waiting.find(isFlood)?.framework.role
    if (requester === undefined || requester.role === role) return
    const tasks = requester.habit === 'gathering' ? requester.jobTasks! : 1
    const least =
      role === undefined ? 0 : shareOf(this.#plan, role) - tasks * requester.sizes[0]!.cpus
    const cpus = cpusOf(role ?? '', running)
    if (this.#spell.lasts(cpus < least, nowMs, 3 * floodRunMsMax))
      throw new Violation('O14', `large tasks keep a flood at ${cpus} cpus, below ${least}`)
  }
}
