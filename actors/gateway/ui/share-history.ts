/** The shares of the cluster that were allocated to each role, as a ring of samples. */
import type { Role } from '../../../protocol/v1/index.ts'
import { type ShareKind, shareKinds } from '../../../src/ui/share-view-model.ts'

/** A share is stored in 16 bits, so an hour of one role takes about 4 KB. */
const whole = 0xffff

/** The amounts of the cluster, by resource. */
export type Totals = Readonly<Record<string, number>>

interface Track {
  /** By slot, then by kind. */
  readonly shares: Uint16Array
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

  /** Returns a function from a slot to the role's share, between 0 and 1. */
  reader(role: string, kind: ShareKind): (slot: number) => number {
    const shares = this.#tracks.get(role)?.shares
    const offset = shareKinds.indexOf(kind)
    return (slot) => (shares?.[slot * shareKinds.length + offset] ?? 0) / whole
  }

  sample(roles: readonly Role[], totals: Totals, nowMs: number): void {
    const number = this.#count++
    const slot = number % this.#samplesMax
    const from = slot * shareKinds.length
    this.#times[slot] = nowMs
    for (const [name, { shares, lastHeld }] of this.#tracks) {
      if (number - lastHeld >= this.#samplesMax) this.#tracks.delete(name)
      else shares.fill(0, from, from + shareKinds.length)
    }
    const held = new Map<string, Shares>()
    for (const role of roles) {
      const shares = sharesOf(role, totals)
      if (shares.dominant > 0) held.set(role.name, shares)
    }
    this.#makeRoom(held)
    for (const [name, shares] of held) {
      const track = this.#tracks.get(name) ?? this.#add(name)
      for (const [offset, kind] of shareKinds.entries()) {
        track.shares[from + offset] = Math.ceil(shares[kind] * whole)
      }
      track.peak = Math.max(track.peak, shares.dominant)
      track.lastHeld = number
    }
  }

  #add(name: string): Track {
    const shares = new Uint16Array(this.#samplesMax * shareKinds.length)
    const track = { shares, peak: 0, lastHeld: 0 }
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
