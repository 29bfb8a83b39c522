/**
 * Writes defaults into the documents of a call, so that they are stored with them. A task without a
 * user would run as the user of the scheduler's framework, which is often root and never changes. And
 * no later change of a team may change who owns its files.
 */
import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import type { Acls } from '../../../src/security/acl/index.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { ports, withExplicitPrivacy } from '../../../src/workloads/network.ts'
import { rolesOfName } from '../core/roles.ts'
import type { Core } from '../core/state.ts'
import { documentsOf } from './namespaces.ts'
import { userOfTeam } from './needs.ts'

type Table = Readonly<Record<string, unknown>>

/**
 * The fields that give a user to a task that names none.
 * @param main for an init task or a sidecar
 */
type Choice = (task: Table, main?: Table) => Table

/** @param call with resolved names */
export function withDefaults(
  { roles, defaultUser }: Core,
  call: WorkCall,
  acls: Acls | undefined,
  principal: string | undefined,
): WorkCall {
  // A task's jobs run as its own user. Root is never implied.
  const { user: own = 'root' } = taskOfPrincipal(principal) ?? {}
  return mapDocuments(call, (document, name) => {
    const user = own === 'root' ? userOfTeam(acls, rolesOfName(roles, name).main, principal) : own
    const choose: Choice = (task, main) => (user ? { user } : usualUser(defaultUser, task, main))
    return withPrivatePorts(withUser(document, choose))
  })
}

/** An image has a default of its own. Only a user that the operator has chosen replaces that. */
function usualUser(defaultUser: string, { image, image_user }: Table, main?: Table): Table {
  return image !== undefined && image_user === undefined && defaultUser === taskUser.name
    ? { image_user: true }
    : { user: (image === undefined && userForParts(main)) || defaultUser }
}

/** Parts work on the main task's storage. But root is never implied, and the host may lack a user of an image. */
function userForParts({ image, user }: Table = {}): string | undefined {
  const isPassedOn = image === undefined && typeof user === 'string' && !/^(root|0+)$/.test(user)
  return isPassedOn ? user : undefined
}

/** Changes each document of a service or job that a call brings. */
function mapDocuments(
  call: WorkCall,
  complete: (document: unknown, name: string) => unknown,
): WorkCall {
  if (call.type === 'START_JOB' && call.start_job.document !== undefined) {
    const document = complete(call.start_job.document, call.start_job.name) as Table
    return { ...call, start_job: { ...call.start_job, document } }
  }
  if (call.type !== 'APPLY_WORK') return call
  const { service, job, ...rest } = documentsOf(call)
  const work = { ...rest, service: mapValues(service, complete), job: mapValues(job, complete) }
  return { ...call, apply_work: { ...call.apply_work, work } }
}

/** The document of a run has not been parsed yet, and may be anything. */
function withUser(task: unknown, choose: Choice, main?: Table): unknown {
  if (!isTable(task)) return task
  const parts = ['init', 'sidecar'].flatMap((kind) => {
    const named = task[kind]
    return isTable(named) ? [[kind, mapValues(named, (part) => withUser(part, choose, task))]] : []
  })
  const hasUser = (task.user ?? '') !== '' || task.image_user === true
  return { ...task, ...Object.fromEntries(parts), ...(!hasUser && choose(task, main)) }
}

/** Writes `private = true` into the ports that get it by default, so that a document says who reaches them. */
function withPrivatePorts(document: unknown): unknown {
  if (!isTable(document)) return document
  // The handler of a run refuses invalid fields.
  const read = ports.read(document.ports ?? {})
  const isValid = read.ok && typeof (document.private_ports ?? false) === 'boolean'
  return isValid ? withExplicitPrivacy({ ...document, ports: read.value }) : document
}
