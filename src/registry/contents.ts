/**
 * The contents of the registry: everything that outlives a master. The registrar uses them to
 * decide and to write. The leading master has the same contents, updated with each answer of the
 * registrar.
 */

import type { Policy, StoredAcls, Team } from '../../protocol/access/teams.ts'
import { type OfferGrant, offerGrantName } from '../../protocol/master/offer-grants.ts'
import type { DiskRecord, Registry, UnreachableRecord } from '../../protocol/master/registrar.ts'
import type { UsageCursor } from '../../protocol/master/usage.ts'
import {
  type AgentInfo,
  type DrainInfo,
  type MachineInfo,
  machineKey,
  type QuotaConfig,
  type TimeInfo,
} from '../../protocol/v1/index.ts'
import { defined } from '../base/defined.ts'

function noRecords() {
  return {
    /** Agents that may be in service, by id. Each agent is here, in `unreachable` or in `gone`. */
    admitted: new Map<string, AgentInfo>(),
    /** By id, with the time at which they became unreachable. */
    unreachable: new Map<string, UnreachableRecord>(),
    /** Agents that never return, with the time at which they were marked gone. */
    gone: new Map<string, TimeInfo>(),
    weights: new Map<string, number>(),
    /** Agents that are draining or drained. */
    drains: new Map<string, DrainInfo>(),
    /** Age of each agent's disk; kept for some time after the agent has left. */
    disks: new Map<string, DiskRecord>(),
    /** Agents that are not offered, including those in `drains`. */
    deactivated: new Map<string, true>(),
    /** The maintenance schedule, by `machineKey`. */
    machines: new Map<string, MachineInfo>(),
    quotas: new Map<string, QuotaConfig>(),
    /** Grants of exclusive offers, by `offerGrantName`. */
    offerGrants: new Map<string, OfferGrant>(),
    teams: new Map<string, Team>(),
    /** The teams of each login that is or was in one, without the ACL document's teams. */
    members: new Map<string, string[]>(),
    /** The default team of each login that has left it, and is still in others. */
    leftDefaults: new Map<string, string>(),
    /** At most one, with the id `aclsId`. */
    acls: new Map<string, StoredAcls>(),
    /** Framework ids that the scheduler of services has had. */
    schedulers: new Map<string, true>(),
    /** Capabilities that a master needs to lead with these contents. */
    capabilities: new Map<string, true>(),
    /** These three are described in usage.ts. The master's copy lacks them. */
    usageDays: new Map<string, Uint8Array>(),
    usageCursors: new Map<string, UsageCursor>(),
    usageOrigin: new Map<string, string>(),
  }
}

export interface Contents extends Readonly<ReturnType<typeof noRecords>> {
  /** Epoch of the leader that wrote last. */
  epoch: number
}

export const aclsId = 'document'

/** A kind of record. Kind and id together are the key of a record. */
export type Kind = Exclude<keyof Contents, 'epoch'>

/** The contents of the records. */
type Value = { [K in Kind]: Contents[K] extends Map<string, infer V> ? V : never }[Kind]

/** A record to write, or to delete if it has no `value`. */
export interface Change {
  readonly kind: Kind
  readonly id: string
  readonly value?: Value
}

export function emptyContents(): Contents {
  return { epoch: 0, ...noRecords() }
}

/** The change that writes a record. */
export function put<K extends Kind>(
  kind: K,
  id: string,
  value: Value & Parameters<Contents[K]['set']>[1],
): Change {
  return { kind, id, value }
}

/** The change that deletes a record; none if there is no such record. */
export function remove(contents: Contents, kind: Kind, id: string): Change[] {
  return contents[kind].has(id) ? [{ kind, id }] : []
}

/** Applies changes that were calculated for these contents. */
export function commit(contents: Contents, changes: readonly Change[]): void {
  for (const { kind, id, value } of changes) {
    if (value === undefined) contents[kind].delete(id)
    else contents[kind].set(id, value as never)
  }
}

