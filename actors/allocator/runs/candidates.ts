/**
 * The candidates are the agents with free resources. Most agents of a busy cluster have only
 * scraps, so candidates are indexed by their free CPUs, memory and GPUs. A run for tasks of 8 CPUs
 * then never looks at the 10,000 agents that have 1 CPU free.
 *
 * The index is coarse, so it may yield an agent that is a little too small, but never omits an
 * agent that is large enough. A change of an agent is only noted. The next run updates the index,
 * so the index stays the same during a run.
 *
 * The index holds the size of each agent: three grades, which are its free amounts rounded to
 * powers of 2.
 */
import type { Random } from '../../../src/runtime/ports.ts'
import { type Bundle, EMPTY, type ResourceNames } from '../bundles/bundle.ts'
import { shuffle } from '../draw.ts'
import { covers } from '../eligibility/filters.ts'
import { type Agent, type Client, isSlow } from '../model.ts'
import { MaxTree } from './max-tree.ts'

/** Thousandths of the resources that an agent must have free to be of any use. */
export interface MinimumFree {
  readonly cpus: number
  readonly mem: number
  readonly gpus: number
}

export const ANY: MinimumFree = { cpus: 0, mem: 0, gpus: 0 }

/** The size of an agent that has nothing free. */
const NONE = -1
/** In place of a size: the agent has lent offers. */
const LENT = -2
const GRADES = 32

/**
 * The grade is 0 for nothing, and 1 for less than an eighth. Each further grade starts at twice the
 * amount of the last: 1 CPU has grade 5, 2 and 3 CPUs have grade 6, and 4 CPUs have grade 7.
 */
function gradeOf(millis: number): number {
  return millis === 0 ? 0 : 33 - Math.clz32(Math.min(millis / 125, 2 ** 29))
}

const GRADE_MASK = GRADES - 1

/** Packs the grades of GPUs, CPUs and memory into one number, with 5 bits each. */
function sizeOf({ gpus, cpus, mem }: MinimumFree): number {
  return (gradeOf(gpus) * GRADES + gradeOf(cpus)) * GRADES + gradeOf(mem)
}

/** Whether each of the three grades of `size` is at least that of `least`. */
function reaches(size: number, least: number): boolean {
  const reachesIn = (mask: number) => (size & mask) >= (least & mask)
  return size >= least && reachesIn(GRADES * GRADE_MASK) && reachesIn(GRADE_MASK)
}

/**
 * Holds only slots, and arrays that are indexed by slot. An object for each agent would cost a
 * cache miss whenever the agent is drawn, changes or is indexed.
 */
export class Candidates {
  readonly #agentsBySlot: ReadonlyArray<Agent | undefined>
  readonly #names: ResourceNames
  readonly #changedSlots: number[] = []
  /**
   * By slot: the free resources of a changed agent. 'unknown': they must be read from the agent.
   */
  readonly #changes: Array<Bundle | 'unknown' | undefined> = []

  // The rest is as of the last update.
  readonly #free: Bundle[] = []
  /** The slots of the agents that have free resources and no lent offers. */
  readonly #bySize = new Map<number, number[]>()
  /** The sizes that have a list, in ascending order. */
  readonly #sizes: number[] = []
  /** By slot: the size whose list has the slot, or `NONE` or `LENT`. */
  readonly #list: number[] = []
  /** By slot: the position in that list. */
  readonly #index: number[] = []
  /** The size of an agent with lent offers, and `NONE` for others. */
  readonly #lentSizes = new MaxTree()
  /**
   * For each slow client: at least the slots with free resources beyond the client's lent offers.
   */
  readonly #unlent = new Map<Client, Set<number>>()

  constructor(agentsBySlot: ReadonlyArray<Agent | undefined>, names: ResourceNames) {
    this.#agentsBySlot = agentsBySlot
    this.#names = names
  }

