/** The shares of the cluster that were allocated to each role, as a ring of samples. */
import type { Role } from '../../../protocol/v1/index.ts'
import { type ShareKind, shareKinds } from '../../../src/ui/view-models/index.ts'

/** A share is stored in 16 bits, so an hour of one role takes about 4 KB. */
const whole = 0xffff

/** The amounts of the cluster, by resource. */
export type Totals = Readonly<Record<string, number>>

interface Track {
  /** By slot. */
  readonly shares: Readonly<Record<ShareKind, Uint16Array>>
  /** The largest dominant share so far. */
  peak: number
  /** The number of the last sample in which the role had anything. */
  lastHeld: number
}

export class ShareHistory {
  readonly #samplesMax: number
  readonly #rolesMax: number
  readonly #times: number[] = []
  readonly #tracks = new Map<string, Track>()
  #count = 0

  constructor(samplesMax: number, rolesMax = 5000) {
    this.#samplesMax = samplesMax
    this.#rolesMax = rolesMax
  }

  /** Roles that had resources in any of the samples. */
  get roles(): string[] {
    return [...this.#tracks.keys()]
  }

  /** The time of the sample in each slot. The slots are in no order. */
  get times(): readonly number[] {
    return this.#times
  }

  /** The sum of these roles' shares in each slot. The whole cluster is 1. */
  bySlot(roles: readonly string[], kind: ShareKind): Float64Array {
    const sums = new Float64Array(this.#times.length)
    for (const role of roles) {
      const shares = this.#sharesOf(role, kind)
      for (let slot = 0; slot < sums.length; slot++) sums[slot]! += (shares[slot] ?? 0) / whole
    }
    return sums
  }

  /** The sum of a role's shares in these slots. */
  totalIn(slots: readonly number[], role: string, kind: ShareKind): number {
    const shares = this.#sharesOf(role, kind)
    let total = 0
    for (const slot of slots) total += shares[slot] ?? 0
    return total / whole
  }

  sample(roles: readonly Role[], totals: Totals, nowMs: number): void {
    const number = this.#count++
    const slot = number % this.#samplesMax
    this.#times[slot] = nowMs
    for (const [name, { shares, lastHeld }] of this.#tracks) {
      if (number - lastHeld >= this.#samplesMax) this.#tracks.delete(name)
      else for (const kind of shareKinds) shares[kind][slot] = 0
    }
    const held = new Map<string, Shares>()
    for (const role of roles) {
      const shares = sharesOf(role, totals)
      if (shares.dominant > 0) held.set(role.name, shares)
    }
    this.#makeRoom(held)
    for (const [name, shares] of held) {
      const track = this.#tracks.get(name) ?? this.#add(name)
      for (const kind of shareKinds) track.shares[kind][slot] = Math.ceil(shares[kind] * whole)
      track.peak = Math.max(track.peak, shares.dominant)
      track.lastHeld = number
    }
  }

  #sharesOf(role: string, kind: ShareKind): Uint16Array {
    return this.#tracks.get(role)?.shares[kind] ?? new Uint16Array()
  }

  #add(name: string): Track {
    const ring = () => new Uint16Array(this.#samplesMax)
    const track = { shares: { cpus: ring(), mem: ring(), dominant: ring() }, peak: 0, lastHeld: 0 }
    this.#tracks.set(name, track)
    return track
  }

  /** Drops the smallest roles, known or new, if there are too many. Among equals, known ones stay. */
  #makeRoom(held: Map<string, Shares>): void {
    const peaks = new Map<string, number>()
    for (const [name, { peak }] of this.#tracks) peaks.set(name, peak)
    for (const [name, { dominant }] of held) {
      peaks.set(name, Math.max(dominant, peaks.get(name) ?? 0))
    }
    if (peaks.size <= this.#rolesMax) return
    const largestFirst = [...peaks].sort(([, left], [, right]) => right - left)
    for (const [name] of largestFirst.slice(this.#rolesMax)) {
      this.#tracks.delete(name)
      held.delete(name)
    }
  }
}

type Shares = Readonly<Record<ShareKind, number>>

function sharesOf({ allocated = {} }: Role, totals: Totals): Shares {
  // Revocable resources come on top of the total.
  const of = (name: string) =>
    totals[name] ? Math.min(1, (allocated[name]?.value ?? 0) / totals[name]) : 0
  return { cpus: of('cpus'), mem: of('mem'), dominant: Math.max(...Object.keys(totals).map(of)) }
}
