/** The input from which the isolators plan a container. */

import type { CommandInfo } from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import type { Confinement, TeamUser } from './confinement.ts'

/** What a program requests for its container. */
export interface ContainerConfig {
  readonly command: CommandInfo | undefined
  readonly container: ContainerInfo | undefined
  /** Resources of the executor and its tasks. */
  readonly resources: readonly Resource[]
  /** Limits that differ from the requested resources: cpus, mem, disk (MB), pids. */
  readonly limits?: TaskInfo['limits']
  /** Names of its check commands (isolators/checks.ts). */
  readonly checks?: readonly string[]
  /** Set if it belongs to a team. */
  readonly confinement?: Confinement | undefined
  /** Set if it runs as the user of a team. */
  readonly teamUser?: TeamUser | undefined
  /** Persistent volumes, among other resources, that it reaches through links (access.ts). */
  readonly linked?: readonly Resource[]
}

/** The role that its resources are allocated to. */
export function roleOf({ resources }: ContainerConfig): string | undefined {
  return resources.find((each) => each.allocation_info?.role)?.allocation_info?.role
}
