/** Resolves the names in a call (protocol/work/names.ts), so that handlers get only full names. */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Finding, WorkCall } from '../../../protocol/work/index.ts'
import {
  inRole,
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
  shortName,
  withName,
} from '../../../protocol/work/names.ts'
import { defaultTeamOf } from '../../../src/security/acl/index.ts'
import { pathText } from '../../../src/workloads/fields.ts'
import { dependencyName } from '../../../src/workloads/lifecycle.ts'
import { renamed, type WorkloadDocuments, work } from '../../../src/workloads/spec.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import { because, invalid, withRefusals } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import type { Caller } from './handlers.ts'

/** A login has the role of its default team, unless one of its teams is the default role. A task has its own. */
export function namespacesFor({ roles }: Core, caller: Caller | undefined): Namespaces {
  const ofTask = taskOfPrincipal(caller?.principal)?.role
  const team = ofTask === undefined ? (caller?.acls.teams.get(caller.principal) ?? []) : [ofTask]
  const login_role = team.includes(roles.main)
    ? undefined
    : (ofTask ?? (caller && defaultTeamOf(caller.acls, caller.principal)))
  return { default_role: roles.main, ...(login_role !== undefined && { login_role }) }
}

/** Any login can send any value, so one that the parser does not expect must not end the scheduler. */
function readWork(given: unknown): ReturnType<typeof work.read> {
  try {
    return work.read(given)
  } catch (error) {
    return err([{ path: ['work'], problem: `cannot be read: ${(error as Error).message}` }])
  }
}

/** The documents of APPLY_WORK are parsed, too. */
export function resolveNames(given: WorkCall, namespaces: Namespaces): Result<WorkCall, Failure> {
  const call = inRole(given, namespaces.login_role)
  const canonical = (name: string) => {
    const role = roleOfName(name)
    return role === undefined ? name : qualifyName(shortName(name), namespaceOf(role, namespaces))
  }
  if (call.type !== 'APPLY_WORK') return ok(withName(call, canonical))
  const read = readWork(call.apply_work.work)
  if (!read.ok)
    return refused(
      read.error.map(({ path, problem }) => badField(path, `${pathText(path)} ${problem}`)),
    )
  const documents = renamed(read.value, canonical)
  const problems = [...duplicates(read.value, canonical), ...foreignDependencies(documents)]
  if (problems.length > 0) return refused(problems)
  return ok({ ...call, apply_work: { ...call.apply_work, work: { ...documents } } })
}

/** The documents of a call whose names are resolved. */
export function documentsOf(call: Extract<WorkCall, { type: 'APPLY_WORK' }>): WorkloadDocuments {
  return call.apply_work.work as unknown as WorkloadDocuments
}

function* duplicates(
  documents: WorkloadDocuments,
  canonical: (name: string) => string,
): Iterable<Finding> {
  for (const kind of ['service', 'job'] as const) {
    const seen = new Set<string>()
    for (const name of Object.keys(documents[kind]).map(canonical)) {
      if (seen.has(name)) yield badField([kind, name], `${kind}.${name} is given twice`)
      seen.add(name)
    }
  }
}

/** A team could learn the state of another's work by waiting for it. */
function foreignDependencies(documents: WorkloadDocuments): Finding[] {
  return eachDocument(documents).flatMap(({ kind, name, document }) =>
    document.after
      .map((entry) =>
        typeof entry === 'object' && 'job' in entry ? entry.job : dependencyName(entry),
      )
      .filter((other) => roleOfName(other) !== roleOfName(name))
      .map((other) =>
        badField(
          [kind, name, 'after'],
          `${kind}.${name}.after names ${other}, which is in another role`,
        ),
      ),
  )
}

function badField([kind, name, ...keys]: readonly string[], message: string): Finding {
  const refusal = because('INVALID_FIELD', message)
  if ((kind !== 'service' && kind !== 'job') || name === undefined) return refusal
  return { ...refusal, kind, name, ...(keys.length > 0 && { field: keys.join('.') }) }
}

function refused(all: readonly Finding[]) {
  return err(withRefusals(invalid(all.map(({ message }) => message).join('; ')), all))
}
