/** The input from which the isolators plan a container. */

import type { Team } from '../../protocol/access/teams.ts'
import type { CommandInfo } from '../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { resources, scalarMillis } from '../../src/resources/index.ts'
import type { ContainerPaths } from './paths.ts'

/** A user that no host needs to know: that of a team, or the default one of services and jobs. */
export type BuiltInUser = Team['user']

/** What the teams of the cluster mean for an executor and its tasks. */
export interface TeamSettings {
  /** Whether its role belongs to a team. */
  readonly isInTeam: boolean
  /** Absent for a team from a file. */
  readonly team?: Team | undefined
  /** The users of teams that it may run as. */
  readonly users: readonly BuiltInUser[]
  /** For a nested container: the paths of the task whose limits it shares. */
  readonly within?: ContainerPaths | undefined
}

/** What its team means for one container. */
export interface Confinement extends Pick<TeamSettings, 'team' | 'within'> {
  /** Whether it may start as root. */
  readonly isRoot: boolean
}

/** What a program requests for its container. */
export interface ContainerConfig {
  readonly command: CommandInfo | undefined
  readonly container: ContainerInfo | undefined
  /** Resources of the executor and its tasks. */
  readonly resources: readonly Resource[]
  /** Limits that differ from the requested resources: cpus, mem, disk (MB), pids. */
  readonly limits?: TaskInfo['limits']
  /** It is a custom executor, whose resources change with its tasks. */
  readonly isExecutor?: boolean
  /** Names of its check commands (isolators/checks.ts). */
  readonly checks?: readonly string[]
  /** Set if it belongs to a team. */
  readonly confinement?: Confinement | undefined
  /** Set if it asks for such a user. */
  readonly builtInUser?: BuiltInUser | undefined
  /** Persistent volumes, among other resources, that it reaches through links (access.ts). */
  readonly linked?: readonly Resource[]
}

/** The team whose share of the agent's caches and slots it uses; empty outside teams. */
export function teamOf(config: ContainerConfig | undefined): string {
  if (config?.confinement === undefined) return ''
  // The members of a team from a file can make up roles below their own.
  return config.confinement.team?.name ?? roleOf(config)?.split('/')[0] ?? ''
}

/** The role that its resources are allocated to. */
export function roleOf(config: ContainerConfig): string | undefined {
  return config.resources.find((each) => each.allocation_info?.role)?.allocation_info?.role
}

/** The requested amount of a scalar resource, such as `mem` in MB; 0 if there is none. */
export function amountIn(list: readonly Resource[], name: string): number {
  return (scalarMillis(resources(list), name) ?? 0) / 1000
}
