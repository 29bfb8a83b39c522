/** Meseta only: the exclusive offers that an operator grants to a role, or to one framework in it. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'

/** The fields that identify a grant. */
export const offerGrantKey = {
  /** Includes its subroles. */
  role: Type.String(),
  /** The name or id of a framework. Absent: all frameworks in the role. */
  framework: Type.Optional(Type.String({ minLength: 1 })),
}

export const offerGrantFields = {
  ...offerGrantKey,
  /**
   * The principal that `framework` must have, because anybody can choose a name or an id. If it is
   * absent and the cluster has logins, the framework must have none.
   */
  principal: Type.Optional(Type.String({ minLength: 1 })),
  /** How long each offer stays exclusive. */
  timeout_ms: Type.Number({ exclusiveMinimum: 0 }),
}

const offerGrant = Type.Object(offerGrantFields)
/** Offers that are not lent until a time-out, up to the fair share or the guarantee. */
export interface OfferGrant extends Static<typeof offerGrant> {}
export const OfferGrant = named<OfferGrant>('OfferGrant', offerGrant)

export type OfferGrantKey = Pick<OfferGrant, keyof typeof offerGrantKey>

/** `ROLE`, or `FRAMEWORK in ROLE`. It is unique, because the name of a role has no spaces. */
export function offerGrantName({ role, framework }: OfferGrantKey): string {
  return framework === undefined ? role : `${framework} in ${role}`
}
