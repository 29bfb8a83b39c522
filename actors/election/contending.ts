/** How a candidate asks the log's writer to be elected, and handles the result. */

import { Elect } from '../../protocol/log/index.ts'
import { Elected } from '../../protocol/master/election.ts'
import type { AskError, Context, Pid } from '../../src/runtime/index.ts'
import { askOwnDisk } from '../log/index.ts'

export interface ElectionArgs {
  /** Ids of the log that grants the lease, and of another one that the leader writes. */
  readonly log: string
  readonly dataLog: string | undefined
  /** Name of the log's writer on this node. */
  readonly writer: Pid
  /** Length of the requested lease, ms. */
  readonly leaseMs: number
  /** The actor that leads when this candidate wins; receives ELECTED. */
  readonly leader: Pid
  /** Open as long as the lease lasts. Everything that acts as the leader is behind this fence. */
  readonly fence: string
  /** The leader also receives MEMBERS. */
  readonly tellsMembers: boolean
}

export interface ElectionState {
  readonly args: ElectionArgs
  /** Epoch of this leadership. */
  epoch: number | undefined
  monitor: number | undefined
  /** Of the log, while this node leads. */
  members: readonly string[]
  /** The leader; logged only when it changes. */
  holder: string | undefined
  /** Since when there has been no leader, by the monotonic clock. */
  leaderlessMs: number | undefined
}

/** The log may have to be completed first. */
const ELECT_TIMEOUT_MS = 60_000
/** Elections are shorter, ms. Without a leader for so long, somebody should look. */
const QUIET_MS = 10_000
/**
 * How often a candidate asks while it waits for another's lease to end. The lease may be returned
 * early.
 */
const LOOKS = 4

export function newState(args: ElectionArgs, cx: Context): ElectionState {
  // The leader starts after the election, and may need time to prepare.
  cx.fence(args.fence, Number.POSITIVE_INFINITY)
  return {
    args,
    epoch: undefined,
    monitor: undefined,
    members: [],
    holder: undefined,
    leaderlessMs: undefined,
  }
}

/** Raises WON or LOST. */
export function contend(state: ElectionState, cx: Context): void {
  const { dataLog, leaseMs } = state.args
  // The writer checks its own log.
  if (dataLog === undefined) askWriter(state, cx)
  else
    askOwnDisk(dataLog, cx, (problem) => {
      if (problem === undefined) askWriter(state, cx)
      else cx.raise({ type: 'LOST', waitMs: leaseMs / LOOKS })
    })
}

function askWriter(state: ElectionState, cx: Context): void {
  const { writer, leaseMs, leader, fence } = state.args
  const lease = { holder: cx.node, ms: leaseMs, or_shorter: true }
  cx.ask(writer, Elect, { lease }, { timeoutMs: ELECT_TIMEOUT_MS }, (outcome) => {
    if (!outcome.ok) {
      follow(state, outcome.error, cx)
      cx.raise({ type: 'LOST', waitMs: waitFor(outcome.error, leaseMs, cx) })
      return
    }
    const { epoch, position, leased_until_ms, replicas } = outcome.value
    if (leased_until_ms === undefined) throw new Error('the writer was elected without a lease')
    state.epoch = epoch
    state.members = replicas ?? []
    state.monitor = cx.monitor(writer)
    cx.fence(fence, leased_until_ms, { pauses: true })
    cx.send(leader, Elected, { epoch, position, ...(replicas && { replicas }) })
    cx.raise({ type: 'WON' })
  })
}

/**
 * Random, so that two candidates do not block each other forever. A candidate that knows when the present lease
 * ends need not try before, but checks whether the lease was returned early, or belonged to a candidate that
 * did not get a majority.
 */
function waitFor(
  { code, details }: { readonly code: string; readonly details?: unknown },
  leaseMs: number,
  cx: Context,
): number {
  const look = leaseMs / LOOKS
  const jitterMs = (cx.random.next() * look) / 4
  if (isOutside(details)) return look + jitterMs
  if (code !== 'LOG_LEASED') return look / 10 + jitterMs
  const { remaining_ms = 0 } = (details ?? {}) as { remaining_ms?: number }
  return Math.min(remaining_ms, look) + jitterMs
}

/** Whether the writer has refused because its replica waits to be added, or was removed. */
function isOutside(details: unknown): boolean {
  return (details as { member?: boolean } | undefined)?.member === false
}

function follow(state: ElectionState, { code, details, message }: AskError, cx: Context): void {
  // It cannot know whether there is a leader.
  if (isOutside(details)) return
  if (code !== 'LOG_LEASED') {
    const sinceMs = state.leaderlessMs ?? cx.monotonic()
    const isLong = cx.monotonic() - sinceMs >= QUIET_MS
    // Said once: it is due again only after there was a leader.
    state.leaderlessMs = isLong ? Number.POSITIVE_INFINITY : sinceMs
    if (isLong) cx.log('warn', `there is no leader: ${message}`)
    return
  }
  state.leaderlessMs = undefined
  const { holder } = (details ?? {}) as { holder?: string }
  if (holder === undefined || holder === state.holder) return
  state.holder = holder
  cx.log('info', `following ${holder}`)
}

/** Ends the actor. The leader's components die with it, and their supervisor restarts all of them. */
export function die(reason: string): never {
  throw new Error(`no longer the leader: ${reason}`)
}
