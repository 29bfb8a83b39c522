/**
 * The detector finds the leading master for its owner. It asks on the leader's subject, with
 * back-off until it gets an answer. It asks again when a leader is announced, when it may have
 * missed that, or when the owner reports that the current one is silent. It never reports a lower
 * epoch than before. It is supervised by its owner, which crashes with it. Both can ask again for
 * everything that they know.
 */

import { decode, encode } from '../../protocol/encoding/codec.ts'
import { Detect, LeaderFound, NoLeader } from '../../protocol/master/detector.ts'
import { Leader } from '../../protocol/master/leader.ts'
import { type Subjects, subjects } from '../../protocol/subjects.ts'
import { backoff } from '../../src/base/time.ts'
import type { ChildSpec, Context, Pid } from '../../src/runtime/index.ts'
import { table } from '../../src/runtime/index.ts'

export interface DetectorArgs {
  /** Receives LEADER_FOUND and NO_LEADER. */
  readonly owner: Pid
  /**
   * Asks again this long after each answer, for an owner that expects no heartbeats. Brokers drop
   * announcements while the route between them is down, and their clients do not notice.
   */
  readonly refreshMs?: number
}

interface State extends DetectorArgs {
  readonly subjects: Subjects
  readonly inbox: string
  retryMs: number
  leader: Leader | undefined
  /** Highest epoch seen. Messages with a lower one come from a former leader. */
  epoch: number
  /** The last master that was reported for its lower epoch. */
  ignored?: string
}

/** Shortest and longest pause between two requests. */
const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 2000

const messages = [Detect] as const

const behaviour = table<State, typeof messages, DetectorArgs>({
  label: 'detector',
  messages,
  init(args, cx) {
    const state: State = {
      ...args,
      subjects: subjects(cx.cluster),
      inbox: `_INBOX.${cx.newId()}`,
      retryMs: RETRY_MS_MIN,
      leader: undefined,
      epoch: 0,
    }
    cx.subscribe(state.inbox, ({ data, noResponders }) => {
      if (!noResponders) answered(state, data, cx)
    })
    cx.subscribe(state.subjects.events('leader'), () => ask(state, cx))
    cx.whenReconnected(() => ask(state, cx))
    ask(state, cx)
    return state
  },
  handlers: {
    DETECT(state, _, cx) {
      if (state.leader !== undefined) cx.send(state.owner, NoLeader, {})
      state.leader = undefined
      state.retryMs = RETRY_MS_MIN
      ask(state, cx)
    },
  },
})

/** Asks now, and again later unless a leader has answered by then. */
function ask(state: State, cx: Context): void {
  cx.publish(state.subjects.leader, encode({}), { reply: state.inbox })
  cx.after('ask again', state.retryMs * (0.5 + cx.random.next() / 2), () => {
    state.retryMs = backoff(state.retryMs, RETRY_MS_MAX)
    ask(state, cx)
  })
}

function answered(state: State, data: Uint8Array, cx: Context): void {
  const decoded = decode(data)
  const problem = decoded.ok ? Leader.check(decoded.value.value) : decoded.error
  if (!decoded.ok || problem !== undefined) {
    cx.log('warn', 'ignored an invalid answer from a node that claims to lead', { problem })
    return
  }
  const leader = decoded.value.value as Leader
  const known = state.leader
  if (leader.epoch < state.epoch) {
    if (known === undefined && state.ignored !== leader.pid) {
      state.ignored = leader.pid
      const advice = 'if the masters are new, type "meseta registry restore"'
      const fields = { master: leader.pid, epoch: leader.epoch, known: state.epoch }
      cx.log('warn', `ignored a master with an earlier epoch: ${advice}`, fields)
    }
    return
  }
  state.retryMs = RETRY_MS_MIN
  if (state.refreshMs === undefined) cx.cancel('ask again')
  else cx.after('ask again', state.refreshMs, () => ask(state, cx))
  if (known?.epoch === leader.epoch && known.pid === leader.pid) return
  state.leader = leader
  state.epoch = leader.epoch
  cx.send(state.owner, LeaderFound, leader)
}

/** The detector of `args.owner`, its parent. */
export function detector(args: DetectorArgs): ChildSpec<DetectorArgs> {
  return { id: 'detector', behaviour, args }
}
