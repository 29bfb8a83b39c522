/** The replicas of a log, also those that do not answer. */
import { Canvass, Positions, type Status } from '../../../protocol/log.ts'
import type { Ask } from '../../framework/asking.ts'
import { pid } from '../../runtime/index.ts'
import { CommandError, usage } from '../errors.ts'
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
}

/** @throws CommandError NOT_FOUND if no replica answers */
export async function replicasOf(client: ClusterClient, ask: Ask, log: string): Promise<Replica[]> {
  const nodes = (await nodesWith(client, log)).map(({ node }) => node)
  const answers = await Promise.all(nodes.map((node) => look(ask, log, node)))
  const all = new Set(answers.flatMap(({ replicas = [] }) => replicas))
  const absent = [...all].filter((node) => !nodes.includes(node))
  return [
    ...answers.map(({ replica }) => replica),
    ...absent.map((node) => ({ node, status: 'no answer' as const })),
  ].sort((a, b) => (a.node < b.node ? -1 : 1))
}

/**
 * Nodes that were started without the same `--replicas` keep separate data under one name. A command
 * must not pick one of them by chance.
 * @param logs the id of the log on each node
 * @throws CommandError USAGE
 */
export async function requireOneLog(
  ask: Ask,
  logs: ReadonlyMap<string, string>,
  what: string,
): Promise<void> {
  if (logs.size < 2) return
  const answers = await Promise.all([...logs].map(([node, log]) => look(ask, log, node)))
  const lists = new Set(answers.flatMap(({ replicas }) => replicas?.toSorted().join(',') ?? []))
  if (lists.size < 2) return
  throw usage(
    `the cluster has unrelated ${what}: on ${[...lists].sort().join(' and on ')}`,
    'Choose one with --node. Nodes share their data only if they have the same --replicas.',
  )
}

interface Answer {
  readonly replica: Replica
  /** Nodes of all replicas of its log. */
  readonly replicas?: readonly string[] | undefined
}

async function look(ask: Ask, log: string, node: string): Promise<Answer> {
  try {
    const to = pid(log, node)
    const { replicas, ...positions } = await ask(to, Positions, {})
    // With an empty holder the answer only reports the current lease.
    const { holder, remaining_ms } = await ask(to, Canvass, { holder: '' })
    const lease = holder === undefined ? {} : { holder, remaining_ms }
    return { replica: { node, ...positions, ...lease }, replicas }
  } catch (error) {
    if (error instanceof CommandError) return { replica: { node, status: 'no answer' } }
    throw error
  }
}
