/**
 * No framework can hold up another. These rules know which processes run and what frameworks want.
 * Of the allocator's books they know only the room that it may keep for a framework (terms.ts).
 */
import { Violation } from '../history.ts'
import type { AgentPlan } from '../plan.ts'
import type { FrameworkPlan, OffersPlan, Size } from './plan.ts'

export interface Task {
  readonly id: string
  readonly framework: FrameworkPlan
  readonly agent: string
  readonly size: Size
}

/** One task, or the tasks of a gang. */
export interface Waiting {
  /** Changes whenever a task of the framework starts. */
  readonly id: string
  readonly framework: FrameworkPlan
  readonly size: Size
  readonly count: number
}

/** The sum of one framework's offers. */
export interface Offered {
  readonly framework: FrameworkPlan
  readonly cpus: number
}

/** Room that counts as used by a framework, although nothing runs there. */
export interface Kept {
  readonly nominated: ReadonlyArray<{
    readonly parts: readonly Task[]
    readonly isGuaranteed: boolean
    readonly offerAgeMs: number | undefined
  }>
  /** Protected offers within their term. */
  readonly protected: readonly Task[]
  /** Those that not even a framework below its share may recall yet. */
  readonly spared: readonly Task[]
  /** The frameworks that have never answered, during a term that a recall has spoiled and the pause after it. */
  readonly lostTerms: readonly FrameworkPlan[]
}

export const nothingKept: Kept = { nominated: [], protected: [], spared: [], lostTerms: [] }

/** The agent of a part of a role's limit that is kept. */
export const onNoAgent = ''

export const floodRunMsMax = 8000
/** Its tasks run for at least half of that. */
const floodRunMsMean = 0.75 * floodRunMsMax
/** The longest wait of a framework that answers at once, while no slow one and no gang waits. */
export const quickMs = 5000
/** The longest wait otherwise: this, and so many times the thinking of all frameworks. */
const contestedMs = 30_000
const attemptsMax = 4
/** The time in which a requested task must get room that only a flood's tasks use. */
export const promisedMs = 4 * floodRunMsMax + 30_000
/** On a full cluster, a gang that has told the master nothing may wait this much longer than others. */
const silentGangMs = 120_000
/** Shares may differ by this many tasks, and by more for as long as three tasks of a flood take. */
const unevenTasks = 2
/** In the long run, a flood gets this part of what another gets, less half a task. */
const owedPart = 0.7
const longRunMs = 30_000
/** Frameworks without work may keep this part of the cluster idle, and all of it for this long. */
const idlePart = 0.25
const idleMs = 10_000

const scalars = ['cpus', 'mem', 'gpus'] as const

/**
 * A task or gang that fits starts in bounded time.
 *
 * - O1: within 30 s plus four times the thinking of all frameworks.
 * - O2: within 5 s, if it is within its share and all who wait answer at once.
 * - O10: within 13 s plus twice the thinking, for a requested gang within its share with one rival.
 */
