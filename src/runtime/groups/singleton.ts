/** Runs an actor on one of several nodes: the oldest member of a group. Guide: docs/develop/actor-services.md. */
import { child, table } from '../actor/behaviour.ts'
import type { ChildSpec, Context } from '../actor/context.ts'
import { isOrderly, SHUTDOWN } from '../actor/exit.ts'
import { supervisorOf } from '../actor/supervisor.ts'
import { type Pid, parsePid } from '../pid.ts'
import { GroupChanged, joinGroup, singletonGroup } from './group.ts'
import { findLease, type Lease } from './lease.ts'
import { requireSameState } from './same-state.ts'

/** A node that has just started, or has changed its broker, is alone in the group until the others have answered. */
const LISTEN_MS = 2000

/**
 * Of all nodes that have this child, or of one service's nodes, one runs the actor and supervises it. When that
 * node is lost, another starts the actor afresh. Nodes that cannot reach each other may each run one,
 * unless they have a replicated state. A node whose state is separate from that of the oldest one fails.
 * An actor that cannot start, or keeps crashing, ends its node, unless it has a `backoff`.
 */
export function singleton(spec: ChildSpec): ChildSpec {
  const shutdownMs = Number.POSITIVE_INFINITY
  return child({
    id: `${spec.id}-singleton`,
    behaviour,
    // After the crash of a temporary actor, this node would keep its turn and run nothing.
    args: spec.significant ? spec : { ...spec, restart: spec.restart ?? 'transient' },
    restart: isSignificant(spec) ? 'transient' : 'permanent',
    significant: isSignificant(spec),
    shutdownMs,
  })
}

function isSignificant({ significant = false, restart }: ChildSpec): boolean {
  return significant && restart !== 'permanent'
}

interface State {
  readonly spec: ChildSpec
  hasListened: boolean
  isOldest: boolean
  /** The node of the oldest member. */
  oldest: string
  /** The supervisor of the actor. */
  running: Pid | undefined
  isStopping: boolean
  /** `none` without a replicated state, and undefined until that is known. */
  lease: Lease | 'none' | undefined
  /** This actor ends after the one that it runs. */
  isEnding: boolean
}

const messages = [GroupChanged] as const

const behaviour = table<State, typeof messages, ChildSpec>({
  label: 'singleton',
  messages,
  init(spec, cx) {
    const state: State = {
      spec,
      hasListened: false,
      isOldest: false,
      oldest: cx.node,
      running: undefined,
      isStopping: false,
      lease: undefined,
      isEnding: false,
    }
    joinGroup(cx, singletonGroup(cx, spec.id))
    const changed = () => follow(state, cx)
    const found = (lease?: Lease) => {
      state.lease = lease ?? 'none'
      checkState(state, cx)
      changed()
    }
    // The state may start after this actor.
    findLease(spec.id, cx, changed, (lease) => {
      if (lease !== undefined) found(lease)
      else cx.after('find', LISTEN_MS / 2, () => findLease(spec.id, cx, changed, found))
    })
    listen(state, cx)
    return state
  },
  handlers: {
    GROUP_CHANGED(state, { members, unreachable }, cx) {
      if (unreachable && !state.isOldest) listen(state, cx)
      state.isOldest = members[0] === cx.self
      state.oldest = parsePid(members[0] ?? cx.self).node
      checkState(state, cx)
      follow(state, cx)
    },
  },
  exited(state, { pid, reason }, cx) {
    if (pid !== state.running) return cx.stop(cx.self, reason)
    // After a restart this node would wait for its next turn, and so fail too rarely for any supervisor's limit.
    if (!isOrderly(reason)) return cx.stop(cx.self, { ...reason, fatal: true })
    if (isSignificant(state.spec) && !state.isStopping) return cx.stop(cx.self, reason)
    state.running = undefined
    state.isStopping = false
    follow(state, cx)
  },
  stopping(state, cx) {
    state.isEnding = true
    follow(state, cx)
  },
})

function checkState({ spec, lease, oldest }: State, cx: Context): void {
  if (lease !== undefined && lease !== 'none') requireSameState(spec.id, oldest, cx)
}

function listen(state: State, cx: Context): void {
  state.hasListened = false
  cx.after('listen', LISTEN_MS, () => {
    state.hasListened = true
    follow(state, cx)
  })
}

function follow(state: State, cx: Context): void {
  const { spec, running, isEnding } = state
  const lease = state.lease === 'none' ? undefined : state.lease
  const isWanted = state.isOldest && !isEnding
  const mayRun = isWanted && (state.lease === 'none' || lease?.isHeld === true)
  // A fence pauses an actor's turns, but not its start.
  const mayStart = mayRun && state.hasListened && lease?.isValid !== false
  if (running !== undefined) {
    if (mayRun || state.isStopping) return
    if (!isEnding) cx.log('info', `${spec.id} moves to another node`)
    state.isStopping = true
    cx.stop(running, isEnding ? SHUTDOWN : undefined)
  } else if (mayStart) {
    cx.log('info', `${spec.id} runs on this node`)
    const limit = { intensity: 10, periodMs: 10_000 }
    const supervisor = supervisorOf(`${spec.id}-supervisor`, spec, limit)
    state.running = cx.spawn({ ...supervisor, ...(lease && { fence: lease.name }) })
  } else if (isWanted) lease?.want()
  else if (lease !== undefined) lease.release(() => isEnding && cx.stop())
  else if (isEnding) cx.stop()
}
