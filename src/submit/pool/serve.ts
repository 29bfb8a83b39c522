/**
 * The cluster's side of Python's `Pool`. It submits the runs that the pool asks for, as their owner, and
 * reports what becomes of their tasks. What is in the files is the pool's business.
 *
 * When the requests end, the runs of a pool without a name are released. Those of a named pool go on,
 * and its next program gets them with `opened`.
 */
import { randomUUID } from 'node:crypto'
import {
  CHUNK_BYTES,
  GetFile,
  SENT_FILE_BYTES_MAX,
  sentFileOf,
} from '../../../protocol/work/files.ts'
import {
  GetOwnedRuns,
  ReleaseRuns,
  type RunOwner,
  StopRun,
  type Submission,
  UpdateRun,
} from '../../../protocol/work/index.ts'
import { mebibyte } from '../../base/bytes.ts'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import { realTime, retry, sleepUnless, withTimeout } from '../../base/time.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreCodes } from '../../cluster/refusals.ts'
import { readJobInput } from '../../workloads/job-input.ts'
import type { JobDocument } from '../../workloads/spec.ts'
import { callScheduler, describeJob, unlessMissing } from '../client.ts'
import { type PackedJob, packJob } from '../pack-job.ts'
import { explainOld, idOfRun, LOOK_MS, passing, type RunId, submitRun } from '../runs.ts'
import { fileToSend, sendFile } from '../sending.ts'
import { Follower, type Surroundings } from './follower.ts'
import { Hosts } from './hosts.ts'
import {
  type EarlierRun,
  type Event,
  type Open,
  PROTOCOL,
  poolFiles,
  problemOf,
  type Request,
  type Submit,
} from './messages.ts'

/** In seconds. It matters only if this process cannot release its runs. */
const UNNAMED_LEASE = 120
const RENEW_MS = 5000
/** How long the last stops and releases wait for a scheduler. */
const CLOSE_MS = 10_000
/** The scheduler keeps an unused file for a minute. */
const ROOM_MS = 65_000
/** Leaves room for the prefix and the suffix in the names of its jobs. */
const POOL_NAME = /^[A-Za-z0-9](?:[\w-]{0,38}[A-Za-z0-9])?$/

type Emit = (event: Event) => Promise<void>

interface PoolRun {
  /** Undefined until it is submitted, and if it is refused. */
  id?: RunId
  readonly count: number
  readonly stopped: Set<number>
  readonly released: AbortController
  /** Its calls to the scheduler, which keep their order. */
  last: Promise<void>
}

/** @param mayAskMaster false for the login of a task, which the broker would refuse */
export async function servePool(
  client: ClusterClient,
  requests: AsyncIterable<Request>,
  emit: Emit,
  mayAskMaster: boolean,
): Promise<void> {
  let pool: Pool | undefined
  try {
    for await (const request of requests) {
      if (pool !== undefined) pool.handle(request)
      else if (request.type === 'open' && request.protocol === PROTOCOL) {
        pool = new Pool(client, emit, request, await packOf(request), mayAskMaster)
        await pool.open()
      } else
        throw usage(
          "Python's package meseta and the command meseta are from different releases",
          'Install the package that comes with the command.',
        )
    }
  } finally {
    await pool?.close()
  }
}

function jobNameOf({ name }: Open): string {
  return name === null ? 'pool' : `pool-${name}`
}

async function packOf(open: Open): Promise<PackedJob> {
  if (open.name !== null && !POOL_NAME.test(open.name))
    throw usage('name must be up to 40 letters, digits, "-" and "_"')
  const read = readJobInput({ ...open.fields, send: open.send })
  if (!read.ok) throw usage(read.error)
  return packJob(jobNameOf(open), read.value, true)
}

class Pool {
  readonly #client: ClusterClient
  readonly #emit: Emit
  readonly #name: string
  readonly #isNamed: boolean
  readonly #owner: RunOwner
  readonly #packed: PackedJob
  readonly #hosts: Hosts
  readonly #surroundings: Surroundings
  readonly #runs = new Map<string, PoolRun>()
  readonly #closing = new AbortController()
  /** One run sends its files at a time, so that the first calls start first. */
  #sending: Promise<unknown> = Promise.resolve()
  #releasedMs = Number.NEGATIVE_INFINITY

  constructor(client: ClusterClient, emit: Emit, open: Open, packed: PackedJob, mayAsk: boolean) {
    this.#client = client
    this.#emit = emit
    this.#name = jobNameOf(open)
    this.#isNamed = open.name !== null
    this.#owner =
      open.name === null
        ? { kind: 'pool', name: randomUUID(), lease: UNNAMED_LEASE }
        : { kind: 'pool', name: open.name }
    this.#packed = packed
    this.#hosts = new Hosts(client, packed.document, mayAsk)
    const isLost = (agentId: string) => this.#hosts.isLost(agentId)
    this.#surroundings = { client, retries: packed.document.retries, following: 0, isLost }
  }

