/** Finds the logs of a cluster, and the replica of each that a backup reads. */
import { Positions } from '../../protocol/log/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { pid } from '../runtime/index.ts'
import type { Cluster } from './parts.ts'

export interface Replica {
  readonly node: string
  /** Id of its log on that node. */
  readonly log: string
}

export interface ReplicatedLog {
  /** The replica that has learned the most. */
  readonly best: Replica
  /** Whether that one has any entries. */
  readonly hasData: boolean
  /** The nodes of all replicas, whether or not they answer. */
  readonly nodes: readonly string[]
  /** The nodes whose replicas vote. */
  readonly voters: readonly string[]
}

/**
 * Groups replicas into logs. Unrelated logs may have the same id, but they share no node.
 * @throws CommandError STORAGE_FAILED if no replica of a log can use its disk
 */
export async function logsAmong(
  { ask }: Pick<Cluster, 'ask'>,
  replicas: readonly Replica[],
): Promise<ReplicatedLog[]> {
  const failed = new Map<string, CommandError>()
  const look = async (replica: Replica) => {
    try {
      return [{ replica, ...(await ask(pid(replica.log, replica.node), Positions, {})) }]
    } catch (error) {
      if (codeOf(error) !== 'STORAGE_FAILED') throw error
      failed.set(replica.node, error as CommandError)
      return []
    }
  }
  const answers = (await Promise.all(replicas.map(look))).flat()
  const logs: Array<ReplicatedLog & { voters: string[] }> = []
  const rank = ({ status }: { status: string }) => Number(status === 'VOTING')
  answers.sort((a, b) => b.learned - a.learned || rank(b) - rank(a))
  for (const { replica, status, learned, replicas: nodes = [replica.node] } of answers) {
    // It is not a member yet, or any more.
    if (['JOINING', 'REMOVED'].includes(status)) continue
    const voters = status === 'VOTING' ? [replica.node] : []
    const same = logs.find((log) => nodes.some((node) => log.nodes.includes(node)))
    if (same === undefined)
      logs.push({ best: replica, hasData: learned >= 0, nodes: nodes.toSorted(), voters })
    else same.voters.push(...voters)
  }
  // Otherwise the backup would lack that log without a word.
  for (const [node, { code, message, advice }] of failed)
    if (!logs.some(({ nodes }) => nodes.includes(node)))
      throw new CommandError(code, `${node}: ${message}`, advice)
  return logs
}

export function hasQuorum({ nodes, voters }: ReplicatedLog): boolean {
  return voters.length > nodes.length / 2
}

/**
 * Whether the best replica must be read alone.
 * @throws CommandError NO_QUORUM unless that is allowed
 */
export function isReadAlone(
  { terminal }: { readonly terminal: Pick<Cluster['terminal'], 'note'> },
  name: string,
  log: ReplicatedLog,
  stale: boolean,
): boolean {
  if (hasQuorum(log)) return false
  // An empty copy would pass for the newest one.
  if (!log.hasData) {
    const next =
      'None of those that answer has any data. Start the others, or use an earlier backup.'
    throw new CommandError('NO_QUORUM', withoutQuorum(name, log), next)
  }
  if (!stale) {
    const next = 'If the others are lost, add --stale to save what the remaining replicas have.'
    throw new CommandError('NO_QUORUM', withoutQuorum(name, log), next)
  }
  terminal.note(
    `warning: ${name} has no quorum, so it is read from ${log.best.node} alone. That copy may lack the last changes, and all that the others made while it was down or cut off`,
  )
  return true
}

export function withoutQuorum(name: string, { nodes, voters }: ReplicatedLog): string {
  return `${name} has no quorum: ${voters.length} of its replicas (${nodes.join(', ')}) can vote`
}
