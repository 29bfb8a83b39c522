/** Checks the changes of a log's members (L15 to L18), which docs/internals/members.md describes. */
import { ensembleOf as firstEnsemble } from '../../actors/log/quorum.ts'
import { learnedTo, type Replica } from '../../actors/log/replica/replica.ts'
import { membersOf, type ReplicaState } from '../../actors/log/replica/state.ts'
import type { WriterState } from '../../actors/log/writer/writer-state.ts'
import type {
  Append,
  Ensemble,
  ProposeMembers,
  ProposeMembersReply,
} from '../../protocol/log/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import { parsePid } from '../../src/runtime/pid.ts'
import type { Cluster } from './cluster.ts'
import { Violation } from './history.ts'
import { readMetadata } from './log-disk.ts'
import { diskOf, type LogId, logPaths, logsOf } from './log-rules.ts'
import { logOf } from './log-watchers.ts'
import type { Watcher } from './message-log.ts'
import { firstMembersOf } from './plan.ts'
import { stateOf } from './views.ts'

/** What the log has acknowledged in the versions before an ensemble. */
interface Past {
  readonly end: number
  readonly epoch: number
}

export class MemberHistory {
  /** By version. */
  readonly #chosen: Ensemble[]
  readonly #pasts = new Map<number, Past>()
  /** Who has accepted which ensemble under which proposal. */
  readonly #acceptors = new Map<string, Set<string>>()
  /** Disks that were seen to be removed, and generations of nodes that have caught up. */
  readonly #removed = new Set<string>()
  readonly #caughtUp = new Set<string>()

  constructor(first: readonly string[]) {
    this.#chosen = [firstEnsemble(first)]
  }

  get first(): Ensemble {
    return this.#chosen[0] as Ensemble
  }

  get latest(): Ensemble {
    return this.#chosen.at(-1) as Ensemble
  }

