/**
 * Who may see and use the containers of this agent, according to Mesos' ACLs. The objects are
 * users: those that the containers run as.
 */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { containerName } from '../../../protocol/agent/container-names.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { AgentCall } from '../../../protocol/operator/index.ts'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  actions,
  decide,
  inTeamOf,
  type Permission,
  permissionsForContainer,
  permissionsForMetrics,
  refusalOf,
  refusalOfLogin,
} from '../../../src/security/acl/index.ts'
import { containerOf } from '../operator/find-container.ts'
import type { AgentState } from '../state.ts'
import { askerOf, roleAt, roleOfContainer, userAt, userOfContainer } from './users.ts'

export { onlyVisible } from './lists.ts'

/** Why a login may make no call at all; undefined if it may make some. */
export function admitLogin(
  state: AgentState,
  principal: string | undefined,
  tags: readonly string[] | undefined,
  { cluster }: Context,
): Failure | undefined {
  if (principal !== undefined && !state.hasPolicy) return failure('NO_LEADER', { cluster })
  return refusalOfLogin(state.access.acls, principal, tags)
}

/** Why the call is refused; undefined if it is allowed. */
export function admit(
  state: AgentState,
  call: AgentCall,
  principal: string | undefined,
  cx: Context,
): Failure | undefined {
  const permissions = requiredPermissions(state, call, principal)
  const isInTeam = state.access.acls.teams.has(principal ?? '')
  const isTask = taskOfPrincipal(principal) !== undefined
  const inRole = isInTeam || isTask ? permissionsForRole(state, call) : []
  const access = { ...state.access, acls: inTeamOf(state.access.acls, principal, inRole[0]?.[1]) }
  const denial = refusalOf({ access }, askerOf(principal), [...inRole, ...permissions], cx)
  // Rules for some users refuse an unknown one, but the real cause is that the object is missing.
  const ofUsers = permissions.filter(([action]) => actions.get(action) === 'users')
  const isUnknown = [...ofUsers, ...inRole].some(([, object]) => object === undefined)
  return denial !== undefined && isUnknown ? notFound(call) : denial
}

interface Fields {
  readonly resources?: readonly Resource[]
  readonly path?: string
  readonly container_id?: ContainerId
  readonly command?: CommandInfo
  readonly container?: ContainerInfo
}

/** The payload of the call, whatever its type. */
export function fieldsOf(call: AgentCall): Fields {
  return (call as unknown as Record<string, Fields | undefined>)[call.type.toLowerCase()] ?? {}
}

export function containerIn(call: AgentCall): string {
  const { container_id } = fieldsOf(call)
  return container_id === undefined ? '' : containerName(container_id)
}

function notFound(call: AgentCall): Failure {
  const { path } = fieldsOf(call)
  const what =
    path === undefined ? { kind: 'container', id: containerIn(call) } : { kind: 'file', id: path }
  return failure('NOT_FOUND', what)
}

/** A container that an operator has started by itself has no role, so no team may use it. */
function permissionsForRole(state: AgentState, call: AgentCall): Permission[] {
  const { path, container_id, resources = [] } = fieldsOf(call)
  if (path !== undefined) return [['use_role', roleAt(state, path)]]
  if (call.type.startsWith('LAUNCH_') && container_id?.parent === undefined)
    return [['use_role', '*', 'a standalone container has no role']]
  if (container_id === undefined) return []
  // The role of its resources decides which secrets and sent files a container gets.
  const claimed = resources.flatMap(({ allocation_info }) => allocation_info?.role ?? [])
  return [roleOfContainer(state, container_id), ...claimed].map((role) => ['use_role', role])
}

/** With the login "jobs", a task reads the output and the results of its runs. */
const callsOfTasks: ReadonlyArray<AgentCall['type']> = ['LIST_FILES', 'READ_FILE', 'FOLLOW_FILE']

export function requiredPermissions(
  state: AgentState,
  call: AgentCall,
  principal: string | undefined,
): Permission[] {
  const { path = '', container_id, command, container } = fieldsOf(call)
  const { parent } = container_id ?? {}
  const userOf = (id: ContainerId | undefined) => id && userOfContainer(state, id)
  const kind = parent === undefined ? 'standalone' : 'nested'
  const above = userOf(parent)
  const own = command?.user || above
  if (taskOfPrincipal(principal) !== undefined && !callsOfTasks.includes(call.type))
    return [['use_operator_api', undefined, 'it is the login of a task']]
  switch (call.type) {
    case 'GET_FLAGS':
      return [['view_flags', undefined]]
    case 'GET_METRICS':
      return permissionsForMetrics(state.access.acls, principal)
    case 'PRUNE_IMAGES':
      return call.ended_sandboxes
        ? [
            ['prune_images', undefined],
            ['access_sandboxes', undefined],
          ]
        : [['prune_images', undefined]]
    case 'LIST_FILES':
    case 'READ_FILE':
    case 'FOLLOW_FILE':
      return [['access_sandboxes', userAt(state, path)]]
    case 'OPEN_SESSION':
      return [
        ['launch_nested_container_sessions_under_parent_with_user', above],
        ['launch_nested_container_sessions_as_user', own],
      ]
    case 'READ_SESSION':
      return [['attach_containers_output', above]]
    case 'WRITE_SESSION':
      return [['attach_containers_input', above ?? userOf(container_id)]]
    case 'LAUNCH_CONTAINER':
    case 'LAUNCH_NESTED_CONTAINER':
      if (parent === undefined)
        return [
          ['launch_standalone_containers', own || 'root'],
          ...permissionsForContainer(container),
        ]
      return [
        ['launch_nested_containers_under_parent_with_user', above],
        ['launch_nested_containers_as_user', own],
        ...permissionsForContainer(container),
      ]
    case 'WAIT_CONTAINER':
    case 'WAIT_NESTED_CONTAINER':
      return [[`wait_${kind}_containers`, above ?? userOf(container_id)]]
    case 'KILL_CONTAINER':
    case 'KILL_NESTED_CONTAINER': {
      const kill = [`kill_${kind}_containers`, above ?? userOf(container_id)] as const
      const framework = container_id && containerOf(state, container_id)?.executor?.framework.info
      if (framework === undefined || principal === undefined || framework.principal === principal)
        return [kill]
      // It ends a task, so without a rule of its own it needs what the masters require for that.
      return decide(state.access.acls, principal, ...kill) === undefined
        ? [kill, ['teardown_frameworks', framework.principal, 'the container belongs to a task']]
        : [kill]
    }
    case 'REMOVE_CONTAINER':
    case 'REMOVE_NESTED_CONTAINER':
      return [[`remove_${kind}_containers`, above ?? userOf(container_id)]]
    default:
      return []
  }
}
