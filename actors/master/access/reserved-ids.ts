/**
 * The ids of the cluster's own frameworks: the scheduler of services, and tasks with a login. They are
 * not secret, and a login that subscribed with one first would lock its owner out, and get its tasks.
 */

import { isIdOfTaskLogin, taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { expectsScheduler } from '../../../protocol/work/framework.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { store } from '../books/registry.ts'
import type { Framework, MasterState } from '../books/state.ts'
import { denied } from './index.ts'
import type { Sender } from './principals.ts'

/** The broker confines the login of a task, or of a framework, to the id that it was issued for. */
export function isIssuedFor(id: string, { caller }: Sender): boolean {
  return taskOfPrincipal(caller) !== undefined || caller === id
}

/** Why a login may not start a framework with this id. */
export function refusalOfNewId(
  { access, registry }: MasterState,
  id: string,
  { caller, speaker }: Sender,
  cx: Context,
): Failure | undefined {
  const login = caller ?? speaker
  if (!access.authenticate || login === undefined) return undefined
  const isIssued = isIssuedFor(id, { caller, speaker })
  const isForeign = registry.schedulers.has(id) || (isIdOfTaskLogin(id) && !isIssued)
  return isForeign ? denied(login, 'use the reserved framework id', id, cx) : undefined
}

/** The scheduler's id may look like any other, and a new leader knows no frameworks. So the registry keeps it. */
export function reserveSchedulerId(state: MasterState, info: FrameworkInfo, cx: Context): void {
  const id = info.id?.value
  if (!state.access.authenticate || !id || state.registry.schedulers.has(id)) return
  if (expectsScheduler([{ framework_info: info }]))
    store(state, [{ type: 'RECORD_SCHEDULER', id }], cx, () => {})
}

/** With logins, a name proves nothing: only the cluster's own nodes and admins subscribe without a principal. */
export function isClusterScheduler({ access, registry }: MasterState, { id, info }: Framework) {
  const isTrusted = !access.authenticate || info.principal === undefined
  return registry.schedulers.has(id) || (isTrusted && expectsScheduler([{ framework_info: info }]))
}