  /**
   * A replica goes by this ensemble, or a quorum has accepted it.
   * @throws Violation L15
   */
  chosen(ensemble: Ensemble, past: Past): void {
    const { version, replicas, quorum } = ensemble
    const known = this.#chosen[version]
    if (version < 0 || String(known?.replicas) === String(replicas)) return
    const show = `version ${version} is ${replicas}`
    if (known !== undefined) throw new Violation('L15', `${show}, and was ${known.replicas}`)
    const before = this.latest.replicas
    const both = before.filter((node) => replicas.includes(node))
    const differences = before.length + replicas.length - 2 * both.length
    if (version !== this.#chosen.length || differences !== 1)
      throw new Violation('L15', `${show}, after ${before} in version ${this.latest.version}`)
    if (2 * quorum <= replicas.length) throw new Violation('L15', `${show}, and ${quorum} decide`)
    this.#chosen.push(ensemble)
    this.#pasts.set(version, past)
  }

  /** @throws Violation L15 */
  accepted(node: string, proposal: number, next: Ensemble, past: Past): void {
    const key = `${next.version} ${proposal} ${next.replicas}`
    const acceptors = (this.#acceptors.get(key) ?? new Set()).add(node)
    this.#acceptors.set(key, acceptors)
    if (acceptors.size === this.#chosen[next.version - 1]?.quorum) this.chosen(next, past)
  }

  /** A writer that goes by this version has acknowledged an entry, perhaps after later ones were chosen. */
  confirmed(version: number, { end, epoch }: Past): void {
    for (const [later, past] of this.#pasts)
      if (later > version)
        this.#pasts.set(later, { end: Math.max(end, past.end), epoch: Math.max(epoch, past.epoch) })
  }

  /**
   * The durable status of a replica.
   * @throws Violation L16
   */
  stored(disk: string, status: string): void {
    if (status === 'REMOVED') this.#removed.add(disk)
    // Damage erases everything, so that it is a new replica.
    else if (status === 'CORRUPT') this.#removed.delete(disk)
    else if (this.#removed.has(disk))
      throw new Violation('L16', `${disk} was removed, and is ${status}`)
  }

  /**
   * A replica that goes by `own` has voted in a round of this version.
   * @throws Violation L16
   */
  voted(node: string, own: Ensemble, version: number): void {
    if (own.version !== version || !own.replicas.includes(node))
      throw new Violation(
        'L16',
        `${node} votes in version ${version}, and knows ${own.replicas} of ${own.version}`,
      )
  }

  caughtUp(node: string, generation: number): void {
    this.#caughtUp.add(`${node} ${generation}`)
  }

  /**
   * An ensemble is proposed.
   * @throws Violation L17
   */
  proposed({ version, replicas, added }: Ensemble): void {
    const node = replicas.find(
      (each) => this.#chosen[version - 1]?.replicas.includes(each) === false,
    )
    if (node !== undefined && !this.#caughtUp.has(`${node} ${added?.[node]}`))
      throw new Violation(
        'L17',
        `${node} is proposed for version ${version} before it has caught up`,
      )
  }

  /**
   * A replica has voted on the successor of this version.
   * @throws Violation L18
   */
  settled(node: string, version: number, { end, epoch }: Past): void {
    const past = this.#pasts.get(version)
    if (past === undefined || (end >= past.end && epoch >= past.epoch)) return
    const show = ({ end, epoch }: Past) => `the entries to ${end} and the promise ${epoch}`
    throw new Violation(
      'L18',
      `${node} leaves version ${version} with ${show({ end, epoch })}, not ${show(past)}`,
    )
  }
}

const histories = new WeakMap<Cluster, Record<LogId, MemberHistory>>()

export function memberHistoryOf(cluster: Cluster, log: LogId): MemberHistory {
  const members = firstMembersOf(cluster.plan)
  const known = histories.get(cluster) ?? {
    log: new MemberHistory(members),
    'state-log': new MemberHistory(members),
  }
  histories.set(cluster, known)
  return known[log]
}

/** The latest ensemble that a replica goes by. */
export function ensembleOf(cluster: Cluster, log: LogId): Ensemble {
  const known = cluster.masters.flatMap((host) => [
    stateOf<ReplicaState>(host, log)?.replica.ensemble ?? [],
    readMetadata(host.storage.contents(logPaths[log]))?.ensemble ?? [],
  ])
  const [latest] = known.flat().sort((a, b) => b.version - a.version)
  return latest ?? memberHistoryOf(cluster, log).first
}

export function checkMembers(cluster: Cluster): void {
  if (cluster.plan.first === undefined) return
  for (const [id, path] of Object.entries(logPaths) as [LogId, string][]) {
    const history = memberHistoryOf(cluster, id)
    for (const host of cluster.masters) {
      const metadata = readMetadata(host.storage.contents(path))
      if (metadata === undefined) continue
      history.stored(`${diskOf(host)} ${metadata.generations[host.name] ?? 0}`, metadata.status)
      if (metadata.ensemble !== undefined) history.chosen(metadata.ensemble, pastOf(cluster, id))
    }
  }
}

function pastOf(cluster: Cluster, log: LogId): Past {
  const { end, epoch } = logsOf(cluster)[log]
  return { end, epoch }
}

export function memberWatchers(cluster: Cluster): Array<[string, Watcher]> {
  const vote: Watcher = (host, { to, body }) => {
    const log = parsePid(to).id as LogId
    const state = stateOf<ReplicaState>(host, log)
    if (state === undefined) return undefined
    const own = membersOf(state)
    const { version = 0 } = body as { version?: number }
    return (reply) => {
      if ((reply as { type: string }).type !== 'ACCEPT') return
      memberHistoryOf(cluster, log).voted(host.name, own, version)
    }
  }
  const propose: Watcher = (host, { to, body }) => {
    const log = parsePid(to).id as LogId
    const history = memberHistoryOf(cluster, log)
    const { version, proposal, next } = body as Payload<typeof ProposeMembers>
    const replica = stateOf<ReplicaState>(host, log)?.replica
    if (next !== undefined) history.proposed(next)
    if (replica === undefined) return undefined
    const had = heldBy(replica)
    return (reply) => {
      if ((reply as ProposeMembersReply).type !== 'ACCEPT') return
      history.settled(host.name, version, had)
      if (next !== undefined) history.accepted(host.name, proposal, next, pastOf(cluster, log))
    }
  }
  const invite: Watcher = (host, { to, body }) => {
    const log = parsePid(to).id as LogId
    const replica = stateOf<ReplicaState>(host, log)?.replica
    return () => {
      const hasAll = replica !== undefined && learnedTo(replica) >= (body as { to: number }).to
      const generation = replica?.generations[host.name] ?? 0
      if (hasAll && generation > 0) memberHistoryOf(cluster, log).caughtUp(host.name, generation)
    }
  }
  const append: Watcher = (host, { to, body }) => {
    const { id } = parsePid(to)
    const { epoch } = body as Payload<typeof Append>
    return (reply) => {
      const version = stateOf<WriterState>(host, id)?.coordinator.ensemble.version
      const past = { end: (reply as Reply<typeof Append>).position, epoch }
      if (version !== undefined) memberHistoryOf(cluster, logOf(to)).confirmed(version, past)
    }
  }
  if (cluster.plan.first === undefined) return []
  return [
    ...['PROMISE', 'WRITE', 'GRANT'].map((type): [string, Watcher] => [type, vote]),
    ['PROPOSE_MEMBERS', propose],
    ['INVITE', invite],
    ['APPEND', append],
  ]
}

function heldBy(replica: Replica): Past {
  return { end: learnedTo(replica), epoch: replica.promised }
}
