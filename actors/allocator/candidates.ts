/**
 * The agents with free resources. Most agents are on offer or full, so they are filed by their free
 * CPUs, and a run looks only at those that its clients can use. A change is only noted. The next run
 * files the agent again, so the files stay the same during a run.
 */
import type { Random } from '../../src/runtime/ports.ts'
import { type Bundle, EMPTY, type ResourceNames } from './bundle.ts'
import { covers } from './filters.ts'
import { MaxTree } from './max-tree.ts'
import { type Agent, type Client, isSlow } from './model.ts'

/** The size of an agent that has nothing free. */
const NONE = -1

/** 0 without CPUs, and 1 for less than an eighth. Each further size starts at twice the amount of the last. */
function sizeOf(cpuMillis: number): number {
  return cpuMillis === 0 ? 0 : 33 - Math.clz32(Math.min(cpuMillis / 125, 2 ** 29))
}

interface Entry {
  agent: Agent | undefined
  isChanged: boolean
  // The rest is as of the last update.
  free: Bundle
  size: number
  /** Its list in `#bySize` and its index there. Undefined: it has nothing free, or has lent offers. */
  list: Entry[] | undefined
  index: number
}

export class Candidates {
  readonly #agentsBySlot: ReadonlyArray<Agent | undefined>
  readonly #names: ResourceNames
  /** By slot. */
  readonly #entries: Entry[] = []
  readonly #changedSlots: number[] = []
  readonly #bySize: Entry[][] = Array.from({ length: 32 }, () => [])
  /** By slot: the size of an agent with lent offers, and `NONE` for others. */
  readonly #lentSizes = new MaxTree()
  /** For slow clients: includes all agents with free resources beyond the client's lent offers. */
  readonly #unlent = new Map<Client, Set<Entry>>()

  constructor(agentsBySlot: ReadonlyArray<Agent | undefined>, names: ResourceNames) {
    this.#agentsBySlot = agentsBySlot
    this.#names = names
  }

  /** The agent was added or removed, or its free resources have changed. */
  noteChange({ slot }: Agent): void {
    while (this.#entries.length <= slot) this.#addSlot()
    const entry = this.#entries[slot]!
    if (!entry.isChanged) this.#changedSlots.push(slot)
    entry.isChanged = true
  }

  /** The client's lent offers of the agent have changed. */
  noteLent(agent: Agent, client: Client): void {
    this.noteChange(agent)
    this.#unlent.get(client)?.add(this.#entries[agent.slot]!)
  }

  /** Files the agents that have changed. Earlier iterations must not continue afterwards. */
  update(freeOf: (agent: Agent) => Bundle): void {
    for (const client of this.#unlent.keys()) {
      if (!isSlow(client) || !client.subscribed) this.#unlent.delete(client)
    }
    if (this.#changedSlots.length === 0) return
    const cpus = this.#names.number('cpus')
    for (const slot of this.#changedSlots) {
      const entry = this.#entries[slot]!
      const agent = this.#agentsBySlot[slot]
      const free = agent === undefined ? EMPTY : freeOf(agent)
      if (this.#unlent.size > 0 && (free !== entry.free || agent !== entry.agent))
        for (const entries of this.#unlent.values()) entries.add(entry)
      entry.agent = agent
      entry.isChanged = false
      entry.free = free
      entry.size = free === EMPTY ? NONE : sizeOf(free.millis[cpus] ?? 0)
      const isLent = agent !== undefined && agent.lenders > 0
      this.#lentSizes.set(slot, isLent ? entry.size : NONE)
      move(entry, isLent || free === EMPTY ? undefined : this.#bySize[entry.size])
    }
    this.#changedSlots.length = 0
  }

  /** Includes all agents that have free resources now. */
  *[Symbol.iterator](): Iterator<Agent> {
    for (const [slot, { isChanged, free }] of this.#entries.entries()) {
      const agent = this.#agentsBySlot[slot]
      if (agent !== undefined && (isChanged || free !== EMPTY)) yield agent
    }
  }

  /**
   * The agents without lent offers that may have this many free CPUs, in random order. It is drawn
   * step by step, because a run for waiting clients usually ends early.
   */
  *drawn(cpuMillis: number, random: Random): Generator<Agent, void> {
    const lists = this.#bySize.slice(sizeOf(cpuMillis)).filter((list) => list.length > 0)
    const undrawn = lists.map((list) => list.length)
    for (let left = undrawn.reduce((sum, count) => sum + count, 0); left > 0; left--) {
      let index = random.int(left)
      let at = 0
      while (index >= undrawn[at]!) index -= undrawn[at++]!
      const list = lists[at]!
      const entry = list[index]!
      place(list[--undrawn[at]!]!, list, index)
      place(entry, list, undrawn[at]!)
      yield entry.agent!
    }
  }

  /** The agents with lent offers that may have this many free CPUs, from the highest slot down. */
  *lent(cpuMillis: number): Generator<Agent, void> {
    for (const slot of this.#lentSizes.atLeast(sizeOf(cpuMillis))) yield this.#entries[slot]!.agent!
  }

  /** Whether `drawn` and `lent` leave out this agent for its few free CPUs. */
  isTooSmall({ slot }: Agent, cpuMillis: number): boolean {
    return this.#entries[slot]!.size < sizeOf(cpuMillis)
  }

  /** The agents with free resources that are not in a lent offer of this slow client. */
  unlent(client: Client): Agent[] {
    const entries = this.#unlent.get(client) ?? new Set(this.#entries)
    this.#unlent.set(client, entries)
    const agents: Agent[] = []
    for (const entry of entries) {
      const { agent, free } = entry
      if (agent === undefined || covers(client.lent.get(agent) ?? EMPTY, free))
        entries.delete(entry)
      else agents.push(agent)
    }
    return agents
  }

  #addSlot(): void {
    this.#entries.push({
      agent: undefined,
      isChanged: false,
      free: EMPTY,
      size: NONE,
      list: undefined,
      index: 0,
    })
  }
}

function move(entry: Entry, list: Entry[] | undefined): void {
  if (entry.list === list) return
  const last = entry.list?.pop()
  if (last !== undefined && last !== entry) place(last, entry.list!, entry.index)
  entry.list = list
  if (list !== undefined) place(entry, list, list.length)
}

function place(entry: Entry, list: Entry[], index: number): void {
  list[index] = entry
  entry.index = index
}
