/** The states of frameworks, and of the cluster's own components, as parts of a backup. */
import Type, { type Static } from 'typebox'
import type { NodeInfo } from '../../protocol/node.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { Bytes } from '../../protocol/schemas/schema.ts'
import { LocateState, VALUE_BYTES_MAX } from '../../protocol/state/index.ts'
import { schedulerStateId } from '../../protocol/work/backups.ts'
import { CommandError } from '../base/command-error.ts'
import { counted } from '../base/counted.ts'
import { pid } from '../runtime/index.ts'
import type { Part } from './file.ts'
import type { Cluster, PartKind, SaveOptions } from './parts.ts'
import {
  hasQuorum,
  isReadAlone,
  logsAmong,
  type Replica,
  type ReplicatedLog,
  withoutQuorum,
} from './replicas.ts'
import { lostBy, readVariables, replaceVariables, type Variables } from './variables.ts'

const authorityStateId = 'authority-state'

const SavedState = Type.Object({
  /** Of the actor. */
  id: Type.String(),
  /** Where its replicas were. */
  nodes: Type.Array(Type.String()),
  variables: Type.Array(
    Type.Object({ name: Type.String({ minLength: 1, maxLength: 256 }), value: Bytes }),
  ),
  /** Only for the scheduler: the services whose data is not in the backup. Backups that have no data of any service lack it. */
  uncovered: Type.Optional(
    Type.Array(Type.Object({ service: Type.String(), data: Type.String() })),
  ),
  /** Likewise, the named storage that no service mounts. Only backups without live copies have it. */
  uncovered_storage: Type.Optional(Type.Array(Type.String())),
})
export type SavedState = Static<typeof SavedState>

const checkShape = checker('state', SavedState)

export function checkState(content: unknown): string | undefined {
  const problem = checkShape(content)
  if (problem !== undefined) return problem
  const large = (content as SavedState).variables.find(
    ({ value }) => value.length > VALUE_BYTES_MAX,
  )
  return large && `the value of ${large.name} is too large`
}

export function variablesOf({ variables }: SavedState): Map<string, Uint8Array> {
  return new Map(variables.map(({ name, value }) => [name, value]))
}

/** The replicas below all states of the cluster, by the id of the state. */
export async function stateReplicas(cluster: Cluster): Promise<Map<string, Replica[]>> {
  const found = new Map<string, Replica[]>()
  for (const node of cluster.nodes) {
    for (const { id } of node.actors.filter(({ label }) => label === 'state')) {
      const replica = { node: node.node, log: await logOf(cluster, node, id) }
      found.set(id, [...(found.get(id) ?? []), replica])
    }
  }
  return found
}

async function logOf({ ask }: Cluster, { node, actors }: NodeInfo, id: string): Promise<string> {
  const logs = actors.filter(({ label }) => label === 'log replica').map((each) => each.id)
  if (logs.length === 1) return logs[0]!
  return (await ask(pid(id, node), LocateState, {})).log
}

/** Usually one. Nodes that do not share their `--replicas` keep separate states under one id. */
async function statesCalled(cluster: Cluster, id: string): Promise<ReplicatedLog[]> {
  return logsAmong(cluster, (await stateReplicas(cluster)).get(id) ?? [])
}

/** Saves each state with this id. */
export async function saveStates(
  cluster: Cluster,
  { id, kind, name: base }: { readonly id: string; readonly kind: string; readonly name: string },
  { stale, wants }: SaveOptions,
): Promise<Part[]> {
  const logs = await statesCalled(cluster, id)
  const parts: Part[] = []
  for (const log of logs) {
    const name = logs.length === 1 ? base : `${base}@${log.nodes[0]}`
    if (!wants(name)) continue
    const alone = isReadAlone(cluster, name, log, stale)
    const values = await readVariables(cluster.ask, log.best, alone)
    const variables = [...values].map(([name, value]) => ({ name, value }))
    parts.push({ name, kind, content: { id, nodes: [...log.nodes], variables } })
  }
  return parts
}

/**
 * The running state that takes a saved one, and its present variables.
 * @param start the command that starts such a state
 * @throws CommandError NOT_FOUND or NO_QUORUM
 */
export async function targetOf(
  cluster: Cluster,
  { name, content }: { readonly name: string; readonly content: SavedState },
  start: string,
): Promise<{ readonly log: ReplicatedLog; readonly present: Variables }> {
  const all = await statesCalled(cluster, content.id)
  // With several states of one id, in the backup or here, only the names of their nodes tell them apart.
  const isUnique = all.length === 1 && !name.includes('@')
  const [log, other] = all.filter(
    ({ nodes }) => isUnique || nodes.some((node) => content.nodes.includes(node)),
  )
  if (log === undefined || other !== undefined) {
    const problem = `the cluster has no place for ${name}, which was on ${content.nodes.join(', ')}`
    const next = `Start it on empty directories (${start}), or leave it out with --skip ${name}.`
    throw new CommandError('NOT_FOUND', problem, next)
  }
  if (!hasQuorum(log)) {
    const next = `Start its other replicas, or leave it out with --skip ${name}.`
    throw new CommandError('NO_QUORUM', withoutQuorum(name, log), next)
  }
  return { log, present: await readVariables(cluster.ask, log.best) }
}

export function occupied(name: string, names: readonly string[]): CommandError {
  const listed = `${names.slice(0, 3).join(', ')}${names.length > 3 ? ', ...' : ''}`
  return new CommandError(
    'CONFLICT',
    `${name} has data that is not in the backup, and may be newer: ${listed}`,
    `Keep it with --skip ${name}, or replace it with --force.`,
  )
}

export const states: PartKind<SavedState> = {
  kind: 'state',
  check: checkState,
  describe: ({ variables }) => counted(variables.length, 'variable'),

  async save(cluster, options) {
    const parts: Part[] = []
    for (const id of [...(await stateReplicas(cluster)).keys()].sort()) {
      if (id === schedulerStateId || id === authorityStateId) continue
      parts.push(
        ...(await saveStates(cluster, { id, kind: 'state', name: `state:${id}` }, options)),
      )
    }
    return parts
  },

  async prepare(cluster, part, { force }) {
    const start = 'meseta start state, under its former node names'
    const { log, present } = await targetOf(cluster, part, start)
    const saved = variablesOf(part.content)
    const lost = lostBy(present, saved)
    if (lost.length > 0 && !force) throw occupied(part.name, lost)
    if (lost.length === 0 && present.size === saved.size) return undefined
    const state = pid(part.content.id, log.best.node)
    return { write: () => replaceVariables(cluster.ask, state, present, saved) }
  },
}

/** Only a new first server takes these keys: a running cluster cannot change its own. */
export const authority: PartKind<SavedState> = {
  kind: 'authority',
  check: checkState,
  describe: () => 'the keys that sign logins and certificates',
  isSecret: true,
  save: (cluster, options) =>
    saveStates(cluster, { id: authorityStateId, kind: 'authority', name: 'authority' }, options),
  prepare: async () => undefined,
}
