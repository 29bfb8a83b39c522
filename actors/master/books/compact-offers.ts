/** Writes compact offers (protocol/scheduler/compact-offers.ts), and remembers which parts each subscription has. */
import { LRUCache } from 'lru-cache'
import type { Share } from '../../../protocol/allocator/index.ts'
import type { Fields } from '../../../protocol/encoding/splice.ts'
import {
  type AllocationPart,
  CACHE_SIZE_DEFAULT,
} from '../../../protocol/scheduler/compact-offers.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { allocationPart, variantOf } from './encoding.ts'
import type { Agent, CompactBatch, CompactStream, Framework, OfferBatch, Offers } from './state.ts'

interface Allocation {
  readonly part: AllocationPart
  /** Identifies it without keeping it in memory. */
  readonly serial: number
  /**
   * The slot of the first agent that was offered with it, and so its number. A changed offer thus replaces an outdated
   * one of its agent, and subscribers keep no more allocations than there are agents.
   */
  readonly slot: number
}

/** Total size of the allocations that are recognised by their contents, in characters. */
const TEXT_MAX = 4 * 2 ** 20
/** Number of kept forms of one list. Usually there is one for each role. */
const VARIANTS_MAX = 4096

/** The allocations of one master. Equal ones are the same, whatever their agent and framework. */
class Allocations {
  readonly #byList = new WeakMap<readonly Resource[], Map<string, Allocation>>()
  readonly #byText = new LRUCache<string, Allocation>({
    maxSize: TEXT_MAX,
    sizeCalculation: (_allocation, text) => text.length,
  })
  #serial = 0

  of(framework: Framework, share: Share, variant: string, { slot }: Agent): Allocation {
    let variants = this.#byList.get(share.resources)
    const known = variants?.get(variant)
    if (known !== undefined) return known
    const part = allocationPart(framework, share)
    const text = JSON.stringify(part)
    const allocation = this.#byText.get(text) ?? { part, serial: this.#serial++, slot }
    this.#byText.set(text, allocation)
    if (variants === undefined || variants.size >= VARIANTS_MAX) variants = new Map()
    this.#byList.set(share.resources, variants.set(variant, allocation))
    return allocation
  }
}

/** Numbers the agents' parts from 1 on. `Agent.encoded` is replaced whenever an agent changes. */
class AgentParts {
  /** By slot. */
  readonly #parts: Array<Fields | undefined> = []
  readonly #serials: number[] = []
  #serial = 0

  serialOf({ slot, encoded }: Agent): number {
    while (this.#parts.length <= slot) {
      this.#parts.push(undefined)
      this.#serials.push(0)
    }
    // Unlike `!==`, this does not read the parts.
    if (!Object.is(this.#parts[slot], encoded)) {
      this.#parts[slot] = encoded
      this.#serials[slot] = ++this.#serial
    }
    return this.#serials[slot]!
  }
}

/** What all subscriptions of one master share. */
interface Parts {
  readonly agents: AgentParts
  readonly allocations: Allocations
}

const partsByMaster = new WeakMap<Offers, Parts>()

type Change = CompactBatch['changes'][number]

export class CompactWriter implements CompactStream {
  readonly #offers: Offers
  readonly #known: Parts
  readonly #size: number
  #sequence = 0
  // What the subscriber has, by number. Agents come in random order, which would turn an array into a hash table.
  #agents = new Uint32Array(0)
  readonly #executors = new Map<number, string>()
  readonly #allocations: number[] = []

  constructor(offers: Offers, size = CACHE_SIZE_DEFAULT) {
    this.#offers = offers
    this.#known = partsByMaster.get(offers) ?? {
      agents: new AgentParts(),
      allocations: new Allocations(),
    }
    partsByMaster.set(offers, this.#known)
    this.#size = size
  }

  write({ framework, agents, shares }: OfferBatch): CompactBatch {
    const agentNumbers: number[] = []
    const allocationNumbers: number[] = []
    const changes: Change[] = []
    let last: Share | undefined
    let variant = ''
    let allocation!: Allocation
    for (let index = 0; index < shares.length; index++) {
      const agent = agents[index]!
      const share = shares[index]!
      if (share.role !== last?.role) variant = variantOf(framework, share.role)
      if (share.role !== last?.role || share.resources !== last.resources)
        allocation = this.#known.allocations.of(framework, share, variant, agent)
      last = share
      const agentNumber = agent.slot % this.#size
      const allocationNumber = allocation.slot % this.#size
      agentNumbers.push(agentNumber)
      allocationNumbers.push(allocationNumber)
      const isNewAgent = this.#replaceAgent(agentNumber, agent, framework)
      const isNewAllocation = this.#allocations[allocationNumber] !== allocation.serial
      if (!isNewAgent && !isNewAllocation) continue
      this.#allocations[allocationNumber] = allocation.serial
      changes.push({
        index,
        agent: isNewAgent ? agent : undefined,
        allocation: isNewAllocation ? allocation.part : undefined,
      })
    }
    return {
      sequence: ++this.#sequence,
      id_prefix: this.#offers.prefix,
      first: this.#offers.nextSerial,
      agents: agentNumbers,
      allocations: allocationNumbers,
      changes,
    }
  }

  withdraw({ agents, allocations, changes }: CompactBatch): void {
    this.#sequence--
    for (const { index } of changes) {
      this.#agents[agents[index]!] = 0
      this.#allocations[allocations[index]!] = -1
    }
  }

  /** Returns whether the subscriber had anything else under this number. */
  #replaceAgent(number: number, agent: Agent, { id }: Framework): boolean {
    const { executors } = agent
    const serial = this.#known.agents.serialOf(agent)
    if (number >= this.#agents.length) this.#grow(number)
    const own = executors.size === 0 ? undefined : executors.get(id)
    const running = own && JSON.stringify([...own.keys()])
    const before = this.#executors.size === 0 ? undefined : this.#executors.get(number)
    if (this.#agents[number] === serial && running === before) return false
    this.#agents[number] = serial
    if (running === undefined) this.#executors.delete(number)
    else this.#executors.set(number, running)
    return true
  }

  #grow(number: number): void {
    const grown = new Uint32Array(Math.min(this.#size, Math.ceil(1.25 * (number + 1))))
    grown.set(this.#agents)
    this.#agents = grown
  }
}
