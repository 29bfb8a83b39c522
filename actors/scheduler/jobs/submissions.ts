/**
 * Finds runs by their keys, and tells owners of theirs (protocol/work/submissions.ts).
 *
 * A key is always in some record: first in its run, and then among the former keys (keys.ts), where it
 * is written before the run is forgotten. Everything else here follows from those records.
 */
import {
  OWNER_LEASE_DEFAULT,
  type RunOwner,
  SUBMISSIONS_MAX,
} from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { runIdOf } from '../../../protocol/work/run-ids.ts'
import { defined } from '../../../src/base/defined.ts'
import { type Core, saveWorkload, scheduleEvaluation } from '../core/state.ts'
import type { StoredRecord } from '../core/store.ts'
import { markDirty } from '../core/tables.ts'
import { jobPrefix, servicePrefix, type Workload } from '../core/workload.ts'
import { HeldCalls } from './held-calls.ts'
import { isOver, type Job, type Keyed, type Run } from './job.ts'
import { type FormerKey, FormerKeys, hashOfKey } from './keys.ts'
import { endRun } from './runs.ts'

const DAY_MS = 86_400_000
/** A former key lasts this much beyond its day, so that it is written only once while its run waits to go. */
const SLACK_MS = 60_000
/** How long an entity can still learn that its run was removed. */
const UNTAKEN_MS = 30 * DAY_MS
/** Only a longer silence of an owner is stored, so that the next leader goes on counting. */
const SILENCE_MS = 300_000
const REASON_LENGTH_MAX = 200
/** The leader keeps them in memory. */
export const KEYS_MAX = 500_000
/** The job of a run with an owner has a name like `fit-3f9a0c1b22de`. */
export const SUFFIX_LENGTH = 13

export interface ListedRun {
  readonly workload: Workload
  readonly run: Run & { readonly keyed: Keyed }
}

/** The runs that one owner has not released. */
interface OwnedRuns {
  /** By the hash of each key: the serial of its last news. The oldest is first. */
  readonly serials: Map<string, number>
  /** Monotonic. Absent: this leader has not heard of the owner. */
  heardMs?: number
}

export interface News {
  readonly hashes: readonly string[]
  readonly cursor: string
  readonly more: boolean
}

/** The role of a full name, as keys and owners have it. */
export function scopeOf(name: string): string {
  return roleOfName(name) ?? ''
}

export function topicOf(role: string, { kind, name }: Pick<RunOwner, 'kind' | 'name'>): string {
  return JSON.stringify([role, kind, name])
}

export class Submissions {
  readonly former: FormerKeys
  /** Their topics are the records of jobs, and `topicOf` for owners. */
  readonly held: HeldCalls
  readonly #core: Core
  readonly #beginMs: number
  readonly #listed = new Map<string, ListedRun>()
  readonly #owners = new Map<string, OwnedRuns>()
  /** The runs whose end is among the news. */
  readonly #announced = new WeakSet<Run>()
  /** The runs that had tasks when `announceWaiting` last looked at them. */
  readonly #started = new WeakSet<Run>()
  readonly #written = new WeakSet<FormerKey>()
  #leader: string | undefined
  #serial = 0

  constructor(core: Core, loaded: readonly StoredRecord[]) {
    this.#core = core
    this.#beginMs = core.cx.monotonic()
    this.former = new FormerKeys(core, loaded)
    this.held = new HeldCalls(core.cx)
    for (const { hash, role, untaken } of this.former.values())
      if (untaken) this.#announce(topicOf(role, untaken.owner), hash)
  }

  get size(): number {
    return this.#listed.size + this.former.size
  }

  listed(hash: string): ListedRun | undefined {
    return this.#listed.get(hash)
  }

  knows(hash: string): boolean {
    return this.#listed.has(hash) || this.former.get(hash) !== undefined
  }

  /** An answer about a key must wait until this record is written. */
  recordOf(hash: string): string | undefined {
    return this.#listed.get(hash)?.workload.record ?? this.former.recordOf(hash)
  }

  /** For each run that is loaded or submitted. */
  add(workload: Workload, run: Run): void {
    if (!hasKey(run)) return
    const { key, owner, released_ms } = run.keyed
    const role = scopeOf(workload.document.name)
    const hash = hashOfKey(role, key)
    this.#listed.set(hash, { workload, run })
    if (isOver(run)) this.#announced.add(run)
    if (owner && released_ms === undefined) this.#announce(topicOf(role, owner), hash)
  }

  /** Tells those who wait what has become of a job's runs. */
  review({ record, document }: Workload): void {
    this.held.wake(record)
    const run = ownedRunOf(document as Job)
    const { key = '', owner, released_ms } = run?.keyed ?? {}
    if (run === undefined || owner === undefined || released_ms !== undefined) return
    if (!isOver(run)) this.#announced.delete(run)
    else if (!this.#announced.has(run)) {
      this.#announced.add(run)
      const role = scopeOf(document.name)
      this.#announce(topicOf(role, owner), hashOfKey(role, key))
    }
  }

