/** What the tasks of all frameworks have held and used in a period. Meseta only. */
import Type, { type Static } from 'typebox'
import { UsageKind } from '../master/usage.ts'
import { list } from '../schemas/paging.ts'
import { Double, Uint32 } from '../schemas/schema.ts'

export const usageGroups = ['month', 'day', 'role', 'owner', 'job'] as const
export type UsageGroup = (typeof usageGroups)[number]

const text = Type.Optional(Type.String())
/** In UTC. */
const date = Type.Optional(Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\d$' }))

export const UsageQuery = Type.Object({
  /** The first and the last day. Absent: no limit. */
  since: date,
  until: date,
  /** Absent: role, owner and job. */
  by: Type.Optional(Type.Array(Type.Enum(usageGroups))),
  /** Includes the roles below it. */
  role: text,
  owner: text,
  job: text,
})
export type UsageQuery = Static<typeof UsageQuery>

/** It has the names that `by` asks for. `kind` comes with `job`. */
export const UsageSum = Type.Object({
  month: text,
  day: text,
  role: text,
  owner: text,
  kind: Type.Optional(UsageKind),
  job: text,
  /** Number of tasks that began. Each attempt is one. */
  tasks: Double,
  /** Allocated. */
  cpu_hours: Double,
  /** Measured. */
  cpu_used_hours: Double,
  /** Allocated, in units of 1024 MB. */
  mem_gb_hours: Double,
  gpu_hours: Double,
})
export type UsageSum = Static<typeof UsageSum>

export const GetUsage = list(
  'GET_USAGE',
  'Hours of CPU, memory and GPUs in a period, by role, owner and job.',
  {
    get_usage: Type.Object({
      usage: Type.Array(UsageSum),
      /** Agents whose latest usage is missing. They report it when they answer again. */
      late_agents: Uint32,
      /** COMPAT(0.9.0): its command reads this field. It is always 0. */
      unmetered_agents: Uint32,
    }),
  },
  { get_usage: Type.Optional(UsageQuery) },
)
