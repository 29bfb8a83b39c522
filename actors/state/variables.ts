/**
 * State: named variables in a replicated log, for any actor (protocol/state/index.ts). Each node of the log has one.
 * The one that receives a request is elected as the writer of the log, so clients are served fastest if they
 * stay with one node, and may switch to another at any time.
 *
 * Supervised beside its log. All its data is in the log. If a write fails for any reason, it refuses the
 * waiting requests, and is elected again for the next one.
 */
import { failure } from '../../protocol/errors.ts'
import { Demoted } from '../../protocol/log/index.ts'
import { LocateState, stateMessages } from '../../protocol/state/index.ts'
import { type ChildSpec, child, parsePid, pid, table } from '../../src/runtime/index.ts'
import { unreadableIn } from './catalog.ts'
import { changes } from './changes.ts'
import { follow, replicaEnded, watchDisk } from './opening.ts'
import { queries } from './queries.ts'
import { countedVariables } from './room.ts'
import { canServe, close, type Hints, newState, type StateActor, type StateArgs } from './state.ts'

export interface StateOptions {
  readonly node: string
  /** Id of a log that only this state writes to, with a replica on the same node. Default `log`. */
  readonly log?: string
  /** Default `state`. */
  readonly id?: string
  /** Reads along while other nodes write, so that it can take over at once. Default false. */
  readonly follows?: boolean
  /** Beyond this number, `CommitVariables` creates none. Each needs memory. Default 500,000. */
  readonly variablesMax?: number | undefined
  /** What is overwritten or removed leaves the disks within this time. Default: 30 days. */
  readonly purgeMs?: number | undefined
}

/** The child spec of a state. */
export function state(options: StateOptions): ChildSpec {
  return stateWith(options, { ...NO_HINTS, disk: undefined })
}

export const PURGE_MS = 30 * 86_400_000
export const NO_HINTS: Hints = { kindOf: () => 'ordinary', cached: [] }

/** The same, with what a replicated state knows of its room. */
export function stateWith(options: StateOptions, room: Hints & Pick<StateArgs, 'disk'>): ChildSpec {
  const { node, log = 'log', id = 'state', follows = false, variablesMax = 500_000 } = options
  requirePurgeMs(options.purgeMs)
  const replica = pid(log, node)
  const writer = pid(`${log}-writer`, node)
  const { purgeMs = PURGE_MS } = options
  const args: StateArgs = { replica, writer, follows, variablesMax, purgeMs, ...room }
  return child({ id, behaviour, args, restart: 'permanent', traced: false })
}

/** @throws TypeError */
export function requirePurgeMs(ms: unknown = PURGE_MS): void {
  if (typeof ms !== 'number' || !(ms >= 10_000))
    throw new TypeError('purgeMs must be a number of milliseconds, at least 10000')
}

const messages = [...stateMessages, LocateState, Demoted] as const

const behaviour = table<StateActor, typeof messages, StateArgs>({
  label: 'state',
  messages,
  init(args, cx) {
    const state = newState(args, cx.now())
    if (args.follows) {
      follow(state, cx)
      watchDisk(state, cx)
    }
    return state
  },
  handlers: {
    ...queries,
    ...changes,

    LOCATE_STATE(state, _body, cx) {
      const { replica, follows, variablesMax, elections } = state
      const progress = canServe(state, cx)
        ? { usage: countedVariables(state) / Math.max(1, variablesMax) }
        : { is_behind: true }
      // Only the writer knows that no later entry completes a variable.
      const unreadable = state.phase === 'open' ? unreadableIn(state.catalog) : undefined
      const { fault } = state.catalog
      cx.reply({
        log: parsePid(replica).id,
        ...(follows && { ...progress, elections, position: state.catalog.next }),
        ...(unreadable && { unreadable }),
        ...(fault && { fault: fault.message }),
      })
    },

    DEMOTED(state, { epoch, reason }, cx) {
      if (state.phase !== 'open' || epoch !== state.epoch) return
      close(state, failure('LOG_NOT_WRITER', { log: state.writer, epoch, reason }), cx)
    },
  },
  down: (state, _notice, cx) => replicaEnded(state, cx),
})
