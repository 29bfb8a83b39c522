/**
 * Stands for the entities of one node before the scheduler of jobs, which knows all entities of a
 * service as one *owner* of runs. It submits their jobs, learns which runs have ended, and releases
 * the runs that they no longer need. ../store/jobs.ts lists those steps.
 *
 * An entity that waits for a run is not in memory, and has no deadline. The scheduler keeps the end
 * of a run until it is released, and the node has one long poll for the ends of all its runs. For
 * each end it loads the entity, and marks the job in the record.
 *
 * Nothing here is stored. A node that gains entities lists all runs of the owner again, and checks
 * the jobs that it finds in their records. Entities store what they still have to submit and release.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import {
  GetOwnedRuns,
  GetSubmission,
  type ReasonCode,
  ReleaseRuns,
  SUBMISSIONS_MAX,
  type Submission,
  SubmitRun,
} from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../protocol/work/names.ts'
import { sleep } from '../../../src/base/time.ts'
import { CallError, type Context, type TraceContext } from '../../../src/runtime/index.ts'
import type { JobInput } from '../../../src/workloads/job-input.ts'
import { hasEnded } from '../../../src/workloads/run-result.ts'
import type { Hosted, TurnEnvironment } from '../define/turn.ts'
import { isAtScheduler, type JobChange } from '../store/jobs.ts'
import { nameOf, type StoredJob } from '../store/record.ts'
import type { Ending } from '../xstate/exchange.ts'
import { defaultName, prepare, sendFiles } from './document.ts'
import { endingOf } from './ending.ts'
import { Permits } from './permits.ts'
import { ANSWER_MS, Obstacle, Scheduler } from './scheduler.ts'

/** How long the scheduler holds a poll. A failover loses the poll, and so delays ends by about this. */
const POLL_MS = 5_000
/** The pause between two polls while a test skips time. */
const SKIPPED_MS = 1_000
/** The most submissions, and the most questions, that one node has under way. */
const CALLS_MAX = 16
/** An obstacle that may pass is reported after this time. A failover of the scheduler is shorter. */
const PATIENCE_MS = 15_000
/** A run that waits for one of these reasons does not start until somebody acts. */
const LASTING_REASONS: ReadonlySet<ReasonCode> = new Set([
  'FITS_NOWHERE',
  'ROLE_REFUSED',
  'SECRET_MISSING',
  'AWAITS_SECRET_KEY',
  'STORAGE_MISSING',
  'DATA_LOST',
  'DATA_SPLIT',
])

/** What the owner needs of an entity in memory. */
interface Loaded {
  changeJob(key: string, change: JobChange, then: (isKnown: boolean) => void): void
  wake(): void
}

interface OwnerHost {
  readonly cx: Context
  readonly types: ReadonlyMap<string, Hosted>
  readonly placement: { readonly service: string | undefined }
  readonly failures: TurnEnvironment['failures']
  readonly troubles: { obstacleOf(name: string): string | undefined }
  hasNewShare: boolean
  owns(address: EntityAddress): boolean
  find(address: EntityAddress): Loaded | undefined
  activate(address: EntityAddress): Loaded
}

export interface JobRequest {
  readonly address: EntityAddress
  readonly job: StoredJob
  /** Of its logic or `invoke`. */
  readonly name: string
  /** @throws what the author's function has thrown */
  describe(): JobInput
  readonly trace: TraceContext | undefined
}

