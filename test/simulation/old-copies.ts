/** Sets disks back to old copies. */
import { isDeepStrictEqual } from 'node:util'
import { positionOf } from '../../actors/log/replica/records.ts'
import { heardOf, isBehind } from '../../actors/log/replica/stale-disk.ts'
import type { RegistrarState } from '../../actors/registrar/state.ts'
import { unpack } from '../../protocol/encoding/codec.ts'
import type { Voted } from '../../protocol/log/index.ts'
import type { Backup } from '../../src/adapters/memory/memory-store.ts'
import { stripChecksum } from '../../src/adapters/storage/checksummed-store.ts'
import type { Cluster } from './cluster.ts'
import type { SimulatedHost } from './host.ts'
import { type Contents, readMetadata, readProgress } from './log-disk.ts'
import { diskOf, type LogId, logPaths, logsOf } from './log-rules.ts'
import { ensembleOf } from './member-rules.ts'
import { agentIdIn, agentIdOf, agentStateOf, agentStore, leaderOf, stateOf } from './views.ts'

/**
 * Sets a disk back if that must be noticed: the disks of all other replicas show that this one has
 * voted since the copy was made (actors/log/replica/stale-disk.ts). Otherwise leaves it unchanged.
 */
export function setBack(cluster: Cluster, host: SimulatedHost, backup: Backup): void {
  const { name, storage } = host
  const ids = Object.keys(logPaths) as LogId[]
  // A wiped disk counts its changes from zero, so equal counts are not enough.
  const differs = (path: string) =>
    backup.changes(path) !== storage.changes(path) ||
    !isDeepStrictEqual(backup.contents(path), storage.contents(path))
  const changed = ids.filter((id) => differs(logPaths[id]))
  const copies = changed.map((id) => [id, votesOn(name, backup.contents(logPaths[id]))] as const)
  const others = cluster.masters.filter((other) => other !== host)
  const isKnown = copies.every(([id, copy]) =>
    others.every((other) => {
      const metadata = readMetadata(other.storage.contents(logPaths[id]))
      // It has no vote now, and learns of the votes of others before it gets one.
      const isOutside = !ensembleOf(cluster, id).replicas.includes(other.name)
      if (copy && isOutside && (metadata === undefined || metadata.status === 'REMOVED'))
        return true
      return copy && metadata && isBehind(copy, heardOf(metadata, name))
    }),
  )
  if (changed.length === 0 || !isKnown) return
  cluster.mark('a disk is set back to an old copy')
  const logs = logsOf(cluster)
  const former = diskOf(host)
  host.restore(backup)
  for (const id of ids) if (!changed.includes(id)) logs[id].moved(former, diskOf(host))
  for (const [id, copy] of copies) {
    if (copy !== undefined) logs[id].setBack(diskOf(host), copy.generation)
  }
}

/** For each host of an agent on an old copy: the disk, the agent's id, and the age of the disk. */
const oldAgents = new WeakMap<SimulatedHost, { disks: number; id: string; age: number }>()
/** How long an agent has to learn it, ms. */
const refusedMs = 30_000

/**
 * Sets an agent's disk back if that must be noticed: the registry has recorded a higher age since
 * the copy was made. Otherwise leaves it unchanged.
 */
export function setAgentBack(cluster: Cluster, host: SimulatedHost, backup: Backup): void {
  const id = agentIdOf(host)
  const copy = backup.contents(agentStore)
  if (id === undefined || agentIdIn(copy) !== id) return
  // The master knows the age as soon as it is chosen; the registrar does not wait for that.
  const age = leaderOf(cluster)?.master.registry.disks.get(id)?.disk_age
  if (age === undefined || ageIn(copy) >= age) return
  cluster.mark('an agent is set back to an old copy')
  host.restore(backup)
  oldAgents.set(host, { disks: host.disks, id, age })
  cluster.operators.renew(host.name, id, refusedMs)
}

/**
 * Whether an agent works under its old id on an old copy of its disk, although the registry knows
 * better.
 */
export function goesByOldCopy(cluster: Cluster, host: SimulatedHost): boolean {
  const old = oldAgents.get(host)
  if (old?.disks !== host.disks) return false
  const agent = agentStateOf(host)
  if (agent?.phase !== 'RUNNING' || agent.info.id?.value !== old.id) return false
  // The registry forgets it with an agent that has left.
  return (knownAge(cluster, old.id) ?? 0) >= old.age
}

/** The age of an agent's disk according to the registrar, not the master. */
function knownAge(cluster: Cluster, id: string): number | undefined {
  const host = leaderOf(cluster)?.host
  return host && stateOf<RegistrarState>(host, 'registrar')?.contents.disks.get(id)?.disk_age
}

function ageIn(contents: Contents): number {
  const value = contents.get('age')
  const content = value && stripChecksum('age', value)
  return content === undefined ? 0 : (unpack(content) as number)
}

/** What a node's replica knows of its own votes, given this disk. */
function votesOn(node: string, contents: Contents): Voted | undefined {
  const metadata = readMetadata(contents)
  if (metadata === undefined) return undefined
  const positions = [...contents.keys()].flatMap((key) => positionOf(key) ?? [])
  const end = Math.max(0, readProgress(contents).begin - 1, ...positions)
  return { generation: metadata.generations[node] ?? 0, promised: metadata.promised, end }
}
