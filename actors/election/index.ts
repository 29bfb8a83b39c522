/**
 * Election: makes one of several nodes the leader for as long as a quorum of the log's replicas leases the log
 * to it. The writer of the log requests the lease and extends it. The *fence* keeps the leader's actors from
 * acting after the lease has expired, even if the process was suspended. If the lease is extended late, and no
 * other node was elected, they continue where they were.
 *
 * Supervise it one_for_all with the actors that depend on the leadership, before them. When the leadership is
 * lost, this actor dies and takes them down, and they restart as followers. In an orderly stop they end first,
 * and this actor then returns the lease.
 */
import { Demoted, LeaseExtended, Members } from '../../protocol/log/index.ts'
import { type ChildSpec, child, type Pid, pid, statechart } from '../../src/runtime/index.ts'
import { die, type ElectionArgs, type ElectionState } from './contending.ts'
import { checkDisks, resign } from './handing-over.ts'
import { lifecycle } from './machine.ts'

export interface ElectionOptions {
  readonly node: string
  /** Id of the log whose replicas grant the lease. Default `log`. */
  readonly log?: string
  /** Id of another log that the leader writes, with the same members. A node that cannot write it does not lead. */
  readonly dataLog?: string
  /**
   * Length of the lease, unless a quorum of the log's replicas grants only less. An isolated leader
   * is replaced after about this time.
   */
  readonly leaseMs: number
  /** Receives ELECTED. */
  readonly leader: Pid
  /** The `fence` that the child specs of the leader's actors name. */
  readonly fence: string
  /** Whether the leader receives MEMBERS when the log's members change. Default false. */
  readonly tellsMembers?: boolean
}

const messages = [LeaseExtended, Demoted, Members] as const

/** The child spec of a candidate, called `election`. */
export function election({
  node,
  log = 'log',
  dataLog,
  leaseMs,
  leader,
  fence,
  tellsMembers = false,
}: ElectionOptions): ChildSpec {
  const args: ElectionArgs = {
    log,
    dataLog,
    writer: pid(`${log}-writer`, node),
    leaseMs,
    leader,
    fence,
    tellsMembers,
  }
  return child({ id: 'election', behaviour, args, restart: 'permanent' })
}

const behaviour = statechart<ElectionState, typeof messages, ElectionArgs>({
  label: 'election',
  messages,
  machine: lifecycle,
  handlers: {
    LEASE_EXTENDED(state, { epoch, until_ms }, cx) {
      if (epoch !== state.epoch) return
      cx.fence(state.args.fence, until_ms, { pauses: true })
      checkDisks(state, cx)
    },
    MEMBERS(state, body, cx) {
      const { args } = state
      state.members = body.ensemble.replicas
      if (args.tellsMembers) cx.send(args.leader, Members, body)
    },
  },
  down(state, { ref }) {
    if (ref === state.monitor) die('the writer of the log has ended')
  },
  stopping: (state, cx) => resign(state, cx, () => cx.stop()),
})
