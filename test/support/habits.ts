/** Frameworks with the habits of real ones compete for the offers of one master, on a virtual clock. */
import { stream } from '../../src/adapters/memory/seeded-random.ts'
import { documents } from './allocation.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  type TestAgent,
  type TestFramework,
  task,
} from './master-world.ts'

export interface Habits {
  /**
   * - `answers` answers each offer by itself, after `thinkMs`.
   * - `holds` keeps offers for `holdMs`, and launches on them every `lookMs`, as Fenzo and Storm do.
   * - `compacts` does the same, but declines two offers of one agent, as Aurora does.
   * - `gathers` keeps offers until a whole gang fits.
   * - `frozen` never answers.
   */
  readonly kind: 'answers' | 'holds' | 'compacts' | 'gathers' | 'frozen'
  readonly thinkMs: number
  readonly holdMs: number
  /** Time between two looks at the offers that it keeps. */
  readonly lookMs: number
  /** The resources of a task. It also takes the first port of its offer. */
  readonly cpus: number
  readonly mem: number
  /** Number of tasks in a job. */
  readonly gang: number
  /** Time between two jobs. 0: it always has work. */
  readonly everyMs: number
  /** Each task runs for a random time between these two. */
  readonly runMs: readonly [number, number]
  readonly ignoresRescinds: boolean
  /** It reads no further event while it thinks about an offer. */
  readonly blocks: boolean
  readonly refuseSeconds: number
  readonly role?: string
}

const usual: Habits = {
  kind: 'answers',
  thinkMs: 0,
  holdMs: 300_000,
  lookMs: 1000,
  cpus: 1,
  mem: 64,
  gang: 1,
  everyMs: 0,
  runMs: [3000, 8000],
  ignoresRescinds: false,
  blocks: false,
  refuseSeconds: 5,
}

const STEP_MS = 100

interface Held {
  readonly offer: Document
  readonly sinceMs: number
}

export class Competitor {
  readonly framework: TestFramework
  /** Launches that were dropped. */
  lost = 0
  /** How long each launched task has waited. */
  readonly waitsMs: number[] = []
  /** The tasks that run, by id. */
  readonly running = new Map<string, { agent: string; endMs: number; dueMs: number }>()
  /** The sum of CPUs times ms: of its tasks, and of its offers. */
  readonly cpuMs = { used: 0, offered: 0 }
  readonly #habits: Habits
  readonly #draw: () => number
  readonly #held = new Map<string, Held>()
  /** When each waiting task was due. */
  readonly #queue: number[] = []
  #nextJobMs: number
  #serial = 0

  constructor(framework: TestFramework, habits: Habits, nowMs: number, draw: () => number) {
    this.framework = framework
    this.#habits = habits
    this.#draw = draw
    this.#nextJobMs = nowMs
  }

