/**
 * Reads the record of each entity of this node, also of the entities that nobody asks. The host
 * requests such a sweep whenever the records may come from other code: after its share has changed,
 * and after a restore from a backup.
 *
 * So an entity that is unreadable or failing shows in `meseta status`. The sweep also does for idle
 * entities what their next turn would do:
 * - It ends the pauses of failed promises after a restart (`#pausesToEnd`).
 * - It checks that the scheduler still has the runs of their jobs.
 * - It applies a changed index of states, and a changed `keysMs`, the time for which an entity
 *   remembers the key of a request.
 * - It *retimes* a record: it applies a new or shorter `after` of the machine (retiming.ts).
 * - It removes expired *old answers*: stored answers that contain a copy of an earlier state. Data
 *   that an entity has deleted must leave the disks within the option `purgeMs`.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { FetchVariables } from '../../../protocol/state/index.ts'
import type { AskError } from '../../../src/runtime/index.ts'
import type { Hosted } from '../define/turn.ts'
import { hasOldAnswers, withoutExpired } from '../store/old-answers.ts'
import {
  addressOf,
  ENTITY_PREFIX,
  type EntityRecord,
  type FailingRun,
  nameOf,
} from '../store/record.ts'
import { isIndexOutdated } from '../store/state-index.ts'
import { type Loaded, loadedOf, stateOptions } from '../store/storage.ts'
import { amendment } from './commits/writing.ts'
import type { IndexCheck } from './inspection/index-check.ts'
import { troublesOf } from './inspection/inspection.ts'
import { keepFailing } from './invocations/attempts.ts'
import { BACKLOG_MAX, Sweep, type SweepHost } from './sweeps.ts'
import { HORIZON_MS } from './turns/alarm.ts'
import { openEntity } from './turns/opening.ts'
import { retimed, Upgrade } from './updates/retiming.ts'
import type { Rollout } from './updates/rollout.ts'

/** The most records that one request reads. */
const BATCH_LENGTH = 100
/**
 * A batch ends after this time, so that slow migrations do not block the node. If each migration
 * takes 20 ms, a batch checks 3 records, and the next batch begins with the fourth.
 */
const BATCH_MS = 50
/**
 * After a batch, the sweep rests for this multiple of the batch's time, so that requests hardly
 * notice the sweep. A batch of 30 ms, with its read, is followed by a rest of 270 ms. See also
 * `#hurries`.
 */
const REST_FACTOR = 9
/** The longest rest, and the rest after a failed read. */
const REST_MS_MAX = 2_000
/** The time until the next sweep after a write has failed. */
const RETRY_MS = 10_000
/** The same after a write has found the replicated state full, which rarely ends soon. */
const FULL_RETRY_MS = 600_000
/**
 * Shares of `purgeMs`. The replicated state needs half of `purgeMs` to clear its own files, so the
 * two shares together must stay below the other half. With a `purgeMs` of 24 hours, an entity
 * counts as idle 6 hours after its last write (`IDLE_SHARE`), and a sweep comes every 4 hours
 * (`AGAIN_SHARE`). So an answer that has expired by then leaves the record within about 10 hours of
 * that write.
 */
const IDLE_SHARE = 1 / 4
const AGAIN_SHARE = 1 / 6
/** 20 days, which is below the longest delay of a Node.js timer, about 24.8 days. */
const AGAIN_MS_MAX = 20 * 86_400_000
/**
 * A restart may bring the fix for a failing promise, so the sweep ends the pauses of this many
 * entities after a restart. If 50,000 entities fail because a service is down, only 100 try again
 * at once, and the others keep their pauses.
 */
const RESUMED_MAX = 100

type RecordSweepHost = SweepHost & {
  readonly startedMs: number
  readonly rollout: Rollout
  readonly index: IndexCheck
  readonly args: { readonly purgeMs: number }
}
type Found = readonly [EntityAddress, Loaded]

export class RecordSweep {
  readonly #host: RecordSweepHost
  readonly #sweep: Sweep
  readonly #upgrade: Upgrade
  /** The number of entities whose pauses were ended since this node started. */
  #resumedCount = 0
  #isRechecking = false
  /** Whether `#retryLater` has set its timer. */
  #willRetry = false
  /** Whether `planForOldAnswers` has set its timer. */
  #isPlanned = false

