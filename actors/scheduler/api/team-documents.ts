/** What the settings of a team mean for the documents that are applied in its role. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { Team } from '../../../protocol/teams.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { type Acls, relaxing, teamOfRole } from '../../../src/security/acl/index.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import type { SchedulerState } from '../state.ts'
import { documentsOf } from './namespaces.ts'

type Table = Readonly<Record<string, unknown>>

/** Whether the call has documents in a role, which may be that of a team. */
export function hasTeamDocuments({ roles }: SchedulerState, call: WorkCall): boolean {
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

/**
 * Writes the user of a team into its documents that do not name one. It is stored with them, so no
 * later change of the team can make their tasks run as the scheduler's default user, which may be root.
 * @param call with resolved names
 */
export function withTeamUsers(call: WorkCall, acls: Acls, defaultRole: string): WorkCall {
  if (acls.teamRoles.size === 0) return call
  const ofTeam = (name: string, document: unknown) => {
    const team = teamOfRole(acls, roleOfName(name) ?? defaultRole)
    return team?.own_user ? withUser(document, team.user.name) : document
  }
  if (call.type === 'START_JOB' && call.start_job.document !== undefined) {
    const document = ofTeam(call.start_job.name, call.start_job.document) as Table
    return { ...call, start_job: { ...call.start_job, document } }
  }
  if (call.type !== 'APPLY_WORK') return call
  const { service, job, ...rest } = documentsOf(call)
  const work = { ...rest, service: mapValues(service, ofTeam), job: mapValues(job, ofTeam) }
  return { ...call, apply_work: { ...call.apply_work, work } }
}

/** Agents refuse such tasks. This says so before a document is stored, and its tasks begin to fail. */
export function refusalOfSettings(
  call: WorkCall,
  acls: Acls,
  defaultRole: string,
): Failure | undefined {
  if (call.type !== 'APPLY_WORK') return undefined
  for (const kind of ['service', 'job'] as const) {
    for (const [name, document] of Object.entries(documentsOf(call)[kind])) {
      const team = teamOfRole(acls, roleOfName(name) ?? defaultRole)
      const problem =
        team &&
        tasksOf(document)
          .map((task) => excessOf(task, team))
          .find(Boolean)
      if (problem) return failure('INVALID_MESSAGE', { problem: `${kind}.${name} ${problem}` })
    }
  }
  return undefined
}

function excessOf({ mem, limits, cap_add = [] }: TaskDocument, team: Team): string | undefined {
  const capability = cap_add.find((each) => !team.capabilities.includes(each))
  if (capability !== undefined) {
    const option = `--capabilities ${[...team.capabilities, capability].join(',')}`
    return `asks for the capability ${capability}, which the team ${team.name} may not have; ${relaxing(team, option)}`
  }
  const limit = limits?.mem ?? mem
  if (!team.memory_limit || (limit !== 'none' && limit <= mem)) return undefined
  return `has a limit above its mem of ${mem} MB, but the team ${team.name} holds each task to that: raise mem instead, or ${relaxing(team, '--no-memory-limit')}`
}

/** The document of a run has not been parsed yet, and may be anything. */
function withUser(task: unknown, user: string): unknown {
  if (!isTable(task)) return task
  const parts = ['init', 'sidecar'].flatMap((kind) => {
    const named = task[kind]
    return isTable(named) ? [[kind, mapValues(named, (_, part) => withUser(part, user))]] : []
  })
  const hasUser = task.user !== undefined || task.image_user === true
  return { ...task, ...Object.fromEntries(parts), ...(!hasUser && { user }) }
}

function mapValues(table: Table, change: (key: string, value: unknown) => unknown): Table {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [key, change(key, value)]))
}
