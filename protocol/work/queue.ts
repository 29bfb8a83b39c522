/** The scheduler's call about waiting work (work.ts). */
import Type, { type Static } from 'typebox'
import { list } from '../schemas/paging.ts'
import { Double, named, Uint32 } from '../schemas/schema.ts'
import { reasons } from './reasons.ts'

const queueEntry = Type.Object({
  /** Among all work that waits for resources, from 1. Absent: it waits for something else. */
  position: Type.Optional(Uint32),
  kind: Type.Enum(['service', 'job']),
  /** The full name. */
  name: Type.String(),
  /** Number of the run. */
  run: Type.Optional(Uint32),
  role: Type.String(),
  owner: Type.Optional(Type.String()),
  /** What the services and jobs of the role have of the cluster, from 0 to 1, and its weight. */
  share: Double,
  weight: Double,
  /** Number of its tasks that wait, and of those that run. */
  waiting: Uint32,
  running: Uint32,
  /** Its tasks must start together. */
  together: Type.Optional(Type.Boolean()),
  /** Seconds since the Unix epoch. */
  submitted: Double,
  /** By when the time limits of running jobs have made room for it. */
  starts_by: Type.Optional(Double),
  /** When it preempts work of a lower class, unless room comes free before. */
  preempts_at: Type.Optional(Double),
  reason: Type.String(),
  reasons,
})
/** A service, or a run of a job, with tasks that wait. */
export interface QueueEntry extends Static<typeof queueEntry> {}
export const QueueEntry = named<QueueEntry>('Work.QueueEntry', queueEntry)

export const GetQueue = list('GET_QUEUE', 'The waiting work in its order, and why it waits.', {
  get_queue: Type.Object({ queue: Type.Array(QueueEntry) }),
})