  /** The agent was added or removed, or its free resources have changed. */
  noteChange({ slot, available, lenders, gone }: Agent): void {
    while (this.#changes.length <= slot) this.#addSlot()
    if (this.#changes[slot] === undefined) this.#changedSlots.push(slot)
    this.#changes[slot] = available === undefined || lenders > 0 || gone ? 'unknown' : available
  }

  /** The client's lent offers of the agent have changed. */
  noteLent(agent: Agent, client: Client): void {
    this.noteChange(agent)
    this.#unlent.get(client)?.add(agent.slot)
  }

  /** Indexes the agents that have changed. Earlier iterations must not continue afterwards. */
  update(freeOf: (agent: Agent) => Bundle): void {
    for (const client of this.#unlent.keys()) {
      if (!isSlow(client) || !client.subscribed) this.#unlent.delete(client)
    }
    let last = EMPTY
    let size = NONE
    for (const slot of this.#changedSlots) {
      const change = this.#changes[slot]!
      const isKnown = typeof change !== 'string'
      const agent = isKnown ? undefined : this.#agentsBySlot[slot]
      const free = isKnown ? change : agent === undefined ? EMPTY : freeOf(agent)
      // Empty agents of one kind share a bundle, so the last size can often be used again.
      if (free !== last) size = this.#sizeOf(free)
      last = free
      if (this.#unlent.size > 0 && free !== this.#free[slot])
        for (const slots of this.#unlent.values()) slots.add(slot)
      this.#changes[slot] = undefined
      this.#free[slot] = free
      const isLent = agent !== undefined && agent.lenders > 0
      if (isLent || this.#list[slot] === LENT) this.#lentSizes.set(slot, isLent ? size : NONE)
      this.#move(slot, isLent ? LENT : size)
    }
    this.#changedSlots.length = 0
  }

  /**
   * Yields at least all agents that have free resources now, even if they changed since `update`.
   */
  *[Symbol.iterator](): Iterator<Agent> {
    for (const [slot, free] of this.#free.entries()) {
      const agent = this.#agentsBySlot[slot]
      if (agent !== undefined && (this.#changes[slot] !== undefined || free !== EMPTY)) yield agent
    }
  }

  /** All agents that have free resources and no lent offers, in random order. */
  shuffled(random: Random): Agent[] {
    const agents: Agent[] = []
    for (const size of this.#sizes) {
      for (const slot of this.#bySize.get(size)!) {
        const agent = this.#agentsBySlot[slot]
        if (agent !== undefined) agents.push(agent)
      }
    }
    shuffle(agents, random)
    return agents
  }

  /**
   * The agents without lent offers that may have this much free, in random order. The order is
   * drawn step by step, because a run for waiting clients usually ends after a few agents.
   */
  *drawn(amounts: MinimumFree, random: Random): Generator<Agent, void> {
    const least = sizeOf(amounts)
    const lists: number[][] = []
    for (const size of this.#sizes) {
      const list = this.#bySize.get(size)!
      if (list.length > 0 && reaches(size, least)) lists.push(list)
    }
    const undrawn = lists.map((list) => list.length)
    for (let left = undrawn.reduce((sum, count) => sum + count, 0); left > 0; left--) {
      let index = random.int(left)
      let at = 0
      while (index >= undrawn[at]!) index -= undrawn[at++]!
      const list = lists[at]!
      const slot = list[index]!
      this.#place(list[--undrawn[at]!]!, list, index)
      this.#place(slot, list, undrawn[at]!)
      const agent = this.#agentsBySlot[slot]
      if (agent !== undefined) yield agent
    }
  }

  /** The agents with lent offers that may have this much free, from the highest slot down. */
  *lent(amounts: MinimumFree): Generator<Agent, void> {
    const least = sizeOf(amounts)
    for (const slot of this.#lentSizes.atLeast(least)) {
      const agent = this.#agentsBySlot[slot]
      if (agent !== undefined && (least === 0 || reaches(this.#sizeOf(this.#free[slot]!), least)))
        yield agent
    }
  }

  /** Whether `drawn` and `lent` leave out this agent because too little of it is free. */
  isTooSmall({ slot }: Agent, amounts: MinimumFree): boolean {
    return !reaches(this.#sizeOf(this.#free[slot]!), sizeOf(amounts))
  }

  /**
   * The agents with free resources that are not in a lent offer of this slow client. If the client
   * has lent offers of 9,990 of 10,000 agents, the next call looks only at the other 10, and at
   * agents that have changed.
   */
  unlent(client: Client): Agent[] {
    const slots = this.#unlent.get(client) ?? new Set(this.#free.keys())
    this.#unlent.set(client, slots)
    const agents: Agent[] = []
    for (const slot of slots) {
      const agent = this.#agentsBySlot[slot]
      const lent = (agent && client.lent.get(agent)) ?? EMPTY
      if (covers(lent, this.#free[slot]!)) slots.delete(slot)
      else if (agent !== undefined) agents.push(agent)
    }
    return agents
  }

  #sizeOf(free: Bundle): number {
    if (free === EMPTY) return NONE
    const amountOf = (name: string) => free.millis[this.#names.number(name)] ?? 0
    // Numbering a name lengthens the vectors of a cluster that has no such resource.
    const gpus = this.#names.has('gpus') ? amountOf('gpus') : 0
    return sizeOf({ cpus: amountOf('cpus'), mem: amountOf('mem'), gpus })
  }

  #move(slot: number, size: number): void {
    const before = this.#list[slot]!
    if (before === size) return
    this.#list[slot] = size
    if (before >= 0) {
      const list = this.#bySize.get(before)!
      const last = list.pop()!
      if (last !== slot) this.#place(last, list, this.#index[slot]!)
    }
    if (size < 0) return
    const list = this.#bySize.get(size) ?? this.#addList(size)
    this.#place(slot, list, list.length)
  }

  #addList(size: number): number[] {
    const list: number[] = []
    this.#bySize.set(size, list)
    this.#sizes.splice(this.#sizes.findLastIndex((other) => other < size) + 1, 0, size)
    return list
  }

  #place(slot: number, list: number[], index: number): void {
    list[index] = slot
    this.#index[slot] = index
  }

  #addSlot(): void {
    this.#changes.push(undefined)
    this.#free.push(EMPTY)
    this.#list.push(NONE)
    this.#index.push(0)
  }
}
