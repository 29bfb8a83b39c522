/**
 * Detects whether a process keeps memory of earlier simulations, from its live heap after some of
 * them.
 */
import { setFlagsFromString } from 'node:v8'

/** The heap is measured whenever this divides the number of simulations. */
export const lookEvery = 25

/** By then everything that all simulations share is loaded and cached. */
const warmWorlds = 50
/** Number of simulations from which on a trend is visible. */
const enoughWorlds = 100

/** Makes the collector free compiled code, too. */
const flushing = ['--stress-flush-code', '--flush-baseline-code']
const keeping = ['--no-stress-flush-code', '--no-flush-baseline-code']

/**
 * Live memory of this process without its compiled code. That grows for thousands of simulations,
 * as more and more rare paths become hot, and is compiled again when needed. Requires
 * `--expose-gc`.
 */
export function measureLiveBytes(): number {
  for (const flag of flushing) setFlagsFromString(flag)
  // The first collection spares code that is still referenced by type feedback.
  for (let pass = 0; pass < 3; pass++) globalThis.gc?.()
  for (const flag of keeping) setFlagsFromString(flag)
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

/** Live bytes after the simulation with this number. */
interface Look {
  readonly world: number
  readonly bytes: number
}

export class Growth {
  readonly #processes = new Map<number, { worlds: number; readonly looks: Look[] }>()

  /** Called when a simulation has ended in a process, with the live memory if it was measured. */
  add(process: number, liveBytes: number | undefined): void {
    const known = this.#processes.get(process) ?? { worlds: 0, looks: [] }
    this.#processes.set(process, known)
    known.worlds++
    if (liveBytes !== undefined) known.looks.push({ world: known.worlds, bytes: liveBytes })
  }

  /** Growth in the process with the most simulations; absent until one has run enough. */
  toJSON() {
    const [longest] = [...this.#processes.values()].sort((a, b) => b.worlds - a.worlds)
    const warm = longest?.looks.filter(({ world }) => world >= warmWorlds) ?? []
    const first = warm[0]
    const last = warm.at(-1)
    if (first === undefined || last === undefined || last.world < enoughWorlds) return undefined
    return {
      worlds: last.world,
      [`mb_after_${warmWorlds}`]: first.bytes / 1e6,
      mb_at_the_end: last.bytes / 1e6,
      kb_per_world: slopeOf(warm) / 1000,
    }
  }
}

/** Average growth from one simulation to the next in bytes, by least squares. */
function slopeOf(looks: readonly Look[]): number {
  const middle = looks.reduce((sum, { world }) => sum + world, 0) / looks.length
  const mean = looks.reduce((sum, { bytes }) => sum + bytes, 0) / looks.length
  let rise = 0
  let run = 0
  for (const { world, bytes } of looks) {
    rise += (world - middle) * (bytes - mean)
    run += (world - middle) ** 2
  }
  return rise / run
}
