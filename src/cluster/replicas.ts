/** The replicas of a log, also those that do not answer. */
import { Canvass, Positions, type Status } from '../../protocol/log/index.ts'
import type { ReplicaView } from '../../protocol/operator/index.ts'
import { CommandError, usage } from '../base/command-error.ts'
import type { Ask } from '../framework/asking.ts'
import { latestEnsembles, namesOf, type Told } from '../health/ensembles.ts'
import { pid } from '../runtime/index.ts'
import type { ClusterClient } from './connection.ts'
import { nodesWith } from './nodes.ts'

export interface Replica {
  readonly node: string
  readonly status: Status | 'no answer'
  readonly begin?: number
  readonly learned?: number
  readonly end?: number
  readonly promised?: number
  /** The holder of its lease. */
  readonly holder?: string
  readonly remaining_ms?: number
  readonly disk_error?: ReplicaView['disk_error']
}

/**
 * The members of a log.
 * @param others whether to include replicas that wait to be added, or were removed
 * @throws CommandError NOT_FOUND if no replica answers
 */
export async function replicasOf(
  client: ClusterClient,
  ask: Ask,
  log: string,
  { others = false } = {},
): Promise<Replica[]> {
  const nodes = (await nodesWith(client, log)).map(({ node }) => node)
  const answers = await Promise.all(nodes.map((node) => look(ask, log, node)))
  const members = new Set(latestEnsembles(answers).flatMap(({ replicas }) => replicas))
  const absent = [...members].filter((node) => !nodes.includes(node))
  return [
    ...answers.map(({ replica }) => replica),
    ...absent.map((node) => ({ node, status: 'no answer' as const })),
  ]
    .filter(({ node }) => others || members.size === 0 || members.has(node))
    .sort((a, b) => (a.node < b.node ? -1 : 1))
}

/**
 * Nodes that were started without the same `--replicas` keep separate data under one name. A command
 * must not pick one of them by chance.
 * @param logs the id of the log on each node
 * @returns the members of the log, if they are known
 * @throws CommandError USAGE
 */
export async function requireOneLog(
  ask: Ask,
  logs: ReadonlyMap<string, string>,
  what: string,
): Promise<readonly string[] | undefined> {
  if (logs.size < 2) return undefined
  const answers = await Promise.all([...logs].map(([node, log]) => look(ask, log, node)))
  const found = latestEnsembles(answers)
  if (found.length < 2) return found[0]?.replicas
  throw usage(
    `the cluster has unrelated ${what}: on ${found.map(namesOf).sort().join(' and on ')}`,
    'Choose one with --node. Nodes share their data only if they have the same --replicas.',
  )
}

export interface Answer extends Told {
  readonly replica: Replica
}

export async function look(ask: Ask, log: string, node: string): Promise<Answer> {
  try {
    const to = pid(log, node)
    const answer = await ask(to, Positions, { report_disk: true })
    const { ensemble, disk_error, status, begin, end, promised, learned } = answer
    // It may not have read its disk, and then knows nothing of the log.
    if (disk_error !== undefined) return { replica: { node, status, disk_error } }
    const positions = { status, begin, end, promised, learned }
    // With an empty holder the answer only reports the current lease.
    const { holder, remaining_ms } = await ask(to, Canvass, { holder: '' })
    const lease = holder === undefined ? {} : { holder, remaining_ms }
    return { replica: { node, ...positions, ...lease }, ensemble }
  } catch (error) {
    if (error instanceof CommandError) return { replica: { node, status: 'no answer' } }
    throw error
  }
}
