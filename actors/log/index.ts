/**
 * A replicated log: a replica and a writer on each node that is named. Other actors use
 * it by the messages of `protocol/log/index.ts`:
 *
 *     log@<node>          READ, POSITIONS, CATCH_UP, CHANGE_MEMBERS
 *     log-writer@<node>   ELECT -> {epoch}, APPEND, TRUNCATE, RESIGN; the owner may get DEMOTED
 *
 * @example
 * children: [log({ path: '/var/lib/meseta/log', node: 'a', replicas: ['a', 'b', 'c'] })]
 */

import { MesetaError } from '../../protocol/errors.ts'
import { replicaMessages } from '../../protocol/log/index.ts'
import { type ChildSpec, child, statechart, supervisor } from '../../src/runtime/index.ts'
import { changeHandlers } from './members/changing-members.ts'
import { choosingMembers } from './members/choosing-members.ts'
import { joining } from './members/joining.ts'
import { memberHandlers } from './members/member-handlers.ts'
import { noMembers } from './members/members.ts'
import { ensembleOf } from './quorum.ts'
import { leaseHandlers } from './replica/lease-handlers.ts'
import { lifecycle } from './replica/machine.ts'
import { reading } from './replica/reading.ts'
import { recoveryHandlers } from './replica/recovery-handlers.ts'
import { returning } from './replica/returning.ts'
import type { LogArgs, ReplicaState } from './replica/state.ts'
import { voting } from './replica/voting.ts'
import { catchUpHandlers } from './replica/waiters.ts'
import type { LogOptions } from './settings.ts'
import { writer } from './writer/writer.ts'

export { askOtherVoters, askOwnDisk, askPositions } from './ability.ts'
export { type LogOptions, logOptions, logSettings } from './settings.ts'

const LINGER_MS = 20

/**
 * The child spec of a node's part of a log.
 * @throws MesetaError USAGE if the replicas or the quorum are wrong
 */
export function log(options: LogOptions): ChildSpec {
  const {
    path,
    node,
    id = 'log',
    autoInitialize = true,
    leaseMs = 0,
    lingerMs = LINGER_MS,
  } = options
  const configured = options.join ? noMembers : ensembleOf(options.replicas, options.quorum)
  if (!options.join && !configured.replicas.includes(node)) {
    const names = configured.replicas.join(', ')
    const problem = `log: replicas: this node, ${node}, is not in the list ${names}`
    throw new MesetaError('USAGE', { problem })
  }
  const args: LogArgs = { id, node, path, configured, autoInitialize, leaseMs, lingerMs }
  const parts = supervisor(`${id}-supervisor`, [replica(args), writer(args)], {
    // Neither needs the other's state, because a writer notices the loss of its replica by missing
    // answers.
    strategy: 'one_for_one',
    intensity: 10,
    periodMs: 10_000,
  })
  // A replica ends by itself only if its disk is damaged beyond repair. Its node must end too.
  return { ...parts, restart: 'transient', significant: true, traced: false }
}

function replica(args: LogArgs): ChildSpec {
  return child({
    id: args.id,
    behaviour,
    args,
    restart: 'transient',
    significant: true,
    // An unreadable store is retried indefinitely, without ending the supervisor.
    backoff: { minMs: 200, maxMs: 10_000 },
  })
}

const behaviour = statechart<ReplicaState, typeof replicaMessages, LogArgs>({
  label: 'log replica',
  messages: replicaMessages,
  machine: lifecycle,
  handlers: {
    ...voting,
    ...leaseHandlers,
    ...recoveryHandlers,
    ...returning,
    ...catchUpHandlers,
    ...reading,
    ...memberHandlers,
    ...joining,
    ...choosingMembers,
    ...changeHandlers,
  },
})
