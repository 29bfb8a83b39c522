/**
 * Tasks that need a permission that the framework lacks end as TASK_ERROR, before any other check.
 */

import type { OfferOperation, TaskInfo } from '../../../protocol/v1/index.ts'
import { inTeamOf, mayDo } from '../../../src/security/acl/index.ts'
import type { Acceptance } from '../offers/accept-state.ts'
import { taskError } from '../offers/launch.ts'
import { allocatedRole, askerOf, refusalOf } from './index.ts'
import { permissionsForTask } from './permissions.ts'
import { permissionsForPrivileges, withoutNewPrivileges } from './restricted.ts'
import { permissionsForServiceStorage } from './service-storage.ts'

/** The operation as the framework may have it. */
export function permittedLaunch(acceptance: Acceptance, operation: OfferOperation): OfferOperation {
  const permitted = withoutRefused(acceptance, operation)
  return mustKeepItsUser(acceptance) ? withoutNewPrivileges(permitted) : permitted
}

/** Agents confine the tasks of a team by its settings. */
function mustKeepItsUser({ state: { access }, framework }: Acceptance): boolean {
  if (!framework.isRestricted || access.acls.teams.has(framework.id)) return false
  return !mayDo(access, askerOf(framework), ['run_tasks', 'root'])
}

/** A group is launched as a whole or not at all. */
function withoutRefused(acceptance: Acceptance, operation: OfferOperation): OfferOperation {
  const { launch, launch_group: group } = operation
  if (launch !== undefined) {
    const task_infos = (launch.task_infos ?? []).filter((task) => {
      const problem = refused(acceptance, task)
      if (problem !== undefined) taskError(acceptance, task, 'REASON_TASK_UNAUTHORIZED', problem)
      return problem === undefined
    })
    return { ...operation, launch: { task_infos } }
  }
  if (group === undefined) return operation
  const { executor, task_group } = group
  const whole = (task_group.tasks ?? []).map((task) => ({ ...task, executor }))
  const problem = whole.map((task) => refused(acceptance, task)).find((each) => each !== undefined)
  if (problem === undefined) return operation
  for (const task of whole) taskError(acceptance, task, 'REASON_TASK_GROUP_UNAUTHORIZED', problem)
  return { type: 'UNKNOWN' }
}

function refused(acceptance: Acceptance, task: TaskInfo): string | undefined {
  const { state, framework, agent, cx } = acceptance
  const resources = [...(task.resources ?? []), ...(task.executor?.resources ?? [])]
  const permissions = [
    ...permissionsForTask(framework, task),
    ...(mustKeepItsUser(acceptance) ? permissionsForPrivileges(task) : []),
    ...permissionsForServiceStorage(resources, agent, framework.info.principal),
  ]
  const acls = inTeamOf(state.access.acls, framework.info.principal, allocatedRole(task))
  const guarded = acls === state.access.acls ? state : { access: { ...state.access, acls } }
  const refusal = refusalOf(guarded, askerOf(framework), permissions, cx)
  if (refusal?.details?.action !== `run_tasks ${framework.info.user}`) return refusal?.message
  return `${refusal.message} A framework keeps the user of its first SUBSCRIBE, but a command can name another.`
}
