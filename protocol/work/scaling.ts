/** Events about services that scale by demand. They are published on `workEvent` (subjects.ts). */
import Type from 'typebox'
import { type AnyOf, member, validator } from '../schemas/family.ts'
import { Uint32 } from '../schemas/schema.ts'

const ServiceScaled = member('SERVICE_SCALED', 'The demand has changed the count of a service.', {
  service_scaled: Type.Object({ service: Type.String(), from: Uint32, to: Uint32 }),
})

const ScalingFailed = member(
  'SCALING_FAILED',
  'The command `demand` or `retire` of a service has begun to fail, so its count stays.',
  { scaling_failed: Type.Object({ service: Type.String(), reason: Type.String() }) },
)

const ScalingResumed = member('SCALING_RESUMED', 'Those commands work again.', {
  scaling_resumed: Type.Object({ service: Type.String() }),
})

export const scalingEvents = [ServiceScaled, ScalingFailed, ScalingResumed] as const
export type ScalingEvent = AnyOf<typeof scalingEvents>

/** Validates a decoded value of either format as an event about scaling. */
export const validateScalingEvent = validator(scalingEvents, { noun: 'event' })
