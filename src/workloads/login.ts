/** The field `login`: what a task may do on the cluster's brokers, within its role. */
import { loginKinds } from '../../protocol/access/task-logins.ts'
import { list, normalized, oneOf } from './fields.ts'

export type Login = (typeof loginKinds)[number]

/** Each kind once and in one order, so that another spelling does not begin an update. */
export const login = normalized(
  list(oneOf(...loginKinds)),
  (given): readonly Login[] | undefined =>
    given.length > 0 ? loginKinds.filter((kind) => given.includes(kind)) : undefined,
)

/** The logins of a document's main task. The node of a `module` needs one for actors. */
export function loginsOf(document: {
  readonly login?: readonly Login[] | undefined
  readonly module?: unknown
}): readonly Login[] {
  const kinds = new Set(document.login)
  if (document.module !== undefined) kinds.add('actors')
  if (kinds.has('reservations')) kinds.add('framework')
  return loginKinds.filter((kind) => kinds.has(kind))
}