/** Whether the agent is admitted or unreachable, and may return with its tasks. */
export function isMember(
  { admitted, unreachable }: Pick<Contents, 'admitted' | 'unreachable'>,
  agentId: string,
): boolean {
  return admitted.has(agentId) || unreachable.has(agentId)
}

/**
 * The contents as the document that a new leader reads. Lists of agents that left begin with the
 * oldest.
 */
export function toRegistry(contents: Contents): Registry {
  const since = (times: ReadonlyMap<string, UnreachableRecord>) =>
    [...times]
      .sort(([, a], [, b]) => a.nanoseconds - b.nanoseconds)
      .map(([value, { hostname, ...timestamp }]) =>
        defined({ agent_id: { value }, timestamp, hostname }),
      )
  return {
    epoch: contents.epoch,
    admitted: [...contents.admitted.values()],
    unreachable: since(contents.unreachable),
    gone: since(contents.gone),
    weights: Object.fromEntries(contents.weights),
    drains: [...contents.drains].map(([value, drain_info]) => ({
      agent_id: { value },
      drain_info,
    })),
    disks: [...contents.disks].map(([value, disk]) => ({ agent_id: { value }, ...disk })),
    deactivated: [...contents.deactivated.keys()].map((value) => ({ value })),
    machines: [...contents.machines.values()],
    quotas: [...contents.quotas.values()],
    ...(contents.offerGrants.size > 0 && { offer_grants: [...contents.offerGrants.values()] }),
    ...(hasPolicy(contents) && { policy: policyOf(contents) }),
    ...(contents.schedulers.size > 0 && { schedulers: [...contents.schedulers.keys()] }),
  }
}

export function hasPolicy({ teams, members, acls }: Contents): boolean {
  return teams.size + members.size + acls.size > 0
}

export function policyOf({ teams, members, leftDefaults, acls }: Contents): Policy {
  const stored = acls.get(aclsId)
  return {
    teams: [...teams.values()],
    members: [...members].map(([name, roles]) =>
      defined({ name, teams: roles, left_default: leftDefaults.get(name) }),
    ),
    ...(stored !== undefined && { acls: stored }),
  }
}

/** The reverse. Capabilities are left out, because the registrar checks them before it answers. */
export function fromRegistry(registry: Registry): Contents {
  const contents = emptyContents()
  contents.epoch = registry.epoch
  for (const info of registry.admitted) {
    if (info.id !== undefined) contents.admitted.set(info.id.value, info)
  }
  for (const { agent_id, timestamp, ...host } of registry.unreachable) {
    contents.unreachable.set(agent_id.value, { ...timestamp, ...host })
  }
  for (const { agent_id, timestamp } of registry.gone) contents.gone.set(agent_id.value, timestamp)
  for (const [role, weight] of Object.entries(registry.weights)) contents.weights.set(role, weight)
  for (const { agent_id, drain_info } of registry.drains) {
    contents.drains.set(agent_id.value, drain_info)
  }
  for (const { agent_id, ...disk } of registry.disks) contents.disks.set(agent_id.value, disk)
  for (const { value } of registry.deactivated) contents.deactivated.set(value, true)
  for (const machine of registry.machines) contents.machines.set(machineKey(machine.id), machine)
  for (const config of registry.quotas) contents.quotas.set(config.role, config)
  for (const grant of registry.offer_grants ?? []) {
    contents.offerGrants.set(offerGrantName(grant), grant)
  }
  const { teams = [], members = [], acls } = registry.policy ?? {}
  for (const team of teams) contents.teams.set(team.name, team)
  for (const { name, teams: roles, left_default } of members) {
    contents.members.set(name, roles)
    if (left_default !== undefined) contents.leftDefaults.set(name, left_default)
  }
  if (acls !== undefined) contents.acls.set(aclsId, acls)
  for (const id of registry.schedulers ?? []) contents.schedulers.set(id, true)
  return contents
}