export class Waits {
  /** Whether a job had a right to start at the last look. A flood never ends, so it does not count. */
  isAnyDue = false
  readonly #plan: OffersPlan
  /** Since when each rule has applied to each waiting task without a break. */
  #sinceMs = new Map<string, number>()

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(
    waiting: readonly Waiting[],
    running: readonly Task[],
    nowMs: number,
    kept = nothingKept,
  ): void {
    const plan = this.#plan
    const before = this.#sinceMs
    this.#sinceMs = new Map()
    this.isAnyDue = false
    const expect = (rule: string, { id, framework, size, count }: Waiting, limitMs: number) => {
      const sinceMs = before.get(`${rule} ${id}`) ?? nowMs
      this.#sinceMs.set(`${rule} ${id}`, sinceMs)
      this.isAnyDue ||= framework.habit !== 'flooding'
      if (nowMs - sinceMs <= limitMs) return
      const what = `${count} × ${JSON.stringify(size)}`
      throw new Violation(rule, `${framework.name} waits for over ${limitMs} ms, and ${what} fits`)
    }
    const thinkMs = sum(plan.frameworks, (each) => each.thinkMs)
    const isFlooded = plan.frameworks.some(({ habit }) => habit === 'flooding')
    for (const each of waiting) {
      const isEntitled = isWithinShare(plan, each, running)
      if (isFlood(each) && !isEntitled) continue
      // A flood's tasks end within seconds, and their room belongs to those below their share.
      const lasting = isEntitled ? running.filter((task) => !isFlood(task)) : running
      const { habit, hasNeeds } = each.framework
      const isSilentGang = isFlooded && habit === 'gathering' && !hasNeeds
      // The master can make room for a task that is larger than a flood's only if it knows its size.
      const isLarge = isFlooded && each.size.cpus > 1 && !plan.coversSilentGangs
      const roomMs = isLarge ? promisedMs : contestedMs
      const limitMs = roomMs + attemptsMax * thinkMs + (isSilentGang ? silentGangMs : 0)
      const nominated = nominatedBeside(plan, each, running, kept)
      // A flood recalls the offers of a framework that has never answered, as if that were frozen.
      const hasLostTerm = isFlooded && kept.lostTerms.includes(each.framework)
      const isDue = (hasNeeds || !isLarge) && !hasLostTerm && fits(plan, each, lasting)
      // Kept room only defers a job, so the run must not end before it has started.
      this.isAnyDue ||= isDue && !isFlood(each)
      if (isDue && fits(plan, each, [...lasting, ...nominated])) expect('O1', each, limitMs)
      const areAllQuick = waiting.every(({ framework }) => isQuick(framework))
      // Without needs, a framework that declines offers for lack of a GPU or port looks idle.
      const isKnown = hasNeeds || (each.size.gpus === 0 && each.size.port === undefined)
      // For a term, a frozen framework looks like one that thinks, so it has a share too.
      // So does a framework that usually declines, while a pause makes it keep a protected offer.
      const competes = (other: FrameworkPlan) =>
        keepsOffers(other) || kept.protected.some(({ framework }) => framework === other)
      const isFirst =
        isWithinShare(plan, each, running, competes) && isWithinOwnPart(plan, each, running)
      const spared = kept.spared.filter(({ framework }) => framework !== each.framework)
      const used = [...running, ...nominated, ...spared]
      if (isFirst && areAllQuick && isKnown && fits(plan, each, used)) expect('O2', each, quickMs)
      // It must wait for the tasks of a flood to end, and may think once about offers that others take.
      const gangMs = floodRunMsMax + 2 * thinkMs + quickMs
      const isRequestedGang = habit === 'gathering' && hasNeeds && !isLarge
      if (
        isRequestedGang &&
        isEntitled &&
        plan.frameworks.length === 2 &&
        fits(plan, each, lasting)
      )
        expect('O10', each, gangMs)
    }
  }
}

/** What nominations keep from it. A request within its guarantee may take what another role still gathers. */
function nominatedBeside(
  { guarantees }: OffersPlan,
  { framework, size, count }: Waiting,
  running: readonly Task[],
  { nominated }: Kept,
): Task[] {
  const { role, hasNeeds } = framework
  const ofOthers = nominated
    .flatMap(({ parts }) => parts)
    .filter((part) => part.framework !== framework)
  const isGuaranteed =
    hasNeeds &&
    cpusOf(role, [...running, ...ofOthers]) + count * size.cpus <= (guarantees.get(role) ?? 0)
  const takable = nominated
    .filter((each) => isGuaranteed && !each.isGuaranteed && each.offerAgeMs === undefined)
    .flatMap(({ parts }) => parts)
    .filter((part) => part.framework.role !== role)
  return ofOthers.filter((part) => !takable.includes(part))
}

/**
 * O7: floods that wait use cpus in proportion to their weights. One that thinks about each offer
 * gets at least half of that.
 */
