/** The faults of this world. Most strike just before a write, so they meet each step of a change. */
import { stream } from '../../../src/adapters/memory/seeded-random.ts'
import { pick } from '../chance.ts'
import type { Computer } from './computer.ts'
import type { Session } from './session.ts'
import type { World } from './world.ts'

const kinds = ['crash', 'power failure', 'full disk', 'cut'] as const
const durationMsMax = 12_000
const briefMsMax = 1000

export class Faults {
  count = 0
  readonly #world: World
  /** For each fault that lasts, the function that ends it. */
  readonly #active = new Set<() => void>()

  constructor(world: World) {
    this.#world = world
  }

  get areActive(): boolean {
    return this.#active.size > 0
  }

  /** Prepares up to three faults. Half of them go to the computer that the next change is about. */
  arm(subject: Computer, others: readonly Computer[]): void {
    const { random } = this.#world
    for (let left = 1 + random.int(3); left > 0; left--) {
      const computer = this.#world.oneIn(2) ? subject : pick(random, [subject, ...others])
      if (this.#world.oneIn(5) && computer.isOn)
        this.#strike(computer, computer.daemon?.session, 'now')
      else this.#strikeAtWrite(computer, random.int(pick(random, [3, 10, 40])))
    }
  }

  /** Sometimes replaces the armed faults with a brief power failure at the write of this file. */
  armBriefOutage(computer: Computer, file: string): void {
    const random = stream(this.#world.seed, 'brief outage', computer.name)
    if (random.int(3) > 0) return
    computer.beforeWrite = (_, path) => {
      if (!path.endsWith(`/${file}`)) return
      computer.beforeWrite = undefined
      this.count++
      this.#world.meet('power failure', computer.name, `before ${path}`)
      computer.powerOff()
      this.#endLater(() => computer.powerOn(), random.int(briefMsMax))
    }
  }

  heal(): void {
    for (const computer of this.#world.computers) computer.beforeWrite = undefined
    for (const end of this.#active) end()
  }

  #strikeAtWrite(computer: Computer, writes: number): void {
    const next = computer.beforeWrite
    let left = writes
    computer.beforeWrite = (writer, path) => {
      // The many writes inside a draft have the same outcome as the removal that ends them.
      if (/\/draft-[^/]*\//.test(path) || left-- > 0) return
      computer.beforeWrite = next
      this.#strike(computer, writer, `before ${path}`)
    }
  }

  #strike(computer: Computer, process: Session | undefined, when: string): void {
    const kind = pick(this.#world.random, kinds)
    this.count++
    this.#world.meet(kind, computer.name, when)
    if (kind === 'crash') {
      if (process !== undefined) computer.kill(process)
    } else if (kind === 'power failure') {
      computer.powerOff()
      this.#endLater(() => computer.powerOn())
    } else if (kind === 'full disk') {
      computer.disk.isFull = true
      this.#endLater(() => (computer.disk.isFull = false))
    } else {
      computer.isCut = true
      this.#endLater(() => Object.assign(computer, { isCut: false, healedMs: this.#world.nowMs }))
    }
  }

  #endLater(undo: () => void, afterMs = this.#world.random.int(durationMsMax)): void {
    const end = () => this.#active.delete(end) && undo()
    this.#active.add(end)
    this.#world.clock.setTimeout(end, afterMs)
  }
}
