/** The rules of entities: what their callers have seen, compared with what is stored in the end. */
import { isLinearizable, type Model, type Operation } from '../../support/linearizability.ts'
import type { Finding } from './findings.ts'
import { type Alarm, type Book, type Job, LEDGERS } from './programs.ts'
import { isServed, mayFollow, type Request } from './requests.ts'
import type { World } from './world.ts'

/** What is stored in the end. */
export interface Stored {
  readonly books: ReadonlyMap<string, Book>
  readonly jobs: ReadonlyMap<string, Job & { readonly value: string }>
  /** By the wall clock: no request has woken an entity since, so timers have fired by themselves. */
  readonly readMs: number
}

/** An unknown output matches any. */
const gives = (output: string | undefined, expected: string, next: string) =>
  output === undefined || output === expected ? next : undefined

const register: Model<string, Request, string> = {
  initial: '',
  step(value, { type, op }, output) {
    if (type === 'SWAP' || (type === 'CLAIM' && value === '')) return gives(output, value, op)
    if (type === 'remove') return gives(output, String(value !== ''), '')
    return gives(output, type === 'CLAIM' ? `!REFUSED ${value}` : value, value)
  },
}

/** Its state is the holder and the former one. */
const lock: Model<string, Request, string> = {
  initial: '/',
  step(state, { type, op }, output) {
    const [holder = '', former = ''] = state.split('/')
    if (type === 'WATCH') return former === '' ? undefined : gives(output, former, state)
    if (type === 'GIVE' && holder !== '') return gives(output, holder, `/${holder}`)
    if (type !== 'GIVE' && holder === '') return gives(output, former, `${op}/${former}`)
    return type === 'WAIT' ? undefined : gives(output, '!NOT_ACCEPTED', state)
  },
}

export function* checkHistories(requests: readonly Request[]): Generator<Finding> {
  for (const [label, model] of Object.entries({ register, lock })) {
    const own = requests.filter((each) => each.label === label && each.type !== 'FILL')
    for (const id of new Set(own.map((each) => each.id)))
      if (!isLinearizable(own.filter((each) => each.id === id).flatMap(operationsOf), model))
        yield ['linearizable', `no order of the requests to ${label}/${id} explains their answers`]
  }
  for (const { op, output, echo = output } of requests)
    if (echo !== output) yield ['once', `the key of ${op} got ${output}, and then ${echo}`]
}

function operationsOf(input: Request): Array<Operation<Request, string>> {
  const operation = { input, call: input.call, return: input.return, output: input.output }
  if (input.output === undefined) return [operation]
  const late = mayFollow(input) ? [{ ...operation, output: undefined }] : []
  return isServed(input) ? [operation, ...late] : late
}

export function* checkLedgers(
  requests: readonly Request[],
  { books, readMs }: Stored,
  told: readonly string[],
): Generator<Finding> {
  const ops = [...books.values()].flatMap((book) => book.ops)
  for (const op of repeated(ops)) yield ['once', `${op} has taken effect twice`]
  for (const op of repeated(told)) yield ['once', `an actor was told twice of ${op}`]
  for (const op of told)
    if (!ops.includes(op)) yield ['durable', `an actor was told of ${op}, which is not stored`]
  for (const request of requests.filter(({ label }) => label === 'ledger')) {
    const { op, id, type, output } = request
    const book = books.get(id)!
    const isRefused = output?.startsWith('!') === true
    if (type === 'THROW' && (book.ops.includes(op) || op in book.alarms))
      yield ['all or nothing', `${op} has thrown, and left something`]
    else if (isRefused && !mayFollow(request) && book.ops.includes(op))
      yield ['all or nothing', `${op} got ${output}, and has taken effect`]
    else if (output !== undefined && !isRefused && type !== 'state' && book.ops[+output] !== op)
      yield ['durable', `${op} was answered, but is not at ${output} in ledger/${id}`]
  }
  for (const [id, { received, alarms }] of books) {
    for (const from of LEDGERS) {
      const count = books.get(from)!.sent[id] ?? 0
      const numbers = received[from] ?? []
      if (numbers.length !== count || numbers.some((number, at) => number !== at + 1))
        yield ['messages', `${from} has sent ${id} the notes 1 to ${count}. It got ${numbers}`]
    }
    for (const [op, alarm] of Object.entries(alarms)) yield* checkAlarm(op, alarm, readMs)
  }
}

export function* checkJobs(
  requests: readonly Request[],
  { jobs, books, readMs }: Stored,
  tokens: World['tokens'],
): Generator<Finding> {
  for (const { op, id, output } of requests.filter(({ label }) => label === 'job')) {
    const job = jobs.get(id)
    if ([...(tokens.get(op) ?? [])].some((token) => token !== job?.token))
      yield ['promises', `job/${id} has started a promise whose turn is not stored`]
    if (output === '!NOT_ACCEPTED') yield ['once', `${op} has met its own effect`]
    if (job === undefined) {
      if (output === '') yield ['durable', `${op} was answered, but job/${id} does not exist`]
      continue
    }
    yield* checkAlarm(`job/${id}`, job, readMs)
    if (job.value !== 'done' || job.results !== 1 || !books.get('a')!.ops.includes(op))
      yield ['promises', `job/${id} is ${job.value}, with ${job.results} results`]
  }
}

function* checkAlarm(name: string, { dueMs, firedMs }: Alarm, readMs: number): Generator<Finding> {
  const [atMs = 0] = firedMs
  const problem = `the timer of ${name} has fired`
  if (firedMs.length !== 1) yield ['timers', `${problem} ${firedMs.length} times`]
  else if (atMs < dueMs) yield ['timers', `${problem} ${dueMs - atMs} ms early`]
  else if (atMs >= readMs) yield ['timers', `${problem} only when a request came`]
}

export function* checkWorld({ copies, failures, unhealthyTurns }: World): Generator<Finding> {
  if (unhealthyTurns > 0)
    yield ['trial', `an instance that was never healthy has taken ${unhealthyTurns} turns`]
  for (const copy of repeated(copies))
    yield ['singleton', `the copy ${copy} has acted after a later one`]
  for (const failure of failures) yield ['crash', failure]
}

function repeated(items: readonly string[]): Set<string> {
  const seen = new Set<string>()
  return new Set(items.filter((item) => seen.has(item) || !seen.add(item)))
}