export class Shares {
  readonly #plan: OffersPlan
  #fairMs = 0

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(waiting: readonly Waiting[], running: readonly Task[], nowMs: number): void {
    const floods = waiting.filter(isFlood).map(({ framework: { role, thinkMs } }) => ({
      cpus: cpusOf(role, running),
      weight: weightOf(this.#plan, role),
      owed: thinkMs > 0 ? 0.5 : 1,
    }))
    const isFair = floods.every((more) =>
      floods.every(
        (less) => (less.owed * (more.cpus - unevenTasks)) / more.weight <= less.cpus / less.weight,
      ),
    )
    if (isFair) this.#fairMs = nowMs
    if (nowMs - this.#fairMs <= 3 * floodRunMsMax) return
    const uses = floods.map(({ cpus, weight }) => `${cpus} cpus at weight ${weight}`)
    throw new Violation('O7', `two roles keep using ${uses.join(' and ')}`)
  }
}

/**
 * O8: over a long time, a flood gets most of its weighted share. The offers of one that thinks are
 * protected only up to that share. So with 5 s of thinking and tasks of 6 s, 6/11 of it are enough.
 */
export class MeanShares {
  readonly #plan: OffersPlan
  readonly #cpuMs = new Map<string, number>()
  /** When the floods will have settled, after all of them began to wait. */
  #settledMs = 0
  #lastMs = 0

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(waiting: readonly Waiting[], running: readonly Task[], nowMs: number): void {
    const frameworks = waiting.filter(isFlood).map(({ framework }) => framework)
    const roles = frameworks.map(({ role }) => role)
    const passedMs = nowMs - Math.max(this.#lastMs, this.#settledMs)
    this.#lastMs = nowMs
    if (roles.length < 2) {
      this.#settledMs = nowMs + 2 * floodRunMsMax
      this.#cpuMs.clear()
    }
    if (nowMs <= this.#settledMs) return
    for (const role of roles)
      this.#cpuMs.set(role, (this.#cpuMs.get(role) ?? 0) + cpusOf(role, running) * passedMs)
    const forMs = nowMs - this.#settledMs
    if (forMs < longRunMs) return
    const floods = frameworks.map(({ role, thinkMs }) => {
      const share = shareOf(this.#plan, role, (each) => each.habit === 'flooding')
      return {
        cpus: this.#cpuMs.get(role)! / forMs,
        weight: weightOf(this.#plan, role),
        enough: (share * floodRunMsMean) / (floodRunMsMean + thinkMs),
      }
    })
    const most = Math.max(...floods.map(({ cpus, weight }) => (cpus - 0.5) / weight))
    const areServed = floods.every(
      ({ cpus, weight, enough }) => cpus >= enough || (cpus + 0.5) / weight >= owedPart * most,
    )
    if (areServed) return
    const uses = floods.map(({ cpus, weight }) => `${cpus.toFixed(1)} cpus at weight ${weight}`)
    throw new Violation('O8', `for ${forMs} ms, two roles use ${uses.join(' and ')} on average`)
  }
}

/** O9: few cpus stay idle while a flood waits, unless a framework that needs time waits too. */
export class Waste {
  readonly #plan: OffersPlan
  #idleCpuMs = 0
  #lastMs = 0

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(
    waiting: readonly Waiting[],
    running: readonly Task[],
    nowMs: number,
    kept = nothingKept,
  ): void {
    const passedMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    if (!waiting.some(isFlood) || !waiting.every(({ framework }) => isQuick(framework))) return
    const used = [...running, ...kept.nominated.flatMap(({ parts }) => parts), ...kept.protected]
    const withinLimits = sum(
      waiting.filter(isFlood),
      ({ framework: { role } }) => limitOf(this.#plan, role) - cpusOf(role, used),
    )
    this.#idleCpuMs += Math.max(0, Math.min(withinLimits, spareCpus(this.#plan, used))) * passedMs
    const total = sum(this.#plan.cluster.agents, ({ cpus }) => cpus)
    if (this.#idleCpuMs <= total * (idlePart * nowMs + idleMs)) return
    const mean = (this.#idleCpuMs / nowMs).toFixed(1)
    throw new Violation('O9', `${mean} of ${total} cpus are idle on average, and a flood waits`)
  }
}

/** O11: a framework soon loses offers that the limit of its role would not let it use. */
export class Limits {
  readonly #plan: OffersPlan
  #sinceMs = new Map<FrameworkPlan, number>()

  constructor(plan: OffersPlan) {
    this.#plan = plan
  }

  look(offered: readonly Offered[], running: readonly Task[], nowMs: number): void {
    const before = this.#sinceMs
    this.#sinceMs = new Map()
    for (const { framework, cpus } of offered) {
      const { name, role, ignoresRescinds } = framework
      if (ignoresRescinds || cpus + cpusOf(role, running) <= limitOf(this.#plan, role)) continue
      const sinceMs = before.get(framework) ?? nowMs
      this.#sinceMs.set(framework, sinceMs)
      if (nowMs - sinceMs > quickMs)
        throw new Violation('O11', `${name} keeps offers of ${cpus} cpus, which exceed its limit`)
    }
  }
}

function limitOf({ guarantees }: OffersPlan, role: string): number {
  return 2 * (guarantees.get(role) ?? Number.POSITIVE_INFINITY)
}

function weightOf({ weights }: OffersPlan, role: string): number {
  return weights?.get(role) ?? 1
}

export function isFlood({ framework }: Task | Waiting): boolean {
  return framework.habit === 'flooding'
}

function isQuick({ habit, thinkMs }: FrameworkPlan): boolean {
  return thinkMs === 0 && habit !== 'gathering' && habit !== 'keeping'
}

function hasWork({ habit }: FrameworkPlan): boolean {
  return habit !== 'holding' && habit !== 'declining'
}

function keepsOffers({ habit }: FrameworkPlan): boolean {
  return habit !== 'declining'
}

/** A role's guarantee, or its part by weight of the cpus that are not guaranteed. */
export function shareOf(plan: OffersPlan, role: string, competes = hasWork): number {
  const roles = new Set(plan.frameworks.filter(competes).map((each) => each.role))
  const part = weightOf(plan, role) / sum([...roles], (each) => weightOf(plan, each))
  return Math.max(part * spareCpus(plan, []), plan.guarantees.get(role) ?? 0)
}

export function isWithinShare(
  plan: OffersPlan,
  waiting: Waiting,
  running: readonly Task[],
  competes = hasWork,
): boolean {
  const { framework, size, count } = waiting
  return (
    cpusOf(framework.role, running) + count * size.cpus <= shareOf(plan, framework.role, competes)
  )
}

/** The frameworks of one role have equal parts of its share, which never exceeds its limit. */
function isWithinOwnPart(plan: OffersPlan, waiting: Waiting, running: readonly Task[]): boolean {
  const { framework, size, count } = waiting
  const { role } = framework
  const siblings = plan.frameworks.filter((each) => each.role === role && keepsOffers(each))
  const own = cpusOf(
    role,
    running.filter((task) => task.framework === framework),
  )
  const share = Math.min(limitOf(plan, role), shareOf(plan, role, keepsOffers))
  return own === 0 || own + count * size.cpus <= share / siblings.length
}

/** Whether the agents and the quotas have room for it beside these tasks. */
export function fits(plan: OffersPlan, waiting: Waiting, running: readonly Task[]): boolean {
  const { id, framework, size, count } = waiting
  const tasks = [...running]
  for (let placed = 0; placed < count; placed++) {
    const on = ({ name }: AgentPlan): Task => ({ id, framework, size, agent: name })
    const agent = plan.cluster.agents.find((each) => !overused(each, [...tasks, on(each)]))
    if (agent === undefined) return false
    tasks.push(on(agent))
  }
  return brokenQuota(plan, tasks) === undefined
}

/** O3: nothing is given to two tasks. O4: tasks stay within limits, and leave room for guarantees. */
export function checkRunning(plan: OffersPlan, running: readonly Task[]): void {
  const fail = (rule: string, what: string) =>
    new Violation(
      rule,
      `${what}: ${running.map(({ id, agent }) => `${id} on ${agent}`).join(', ')}`,
    )
  for (const agent of plan.cluster.agents) {
    const name = overused(agent, running)
    if (name !== undefined) throw fail('O3', `${name} of ${agent.name} are given twice`)
  }
  const broken = brokenQuota(plan, running)
  if (broken !== undefined) throw fail('O4', broken)
}

/** The name of a resource of which the tasks on an agent use more than there is. */
function overused(agent: AgentPlan, tasks: readonly Task[]): string | undefined {
  const sizes = tasks.filter((task) => task.agent === agent.name).map(({ size }) => size)
  const ports = sizes.map(({ port }) => port).filter((port) => port !== undefined)
  if (new Set(ports).size < ports.length) return 'ports'
  return scalars.find((name) => sum(sizes, (size) => size[name]) > (agent[name] ?? 0))
}

function brokenQuota(plan: OffersPlan, tasks: readonly Task[]): string | undefined {
  for (const role of plan.guarantees.keys())
    if (cpusOf(role, tasks) > limitOf(plan, role)) return `${role} is above its limit`
  return spareCpus(plan, tasks) < 0 ? 'the guarantees have no room' : undefined
}

/** Cpus that are neither used nor kept for a guarantee. */
function spareCpus({ cluster, guarantees }: OffersPlan, all: readonly Task[]): number {
  const tasks = all.filter(({ agent }) => agent !== onNoAgent)
  const kept = sum([...guarantees], ([role, cpus]) => Math.max(0, cpus - cpusOf(role, tasks)))
  return sum(cluster.agents, ({ cpus }) => cpus) - sum(tasks, ({ size }) => size.cpus) - kept
}

export function cpusOf(role: string, tasks: readonly Task[]): number {
  return sum(tasks, ({ framework, size }) => (framework.role === role ? size.cpus : 0))
}

/**
 * O5: an idle cluster does not spin. It rescinds nothing, and offers each agent to a framework about
 * once in an allocation interval at most.
 */
export function checkIdle(
  { cluster }: OffersPlan,
  name: string,
  { offers, rescinds }: { readonly offers: number; readonly rescinds: number },
  forMs: number,
): void {
  const offersMax = 2 * cluster.agents.length * (forMs / cluster.allocationMs)
  if (offers <= offersMax && rescinds === 0) return
  throw new Violation('O5', `${name} gets ${offers} offers and ${rescinds} rescinds in ${forMs} ms`)
}

function sum<Each>(all: readonly Each[], amount: (each: Each) => number): number {
  return all.reduce((total, each) => total + amount(each), 0)
}
