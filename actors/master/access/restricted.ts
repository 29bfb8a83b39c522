/**
 * The containers of a framework whose login is restricted. Unless it may run tasks as root anyway, they
 * must not be a way to become root. Pure.
 */
import type { ContainerInfo, OfferOperation, TaskInfo } from '../../../protocol/v1/index.ts'
import type { Permission } from './index.ts'

type Holder = Pick<TaskInfo, 'container'>

/** What would give a task more rights than its user has. */
export function permissionsForPrivileges({ container, executor }: TaskInfo): Permission[] {
  return [container, executor?.container].flatMap((each): Permission[] => {
    const privilege = each && privilegeOf(each)
    return privilege ? [['run_tasks', 'root', `${privilege} can give the rights of root`]] : []
  })
}

function privilegeOf({ type, linux_info = {} }: ContainerInfo): string | undefined {
  if (type === 'DOCKER') return 'a container of the type DOCKER'
  const { capability_info, effective_capabilities, added_capabilities, group_add } = linux_info
  const asked = [capability_info, effective_capabilities, added_capabilities]
  if (asked.some((each) => each?.capabilities?.length)) return 'a capability'
  return group_add?.length ? 'a further group' : undefined
}

/** A container brings its own files, so a setuid program could be, or read, whatever it likes. */
export function withoutNewPrivileges(operation: OfferOperation): OfferOperation {
  const { launch, launch_group: group } = operation
  if (launch !== undefined)
    return { ...operation, launch: { task_infos: (launch.task_infos ?? []).map(ofTask) } }
  if (group === undefined) return operation
  const task_group = { tasks: (group.task_group.tasks ?? []).map(ofTask) }
  return { ...operation, launch_group: { executor: ofHolder(group.executor), task_group } }
}

function ofTask(task: TaskInfo): TaskInfo {
  return { ...ofHolder(task), ...(task.executor && { executor: ofHolder(task.executor) }) }
}

function ofHolder<H extends Holder>(holder: H): H {
  const { container } = holder
  if (container === undefined) return holder
  const linux_info = { ...container.linux_info, no_new_privileges: true }
  return { ...holder, container: { ...container, linux_info } }
}
