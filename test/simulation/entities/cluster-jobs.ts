/**
 * Entities that run jobs with `fromJob`. The scheduler is the one of tests, on a host that suffers the
 * faults too. Its books outlast its crashes, as the real scheduler's do.
 *
 * Each entry into a state with a job draws a token, which the job has in its document. So the runs
 * that the scheduler has seen can be compared with the entries that the entities have stored.
 */
import { assign, setup } from 'xstate'
import { cxOf, entity, fromJob } from '../../../actors/entities/index.ts'
import { stream, type VirtualClock } from '../../../src/adapters/index.ts'
import { TestBooks, type TestRun } from '../../../src/testing/scheduler.ts'
import { pick } from '../chance.ts'
import type { Finding } from './findings.ts'

export const SCHEDULER = 'scheduler'
const WORKFLOWS = Array.from({ length: 12 }, (_, index) => `w${index}`)
/** These are also removed, and their entries with them. */
const REMOVED = ['r0', 'r1', 'r2']
const ATTEMPTS_MAX = 2
/** The longest that a run takes, unless it is `endless`. */
const RUN_MS_MAX = 4_000

/** `once` has no limits, `retried` has attempts and a time-out, and only a timer ends `endless`. */
const kinds = ['once', 'retried', 'endless'] as const
type Kind = (typeof kinds)[number]

interface Entry {
  readonly token: string
  readonly kind: Kind
  /** The run whose result `onDone` has got. */
  readonly done?: string
  /** The code that `onError` has got. */
  readonly error?: string
}

interface Context {
  readonly entries: readonly Entry[]
}

/** @param turn is called in each turn that enters or leaves a state with a job */
export function workflowType(version: number, turn: () => void) {
  const job = fromJob<Entry>(({ input: { token, kind } }) => ({
    command: `${kind} ${token}`,
    // After an update, a repeated submission has another document.
    env: { VERSION: version },
  }))
  const base = setup({
    types: { context: {} as Context },
    actors: { once: job, retried: job, endless: job },
  })
  const ending = (
    fields: (event: { output: { id: string }; error: { code: string } }) => object,
  ) => ({
    target: 'idle',
    actions: assign(({ context: { entries }, event }: { context: Context; event: never }) => ({
      entries: entries.with(-1, { ...entries.at(-1)!, ...fields(event) }),
    })),
  })
  const running = (kind: Kind) => ({
    entry: [
      turn,
      assign(({ context, self }) => ({
        entries: [...context.entries, { kind, token: cxOf(self).newId() }],
      })),
    ],
    exit: turn,
    invoke: {
      src: kind,
      input: ({ context }: { context: Context }) => context.entries.at(-1),
      onDone: ending(({ output }) => ({ done: output.id })),
      onError: ending(({ error }) => ({ error: error.code })),
    },
    on: { leave: 'idle' },
    after: kind === 'endless' ? { 3000: 'idle' } : {},
  })
  const machine = base.createMachine({
    context: { entries: [] },
    initial: 'idle',
    states: {
      idle: { on: Object.fromEntries(kinds.map((kind) => [kind, kind])) },
      ...Object.fromEntries(kinds.map((kind) => [kind, running(kind)])),
    },
  } as never)
  const retried = { attemptsMax: ATTEMPTS_MAX, timeoutMs: 0.75 * RUN_MS_MAX }
  return entity(machine, { label: 'workflow', version, history: 10, invokes: { retried } })
}

/** What this file needs of a caller's handles. */
export interface Workflows {
  get(id: string): {
    create(): Promise<unknown>
    send(event: { type: string }): Promise<unknown>
    remove(): Promise<unknown>
    state(): Promise<{ value: string; context: Context } | undefined>
  }
}

export class ClusterJobs {
  readonly books: TestBooks
  readonly #clock: VirtualClock
  readonly #seed: string
  readonly #findings: Finding[] = []

  constructor(clock: VirtualClock, seed: string) {
    this.#clock = clock
    this.#seed = seed
    const waiting = { settle: async () => {}, until: async () => {} }
    this.books = new TestBooks(
      () => clock.now(),
      waiting,
      (run) => this.#started(run),
    )
  }

  /** Sends events for this long. Many are refused, because a job is still running. */
  async drive(workflows: Workflows, forMs: number): Promise<void> {
    const draw = stream(this.#seed, 'workflows')
    const untilMs = this.#clock.monotonic() + forMs
    while (this.#clock.monotonic() < untilMs) {
      const id = pick(draw, [...WORKFLOWS, ...REMOVED])
      const workflow = workflows.get(id)
      const type = pick(draw, ['once', 'once', 'once', 'retried', 'retried', 'endless', 'leave'])
      const isRemoved = REMOVED.includes(id) && draw.int(3) === 0
      const request = isRemoved
        ? workflow.remove()
        : workflow
            .create()
            .catch(() => {})
            .then(() => workflow.send({ type }))
      request.catch(() => {})
      await new Promise<void>((resolve) => this.#clock.setTimeout(resolve, draw.int(100)))
    }
  }

  /** Judges a world that has come to rest. */
  async check(workflows: Workflows): Promise<Finding[]> {
    const findings = [...this.#findings]
    const found = (what: string) => findings.push(['jobs', what])
    const runs = Map.groupBy(this.books.runs, (run) => partsOf(run).token)
    for (const { id, entity, isReleased, state } of this.books.runs)
      if (!isReleased) found(`${entity} has not released ${id}, which is ${state}`)
    for (const id of [...WORKFLOWS, ...REMOVED]) {
      const { value = 'idle', context } = (await workflows.get(id).state()) ?? {}
      if (value !== 'idle') found(`workflow/${id} still waits in ${value}`)
      for (const { token, kind, done, error } of context?.entries ?? []) {
        const last = runs.get(token)?.at(-1)
        runs.delete(token)
        if (done !== undefined && (last?.id !== done || last.state !== 'finished'))
          found(`onDone of workflow/${id} got ${done}, but its last run is ${last?.id}`)
        if (error !== undefined && kind !== 'retried' && last?.state !== 'failed')
          found(`onError of workflow/${id} got ${error}, but its run is ${last?.state}`)
      }
    }
    for (const [{ id, entity }] of runs.values() as Iterable<[TestRun]>)
      if (!REMOVED.some((each) => entity === `workflow/${each}`))
        found(`${entity} has submitted ${id} for an entry that it has not stored`)
    return findings
  }

  #started(run: TestRun): void {
    const { kind, token } = partsOf(run)
    const earlier = this.books.runs.filter((each) => each !== run && partsOf(each).token === token)
    const isOverlap = earlier.some(({ state }) => state === 'running')
    if (isOverlap || earlier.length >= (kind === 'retried' ? ATTEMPTS_MAX : 1))
      this.#findings.push([
        'jobs',
        `${run.entity} has submitted ${run.id} after ${earlier.at(-1)!.id}, for one entry`,
      ])
    if (kind === 'endless') return
    const draw = stream(this.#seed, 'run', this.books.runs.length)
    const end = draw.int(3) === 0 ? () => run.fail({ stderr: 'on purpose' }) : () => run.finish()
    const durationMs = draw.int(pick(draw, [20, RUN_MS_MAX]))
    this.#clock.setTimeout(() => void (run.state === 'running' && end()), durationMs)
  }
}

function partsOf({ document }: TestRun): { readonly kind: string; readonly token: string } {
  const [kind = '', token = ''] = String(document.command).split(' ')
  return { kind, token }
}
