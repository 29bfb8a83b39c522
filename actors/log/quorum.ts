/**
 * The ensemble of replicas, and the counting of their answers.
 *
 * A round succeeds with ACCEPTs from a quorum, and fails as soon as a quorum has become impossible, so it never
 * waits in vain.
 *
 * A forgotten ACCEPT must not count: a replica may accept, lose its disk and return as a voter without the
 * entry while the round is still open. When it returns, it makes a quorum of voters record its new
 * *generation*. Every quorum that could still complete the round contains one of these voters. So an ACCEPT
 * counts only if no other answer of the round knows a later generation of its sender. These are the crash
 * vectors of Michael et al., "Recovering Shared Objects Without Stable Storage" (DISC 2017).
 */
import { MesetaError } from '../../protocol/errors.ts'
import type { Ensemble, Generations } from '../../protocol/log.ts'

export type { Ensemble }

/**
 * The ensemble of a new log. Without `quorum`, the smallest majority decides.
 * @throws MesetaError USAGE if the list or the quorum is wrong
 */
export function ensembleOf(replicas: readonly string[], quorum?: number): Ensemble {
  const size = replicas.length
  if (size === 0) throw wrong('replicas: name at least one node')
  if (new Set(replicas).size !== size) throw wrong('replicas: the list names a node twice')
  const needed = quorum ?? Math.floor(size / 2) + 1
  if (!Number.isInteger(needed) || needed * 2 <= size || needed > size) {
    throw wrong(
      `quorum: ${needed} of ${size} replicas is not a majority; two quorums must share a replica`,
    )
  }
  return { version: 0, replicas: [...replicas], quorum: needed }
}

function wrong(problem: string): MesetaError {
  return new MesetaError('USAGE', { problem: `log: ${problem}` })
}

/** The answer of a replica in a round, or that there was none. */
export type Vote<Accept extends { readonly generations: Generations }> =
  | (Accept & { readonly type: 'ACCEPT' })
  | { readonly type: 'REJECT'; readonly promised: number }
  /** It takes no part, or has leased itself to another node. */
  | { readonly type: 'IGNORED' | 'LEASED' | 'FAILED' }

export type Verdict = 'OPEN' | 'ACCEPTED' | 'REJECTED' | 'NO_QUORUM'

/** Answers to one request that was sent to all replicas. */
export class Tally<Accept extends { readonly generations: Generations }> {
  readonly #ensemble: Ensemble
  readonly #votes = new Map<string, Vote<Accept>>()

  constructor(ensemble: Ensemble) {
    this.#ensemble = ensemble
  }

  /** A later answer may replace one without a decision. Decisions are final. */
  add(node: string, vote: Vote<Accept>): void {
    const known = this.#votes.get(node)?.type
    if (known === 'ACCEPT' || known === 'REJECT' || !this.#ensemble.replicas.includes(node)) return
    this.#votes.set(node, vote)
  }

  /** Whether this replica has decided. */
  decided(node: string): boolean {
    const type = this.#votes.get(node)?.type
    return type === 'ACCEPT' || type === 'REJECT'
  }

  /** The valid ACCEPTs. */
  get accepts(): Accept[] {
    const given = [...this.#votes].filter(
      (entry): entry is [string, Accept & { type: 'ACCEPT' }] => entry[1].type === 'ACCEPT',
    )
    const latest = latestGenerations(given.map(([, { generations }]) => generations))
    return given
      .filter(([node, { generations }]) => (generations[node] ?? 0) === (latest[node] ?? 0))
      .map(([, accept]) => accept)
  }

  /** Highest promise among the REJECTs. */
  get promised(): number {
    let promised = 0
    for (const vote of this.#votes.values()) {
      if (vote.type === 'REJECT') promised = Math.max(promised, vote.promised)
    }
    return promised
  }

  get verdict(): Verdict {
    const accepts = this.accepts.length
    if (accepts >= this.#ensemble.quorum) return 'ACCEPTED'
    const outstanding = this.#ensemble.replicas.length - this.#votes.size
    if (accepts + outstanding >= this.#ensemble.quorum) return 'OPEN'
    return this.promised > 0 ? 'REJECTED' : 'NO_QUORUM'
  }
}

/** Merges several reports, with the latest value for each node. */
export function latestGenerations(all: readonly Generations[]): Generations {
  const latest: Generations = {}
  for (const generations of all) {
    for (const [node, generation] of Object.entries(generations)) {
      latest[node] = Math.max(latest[node] ?? 0, generation)
    }
  }
  return latest
}
