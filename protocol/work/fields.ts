/** What the calls about services and jobs have in common (work.ts). */
import Type, { type Static } from 'typebox'
import { Double, mapOf, named, Uint32 } from '../schemas/schema.ts'

/** A table as the user wrote it. The scheduler reports its errors. */
export const Table = Type.Unsafe<Record<string, unknown>>(
  Type.Object({}, { additionalProperties: true }),
)
/** Of a service or job. Outside the default role, it begins with its role: `team/web`. */
export const name = Type.String({ minLength: 1, maxLength: 320 })
const ports = mapOf(Uint32)

const workTask = Type.Object({
  /** From 0. */
  index: Uint32,
  /** Version of the service's template; for a run, the attempt. */
  version: Uint32,
  task_id: Type.String(),
  agent_id: Type.String(),
  hostname: Type.String(),
  ports,
  state: Type.Enum(['starting', 'running', 'available', 'unreachable', 'ending']),
  /** Seconds since the Unix epoch. */
  launched: Double,
  /** The following are for instances of services. When it began to run. */
  started: Type.Optional(Double),
  /** Result of its last health check, and when the checks last began to pass. */
  healthy: Type.Optional(Type.Boolean()),
  healthy_since: Type.Optional(Double),
  /** IP address for its ports. */
  address: Type.Optional(Type.String()),
})
/** A task of a service or a run. */
export interface WorkTask extends Static<typeof workTask> {}
export const WorkTask = named<WorkTask>('Work.Task', workTask)

const FormerDefault = Type.Object({
  field: Type.String(),
  /** What a file needs to keep the value, and to take the new default. */
  keep: Type.String(),
  take: Type.String(),
})
/** A field that an upgrade has left with its former default. A new document must set it. */
export type FormerDefault = Static<typeof FormerDefault>
/** Absent: none. */
export const former_defaults = Type.Optional(Type.Array(FormerDefault))

/** Stands for the folder that a Compose project was last applied from. Only equality matters. */
export const folder_digest = Type.Optional(Type.String({ maxLength: 64 }))

/** Fields of every change. */
export const identified = {
  /** Any text that no other request has. The scheduler remembers it for some minutes. */
  request_id: Type.Optional(Type.String({ minLength: 1, maxLength: 64 })),
}
