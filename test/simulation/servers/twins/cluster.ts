/**
 * A model of what lies behind the brokers. A call needs a broker that admits its login, and routes
 * to a majority of the log's members. Both depend on the files that the daemons have written.
 */
import { CommandError } from '../../../../src/base/command-error.ts'
import type { ConnectionOptions } from '../../../../src/cluster/connection.ts'
import type { ClusterCalls, StoredAuthority } from '../../../../src/host/ports/cluster.ts'
import type { Computer } from '../computer.ts'
import type { Session } from '../session.ts'
import type { ModelLog } from '../world.ts'
import { verified } from './https.ts'
import type { BrokerFiles } from './programs.ts'

export function modelCluster(session: Session): ClusterCalls {
  const { computer, world } = session

  /** The computers whose nodes this connection reaches. */
  async function connect({ nats_credentials: path }: ConnectionOptions): Promise<Computer[]> {
    await session.delay()
    if (
      computer.files.exists(path) &&
      computer.program('broker')?.admits(computer.files.read(path))
    )
      return meshOf(computer)
    throw new CommandError('CONNECTION_FAILED', 'the broker is down, or refuses the login')
  }

  async function quorum(
    connection: ConnectionOptions,
  ): Promise<{ log: ModelLog; voters: string[] }> {
    const replicas = (await connect(connection)).filter(
      (each) => each.program('authority')?.works && !each.disk.isFull,
    )
    for (const log of world.logs) {
      const ids = replicas
        .filter((each) => each.log === log)
        .map((each) => each.program('authority')!.id)
      const voters = [...log.members].filter((id) => ids.includes(id))
      if (voters.length > log.members.size / 2) return { log, voters }
    }
    await session.delay(2000)
    throw new CommandError('NO_LEADER', 'the log has no quorum')
  }

  const storedAuthority = (connection: ConnectionOptions): StoredAuthority => ({
    progress: async () => String((await quorum(connection)).log.version),
    async fetch() {
      const { log } = await quorum(connection)
      world.meet('the stored authority is read', computer.name)
      return { text: log.text, version: String(log.version) }
    },
    async store(_, text, version) {
      const { log } = await quorum(connection)
      const isCurrent = version === String(log.version)
      if (isCurrent) Object.assign(log, { text, version: log.version + 1 })
      else world.meet('two changes collide', computer.name)
      await session.delay()
      if (!world.oneIn(10)) return isCurrent
      world.meet('the answer of the log is lost', computer.name)
      throw new CommandError('TIMEOUT', 'no answer')
    },
  })

  return {
    withAuthority: (connection, use) =>
      connect(connection).then(() => use(storedAuthority(connection))),
    async joinLogs(connection, { id }) {
      const { log } = await quorum(connection)
      computer.storeLog(log)
      log.members.add(id)
    },
    async leaveLogs(connection, { id }) {
      const { log, voters } = await quorum(connection)
      const remaining = (ids: Iterable<string>) => [...ids].filter((each) => each !== id).length
      if (remaining(voters) <= remaining(log.members) / 2)
        throw new CommandError('CONFLICT', 'the others would lack a quorum')
      log.members.delete(id)
    },
    awaitedReplicas: async (connection, { id }) =>
      (await quorum(connection)).voters.includes(id) ? [] : [`${id} does not vote`],
    async isRunning(connection, node) {
      await connect(connection)
      return world.computers.some((each) => `agent-${each.program('agent')?.id}` === node)
    },
    markGone: async (connection) => void (await quorum(connection)),
    reportAudit: async (connection) => void (await quorum(connection)),
    replaceSecretKey: quorum,
    callMaster: quorum,
  }
}

/** Brokers tell each other their routes, so one route into a group joins all of it. */
function meshOf(first: Computer): Computer[] {
  const mesh = new Set([first])
  for (const one of mesh)
    for (const other of first.world.computers)
      if (!mesh.has(other) && (dials(one, other) || dials(other, one))) mesh.add(other)
  return [...mesh]
}

function dials(from: Computer, to: Computer): boolean {
  const [caller, callee] = [from, to].map((each) =>
    each.program('broker')?.works ? each.program('broker')?.loaded : undefined,
  )
  if (!caller || !callee || from.world.route(from, to.address) !== to) return false
  const clusterOf = ({ settings }: BrokerFiles) => /^ {2}name: .*/m.exec(settings)?.[0]
  return (
    caller.settings.includes(`"nats://${to.address}:`) &&
    clusterOf(caller) === clusterOf(callee) &&
    verified(callee.trust, caller.trust.ca)?.isFor(to.address) === true &&
    verified(caller.trust, callee.trust.ca) !== undefined
  )
}
