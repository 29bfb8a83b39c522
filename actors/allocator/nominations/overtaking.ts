/**
 * Finds where a demand's tasks would fit once the tasks that overtake them have ended. A task
 * overtakes a demand if all of this holds:
 * - The task started after the demand began to wait. An older task may run for ever.
 * - The task is smaller than the demand's task or gang, in a resource that is lacking. If the
 *   demand's client is prompt and holds nothing, a task of another framework may have any size.
 * - The task is not an instance of a service, which does not end by itself.
 * - The task's client does not have a smaller share than the demand's client. For a demand within
 *   its role's guarantee, shares do not matter.
 *
 * For example, a task of 4 CPUs has waited for 10 s. An agent of 8 CPUs runs an old task of 4 CPUs,
 * and four tasks of 1 CPU that are 5 s old. The agent has one place, at `When.OVERTAKERS`. If one
 * of the small tasks were 20 s old, the agent would have no place.
 */
import { add, sum } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { remainderOf } from '../ledger/ledger.ts'
import { type Agent, type Client, isSlow } from '../model.ts'
import type { Quota } from '../quotas/quota.ts'
import type { Demand } from '../requests/demand.ts'
import { isEligible } from '../requests/demands.ts'
import { ANSWER_MS } from '../tuning.ts'
import type { Census, Occupant } from './census.ts'
import { quotaKeptBy } from './limit.ts'
import { lackOf, placesIn, usableFor } from './part.ts'
import type { Nomination } from './state.ts'

/** When resources can be had, from the soonest to the latest. */
export const When = {
  /** The resources are free, or in an offer that is about to be answered. */
  NOW: 0,
  /**
   * When other nominations, or the framework's offers in its other roles, give the resources up.
   */
  TAKEOVER: 1,
  /** When overtakers have ended. */
  OVERTAKERS: 2,
  NEVER: 3,
} as const

/** Room for one task. */
export interface Place {
  readonly agent: Agent
  readonly when: number
  /** An estimate of the time until the tasks in the way of this place have ended. */
  readonly waitMs: number
  /** The clients whose tasks are in the way of this place. */
  readonly rivals: readonly Client[]
}

/** Resources that will come back to the quota of a client's role. */
interface Refund {
  readonly when: number
  readonly client: Client
  readonly plain: Float64Array
}

/** What a review finds for one demand. */
export class Overtaking {
  /** Number of tasks in one nomination: 1, or the size of the gang. */
  readonly tasks: number
  readonly isGuaranteed: boolean
  /** Whether some task is not an overtaker only because its client has a smaller share. */
  meetsSmallerShare = false
  /** Whether a task of another framework overtakes the demand. */
  meetsOthers = false
  readonly #cluster: Cluster
  readonly #demand: Demand
  readonly #nowMs: number
  readonly #refunds: Refund[] = []
  readonly #places = new Map<Agent, Place[]>()
  /** Names of the resources of which the quotas leave too little for one nomination. */
  readonly #limited: readonly string[]

  constructor(cluster: Cluster, demand: Demand, census: Census, nowMs: number) {
    const { client, need } = demand
    this.tasks = tasksPerNomination(demand)
    this.isGuaranteed = isWithinGuarantee(demand)
    this.#cluster = cluster
    this.#demand = demand
    this.#nowMs = nowMs
    this.#limited = need.amounts
      .filter(
        ({ number, millis }) =>
          cluster.quotas.remaining(client.quota, number) < this.tasks * millis,
      )
      .map(({ name }) => name)
    for (const [agent, occupants] of census) this.#examine(agent, occupants)
  }

  /** The places on the agent, the soonest first. */
  placesOn(agent: Agent): readonly Place[] {
    return this.#places.get(agent) ?? []
  }

