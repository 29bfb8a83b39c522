/**
 * The registry in the log. An entry contains the records of one change. Each agent and each list
 * has its own record, so the size of a change does not depend on the size of the cluster. The last
 * entry with a record is valid. So the log can be truncated after the records were written again,
 * in any order and in parts.
 */

import Type, { type Static } from 'typebox'
import { StoredAcls, Team } from '../../protocol/access/teams.ts'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { OfferGrant } from '../../protocol/master/offer-grants.ts'
import { DiskRecord, UnreachableRecord } from '../../protocol/master/registrar.ts'
import { UsageCursor } from '../../protocol/master/usage.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import { type Check, checker } from '../../protocol/schemas/message.ts'
import { Bytes } from '../../protocol/schemas/schema.ts'
import {
  AgentInfo,
  DrainInfo,
  MachineInfo,
  QuotaConfig,
  TimeInfo,
} from '../../protocol/v1/index.ts'
import { deepFreeze } from '../runtime/index.ts'
import type { Change, Contents, Kind } from './contents.ts'

/** Kind, id, and the value; without a value the record is deleted. */
const Records = Type.Array(
  Type.Union([
    Type.Tuple([Type.String(), Type.String()]),
    Type.Tuple([Type.String(), Type.String(), Type.Unknown()]),
  ]),
)

/** The content of one position in the log. */
const Entry = Type.Object({
  epoch: Type.Integer({ minimum: 1 }),
  changes: Records,
  usage: Type.Optional(Records),
  schedulers: Type.Optional(Records),
  offerGrants: Type.Optional(Records),
})
type Entry = Static<typeof Entry>

const checkEntry = checker('entry', Entry)

const checks: Readonly<Record<Kind, Check>> = {
  admitted: checker('agent_info', AgentInfo),
  unreachable: checker('timestamp', UnreachableRecord),
  gone: checker('timestamp', TimeInfo),
  weights: checker('weight', Type.Number({ exclusiveMinimum: 0 })),
  drains: checker('drain_info', DrainInfo),
  disks: checker('disk', DiskRecord),
  deactivated: checker('deactivated', Type.Literal(true)),
  machines: checker('machine', MachineInfo),
  quotas: checker('quota_config', QuotaConfig),
  offerGrants: checker('grant', OfferGrant),
  teams: checker('team', Team),
  members: checker('teams', Type.Array(Type.String())),
  leftDefaults: checker('team', Type.String()),
  acls: checker('acls', StoredAcls),
  schedulers: checker('scheduler', Type.Literal(true)),
  capabilities: checker('capability', Type.Literal(true)),
  usageDays: checker('rows', Bytes),
  usageCursors: checker('cursor', UsageCursor),
  usageOrigin: checker('origin', Type.String()),
}

/** Errors of records, by kind and id, according to the entries read so far. */
export type Problems = Map<string, string>

/**
 * An unreadable record must stop its reader. If the registry forgot an agent, its id could be
 * assigned again.
 * @throws Error that names the first record
 */
export function refuseProblems(problems: Problems): void {
  for (const [key, problem] of problems)
    throw new Error(`the record ${JSON.stringify(key)} of the registry ${problem}`)
}

export function encodeEntry(epoch: number, changes: readonly Change[]): Uint8Array {
  const entry: Entry = { epoch, changes: [] }
  for (const { kind, id, value } of changes) {
    const part = partOf(kind)
    entry[part] ??= []
    entry[part].push(value === undefined ? [kind, id] : [kind, id, value])
  }
  return pack(entry)
}

function partOf(kind: Kind): Exclude<keyof Entry, 'epoch'> {
  if (kind.startsWith('usage')) return 'usage'
  return kind === 'schedulers' || kind === 'offerGrants' ? kind : 'changes'
}

/** The room that a record takes in the log, in ordinary records. A day of usage is much larger. */
export function weightOf(value: unknown): number {
  return value instanceof Uint8Array ? 1 + Math.floor(value.length / 512) : 1
}

/**
 * Applies an entry to the contents, and returns the weight of its records. Unreadable records are noted
 * in `problems` until a later entry overwrites or deletes them. A newer version may have deleted
 * its records to allow a downgrade to this one.
 */
export function readEntry(
  contents: Contents,
  data: Uint8Array,
  problems: Problems,
): Result<number> {
  let entry: Entry
  try {
    entry = unpack(data) as Entry
  } catch (error) {
    return err(`cannot be read: ${(error as Error).message}`)
  }
  const problem = checkEntry(entry)
  if (problem !== undefined) return err(`is wrong: ${problem}`)
  // Written by a replaced registrar that got no confirmation, but chosen by a later election.
  if (entry.epoch < contents.epoch) return ok(0)
  let weight = 0
  const { changes, usage = [], schedulers = [], offerGrants = [] } = entry
  for (const [kind, id, value] of [...changes, ...usage, ...schedulers, ...offerGrants]) {
    weight += weightOf(value)
    const wrong = readRecord(contents, kind, id, value)
    if (wrong === undefined) problems.delete(`${kind}/${id}`)
    else problems.set(`${kind}/${id}`, wrong)
  }
  contents.epoch = entry.epoch
  return ok(weight)
}

function readRecord(
  contents: Contents,
  kind: string,
  id: string,
  value: unknown,
): string | undefined {
  if (!Object.hasOwn(checks, kind)) return value === undefined ? undefined : 'is of an unknown kind'
  const records = contents[kind as Kind]
  if (value === undefined) {
    records.delete(id)
    return undefined
  }
  const problem = checks[kind as Kind](value)
  if (problem !== undefined) return `is wrong: ${problem}`
  if (kind === 'admitted' && (value as AgentInfo).id?.value !== id) return 'contains a different id'
  // Frozen, so that the reading master needs no copy. Bytes are a view into a large part of the log.
  const kept = value instanceof Uint8Array ? new Uint8Array(value) : deepFreeze(value)
  records.set(id, kept as never)
  return undefined
}

const kinds = Object.keys(checks) as Kind[]

/** By their weight. */
export function countRecords(contents: Contents): number {
  let sum = 0
  for (const kind of kinds) sum += contents[kind].size
  for (const rows of contents.usageDays.values()) sum += weightOf(rows) - 1
  return sum
}

/** All current records, to write them again. */
export function keysOf(contents: Contents): Array<readonly [Kind, string]> {
  return kinds.flatMap((kind) => [...contents[kind].keys()].map((id) => [kind, id] as const))
}
