/** Mesos' rules for containers without an offer. Pure. */
import { containerPath } from '../../../../protocol/agent/container-names.ts'
import type { LaunchContainer } from '../../../../protocol/operator/containers.ts'
import type { Payload } from '../../../../protocol/schemas/message.ts'
import { type ContainerId, idProblem } from '../../../../protocol/v1/ids.ts'
import {
  formatFault,
  isPersistentVolume,
  isRevocable,
  isUnreserved,
  resources,
  validateResources,
} from '../../../../src/resources/index.ts'

/** Ids are used as names of files, with a suffix. */
const idBytesMax = 242
/** Maximum nesting of process namespaces in the kernel. */
const depthMax = 32

export type Launch = Payload<typeof LaunchContainer>['launch_container']

/** An error message that names the field; undefined if the launch is valid. */
export function containerIdProblem(id: ContainerId): string | undefined {
  const path = containerPath(id)
  if (path.length > depthMax) return `container_id: must not be nested deeper than ${depthMax}`
  for (const [above, value] of [...path].reverse().entries()) {
    const problem = idProblem(value) ?? ownProblem(value)
    if (problem !== undefined) return `container_id.${'parent.'.repeat(above)}value: ${problem}`
  }
  return undefined
}

function ownProblem(value: string): string | undefined {
  if (/[. ]/.test(value)) return 'must not contain "." or white space'
  return Buffer.byteLength(value) > idBytesMax ? `must have at most ${idBytesMax} bytes` : undefined
}

export function launchProblem(launch: Launch): string | undefined {
  const { container_id, command, container, resources: given = [], limits = {} } = launch
  const id = containerIdProblem(container_id)
  if (id !== undefined) return id
  if (command === undefined && container?.mesos?.image === undefined) return 'command: is missing'
  const fault = validateResources(given, 'resources')
  if (fault !== undefined) return formatFault(fault)
  const depth = containerPath(container_id).length
  const shares = container?.linux_info?.share_cgroups
  if (depth > 2) {
    if (given.length > 0) return 'resources: must not be set below the first nested container'
    if (Object.keys(limits).length > 0)
      return 'limits: must not be set below the first nested container'
    if (shares === false)
      return 'container.linux_info.share_cgroups: must not be false below the first nested container'
  }
  if (depth > 1) return undefined
  if (shares === true)
    return 'container.linux_info.share_cgroups: must not be true without a parent'
  for (const each of resources(given)) {
    if (!isUnreserved(each)) return `resources: '${each.name}' must not be reserved`
    if (isRevocable(each)) return `resources: '${each.name}' must not be revocable`
  }
  return given.some(isPersistentVolume)
    ? 'resources: must not contain persistent volumes'
    : undefined
}
