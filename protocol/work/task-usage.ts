/** What the ended tasks of a run used, beside what they asked for. */
import Type from 'typebox'
import { Double, Uint32, Uint64 } from '../schemas/schema.ts'
import { TaskUsage } from '../v1/status.ts'

/** Memory in MB. */
const asked = Type.Object({ cpus: Double, mem: Double })

/** Of a task's last attempt, if that has ended and its agent has measured it. */
export const taskUsageFields = { usage: Type.Optional(TaskUsage), asked: Type.Optional(asked) }

/** Over the last attempts of an ended run's tasks, as far as they were measured. */
export const RunUsage = Type.Object({
  tasks: Uint32,
  /** The longest. */
  duration_secs: Type.Optional(Double),
  /** The sum. */
  cpu_secs: Type.Optional(Double),
  /** The highest average of a task. */
  cpus: Type.Optional(Double),
  /** The highest. */
  mem_peak_bytes: Type.Optional(Uint64),
  cpu_estimated: Type.Optional(Type.Boolean()),
  mem_estimated: Type.Optional(Type.Boolean()),
  /** The largest request. */
  asked,
  /** The requests that were far too large for all tasks. */
  oversized: Type.Array(Type.Enum(['cpus', 'mem'])),
})
