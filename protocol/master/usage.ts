/** Sums of what tasks have held and used, as agents report them and the registry keeps them. */
import Type, { type Static } from 'typebox'

/** Longer names are cut, so that the size of a row is bounded. */
export const USAGE_NAME_MAX = 256

const Name = Type.String({ maxLength: USAGE_NAME_MAX })
const Amount = Type.Number({ minimum: 0, maximum: 1e18 })

/** Days since the Unix epoch, in UTC. */
const Day = Type.Integer({ minimum: 0, maximum: 2_000_000 })

/** `other`: several jobs that were merged. */
export const UsageKind = Type.Enum(['job', 'service', 'framework', 'other'])

/** The names that a merged row has lost are empty. */
export const UsageRow = Type.Object({
  role: Name,
  owner: Name,
  /** Of the host. The rules say who may see the tasks of a user. */
  user: Name,
  kind: UsageKind,
  job: Name,
  /** Number of tasks that began. */
  tasks: Amount,
  cpu_secs: Amount,
  cpu_used_secs: Amount,
  mem_mb_secs: Amount,
  gpu_secs: Amount,
})
export type UsageRow = Static<typeof UsageRow>

export const UsageDay = Type.Object({ day: Day, rows: Type.Array(UsageRow) })
export type UsageDay = Static<typeof UsageDay>

/** It never changes, so a master can tell by its number whether it is counted. */
export const UsageBatch = Type.Object({
  sequence: Type.Integer({ minimum: 1 }),
  days: Type.Array(UsageDay),
})
export type UsageBatch = Static<typeof UsageBatch>

/** `origin` names the registry that has counted it. A restored registry has several. */
export const SavedUsageDay = Type.Object({
  origin: Type.String({ pattern: '^[^/]{1,128}$' }),
  ...UsageDay.properties,
})
export type SavedUsageDay = Static<typeof SavedUsageDay>

/** The last batch of an agent that is counted, and when it was. */
export const UsageCursor = Type.Object({ sequence: Type.Integer({ minimum: 1 }), day: Day })
export type UsageCursor = Static<typeof UsageCursor>

/** Labels of the scheduler's tasks: the record of their service or job, and its owner. */
export const workloadLabel = 'meseta.workload'
/** A framework with the login of a task has this one too. */
export const ownerLabel = 'meseta.owner'