  get offeredCpus(): number {
    return amountOf([...this.#held.values()], 'cpus')
  }

  step(nowMs: number): void {
    const { kind, thinkMs, holdMs, gang, everyMs, cpus, blocks } = this.#habits
    const { events } = this.framework
    while (events.length > 0 && !(blocks && this.#held.size > 0))
      this.#handle(events.shift()!, nowMs)
    for (; everyMs > 0 && this.#nextJobMs <= nowMs; this.#nextJobMs += everyMs)
      this.#queue.push(...Array(gang).fill(nowMs))
    this.cpuMs.used += this.running.size * cpus * STEP_MS
    this.cpuMs.offered += this.offeredCpus * STEP_MS
    const held = [...this.#held.values()]
    if (kind === 'answers')
      for (const each of held) if (nowMs - each.sinceMs >= thinkMs) this.#answer([each], nowMs)
    if (kind === 'compacts')
      for (const own of this.#byAgent())
        if (own.length > 1) for (const each of own) this.#answer([each], nowMs, 0)
    if (kind === 'answers' || kind === 'frozen' || nowMs % this.#habits.lookMs !== 0) return
    const byAgent = this.#byAgent()
    if (kind !== 'gathers') {
      for (const own of byAgent) if (this.#tasksFor(own) > 0) this.#answer(own, nowMs)
    } else if (byAgent.reduce((sum, own) => sum + this.#tasksFor(own), 0) >= gang) {
      let left = gang
      for (const own of byAgent) left -= this.#answer(own, nowMs, left)
    }
    for (const each of [...this.#held.values()])
      if (nowMs - each.sinceMs >= holdMs) this.#answer([each], nowMs, 0)
  }

  #handle({ offers, rescind, update }: Document, nowMs: number): void {
    for (const offer of offers?.offers ?? [])
      this.#held.set(offer.id.value, { offer, sinceMs: nowMs })
    if (rescind && !this.#habits.ignoresRescinds) this.#held.delete(rescind.offer_id.value)
    if (update === undefined) return
    const { task_id, agent_id, uuid, reason, state, message } = update.status
    if (uuid) this.framework.publish('ACKNOWLEDGE', { acknowledge: { task_id, agent_id, uuid } })
    if (state === 'TASK_FINISHED') return
    if (reason !== 'REASON_INVALID_OFFERS') throw new Error(`${state}: ${message}`)
    this.lost++
    // A framework that blocks may learn of the loss after the task would have ended.
    this.#queue.unshift(this.running.get(task_id.value)?.dueMs ?? nowMs)
    this.running.delete(task_id.value)
  }

  #byAgent(): Held[][] {
    const held = [...this.#held.values()]
    const agents = new Set(held.map(({ offer }) => offer.agent_id.value))
    return [...agents].map((id) => held.filter(({ offer }) => offer.agent_id.value === id))
  }

  #tasksFor(held: readonly Held[]): number {
    const { cpus, mem, everyMs } = this.#habits
    const room = Math.min(amountOf(held, 'cpus') / cpus, amountOf(held, 'mem') / mem)
    const wanted = everyMs > 0 ? this.#queue.length : room
    return Math.floor(Math.min(room, wanted, portsOf(held).length))
  }

  /** Launches up to `most` tasks on offers of one agent, and declines the rest. Returns their number. */
  #answer(held: readonly Held[], nowMs: number, most = Number.POSITIVE_INFINITY): number {
    const { cpus, mem, runMs } = this.#habits
    const { offer } = held[0]!
    const ports = portsOf(held).slice(0, Math.min(most, this.#tasksFor(held)))
    const tasks = ports.map((port) => {
      const id = `t${this.#serial++}`
      const endMs = nowMs + runMs[0] + this.#draw() * (runMs[1] - runMs[0])
      const dueMs = this.#queue.shift() ?? nowMs
      this.waitsMs.push(nowMs - dueMs)
      this.running.set(id, { agent: offer.agent_id.value, endMs, dueMs })
      return task(id, offer, documents(`cpus:${cpus};mem:${mem};ports:[${port}-${port}]`))
    })
    const offer_ids = held.map((each) => each.offer.id)
    for (const { value } of offer_ids) this.#held.delete(value)
    const answer = { offer_ids, filters: { refuse_seconds: this.#habits.refuseSeconds } }
    if (tasks.length === 0) this.framework.publish('DECLINE', { decline: answer })
    else this.framework.publish('ACCEPT', { accept: { ...answer, operations: [launch(...tasks)] } })
    return tasks.length
  }
}

function resourcesOf(held: readonly Held[], name: string): Document[] {
  return held.flatMap(({ offer }) => offer.resources).filter((each) => each.name === name)
}

function amountOf(held: readonly Held[], name: string): number {
  return resourcesOf(held, name).reduce((sum, { scalar }) => sum + scalar.value, 0)
}

function portsOf(held: readonly Held[]): number[] {
  const ranges = resourcesOf(held, 'ports').flatMap(({ ranges }) => ranges.range)
  const ports = ranges.flatMap(({ begin, end }) =>
    Array.from({ length: end - begin + 1 }, (_, index) => begin + index),
  )
  return [...new Set(ports)]
}

export interface Contest {
  readonly m: MasterWorld
  /** Adds a framework in the role of its name. */
  join(name: string, habits?: Partial<Habits>): Promise<Competitor>
  /** The CPUs in the offers to this framework that are not lent. */
  exclusiveCpus(name: string): Promise<number>
  /** Lets this many seconds pass, or fewer if `isDone`. Returns the mean CPUs of each framework's tasks. */
  pass(seconds: number, isDone?: () => boolean): Promise<Record<string, number>>
}

export async function contest({
  agents = 4,
  cpus = 8,
  seed = 1,
  ...options
} = {}): Promise<Contest> {
  const m = await masterWorld({ agent_ping_timeout_ms: 3_600_000, ...options }, { seed })
  const random = stream(seed)
  const hosts = new Map<string, TestAgent>()
  const competitors = new Map<string, Competitor>()
  let nowMs = 0
  for (let index = 0; index < agents; index++) {
    const total = documents(`cpus:${cpus};mem:${1024 * cpus};ports:[31000-31099]`)
    const agent = await m.agent(`a${index}`, total)
    hosts.set(agent.id, agent)
  }

  async function step(): Promise<void> {
    for (const competitor of competitors.values()) {
      competitor.step(nowMs)
      for (const [id, { agent, endMs }] of competitor.running) {
        if (endMs > nowMs) continue
        competitor.running.delete(id)
        await hosts.get(agent)!.update(competitor.framework, id, 'TASK_FINISHED')
      }
    }
    await m.world.advance(STEP_MS)
    nowMs += STEP_MS
  }

  return {
    m,
    async join(name, habits = {}) {
      const framework = await m.framework({ name, role: habits.role ?? name, id: { value: name } })
      const competitor = new Competitor(framework, { ...usual, ...habits }, nowMs, () =>
        random.next(),
      )
      competitors.set(name, competitor)
      return competitor
    },
    async exclusiveCpus(name) {
      const { offers = [] } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
      const own = offers.filter((each: Document) => !each.lent && each.framework_id.value === name)
      return amountOf(
        own.map((offer: Document) => ({ offer })),
        'cpus',
      )
    },
    async pass(seconds, isDone = () => false) {
      const beganMs = nowMs
      const before = new Map([...competitors].map(([name, { cpuMs }]) => [name, cpuMs.used]))
      while (nowMs < beganMs + 1000 * seconds && !isDone()) await step()
      return Object.fromEntries(
        [...competitors].map(([name, { cpuMs }]) => [
          name,
          (cpuMs.used - before.get(name)!) / (nowMs - beganMs),
        ]),
      )
    },
  }
}
