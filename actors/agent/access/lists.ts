/** Removes the entries of lists that their caller may not see. */
import type { ExecutorInfo } from '../../../protocol/v1/command.ts'
import type { FrameworkInfo } from '../../../protocol/v1/framework.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  type Action,
  allocatedRole,
  mayOf,
  seesFramework,
} from '../../../src/security/acl/index.ts'
import type { AgentState } from '../state.ts'
import {
  askerOf,
  roleAt,
  roleOfContainer,
  userAt,
  userOfContainer,
  userOfFramework,
} from './users.ts'

/** An entry of any of the lists. */
interface Entry {
  readonly user?: string
  /** Of a sandbox. */
  readonly path?: string
  readonly resources?: readonly Resource[]
  readonly framework_id?: { readonly value: string }
  readonly container_id?: ContainerId
  readonly executor_info?: ExecutorInfo
  readonly framework_info?: FrameworkInfo
}

/** Suffixes of the lists' names, and the permission to see their entries. */
const lists: ReadonlyArray<readonly [string, Action]> = [
  ['tasks', 'view_tasks'],
  ['executors', 'view_executors'],
  ['frameworks', 'view_frameworks'],
  ['containers', 'view_containers'],
  ['sandboxes', 'access_sandboxes'],
]

export function onlyVisible(
  state: AgentState,
  principal: string | undefined,
  document: object,
): object {
  const { acls } = state.access
  // Without such rules operators see everything.
  const hasRules = acls.permissive === false || lists.some(([, action]) => acls.rules.has(action))
  if (!hasRules && !acls.teams.has(principal ?? '')) return document
  const may = mayOf(state, askerOf(principal))
  const userOf = ({ user, container_id, framework_id, executor_info }: Entry) =>
    container_id !== undefined
      ? userOfContainer(state, container_id)
      : user ||
        executor_info?.command?.user ||
        userOfFramework(state, (framework_id ?? executor_info?.framework_id)?.value)
  const roleOf = (entry: Entry) =>
    entry.container_id !== undefined
      ? roleOfContainer(state, entry.container_id)
      : allocatedRole(entry.executor_info ?? entry)
  const sees = (action: Action, entry: Entry) => {
    const { framework_info, path } = entry
    if (framework_info !== undefined) return seesFramework(may, framework_info)
    return path === undefined
      ? may(action, userOf(entry)) && may('use_role', roleOf(entry))
      : may(action, userAt(state, path)) && may('use_role', roleAt(state, path))
  }
  const shown = (value: unknown, name: string): unknown => {
    const [, action] = lists.find(([end]) => name.endsWith(end)) ?? []
    if (Array.isArray(value))
      return action ? value.filter((entry: Entry) => sees(action, entry)) : value
    return name.startsWith('get_') ? within(value as object) : value
  }
  const within = (fields: object): object =>
    Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, shown(value, name)]))
  return within(document)
}
