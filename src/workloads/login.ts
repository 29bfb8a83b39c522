/** The field `login`: what a task may do on the cluster's brokers, within its role. */
import { ok } from '../../protocol/result.ts'
import { loginKinds } from '../../protocol/task-logins.ts'
import { type Field, list, oneOf } from './fields.ts'

export type Login = (typeof loginKinds)[number]

const written = list(oneOf(...loginKinds))

/** Each kind once and in one order, so that another spelling does not begin an update. */
export const login: Field<readonly Login[] | undefined> = {
  read(value) {
    const read = written.read(value)
    if (!read.ok) return read
    const kinds = loginKinds.filter((kind) => read.value.includes(kind))
    return ok(kinds.length > 0 ? kinds : undefined)
  },
}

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
