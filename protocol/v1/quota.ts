/** Quota documents. */
import Type, { type Static } from 'typebox'
import { mapOf, named } from '../schemas/schema.ts'
import { ValueScalar } from './resources.ts'

const quotaConfig = Type.Object({
  role: Type.String(),
  /** By resource name. Absent names are not guaranteed. */
  guarantees: Type.Optional(mapOf(ValueScalar)),
  /** By resource name. Absent names are not limited. */
  limits: Type.Optional(mapOf(ValueScalar)),
})
/** The quota of one role. The default has neither guarantees nor limits. */
export interface QuotaConfig extends Static<typeof quotaConfig> {}
export const QuotaConfig = named<QuotaConfig>('quota.QuotaConfig', quotaConfig)

const quotaState = Type.Object({
  ...quotaConfig.properties,
  /**
   * Meseta only: what is charged to the role and its children, by resource name. Offers are not
   * charged.
   */
  consumed: Type.Optional(mapOf(ValueScalar)),
})
/** The quota of one role, and its use. */
export interface QuotaState extends Static<typeof quotaState> {}
export const QuotaState = named<QuotaState>('quota.QuotaState', quotaState)
