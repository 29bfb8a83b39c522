/**
 * Learns ranges of a log for its parent, a replica, and then ends. Entries that another replica has
 * learned are final and are fetched in bulk. The others are filled with one Paxos round per
 * position (fill.ts), several at a time. If this actor crashes, its parent starts another one.
 */
import {
  CaughtUp,
  type Ensemble,
  type Entry,
  Fetch,
  Learn,
  Learned,
  Members,
  PromiseRequest,
  WriteRequest,
} from '../../../protocol/log/index.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Outcome,
  type Pid,
  table,
} from '../../../src/runtime/index.ts'
import { type FillStep, newFill, onPromise, onWrite } from './fill.ts'
import { Intervals, type Range } from './intervals.ts'
import { type LogArgs, randomDuration, replicaOf, timing } from './state.ts'

/** Number of positions that are filled at the same time. */
const FILLS_MAX = 16
const FETCH_PAUSE_MS = 200
/**
 * Maximum number of fetched parts that are not on disk yet: one is written while the next one is
 * fetched.
 */
const PARTS_MAX = 2

export interface CatchUpArgs {
  readonly log: LogArgs
  readonly ensemble: Ensemble
  readonly serial: number
  /** The replica that learns. */
  readonly replica: Pid
  readonly ranges: readonly Range[]
  /** Initial proposal number. */
  readonly proposal: number
  /** How often all other replicas are asked for learned positions before any are filled. */
  readonly fetchRounds: number
}

interface State {
  readonly args: CatchUpArgs
  /** Ranges that were sent to the replica. */
  readonly done: Intervals
  readonly filling: Set<number>
  /** Highest proposal number needed so far, with which the next fill starts. */
  proposal: number
  /** Number of parts that are not durable in the replica yet. */
  unwritten: number
  /**
   * Functions that continue fetching when they are durable, one for each replica that is being
   * asked.
   */
  onWritten: Array<() => void>
}

export function catchUp(args: CatchUpArgs): ChildSpec {
  return child({ id: catchUpId(args.log, args.serial), behaviour, args })
}

export function catchUpId({ id }: LogArgs, serial: number): string {
  return `${id}-catch-up-${serial}`
}

const behaviour = table<State, readonly [typeof Members], CatchUpArgs>({
  label: 'log catch-up',
  messages: [Members],
  init(args, cx) {
    const { proposal } = args
    const state: State = {
      args,
      done: new Intervals(),
      filling: new Set(),
      proposal,
      unwritten: 0,
      onWritten: [],
    }
    fetchRound(state, cx, args.fetchRounds)
    return state
  },
  // The replica starts another one, which asks the new members.
  handlers: { MEMBERS: (state, _body, cx) => finish(state, cx) },
})

function remaining({ args, done }: State): Range[] {
  return args.ranges.flatMap(([from, to]) => done.gaps(from, to))
}

/** Sends learned entries to the replica. `then` is called when it can accept more. */
function deliver(
  state: State,
  cx: Context,
  entries: readonly Entry[],
  begin?: number,
  then?: () => void,
): void {
  for (const { position } of entries) state.done.add(position)
  if (begin !== undefined && begin > 0) state.done.add(0, begin - 1)
  const body = { entries: [...entries], ...(begin === undefined ? {} : { begin }) }
  state.unwritten++
  cx.ask(state.args.replica, Learn, body, { timeoutMs: timing.writeMs }, () => {
    state.unwritten--
    state.onWritten.shift()?.()
  })
  if (then === undefined) return
  if (state.unwritten < PARTS_MAX) then()
  else state.onWritten.push(then)
}

function finish(state: State, cx: Context): void {
  cx.send(state.args.replica, CaughtUp, {})
  cx.stop()
}

/**
 * Asks the other replicas one after the other, then fills the gaps, or waits for entries that a live writer is
 * about to announce. A replica that does not answer soon is skipped: it may be down, and a candidate has no
 * more time than its lease.
 */
