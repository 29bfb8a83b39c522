/** How many calls frameworks may make. */
import Type, { type Static } from 'typebox'
import { document } from '../schemas/message.ts'
import { Double, Uint64 } from '../schemas/schema.ts'

const rateLimit = Type.Object({
  principal: Type.String(),
  /** Maximum calls a second by all frameworks of the principal together. Absent: unlimited. */
  qps: Type.Optional(Double),
  /** Maximum number of calls that may wait. */
  capacity: Type.Optional(Uint64),
})

const rateLimits = Type.Object({
  limits: Type.Optional(Type.Array(rateLimit)),
  /** For all frameworks without a limit for their principal, together. */
  aggregate_default_qps: Type.Optional(Double),
  aggregate_default_capacity: Type.Optional(Uint64),
})
export interface RateLimits extends Static<typeof rateLimits> {}
export const RateLimits = document('rate_limits', rateLimits)
