/**
 * The documents of services, which should always run, and jobs, which should end:
 *
 * [service.web]
 * command = "python3 -m http.server $PORT"
 * count = 3
 * ports = ["http"]
 *
 * Sizes are converted to MB, and durations to seconds.
 */

import { err, ok } from '../../protocol/result.ts'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import {
  type Field,
  type FieldError,
  mapOf,
  mustBe,
  optional,
  table,
  text,
  withDefault,
} from './fields.ts'
import { type JobDocument, job } from './job-spec.ts'
import { renameDependency } from './lifecycle.ts'
import { isTable } from './literal.ts'
import { type ServiceDocument, service } from './service-spec.ts'
import { FULL_NAME, NAME_TAKES, ROLE, ROLE_TAKES } from './task-spec.ts'

export * from './job-spec.ts'
export { type Login, loginsOf } from './login.ts'
export type { Place } from './place.ts'
export * from './service-spec.ts'
export {
  type HealthDocument,
  MAIN_PART,
  NAME,
  NAME_TAKES,
  type TaskDocument,
  taskFields,
  validateTask,
} from './task-spec.ts'

/** Services and jobs by their full names. */
export interface WorkloadDocuments {
  readonly service: Readonly<Record<string, ServiceDocument>>
  readonly job: Readonly<Record<string, JobDocument>>
}

const role = optional(text(ROLE_TAKES, ROLE))
const onlyRole = table({ role })

/** Documents by name. Each may have a `role`, which is not a part of it but of its name. */
function named<T>(document: Field<T>) {
  const withRole: Field<{ readonly role: string | undefined; readonly document: T }> = {
    read(value) {
      if (!isTable(value)) return mustBe('a table', value)
      const { role: given, ...rest } = value
      const own = onlyRole.read({ role: given })
      const read = document.read(rest)
      if (own.ok && read.ok) return ok({ role: own.value.role, document: read.value })
      return err([own, read].flatMap((each) => (each.ok ? [] : each.error)))
    },
  }
  return withDefault(mapOf(withRole, { takes: NAME_TAKES, key: FULL_NAME }), {})
}

const file = table({ service: named(service), job: named(job), role })

/** A file. In the result, each name has the role that the file gave it. */
export const work: Field<WorkloadDocuments> = {
  read(value) {
    const read = file.read(value)
    if (!read.ok) return read
    const errors: FieldError[] = []
    const all = { service: {}, job: {} }
    for (const kind of ['service', 'job'] as const) {
      for (const [name, { role, document }] of Object.entries(read.value[kind])) {
        const full = qualifyName(name, role ?? read.value.role)
        if (role !== undefined && role !== roleOfName(full))
          errors.push({ path: [kind, name, 'role'], problem: 'differs from the role in the name' })
        else if (Object.hasOwn(all[kind], full))
          errors.push({ path: [kind, name], problem: `is the second ${kind} named ${full}` })
        Object.assign(all[kind], { [full]: document })
      }
    }
    return errors.length > 0 ? err(errors) : ok(renamed(all, (name) => name))
  },
}

/**
 * The documents under other names. Names in `after` change in the same way, and have the role of
 * their document unless they have one of their own.
 */
export function renamed(
  documents: WorkloadDocuments,
  rename: (name: string) => string,
): WorkloadDocuments {
  const each = <T>(
    all: Readonly<Record<string, T>>,
    change: (document: T, sibling: (name: string) => string) => T,
  ) =>
    Object.fromEntries(
      Object.entries(all).map(([name, document]) => [
        rename(name),
        change(document, (other) => rename(qualifyName(other, roleOfName(name)))),
      ]),
    )
  return {
    service: each(documents.service, (own, sibling) => ({
      ...own,
      after: own.after.map((entry) => renameDependency(entry, sibling)),
    })),
    job: each(documents.job, (own, sibling) => ({
      ...own,
      after: own.after.map((parent) => ({ ...parent, job: sibling(parent.job) })),
    })),
  }
}
