/** The call with which a scheduler of services and jobs finds others that are not its replicas. */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { Double, named } from '../schemas/schema.ts'

const identity = Type.Object({
  node: Type.String(),
  /** When it began to lead, in seconds since the Unix epoch. */
  leading_since: Double,
  /** Since when it has led with services, jobs or volumes. Absent: it has none. */
  working_since: Type.Optional(Double),
  /** When its records were restored from a backup. Absent: never. */
  restored: Type.Optional(Double),
})
export interface SchedulerIdentity extends Static<typeof identity> {}
export const SchedulerIdentity = named<SchedulerIdentity>('Work.Scheduler', identity)

export const GetScheduler = answered(
  'GET_SCHEDULER',
  'The leading scheduler. Schedulers ask each other, because a cluster can have only one.',
  {
    get_scheduler: Type.Optional(
      Type.Object({
        asker: Type.Optional(SchedulerIdentity),
        /** Asks for the `progress` of the change that has this `request_id`. */
        request_id: Type.Optional(Type.String({ maxLength: 64 })),
      }),
    ),
  },
  {
    get_scheduler: Type.Object({
      scheduler: SchedulerIdentity,
      /** The ids that its framework has had, the latest first. They are part of the paths of sandboxes. */
      framework_ids: Type.Array(Type.String()),
      /** Rises while the scheduler stores changes. Absent: the change is answered, or has not arrived. */
      progress: Type.Optional(Double),
    }),
  },
)