export class JobOwner {
  /** Why the calls of this node get nowhere. Set only once that has lasted, or will last. */
  #obstacle: string | undefined
  readonly #host: OwnerHost
  readonly #scheduler: Scheduler
  readonly #submissions = new Permits(CALLS_MAX)
  /** Between two packings the node serves its replica, so that a burst does not make it look frozen. */
  readonly #packing = new Permits(1)
  readonly #questions = new Permits(CALLS_MAX)
  /** The keys of this node's runs that are not released. The node polls while there are any. */
  readonly #watched = new Set<string>()
  /** The ends that no commit has stored yet, by key, each with the copy of the entity that has it. */
  readonly #ended = new Map<string, { readonly address: EntityAddress; told?: Loaded }>()
  /** Why runs cannot start, by key. */
  readonly #blocked = new Map<string, { readonly address: EntityAddress; readonly why: string }>()
  /** The entities of the keys that are being submitted, and of those that wait to be released. */
  readonly #submitting = new Map<string, EntityAddress>()
  readonly #unreleased = new Map<string, EntityAddress>()
  /** Resolves when `#unreleased` is empty. */
  #releasing: Promise<void> | undefined
  #isPolling = false
  /** Where the next poll goes on. `isListed` is false until the polls have listed all runs once. */
  #position: { cursor?: string; isListed: boolean } = { isListed: true }
  /** When the scheduler's state was last restored from a backup. */
  #restored: number | undefined
  /** Since when all calls have met obstacles, on the monotonic clock. */
  #blockedMs: number | undefined

  constructor(host: OwnerHost) {
    this.#host = host
    this.#scheduler = new Scheduler(host.cx)
  }

