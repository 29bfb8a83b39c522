/** What the settings of a team mean for the documents that are applied in its role. */

import type { Team } from '../../../protocol/access/teams.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { type Acls, type Excess, excessesIn, teamOfRole } from '../../../src/security/acl/index.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { partsOf } from '../../../src/workloads/parts.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import { taskFieldsOfTeams } from '../../../src/workloads/team-fields.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import { invalid, withRefusals } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import { documentsOf } from './namespaces.ts'
import { findingsOf, type Lack, messageOf } from './team-refusals.ts'

type Table = Readonly<Record<string, unknown>>

/** Whether the call has documents in a role, which may belong to a team. */
export function hasTeamDocuments({ roles }: Core, call: WorkCall): boolean {
  const hasRole = (name: string) => (roleOfName(name) ?? roles.main) !== '*'
  if (call.type === 'START_JOB') return 'document' in call.start_job && hasRole(call.start_job.name)
  if (call.type !== 'APPLY_WORK') return false
  const { role, service, job } = call.apply_work.work as Table
  const documents = [service, job].filter(isTable).flatMap((table) => Object.entries(table))
  return (
    role !== undefined ||
    documents.some(([name, document]) => hasRole(name) || (isTable(document) && 'role' in document))
  )
}

/** Agents refuse such tasks. This says so before a document is stored, and its tasks begin to fail. */
export function refusalOfSettings(
  call: WorkCall,
  acls: Acls,
  defaultRole: string,
): Failure | undefined {
  const lacks = lacksOfSettings(call, acls, defaultRole)
  if (lacks[0] === undefined) return undefined
  // The catalogue would cut a long list short.
  return withRefusals({ ...invalid(lacks[0].line), message: messageOf(lacks) }, findingsOf(lacks))
}

export function lacksOfSettings(call: WorkCall, acls: Acls, defaultRole: string): Lack[] {
  if (call.type !== 'APPLY_WORK') return []
  return eachDocument(documentsOf(call)).flatMap(({ kind, name, document }) => {
    const team = teamOfRole(acls, roleOfName(name) ?? defaultRole)
    if (team === undefined) return []
    const lacksOf = (task: TaskDocument, at: string) =>
      excessesOf(task, team).map(({ field, problem, ...grant }) => ({
        ...grant,
        ...(Object.keys(grant).length > 0 && { team }),
        line: `${kind}.${name}.${at}${field}: ${problem}.`,
        about: { code: 'BEYOND_TEAM' as const, kind, name, field: at + field },
      }))
    return [
      ...lacksOf(document, ''),
      ...partsOf(document).flatMap((part) => lacksOf(part.task, `${part.kind}.${part.name}.`)),
    ]
  })
}

function excessesOf(task: TaskDocument, team: Team): Excess[] {
  const scope = { team, memoryMb: task.mem, hasImage: task.image !== undefined }
  return excessesIn(taskFieldsOfTeams, task, scope)
}
