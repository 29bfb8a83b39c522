/**
 * Writes a user into each task that names none. The user is stored with the document, because a task
 * without one runs as the user of the scheduler's framework, which is often root and never changes.
 */
import { taskUser } from '../../../protocol/task-user.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { documentsOf } from './namespaces.ts'

type Table = Readonly<Record<string, unknown>>

/**
 * The fields that give a user to a task of the service or job with this name.
 * @param main for an init task or a sidecar
 */
type Choice = (task: Table, name: string, main?: Table) => Table

/** An image has a default of its own. Only a user that the operator has chosen replaces that. */
export function withDefaultUsers(call: WorkCall, defaultUser: string): WorkCall {
  return withUsers(call, ({ image, image_user }, _name, main) =>
    image !== undefined && image_user === undefined && defaultUser === taskUser.name
      ? { image_user: true }
      : { user: (image === undefined && userForParts(main)) || defaultUser },
  )
}

/** Parts work on the main task's storage. But root is never implied, and the host may lack a user of an image. */
function userForParts({ image, user }: Table = {}): string | undefined {
  const isPassedOn = image === undefined && typeof user === 'string' && !/^(root|0+)$/.test(user)
  return isPassedOn ? user : undefined
}

export function withUsers(call: WorkCall, choose: Choice): WorkCall {
  return mapDocuments(call, (document, name) => withUser(document, name, choose))
}

/** Changes each document of a service or job that a call brings. */
export function mapDocuments(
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
function withUser(task: unknown, name: string, choose: Choice, main?: Table): unknown {
  if (!isTable(task)) return task
  const parts = ['init', 'sidecar'].flatMap((kind) => {
    const named = task[kind]
    return isTable(named)
      ? [[kind, mapValues(named, (part) => withUser(part, name, choose, task))]]
      : []
  })
  const hasUser = (task.user ?? '') !== '' || task.image_user === true
  return { ...task, ...Object.fromEntries(parts), ...(!hasUser && choose(task, name, main)) }
}
