/** What the computers of one run share: time, chance, the replicated logs, and the trace. */
import { stream } from '../../../src/adapters/memory/seeded-random.ts'
import { virtualClock } from '../../../src/adapters/memory/virtual-clock.ts'
import { sleep } from '../../../src/base/time.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { Violation } from '../history.ts'
import type { Trace } from '../trace.ts'
import { trace } from '../trace.ts'
import type { Computer } from './computer.ts'

/** A model of the four logs of a cluster. Other worlds run the real ones. */
export interface ModelLog {
  readonly generation: number
  readonly members: Set<string>
  /** The stored authority. */
  text: string
  version: number
}

export class World {
  readonly clock = virtualClock()
  readonly seed: string
  readonly random: Random
  readonly trace: Trace
  readonly computers: Computer[] = []
  readonly logs: ModelLog[] = []
  readonly situations = new Map<string, number>()
  /** Called whenever a process starts, or a broker loads its files. */
  onProcessChange = () => {}
  failure: unknown
  #serial = 0

  constructor(seed: string, print?: (line: string) => void) {
    this.seed = seed
    this.random = stream(seed, 'servers')
    this.trace = trace(this.clock.monotonic, print)
  }

  get nowMs(): number {
    return this.clock.monotonic()
  }

  nextSerial(): number {
    return ++this.#serial
  }

  oneIn(count: number): boolean {
    return this.random.int(count) === 0
  }

  /** Ends the run. Throwing would not do, because the product may catch it. */
  fail(rule: string, reason: string): void {
    this.failure ??= new Violation(rule, reason)
  }

  meet(situation: string, where: string, details = ''): void {
    this.situations.set(situation, (this.situations.get(situation) ?? 0) + 1)
    this.trace.note(where, situation, details)
  }

  pass(ms: number): Promise<void> {
    return sleep(this.clock, ms)
  }

  /** The computer that gets the packets which `from` sends to an address now. */
  route(from: Computer, address: string): Computer | undefined {
    if (address === '127.0.0.1' || address === from.address) return from
    if (from.isCut) return undefined
    return this.computers.find((each) => each.address === address && each.isOn && !each.isCut)
  }
}