  /**
   * Tells entities again of their runs that have no task, and once more when those have one. So they
   * learn why a run cannot start. Each call adds one page for an owner, with the oldest news first.
   */
  announceWaiting(): void {
    for (const [topic, { serials }] of this.#owners) {
      const due = serials.keys().flatMap((hash) => {
        const { run } = this.#listed.get(hash) ?? {}
        if (run?.keyed.owner?.kind !== 'entity' || run.ended_ms !== undefined) return []
        return run.members.length > 0 && this.#started.has(run) ? [] : [{ hash, run }]
      })
      for (const { hash, run } of due.take(SUBMISSIONS_MAX).toArray()) {
        if (run.members.length > 0) this.#started.add(run)
        else this.#started.delete(run)
        this.#announce(topic, hash)
      }
    }
  }

  /** Renews an owner's lease. */
  heard(topic: string): void {
    const owned = this.#owners.get(topic)
    if (owned !== undefined) owned.heardMs = this.#core.cx.monotonic()
  }

  newsSince(topic: string, cursor: string | undefined, limit: number): News {
    this.#leader ??= this.#core.cx.newId()
    const [leader, given] = cursor?.split(' ') ?? []
    const since = leader === this.#leader ? Number(given) : 0
    const all = [...(this.#owners.get(topic)?.serials ?? [])].filter(([, each]) => each > since)
    const last = all.length > limit ? all[limit - 1]?.[1] : this.#serial
    const hashes = all.slice(0, limit).map(([hash]) => hash)
    return { hashes, cursor: `${this.#leader} ${last}`, more: all.length > limit }
  }

  /** Stops the run with this key, now or when it comes. */
  release(role: string, key: string): void {
    const hash = hashOfKey(role, key)
    const nowMs = this.#core.cx.now()
    const listed = this.#listed.get(hash)
    const former = this.former.get(hash)
    const owner = listed?.run.keyed.owner ?? former?.untaken?.owner
    if (owner !== undefined) this.#withdraw(topicOf(role, owner), hash)
    if (former?.untaken !== undefined) {
      const { untaken: _, ...taken } = former
      this.former.put({ ...taken, until_ms: nowMs + DAY_MS })
    }
    if (listed !== undefined) {
      const { workload, run } = listed
      const reason = owner ? `its ${owner.kind} no longer needs it` : 'stopped by its key'
      if (run.ended_ms === undefined) endRun(run, 'stopped', reason, nowMs)
      if (owner !== undefined) run.keyed.released_ms ??= nowMs
      saveWorkload(this.#core, workload)
    } else if (former === undefined) this.refuse(role, key, 'stopped before it was submitted')
  }

  /** Records that nothing may run with an unknown key. */
  refuse(role: string, key: string, reason: string): void {
    const until_ms = this.#core.cx.now() + DAY_MS
    this.former.put({ hash: hashOfKey(role, key), role, state: 'stopped', reason, until_ms })
  }

  /** Returns false, and has the job evaluated again, until the run's key is stored without it. */
  tryToForget(workload: Workload, run: Run): boolean {
    if (!hasKey(run)) return true
    const hash = hashOfKey(scopeOf(workload.document.name), run.keyed.key)
    const former = this.former.get(hash)
    if (former?.state !== run.state || former.until_ms < this.#core.cx.now() + DAY_MS) {
      this.former.put(this.#formerKeyOf({ workload, run }, ''))
    } else if (this.#written.has(former)) {
      this.#listed.delete(hash)
      return true
    }
    const current = this.former.get(hash) as FormerKey
    this.#core.records.whenWritten(this.former.recordOf(hash) as string, () => {
      this.#written.add(current)
      this.#core.cx.after(`forget ${workload.record}`, 0, () => {
        markDirty(this.#core, workload.record)
        scheduleEvaluation(this.#core)
      })
    })
    return false
  }

  /** Takes over the keys of a job that is being removed. It must stay stored until the returned records are written. */
  remove(workload: Workload, reason: string): string[] {
    const records = (workload.document as Job).runs.filter(hasKey).map((run) => {
      const key = this.#formerKeyOf({ workload, run }, reason)
      this.#listed.delete(key.hash)
      this.former.put(key)
      if (key.untaken) this.#announce(topicOf(key.role, key.untaken.owner), key.hash)
      return this.former.recordOf(key.hash) as string
    })
    this.held.wake(workload.record)
    return [...new Set(records)]
  }

  expireKeys(): void {
    for (const { hash, role, untaken } of this.former.expire(this.#core.cx.now()))
      if (untaken && !this.#listed.has(hash)) this.#withdraw(topicOf(role, untaken.owner), hash)
  }

  /** The jobs whose owners have released their runs, or are gone. */
  unneeded(): Workload[] {
    const owned = [...this.#listed.values()].filter(({ run }) => run.keyed.owner)
    const released = owned.filter(({ run }) => run.keyed.released_ms !== undefined)
    const abandoned = owned.filter(
      (each) => each.run.keyed.released_ms === undefined && this.#hasLostOwner(each),
    )
    return [...beyondKeep(released, this.#core.cx.now()), ...abandoned].map((each) => each.workload)
  }

  #hasLostOwner({ workload, run: { keyed } }: ListedRun): boolean {
    const { cx, workloads } = this.#core
    const owner = keyed.owner as RunOwner
    const { name } = workload.document
    if (keyed.of_service && !workloads.has(serviceRecordOf(name, owner))) return true
    const topic = topicOf(scopeOf(name), owner)
    if (this.held.has(topic)) this.heard(topic)
    const { heardMs } = this.#owners.get(topic) ?? {}
    const silentMs = cx.monotonic() - (heardMs ?? this.#beginMs)
    const leaseMs = (owner.lease ?? OWNER_LEASE_DEFAULT) * 1000
    const isSilent = silentMs >= Math.min(leaseMs, SILENCE_MS)
    const before = keyed.unheard_ms
    if (isSilent && (before === undefined || heardMs !== undefined)) {
      // An earlier silence has ended if the owner was heard since.
      const sinceMs = cx.now() - silentMs
      if (before === undefined || sinceMs > before + SLACK_MS) keyed.unheard_ms = sinceMs
    } else if (!isSilent && heardMs !== undefined) delete keyed.unheard_ms
    if (keyed.unheard_ms !== before) saveWorkload(this.#core, workload)
    return isSilent && cx.now() - (keyed.unheard_ms ?? cx.now()) >= leaseMs
  }

  /** @param reason why it is stopped, if it has not ended */
  #formerKeyOf({ workload, run }: ListedRun, reason: string): FormerKey {
    const { name, created_ms } = workload.document
    const { key, digest, owner, released_ms } = run.keyed
    const role = scopeOf(name)
    const isUntaken = owner !== undefined && released_ms === undefined
    const keptMs = isUntaken && owner.kind === 'entity' ? UNTAKEN_MS : DAY_MS + SLACK_MS
    const hasEnded = run.ended_ms !== undefined
    const stored = run.state === 'finished' ? undefined : run.reason?.slice(0, REASON_LENGTH_MAX)
    return {
      hash: hashOfKey(role, key),
      role,
      digest,
      id: runIdOf(name, created_ms, run.number),
      state: hasEnded ? run.state : 'stopped',
      ...defined({ reason: hasEnded ? stored : reason }),
      until_ms: this.#core.cx.now() + keptMs,
      ...(isUntaken && { untaken: { key, owner } }),
    }
  }

  #announce(topic: string, hash: string): void {
    const owned = this.#owners.getOrInsertComputed(topic, () => ({ serials: new Map() }))
    owned.serials.delete(hash)
    owned.serials.set(hash, ++this.#serial)
    // The news of one turn share an answer.
    if (this.held.has(topic)) this.#core.cx.after(`news ${topic}`, 0, () => this.held.wake(topic))
  }

  #withdraw(topic: string, hash: string): void {
    const owned = this.#owners.get(topic)
    owned?.serials.delete(hash)
    if (owned?.serials.size === 0) this.#owners.delete(topic)
  }
}

function hasKey(run: Run): run is ListedRun['run'] {
  return run.keyed !== undefined
}

/** Such a run is the first and only one of its job. */
export function ownedRunOf({ runs: [run] }: Job): Run | undefined {
  return run?.keyed?.owner && run
}

/** Why a job takes no other document and no other run; undefined if it does. */
export function problemOfOwned({ workloads }: Core, name: string): string | undefined {
  const job = workloads.get(jobPrefix + name)?.document as Job | undefined
  const owner = job && ownedRunOf(job)?.keyed?.owner
  if (owner === undefined) return undefined
  const whose = owner.kind === 'pool' ? 'the pool' : 'an entity of'
  return `belongs to ${whose} ${owner.name}, and has only that run. Choose another name`
}

export function serviceRecordOf(job: string, owner: RunOwner): string {
  return servicePrefix + qualifyName(owner.name, roleOfName(job))
}

/**
 * The history of an entity links to its runs, so the last `keep` of each name stay for a day. Failed
 * ones count by themselves, or successes would push them out before anybody has read their output.
 */
function beyondKeep(released: readonly ListedRun[], nowMs: number): ListedRun[] {
  const releasedMs = ({ run }: ListedRun) => run.keyed.released_ms ?? 0
  const groups = Map.groupBy(
    released.toSorted((a, b) => releasedMs(b) - releasedMs(a)),
    ({ workload, run }) =>
      `${run.state === 'failed'} ${workload.document.name.slice(0, -SUFFIX_LENGTH)}`,
  )
  const isBeyond = (each: ListedRun, at: number) =>
    each.run.keyed.owner?.kind === 'pool' ||
    (isOver(each.run) && (at >= each.run.document.keep || nowMs - releasedMs(each) >= DAY_MS))
  return [...groups.values()].flatMap((group) => group.filter(isBeyond))
}