function fetchRound(state: State, cx: Context, rounds: number): void {
  const { log, ensemble } = state.args
  const others = ensemble.replicas.filter((other) => other !== log.node)
  const start = cx.random.int(Math.max(1, others.length))
  const next = (i: number) => {
    if (remaining(state).length === 0) finish(state, cx)
    else if (i < others.length) {
      let isNext = false
      const goOn = () => {
        if (isNext) return
        isNext = true
        next(i + 1)
      }
      fetchFrom(state, cx, others[(start + i) % others.length] as string, 0, goOn)
    } else if (rounds > 1) {
      cx.after('fetch', FETCH_PAUSE_MS, () => fetchRound(state, cx, rounds - 1))
    } else fillMore(state, cx)
  }
  next(0)
}

/**
 * Fetches from one replica all entries that it has in the gaps from `cursor` on. Calls `then` at the end, and
 * whenever an answer takes long.
 */
function fetchFrom(
  state: State,
  cx: Context,
  other: string,
  cursor: number,
  then: () => void,
): void {
  const gap = remaining(state).find(([, to]) => to >= cursor)
  if (gap === undefined) {
    then()
    return
  }
  const from = Math.max(gap[0], cursor)
  const to = gap[1]
  const { log } = state.args
  const options = { timeoutMs: timing.requestMs }
  const fetchTimer = `patience ${other}`
  cx.after(fetchTimer, timing.fetchTimeoutMs, then)
  cx.ask(replicaOf(log, other), Fetch, { from, to }, options, (outcome) => {
    cx.cancel(fetchTimer)
    if (!outcome.ok) {
      then()
      return
    }
    const { entries, begin } = outcome.value
    const last = entries.at(-1)
    const next = last === undefined ? to + 1 : last.position + 1
    const goOn = () => fetchFrom(state, cx, other, next, then)
    if (last !== undefined || begin > from) deliver(state, cx, entries, begin, goOn)
    else goOn()
  })
}

function fillMore(state: State, cx: Context): void {
  for (const [from, to] of remaining(state)) {
    for (let position = from; position <= to; position++) {
      if (state.filling.size >= FILLS_MAX) return
      if (!state.filling.has(position)) fill(state, cx, position)
    }
  }
  if (state.filling.size === 0) finish(state, cx)
}

function fill(state: State, cx: Context, position: number): void {
  const { log, replica, ensemble } = state.args
  const { version } = ensemble
  const own = newFill(ensemble, position, state.proposal)
  state.filling.add(position)
  const options = { timeoutMs: timing.requestMs }

  const ended = (learned: () => void) => {
    state.filling.delete(position)
    state.proposal = Math.max(state.proposal, own.proposal)
    learned()
    fillMore(state, cx)
  }
  /** Answers are valid only for the proposal that they belong to, and until the fill has ended. */
  const hear = (proposal: number, step: () => FillStep) => {
    if (state.filling.has(position) && own.proposal === proposal) act(step())
  }
  const act = (step: FillStep) => {
    switch (step.type) {
      case 'WAIT':
        return
      case 'WRITE':
        return write()
      case 'RETRY':
        cx.after(`fill ${position}`, randomDuration(timing.fillRetryMs, cx.random), promise)
        return
      case 'TRUNCATED':
        return ended(() => deliver(state, cx, [], step.begin))
      case 'CHOSEN':
        return ended(() => {
          const entry = { position, body: step.body }
          deliver(state, cx, [entry])
          for (const node of ensemble.replicas) {
            const to = replicaOf(log, node)
            if (!replica.startsWith(`${to}~`)) cx.send(to, Learned, { entries: [entry] })
          }
        })
    }
  }
  const promise = () => {
    const { proposal } = own
    for (const node of ensemble.replicas) {
      const body = { proposal, position, version }
      cx.ask(replicaOf(log, node), PromiseRequest, body, options, (outcome) =>
        hear(proposal, () => onPromise(own, node, voteOf(outcome))),
      )
    }
  }
  const write = () => {
    const { proposal, body } = own
    const request = { proposal, entries: [{ position, body }], version }
    for (const node of ensemble.replicas) {
      cx.ask(replicaOf(log, node), WriteRequest, request, options, (outcome) =>
        hear(proposal, () => onWrite(own, node, voteOf(outcome))),
      )
    }
  }
  promise()
}

/** A replica that does not answer takes no part in its round. */
export function voteOf<Reply>(outcome: Outcome<Reply>): Reply | { readonly type: 'FAILED' } {
  return outcome.ok ? outcome.value : { type: 'FAILED' }
}
