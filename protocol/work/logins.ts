/** Logins with which programs outside the cluster reach the actors of a role (docs/develop/task-logins.md). */
import Type from 'typebox'
import { answered, name } from './fields.ts'

/** A login ends this long after the last call for it, ms. */
export const leaseMs = 30_000

export const LeaseLogin = answered(
  'LEASE_LOGIN',
  "A login that reaches the actors of a service's role, for those who may start its tasks. It ends 30 seconds after the last call.",
  {
    lease_login: Type.Object({
      name,
      /** Only extends the caller's login, without an audit record. NOT_FOUND if it has ended. */
      renew: Type.Optional(Type.Boolean()),
      /** What the caller says that it will do, for the audit record. */
      purpose: Type.Optional(Type.String({ maxLength: 500 })),
    }),
  },
  {
    lease_login: Type.Object({
      /** The full name of the service. */
      name: Type.String(),
      /** As in a credentials file. Absent if the brokers need no login. */
      credentials: Type.Optional(Type.String()),
    }),
  },
)