  async open(): Promise<void> {
    const [owned] = await Promise.all([this.#listOwned(), this.#hosts.countSlots()])
    const earlier: EarlierRun[] = []
    for (const submission of owned.submissions) {
      const found = await unlessMissing(this.#takeOver(submission))
      if (found !== undefined) earlier.push(found)
    }
    await this.#emit({ type: 'opened', slots: this.#hosts.slots, earlier })
    this.#stayOwner(owned.cursor).catch((error) =>
      this.#emit({ type: 'broken', ...problemOf(error) }),
    )
  }

  handle(request: Request): void {
    if (request.type === 'open' || request.type === 'close') return
    const { key } = request
    const run = request.type === 'submit' ? this.#add(key, request.count) : this.#runs.get(key)
    if (run === undefined) return
    switch (request.type) {
      case 'submit':
        this.#inTurn(key, run, () => this.#submit(run, request))
        break
      case 'follow':
        this.#follow(key, run)
        break
      case 'stop':
        this.#stop(key, run, request.indexes)
        break
      case 'resize':
        this.#change(key, run, (id) => {
          const update_run = { ...id, settings: { parallelism: request.parallelism } }
          return callScheduler(this.#client, UpdateRun, { update_run })
        })
        break
      case 'release':
        this.#release(key, run)
    }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    if (!this.#isNamed) for (const [key, run] of this.#runs) this.#release(key, run)
    const calls = Promise.all([...this.#runs.values()].map(({ last }) => last))
    await withTimeout(calls, realTime, CLOSE_MS)
  }

  #add(key: string, count: number): PoolRun {
    const released = new AbortController()
    const run = { count, stopped: new Set<number>(), released, last: Promise.resolve() }
    this.#runs.set(key, run)
    return run
  }

  /** It also renews the lease. */
  async #listOwned(since?: string) {
    const submissions: Submission[] = []
    for (let cursor = since; ;) {
      const { name, kind } = this.#owner
      const get_owned_runs = { name, kind, ...(cursor !== undefined && { cursor }) }
      const answer = await callScheduler(this.#client, GetOwnedRuns, { get_owned_runs }).catch(
        explainOld,
      )
      submissions.push(...answer.get_owned_runs.submissions)
      cursor = answer.get_owned_runs.cursor
      if (!answer.get_owned_runs.more) return { submissions, cursor }
    }
  }

  async #stayOwner(first: string): Promise<void> {
    let cursor = first
    for (let round = 1; await sleepUnless(this.#closing.signal, realTime, RENEW_MS); round++) {
      cursor = (await this.#listOwned(cursor).catch(ignoreCodes(...passing)))?.cursor ?? cursor
      if (this.#surroundings.following > 0) await this.#hosts.findSilent()
      if (round % 12 !== 0) continue
      await this.#hosts.countSlots()
      await this.#emit({ type: 'slots', slots: this.#hosts.slots })
    }
  }

  /** Undefined for a run that is gone, or that is from a teammate's pool of the same name. */
  async #takeOver({ key, name, run }: Submission): Promise<EarlierRun | undefined> {
    if (key === undefined) return undefined
    if (name === undefined || run === undefined) return void this.#release(key, this.#add(key, 0))
    const { document, caller } = await describeJob(this.#client, name)
    if (run.submitter !== undefined && run.submitter !== caller) return undefined
    const address = (document as JobDocument).fetch?.find((each) =>
      each.endsWith(`/${poolFiles.calls}`),
    )
    const sha256 = sentFileOf(address ?? '')
    if (sha256 === undefined) return undefined
    const chunks: Uint8Array[] = []
    for (let chunk = 0, size = 1; chunk * CHUNK_BYTES < size; chunk++) {
      const answer = await callScheduler(this.#client, GetFile, {
        get_file: { name, sha256, chunk },
      })
      size = answer.get_file.size
      chunks.push(new Uint8Array(answer.get_file.data))
    }
    this.#add(key, run.progress.count).id = idOfRun(name, run)
    return { key, calls: Buffer.concat(chunks), submitted: run.due }
  }

  async #submit(run: PoolRun, { key, program, calls, count, parallelism }: Submit): Promise<void> {
    const own = [
      inputFile(program, poolFiles.program, "the program's own modules"),
      inputFile(calls, poolFiles.calls, 'the function and the arguments of a call'),
    ]
    const { document: common, files } = this.#packed
    const fetch = [...(common.fetch ?? []), ...own.map(({ address }) => address)]
    const document = { ...common, fetch, count, ...(parallelism < count && { parallelism }) }
    const request = { name: this.#name, document, key, owner: this.#owner }
    const sending = this.#sending.then(() =>
      this.#untilAnswered(key, async () => {
        for (const file of [...files, ...own]) await this.#whenRoom(key, run, file)
        return submitRun(this.#client, request, [])
      }),
    )
    this.#sending = sending.catch(() => {})
    const { submission } = await sending
    if (submission.name === undefined || submission.run === undefined)
      throw new CommandError('NOT_FOUND', 'the run was removed before it started', '')
    run.id = idOfRun(submission.name, submission.run)
    this.#follow(key, run)
  }

  /** The pool's earlier runs may fill the scheduler's room for files. They give it back when they end. */
  #whenRoom(key: string, run: PoolRun, file: PackedJob['files'][number]): Promise<void> {
    const mayPass = (error: unknown) => {
      const isFreeing =
        this.#surroundings.following > 0 || performance.now() - this.#releasedMs < ROOM_MS
      if (codeOf(error) !== 'CONFLICT' || this.#isNamed || !isFreeing) return false
      const message = 'waits for room for its inputs'
      void this.#emit({ type: 'waiting', key, code: 'CONFLICT', message })
      return true
    }
    const signal = run.released.signal
    signal.throwIfAborted()
    return retry(realTime, { everyMs: 4 * LOOK_MS, signal, mayPass }, () =>
      sendFile(this.#client, this.#name, file),
    )
  }

  #follow(key: string, run: PoolRun): void {
    const { id, count, stopped } = run
    if (id === undefined) return
    const follower = new Follower(this.#surroundings, {
      id,
      count,
      stopped,
      signal: AbortSignal.any([run.released.signal, this.#closing.signal]),
      stop: (indexes) => this.#stop(key, run, indexes),
      emit: (event) => this.#emit({ ...event, key }),
    })
    this.#surroundings.following++
    follower
      .follow()
      .catch((error) => this.#emit({ type: 'refused', key, ...problemOf(error) }))
      .finally(() => this.#surroundings.following--)
  }

  #stop(key: string, run: PoolRun, indexes: readonly number[]): void {
    this.#change(key, run, async (id) => {
      await callScheduler(this.#client, StopRun, { stop_run: { ...id, indexes: [...indexes] } })
      for (const index of indexes) run.stopped.add(index)
    })
  }

  /** A run that has ended needs no change. */
  #change(key: string, run: PoolRun, call: (id: RunId) => Promise<unknown>): void {
    this.#inTurn(key, run, async () => {
      const { id } = run
      if (id === undefined) return
      await this.#untilAnswered(key, () => call(id)).catch(ignoreCodes('NOT_FOUND', 'CONFLICT'))
    })
  }

  #release(key: string, run: PoolRun): void {
    if (run.released.signal.aborted) return
    run.released.abort()
    this.#inTurn(key, run, async () => {
      const release_runs = { name: this.#name, keys: [key] }
      await this.#untilAnswered(key, () =>
        callScheduler(this.#client, ReleaseRuns, { release_runs }),
      )
      if (run.id !== undefined) this.#releasedMs = performance.now()
      this.#runs.delete(key)
    })
  }

  #inTurn(key: string, run: PoolRun, act: () => Promise<void>): void {
    run.last = run.last
      .then(act)
      .catch((error) => this.#emit({ type: 'refused', key, ...problemOf(error) }))
  }

  /** Every call of a pool may be repeated. */
  #untilAnswered<T>(key: string, call: () => Promise<T>): Promise<T> {
    const mayPass = (error: unknown) => {
      if (codeOf(error) === 'NO_SCHEDULER')
        void this.#emit({ type: 'waiting', key, ...problemOf(error) })
      return passing.includes(codeOf(error))
    }
    return retry(realTime, { everyMs: LOOK_MS, mayPass }, call)
  }
}

function inputFile(data: Uint8Array, fileName: string, what: string) {
  if (data.length <= SENT_FILE_BYTES_MAX) return fileToSend(data, fileName, what)
  const [size, limit] = [data.length, SENT_FILE_BYTES_MAX].map((each) => Math.ceil(each / mebibyte))
  throw new CommandError(
    'TOO_LARGE',
    `${what} have ${size} MiB after compression, but a job can send only ${limit} MiB`,
    'Let the function read large data itself: from a shared folder, from a URL in inputs=, or from an image.',
  )
}