  constructor(host: RecordSweepHost) {
    this.#host = host
    this.#upgrade = new Upgrade(host)
    this.#sweep = new Sweep(host, {
      range: () => ({ prefix: ENTITY_PREFIX }),
      visit: (variables, then) => {
        const names = variables.map((variable) => variable.slice(ENTITY_PREFIX.length))
        const own = names.filter((name) => host.owns(addressOf(name)))
        this.#read(own, () => then(variables.at(-1)!))
      },
    })
  }

  get isRunning(): boolean {
    return this.#sweep.isRunning
  }

  /** Starts a sweep, or another one after the sweep that is running. */
  request(): void {
    this.#sweep.request()
  }

  /** Plans a sweep after a sixth of `purgeMs`, to remove the answers that expire until then. */
  planForOldAnswers(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    const { cx, args } = this.#host
    cx.after('old answers', Math.min(AGAIN_SHARE * args.purgeMs, AGAIN_MS_MAX), () => {
      this.#isPlanned = false
      this.request()
    })
  }

  /**
   * Reads only the entities with known troubles again, since a restore or another node may have
   * repaired them. Does nothing during a whole sweep, which reads them anyway.
   */
  recheck(): void {
    if (this.#isRechecking || this.isRunning) return
    this.#isRechecking = true
    this.#read(this.#host.troubles.names, () => (this.#isRechecking = false))
  }

  /** Lists wait for an incomplete index, so the sweep then rests only if the node has a backlog. */
  get #hurries(): boolean {
    const { index, turns, storage } = this.#host
    const backlog = storage.backlog + turns.lengthOf('timers')
    return index.isWaiting && !turns.isBehind && backlog <= BACKLOG_MAX
  }

  /** Checks the entities with these names, batch by batch. A failed read is repeated after 2 s. */
  #read(unread: readonly string[], then: () => void): void {
    if (unread.length === 0) return void then()
    const { cx, state } = this.#host
    const names = unread.slice(0, BATCH_LENGTH).map((name) => ENTITY_PREFIX + name)
    const startMs = cx.monotonic()
    const rest = (done: number) => {
      const factor = this.#hurries ? 0 : REST_FACTOR
      const restMs = done > 0 ? factor * (cx.monotonic() - startMs) : REST_MS_MAX
      cx.after(`rest ${cx.newId()}`, Math.min(restMs, REST_MS_MAX), () =>
        this.#read(unread.slice(done), then),
      )
    }
    cx.ask(state, FetchVariables, { names, allows_unreadable: true }, stateOptions, (outcome) => {
      if (!outcome.ok) return rest(0)
      const found = outcome.value.variables.map(
        (variable, index): Found => [addressOf(unread[index]!), loadedOf(variable)],
      )
      this.#findUpdated(found, (updated) => {
        if (updated === undefined) return rest(0)
        const untilMs = cx.monotonic() + BATCH_MS
        let done = 0
        do this.#check(...found[done++]!, updated)
        while (done < found.length && cx.monotonic() < untilMs)
        rest(done)
      })
    })
  }

  /**
   * Gives `then` the machine types whose records may be retimed although they are of format 7 or
   * lower. Such records have no `format`, and are retimed only if the type's code has changed since
   * (retiming.ts). `then` gets undefined if the replicated state does not answer.
   */
  #findUpdated(found: readonly Found[], then: (updated?: ReadonlySet<Hosted>) => void): void {
    const { cx, types } = this.#host
    const older = found.filter(([, { record }]) => record.snapshot && record.format === undefined)
    const machines = new Set(
      older.flatMap(([{ entity }]) => (types.get(entity)?.machine ? types.get(entity)! : [])),
    )
    if (machines.size === 0) return void then(machines)
    const ask = async () => {
      for (const type of machines)
        if (!(await this.#upgrade.isUpdatedSince(type))) machines.delete(type)
    }
    cx.job(ask, ({ ok }) => then(ok ? machines : undefined))
  }

  /**
   * Opens a throwaway copy of one entity, starts the first repair that the entity needs, and notes
   * its troubles and waiting messages. Ending pauses, rewriting the index and expiring keys need
   * the live entity, which is activated. New timers and the removal of answers only amend the
   * record.
   */
  #check(address: EntityAddress, loaded: Loaded, updated: ReadonlySet<Hosted>): void {
    const host = this.#host
    if (!host.owns(address)) return
    const active = host.find(address)
    // Opening migrates `loaded.record` in place, so `stored` keeps what the replicated state has.
    const stored = { ...loaded.record }
    const { instance, deliveries } = openEntity(address, loaded, host)
    const { type, record, problem, receipts } = instance
    const isBusy = active?.isBusy
    host.index.note(instance)
    if (!problem) for (const job of record.jobs ?? []) host.jobs.verify(address, job)
    const pausing = problem ? [] : this.#pausesToEnd(stored)
    if (pausing.length > 0) {
      this.#resumedCount++
      host.activate(address).resume(pausing)
    } else if (isIndexOutdated(instance)) host.activate(address).rewrite()
    else if (receipts.isDueTooLate && !problem) host.activate(address).wake()
    else {
      const mayRetime = !problem && (stored.format !== undefined || updated.has(type))
      const timed = mayRetime ? retimed(stored, record) : undefined
      // New timers are stored only once the update has reached all nodes for good (rollout.ts).
      const next = timed && host.rollout.demand(type) ? timed : stored
      const amended = this.#withoutOldAnswers(address, next, type)
      if (amended !== stored) this.#amend(address, loaded.version, stored, amended)
    }
    // A live entity that is busy reports its own troubles after its commit, and those are newer.
    if (isBusy) return
    // Opening has dropped the failures of a record with a lower version. But the promises start
    // again only when the entity is used, so until then the stored failures are still reported.
    if (stored.failing) keepFailing(Object.assign(record, { failing: stored.failing }))
    host.metrics.note(instance.name, record)
    host.troubles.note(instance.name, troublesOf(instance, deliveries, host.jobs))
    // The live entity has another version of the record than the one just read, and may be behind.
    if (active?.version !== loaded.version) active?.wake()
  }

  /**
   * Returns the failed invocations that are to be tried again now: each failed before this node
   * started, and its next attempt is more than 5 s (`HORIZON_MS`) away. If the node started at
   * 12:00, a failure of 11:59 with a pause of 4 minutes qualifies, and one of 12:01 does not.
   */
  #pausesToEnd({ failing = [] }: EntityRecord): FailingRun[] {
    if (this.#resumedCount >= RESUMED_MAX) return []
    const { cx, startedMs } = this.#host
    const soonMs = cx.now() + HORIZON_MS
    return failing.filter(
      ({ failed_ms, again_ms = 0 }) => failed_ms <= startedMs && again_ms > soonMs,
    )
  }

  /**
   * Returns the record without its expired answers if the entity is idle, and otherwise the same
   * record. Plans another sweep if old answers remain. The record's `stamp` is in microseconds.
   */
  #withoutOldAnswers(address: EntityAddress, record: EntityRecord, type: Hosted): EntityRecord {
    if (!hasOldAnswers(record)) return record
    const { cx, args } = this.#host
    const isIdle = record.stamp / 1000 <= cx.now() - IDLE_SHARE * args.purgeMs
    const rest = (isIdle && withoutExpired(address, record, type, cx.now())) || record
    if (hasOldAnswers(rest)) this.planForOldAnswers()
    return rest
  }

  /**
   * Stores the amended record without a turn, so the entity keeps its stored version and state. The
   * commit expects the variable's `version`, and so fails if the entity has changed meanwhile.
   */
  #amend(
    address: EntityAddress,
    version: string,
    stored: EntityRecord,
    amended: EntityRecord,
  ): void {
    const host = this.#host
    const active = host.find(address)
    // The live entity has work under way, and an amendment would make its next commit conflict. So
    // the live entity writes the record itself.
    if (active?.isIdle === false) return void active.rewrite()
    active?.drop('its record was amended')
    const change = amendment(nameOf(address), version, stored, amended, host.cx.now())
    host.storage.commit(() => ({
      change,
      // One of the stored variables is the record, which exists already.
      mayGrow: change.stored.size > change.expunged.size + 1,
      done: () => {},
      failed: (why) => this.#retryLater(why),
    }))
  }

  /** Plans one new sweep for all failed amendments: in 10 s, or in 10 minutes if room is short. */
  #retryLater(why: string | AskError): void {
    if (this.#willRetry) return
    this.#willRetry = true
    const { cx } = this.#host
    const isFull = typeof why !== 'string' && why.code === 'STATE_FULL'
    if (isFull)
      cx.log(
        'warn',
        'the state has no room for the new timers of idle entities: raise variablesMax',
      )
    cx.after('records', isFull ? FULL_RETRY_MS : RETRY_MS, () => {
      this.#willRetry = false
      this.request()
    })
  }
}
