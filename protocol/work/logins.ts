/** Logins with which programs outside the cluster reach the actors of a role, or are a framework (docs/develop/task-logins.md). */
import Type from 'typebox'
import { loginKinds } from '../access/task-logins.ts'
import { answered } from '../schemas/calls.ts'
import { name } from './fields.ts'

/** A login ends this long after the last call for it, ms. */
export const leaseMs = 30_000

export const LeaseLogin = answered(
  'LEASE_LOGIN',
  "A login that reaches the actors of a service's role, for those who may start its tasks; or with `framework`, the login that a task of the caller could have. It ends 30 seconds after the last call.",
  {
    lease_login: Type.Object({
      name,
      /** With this, `name` is a framework's name, and need not be a service's. */
      framework: Type.Optional(
        Type.Object({
          /** Of its tasks. Default: as for a service. */
          user: Type.Optional(Type.String({ minLength: 1, maxLength: 256 })),
          /** What the login is for besides, as in the field `login` of a service. */
          login: Type.Optional(Type.Array(Type.Enum(loginKinds), { maxItems: loginKinds.length })),
        }),
      ),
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
      /** For a framework: the variables that a task with this login has. */
      variables: Type.Optional(Type.Record(Type.String(), Type.String())),
    }),
  },
)