  /**
   * Submits a job unless the scheduler knows its key, and returns what has become of the key.
   * @throws why the job cannot run, or the reason of the signal
   */
  async submit(request: JobRequest, signal: AbortSignal): Promise<Submission> {
    const { address, job } = request
    this.#submitting.set(job.key, address)
    try {
      // A next attempt or a compensation must not start before the former run is told to stop.
      while (this.#isReleasingFor(address)) await this.#releasing
      return await this.#submissions.with(() => this.#send(request, signal))
    } catch (error) {
      // Another node may have submitted the key, with other code or other files.
      const known = await this.#ask(job.key, signal)
      if (known !== undefined) return known
      if (error instanceof CallError) this.#warn(request, `was refused: ${error.message}`)
      throw error
    } finally {
      this.#submitting.delete(job.key)
    }
  }

  /** The result of the run with this key. Undefined while the run is under way. */
  async endingOf(
    key: string,
    id: string | undefined,
    signal: AbortSignal,
  ): Promise<Ending | undefined> {
    const submission = await this.#ask(key, signal)
    if (submission !== undefined && !hasEnded(submission)) return undefined
    const read = () => endingOf(this.#scheduler, submission, id)
    return this.#questions.with(() => this.#persist(read, signal))
  }

  /** Why a job gets no further until somebody acts: its run cannot start, or the node's calls get nowhere. */
  obstacleOf(job: StoredJob): string | undefined {
    return job.is_over || !isAtScheduler(job) ? this.#obstacle : this.#blocked.get(job.key)?.why
  }

  /** Makes sure that the node learns of the end of a run. */
  watch(key: string): void {
    this.#watched.add(key)
    this.#poll()
  }

  /** Stops the run of a key unless it has ended, and then drops the job from its entity's record. */
  release(address: EntityAddress, key: string): void {
    this.#unreleased.set(key, address)
    if (this.#releasing !== undefined) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#releasing = promise
    const keys: string[] = []
    const release = (signal: AbortSignal) => {
      // Keys that come during an obstacle, or in the same turn, share the call.
      const send = () => {
        keys.splice(0, keys.length, ...this.#unreleased.keys().take(SUBMISSIONS_MAX))
        const release_runs = { name: this.#name, keys }
        return this.#scheduler.once(ReleaseRuns, { release_runs }).catch(asObstacle)
      }
      return this.#persist(send, signal)
    }
    this.#host.cx.job(release, ({ ok }) => {
      this.#releasing = undefined
      if (ok) for (const each of keys) this.#released(each)
      const [next] = this.#unreleased
      if (next !== undefined) this.release(next[1], next[0])
      resolve()
    })
  }

  /**
   * Checks a job that a record has. After a restore from a backup, the scheduler may lack its run, or
   * may have released it, and would then never report an end.
   */
  verify(address: EntityAddress, job: StoredJob): void {
    if (job.is_over || job.id === undefined) return
    this.watch(job.key)
    if (!isAtScheduler(job)) return
    this.#host.cx.job(
      (signal) => this.#ask(job.key, signal),
      (outcome) => {
        if (outcome.ok && (outcome.value === undefined || hasEnded(outcome.value)))
          this.#report(address, job.key)
      },
    )
  }

  /** Lists all runs again, because this node has other entities now. */
  findRuns(): void {
    if (!this.#host.types.values().some(({ logic }) => logic.hasJobs)) return
    this.#watched.clear()
    for (const [key, { address }] of this.#blocked)
      if (!this.#host.owns(address)) this.#blocked.delete(key)
    this.#position = { isListed: false }
    this.#poll()
  }

  /** Reports the ends again whose entities were dropped before a commit had stored them. */
  tick(): void {
    for (const [key, { address }] of this.#ended) this.#report(address, key)
  }

  /**
   * The full name of the owner. Nodes that are started by hand are named after their first replica,
   * with a dot, which the name of a service cannot have.
   */
  get #name(): string {
    const { cx, placement } = this.#host
    return cx.host.env().MESETA_SERVICE ?? `node.${placement.service}`
  }

  async #send(request: JobRequest, signal: AbortSignal): Promise<Submission> {
    signal.throwIfAborted()
    const { address, job, trace } = request
    const role = roleOfName(this.#name)
    const prepared = await prepare(request.describe(), defaultName(address, request.name), (pack) =>
      this.#packing.with(() => sleep(this.#host.cx.ports.clock, 0).then(pack)),
    )
    const [, traceparent, tracestate] = /^(\S+)(?: (.+))?$/.exec(trace ?? '') ?? []
    const submit_run = {
      name: qualifyName(prepared.name, role),
      document: prepared.document,
      key: job.key,
      owner: {
        kind: 'entity',
        name: shortName(this.#name),
        entity: address.entity,
        id: address.id,
      },
      since: job.added_ms / 1000,
      ...(traceparent && { traceparent }),
      ...(tracestate && { tracestate }),
    } as const
    const send = async () => {
      await sendFiles(this.#scheduler, submit_run.name, prepared.files)
      signal.throwIfAborted()
      return this.#scheduler.once(SubmitRun, { submit_run })
    }
    const { submission, warnings } = (await this.#persist(send, signal)).submit_run
    for (const { message } of warnings) this.#warn(request, message)
    return submission
  }

  #warn({ address, name }: JobRequest, text: string): void {
    const entity = nameOf(address)
    this.#host.failures.write(entity, `${entity}: its job ${name} ${text}`, {}, 'warn')
  }

  /** Undefined if the scheduler does not know the key. */
  #ask(key: string, signal: AbortSignal): Promise<Submission | undefined> {
    const ask = () =>
      this.#scheduler.once(GetSubmission, { get_submission: { name: this.#name, key } }).then(
        (answer) => answer.get_submission.submission,
        (error) => (error.code === 'NOT_FOUND' ? undefined : asObstacle(error)),
      )
    return this.#questions.with(() => this.#persist(ask, signal))
  }

  /**
   * Repeats `work` until it meets no obstacle.
   * @throws what `work` throws otherwise, or the reason of the signal
   */
  async #persist<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (let failures = 0; ; failures++) {
      signal.throwIfAborted()
      try {
        const value = await work()
        this.#obstacle = this.#blockedMs = undefined
        return value
      } catch (error) {
        if (!(error instanceof Obstacle)) throw error
        if (!signal.aborted) this.#note(error)
      }
      await this.#scheduler.pause(failures, signal)
    }
  }

  #note({ message, isLasting }: Obstacle): void {
    const { cx } = this.#host
    this.#blockedMs ??= cx.monotonic()
    if (message === this.#obstacle) return
    if (!isLasting && cx.monotonic() - this.#blockedMs < PATIENCE_MS) return
    this.#obstacle = message
    cx.log('error', `the jobs of this node's entities wait: ${message}`)
    // After its next commit, each of these entities is listed as stuck.
    cx.after('jobs wait', 0, () => {
      for (const address of [...this.#submitting.values(), ...this.#unreleased.values()])
        this.#host.find(address)?.wake()
    })
  }

  #isReleasingFor({ entity, id }: EntityAddress): boolean {
    return this.#unreleased.values().some((each) => each.id === id && each.entity === entity)
  }

  #released(key: string): void {
    const address = this.#unreleased.get(key)!
    this.#unreleased.delete(key)
    this.#watched.delete(key)
    this.#blocked.delete(key)
    // If this change is lost, the entity is still due, and releases the key again.
    if (this.#host.owns(address))
      this.#host.activate(address).changeJob(
        key,
        () => undefined,
        () => {},
      )
  }

  /** Starts the next poll, unless one is under way, or there is nothing to wait for. */
  #poll(failures = 0): void {
    const position = this.#position
    if (this.#isPolling || (this.#watched.size === 0 && position.isListed)) return
    this.#isPolling = true
    const { cx } = this.#host
    // A test's clock cannot skip idle time while a call is open, but can skip a pause that is upkeep.
    const isSkipping = position.isListed && cx.ports.clock.skipping?.isPlanned === true
    const wait_ms = position.isListed && !isSkipping ? POLL_MS : 0
    const { cursor } = position
    const get_owned_runs = {
      name: this.#name,
      kind: 'entity',
      wait_ms,
      ...(cursor && { cursor }),
    } as const
    const poll = async (signal: AbortSignal) => {
      if (isSkipping)
        await new Promise<void>((end) => cx.after('poll', SKIPPED_MS, end, { upkeep: true }))
      else if (failures > 0) await this.#scheduler.pause(failures - 1, signal)
      signal.throwIfAborted()
      return this.#scheduler.once(GetOwnedRuns, { get_owned_runs }, wait_ms + ANSWER_MS)
    }
    cx.job(poll, (outcome) => {
      this.#isPolling = false
      if (outcome.ok) {
        const { submissions, cursor, more, restored } = outcome.value.get_owned_runs
        Object.assign(position, { cursor, isListed: !more })
        if (restored !== this.#restored) this.#host.hasNewShare = true
        this.#restored = restored
        for (const submission of submissions) this.#see(submission)
      } else {
        // Without a scheduler, only the records can tell whether any run is waited for.
        position.isListed = true
        if (outcome.error instanceof Obstacle && outcome.error.isLasting) this.#note(outcome.error)
      }
      this.#poll(outcome.ok ? 0 : failures + 1)
    })
  }

  #see(submission: Submission): void {
    const { key, owner: { entity, id } = {} } = submission
    if (key === undefined || entity === undefined || id === undefined) return
    const address = { entity, id }
    if (!this.#host.owns(address)) return
    this.#watched.add(key)
    if (!hasEnded(submission)) return void this.#noteWait(address, key, submission)
    this.#blocked.delete(key)
    // An earlier report may still be on its way, but this one may be of a later end.
    this.#ended.delete(key)
    this.#report(address, key)
  }

  #noteWait(address: EntityAddress, key: string, { run }: Submission): void {
    const why = run?.reasons?.find(({ code }) => LASTING_REASONS.has(code))?.message
    if (why === this.#blocked.get(key)?.why) return
    if (why === undefined) this.#blocked.delete(key)
    else this.#blocked.set(key, { address, why })
    // Only a commit lists an entity as stuck, or takes it off that list.
    this.#host.activate(address).changeJob(
      key,
      (job) => job,
      () => {},
    )
  }

  /** Marks a job as ended in its entity's record. A run that no record has is released. */
  #report(address: EntityAddress, key: string): void {
    const host = this.#host
    if (!host.owns(address)) return void this.#ended.delete(key)
    const end = this.#ended.get(key) ?? { address }
    this.#ended.set(key, end)
    // The entity is unreadable or set aside, so the report waits until that is repaired.
    if (host.troubles.obstacleOf(nameOf(address)) !== undefined) return
    const loaded = host.activate(address)
    if (end.told === loaded) return
    end.told = loaded
    loaded.changeJob(
      key,
      (job) => ({ ...job, ends: (job.ends ?? 0) + 1 }),
      (isKnown) => {
        if (this.#ended.get(key) === end) this.#ended.delete(key)
        if (!isKnown) this.release(address, key)
      },
    )
  }
}

/** For calls that ask for nothing that could be wrong with one job. */
function asObstacle(error: unknown): never {
  if (!(error instanceof CallError)) throw error
  throw new Obstacle(`the scheduler refuses its calls: ${error.message}`, true)
}
