/**
 * The ensemble of replicas, and the counting of their answers. `Tally` is the only way to count them.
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
import type {
  Ensemble,
  Generations,
  PromiseReply,
  Status,
  WriteReply,
} from '../../protocol/log/index.ts'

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

/** What a replica says, with the generations that it knows. */
export interface Answer {
  /** Without them, the answer counts unchecked, as for a replica that is about to be added. */
  readonly generations?: Generations
}

/** The answer of a replica in a round, or that there was none. */
export type Vote<Accept extends Answer> =
  | (Accept & { readonly type: 'ACCEPT' })
  | { readonly type: 'REJECT'; readonly promised: number }
  /** It takes no part, or has leased itself to another node. */
  | { readonly type: 'IGNORED' | 'LEASED' | 'FAILED' }

export type Promised = Extract<PromiseReply, { type: 'ACCEPT' }>
export type Written = Extract<WriteReply, { type: 'ACCEPT' }>

export type Verdict = 'OPEN' | 'ACCEPTED' | 'REJECTED' | 'NO_QUORUM'

/** Answers to one request that was sent to all replicas. */
export class Tally<Accept extends Answer = Answer> {
  readonly #ensemble: Ensemble
  readonly #votes = new Map<string, Vote<Accept>>()
  /** The latest generations that any ACCEPT has reported. */
  readonly #latest: Generations = {}

  constructor(ensemble: Ensemble) {
    this.#ensemble = ensemble
  }

  /** A later answer replaces an earlier one, unless that was a decision that still holds. */
  add(node: string, vote: Vote<Accept>): void {
    if (!this.#ensemble.replicas.includes(node)) return
    if (vote.type === 'ACCEPT') raise(this.#latest, vote.generations ?? {})
    if (!this.decided(node)) this.#votes.set(node, vote)
  }

  /** For a question that is not a proposal: an answer that `agrees` counts as an ACCEPT. */
  count(node: string, answer: Accept | undefined, agrees: (answer: Accept) => boolean): void {
    if (answer === undefined) this.add(node, { type: 'FAILED' })
    else this.add(node, agrees(answer) ? { ...answer, type: 'ACCEPT' } : { type: 'IGNORED' })
  }

  /** Whether this replica has decided, and has not forgotten it since. */
  decided(node: string): boolean {
    const vote = this.#votes.get(node)
    return vote?.type === 'REJECT' || this.#isValid(node, vote)
  }

  get quorum(): number {
    return this.#ensemble.quorum
  }

  /** The valid ACCEPTs. */
  get accepts(): Accept[] {
    const accepts: Accept[] = []
    for (const [node, vote] of this.#votes) if (this.#isValid(node, vote)) accepts.push(vote)
    return accepts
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

  #isValid(node: string, vote: Vote<Accept> | undefined): vote is Accept & { type: 'ACCEPT' } {
    if (vote?.type !== 'ACCEPT') return false
    const { generations } = vote
    return generations === undefined || (generations[node] ?? 0) === (this.#latest[node] ?? 0)
  }
}

/** The tally of answers that are all at hand, by node. */
export function tallyOf<Accept extends Answer>(
  ensemble: Ensemble,
  answers: ReadonlyMap<string, Accept>,
  agrees: (answer: Accept) => boolean,
): Tally<Accept> {
  const tally = new Tally<Accept>(ensemble)
  for (const node of ensemble.replicas) tally.count(node, answers.get(node), agrees)
  return tally
}

export function isVoter({ status }: { readonly status: Status }): boolean {
  return status === 'VOTING'
}

/** Merges several reports, with the latest value for each node. */
export function latestGenerations(all: readonly Generations[]): Generations {
  const latest: Generations = {}
  for (const generations of all) raise(latest, generations)
  return latest
}

function raise(latest: Generations, reported: Generations): void {
  for (const node in reported) latest[node] = Math.max(latest[node] ?? 0, reported[node]!)
}
