/** Finds out whether the replicated state of a service can answer. */
import { Positions } from '../../../../protocol/log/index.ts'
import type { Reply } from '../../../../protocol/schemas/message.ts'
import { nodeNameOf } from '../../../../protocol/work/names.ts'
import { poll, realTime } from '../../../base/time.ts'
import { agentsOf, idOf } from '../../../cluster/agents.ts'
import { withActors } from '../../../cluster/service-actors.ts'
import { pid } from '../../../runtime/index.ts'
import { listInstances } from '../../../submit/client.ts'
import type { Subject } from '../part.ts'

const lookMs = 500
/** A node that has just started opens its replica within this time. */
const openMs = 60_000

type Report = Pick<Reply<typeof Positions>, 'status' | 'ensemble'>

/** Whether most of its `count` replicas are available. */
async function hasQuorum({ client, service }: Subject, count: number): Promise<boolean> {
  if (count === 0) return false
  // The scheduler may not have heard yet that an agent is lost.
  const active = (await agentsOf(client)).filter((agent) => agent.active).map(idOf)
  const replicas = (await listInstances(client, service)).filter(
    ({ index, state, agent_id }) =>
      index < count && state === 'available' && active.includes(agent_id),
  )
  return replicas.length > count / 2
}

/**
 * Asks the instances that run, because the scheduler does not know which of their volumes have data.
 * A former replica may be the only one that still knows the members.
 */
export async function hasLostQuorum(subject: Subject, count: number): Promise<boolean> {
  const { options, client, service, signal } = subject
  if (count === 0 || (await hasQuorum(subject, count))) return false
  const nodeOf = ({ index }: { readonly index: number }) => nodeNameOf(`${service}-${index}`)
  return withActors({ ...options, service }, async ({ ask }) => {
    const reports = new Map<string, Report>()
    await poll(realTime, { everyMs: lookMs, forMs: openMs, signal }, async () => {
      const running = (await listInstances(client, service)).filter(({ state }) =>
        ['running', 'available'].includes(state),
      )
      const look = async (node: string) => {
        const report = await ask(pid('state-log', node), Positions, {}).catch(() => undefined)
        if (report !== undefined) reports.set(node, report)
      }
      await Promise.all(running.map(nodeOf).map(look))
      const replicas = running.filter(({ index }) => index < count).map(nodeOf)
      return isQuorumLost(reports) || replicas.every((node) => reports.has(node))
    })
    return isQuorumLost(reports)
  })
}

/**
 * Whether too few members still have their data. Those wait for the others forever, and keep them
 * from starting a new state. A member that does not answer may have its data.
 * @param reports by node
 */
export function isQuorumLost(reports: ReadonlyMap<string, Report>): boolean {
  const [latest] = [...reports.values()]
    .flatMap(({ status, ensemble }) =>
      ['EMPTY', 'STARTING'].includes(status) ? [] : (ensemble ?? []),
    )
    .sort((a, b) => b.version - a.version)
  if (latest === undefined || latest.replicas.length === 0) return false
  const mayVote = (node: string) =>
    ['VOTING', 'RETURNING'].includes(reports.get(node)?.status ?? 'RETURNING')
  return latest.replicas.filter(mayVote).length < latest.quorum
}