  /**
   * The first stage of `When` at which these places are free, and the quotas allow tasks in all of
   * them. A place may be free now, while the role is at its limit until its own overtakers on other
   * agents have ended. The result is then `When.OVERTAKERS`.
   *
   * @param yielding nominations that give up what they keep
   */
  whenReady(places: readonly Place[], yielding: readonly Nomination[]): number {
    const { quotas, names, nominations } = this.#cluster
    const freeWhen = places.reduce((latest, { when }) => Math.max(latest, when), When.NOW as number)
    if (quotas.size === 0) return freeWhen
    const { client, need } = this.#demand
    const kept = yielding.flatMap(({ demand, rooms }) =>
      rooms.map((room) => ({
        when: When.TAKEOVER,
        client: demand.client,
        plain: quotaKeptBy(room),
      })),
    )
    const refunds = [...this.#refunds, ...kept]
    const totals = [...new Set(places.map(({ agent }) => agent))].map(({ total }) =>
      usableFor(this.#demand, total, names),
    )
    const earlier = nominations.byDemand.get(this.#demand)?.flatMap(({ rooms }) => rooms) ?? []
    const hasQuota = (when: number) =>
      need.amounts.every(({ number, millis }) => {
        // The quota has counted reservations already: 4 CPUs on an agent with 3 reserved need only
        // 1.
        let wanted = places.length * millis
        for (const total of totals)
          wanted -= (total.millis[number] ?? 0) - (total.plain[number] ?? 0)
        // The demand's earlier nominations get the freed quota first.
        for (const room of earlier)
          wanted += (room.tasks - room.places) * millis - (room.keptLimit?.millis[number] ?? 0)
        const freed = new Map<Quota | undefined, number>()
        for (const each of refunds) {
          const { quota } = each.client
          if (each.when <= when)
            freed.set(quota, (freed.get(quota) ?? 0) + (each.plain[number] ?? 0))
        }
        return wanted <= quotas.remainingAfter(client.quota, number, freed)
      })
    return Object.values(When).find((when) => when >= freeWhen && hasQuota(when)) ?? When.NEVER
  }

  /**
   * Finds the places on one agent, and notes the quota that its occupants will free. Starts with
   * the free resources, and adds those of the overtakers in the order in which they will probably
   * end.
   */
  #examine(agent: Agent, all: readonly Occupant[]): void {
    const { names, nominations } = this.#cluster
    const demand = this.#demand
    const occupants = all.filter(({ kind }) => kind !== 'lent offer')
    const present = occupants.filter((each) => !this.#isReturning(each))
    const held = sum(present.map(({ bundle }) => bundle.resources))
    let free = remainderOf(agent.total, held, names)
    const lack = lackOf(demand.need, this.tasks, usableFor(demand, free, names), names)
    const lacking = [...Object.keys(lack), ...this.#limited]
    // The demand lacks quota, and cannot use this agent. When a task ends here, this agent is
    // offered again, and the role's next task takes the quota. So a task of any size counts as
    // smaller.
    const freesOnlyQuota = this.#limited.length > 0 && !isEligible(demand, agent)
    const isPiece = (bundle: Bundle) => freesOnlyQuota || this.#isSmaller(bundle, lacking)
    const leaving = occupants
      .map((occupant) => ({ ...occupant, when: this.#whenFreed(occupant, isPiece) }))
      .filter(({ when }) => when !== When.NEVER)
    for (const { when, client, bundle } of leaving)
      this.#refunds.push({ when, client: client!, plain: bundle.plain })

    const places: Place[] = []
    const addPlaces = (bundle: Bundle, place: Omit<Place, 'agent'>) => {
      const count = placesIn(demand, bundle, this.tasks, names)
      while (places.length < count) places.push({ agent, ...place })
    }
    const kept = sum([
      ...(nominations.rooms.get(agent) ?? []).map((room) => room.kept.resources),
      ...all.filter((each) => this.#isKeptBySibling(each)).map(({ bundle }) => bundle.resources),
    ])
    const unkept = kept.length === 0 ? free : remainderOf(free, kept, names)
    addPlaces(unkept, { when: When.NOW, waitMs: 0, rivals: [] })
    if (unkept !== free) addPlaces(free, { when: When.TAKEOVER, waitMs: 0, rivals: [] })
    const inTheWay = leaving
      .filter(({ when }) => when !== When.NOW)
      .sort((a, b) => a.remainingMs - b.remainingMs)
    const rivals = new Set<Client>()
    for (const each of inTheWay) {
      if (places.length === this.tasks) break
      free = bundleOf(add(free.resources, each.bundle.resources), names)
      rivals.add(each.client!)
      addPlaces(free, { when: When.OVERTAKERS, waitMs: each.remainingMs, rivals: [...rivals] })
    }
    this.#places.set(agent, places)
  }

  /**
   * Whether the occupant is an exclusive offer that will soon be free. The framework's own offers
   * are rescinded for a nomination. Another framework's offer counts as returning for 750 ms, and
   * afterwards like a task.
   */
  #isReturning({ kind, client, startMs }: Occupant): boolean {
    if (kind !== 'offer' || client === undefined) return false
    return client.framework === this.#demand.client.framework || this.#nowMs - startMs < ANSWER_MS
  }

  /**
   * Whether the demand's framework has held this offer in another role for 750 ms or more. A
   * framework never sees the same resources twice, so the demand's role cannot get them until the
   * offer is rescinded.
   */
  #isKeptBySibling({ kind, client, startMs }: Occupant): boolean {
    const own = this.#demand.client
    const isSibling = client !== own && client?.framework === own.framework
    return (
      isSibling && (kind === 'offer' || kind === 'lent offer') && this.#nowMs - startMs >= ANSWER_MS
    )
  }

  /**
   * When the occupant's resources can be had. This applies the rules at the top of the file.
   *
   * @param isPiece whether the end of a task with these resources makes only a part of the room
   */
  #whenFreed(occupant: Occupant, isPiece: (bundle: Bundle) => boolean): number {
    if (this.#isReturning(occupant)) return When.NOW
    const { client, kind, startMs, bundle } = occupant
    const { tree } = this.#cluster
    const demand = this.#demand
    if (client === undefined || kind === 'service') return When.NEVER
    if (startMs < demand.sinceMs) return When.NEVER
    if (!this.isGuaranteed && tree.isAhead(client.leaf, demand.client.leaf)) {
      this.meetsSmallerShare ||= isPiece(bundle)
      return When.NEVER
    }
    const isOfOther = client.framework !== demand.client.framework
    // When its only task ends, a client ties with one that holds nothing. The client with fewer
    // offers so far wins a tie, and that may be the same one every time. A slow client is left to
    // lending, because its offer of kept room would block prompt clients for up to 30 s.
    const losesTies = tree.dominantShare(demand.client.leaf) === 0 && !isSlow(demand.client)
    const mayWinTie = isOfOther && kind === 'task' && losesTies
    if (!isPiece(bundle) && !mayWinTie) return When.NEVER
    this.meetsOthers ||= isOfOther
    return When.OVERTAKERS
  }

  /**
   * Whether the bundle has less than one nomination needs, of a resource that is lacking. When a
   * task of 4 CPUs ends, a waiting task of 4 CPUs fits at once, so nothing needs to be kept.
   *
   * @param lacking the names of which the agent or the quotas have too little
   */
  #isSmaller(bundle: Bundle, lacking: readonly string[]): boolean {
    const lack = lackOf(this.#demand.need, this.tasks, bundle, this.#cluster.names)
    return bundle !== EMPTY && lacking.some((name) => Object.hasOwn(lack, name))
  }
}

/** A gang gets all its room or none, so one nomination covers all its tasks. */
export function tasksPerNomination({ together, countAtPriority }: Demand): number {
  return together ? countAtPriority : 1
}

/**
 * Whether the demand's next task or its gang fits into the role's guarantee, in each requested
 * resource that has a guarantee. With 10 CPUs guaranteed and 7 consumed, a task of 3 CPUs fits,
 * whatever its memory. False if none of the task's resources has a guarantee.
 */
export function isWithinGuarantee(demand: Demand): boolean {
  const { quota } = demand.client
  const covered = demand.need.amounts.filter(({ number }) => (quota?.guarantees[number] ?? 0) > 0)
  const fits = ({ number, millis }: (typeof covered)[number]) =>
    quota!.consumed[number]! + tasksPerNomination(demand) * millis <= quota!.guarantees[number]!
  return covered.length > 0 && covered.every(fits)
}
