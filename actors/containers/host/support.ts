/** What an agent and its host support for containers. detect.ts finds it out. */

import type { Gpus } from '../gpus/support.ts'
import type { ContainerPaths } from '../paths.ts'
import type { CgroupTree } from './cgroup-tree.ts'
import type { DeviceControl } from './device-control.ts'
import type { MissingFeatures } from './features.ts'
import type { Networks } from './networks.ts'

export interface HostSupport {
  /** Missing features, with the reasons. */
  readonly missing: MissingFeatures
  /** Absent: nothing is closed to other users. */
  readonly workDir?: string
  readonly fetcher: Fetcher
  readonly images: Images
  readonly networks: Networks
  readonly secretsDirectory: string
  /** The path of a static program that can be process 1 of any image. */
  readonly initProgram?: string
  /** Absent: crun has not told it. */
  readonly crunVersion?: string
  /** Absent: no control group can keep a container from devices. */
  readonly deviceControl?: DeviceControl
  readonly gpus: Gpus
  readonly disk: DiskEnforcement
  readonly rights: AgentPrivileges
  /** For all tasks that do not set them. */
  readonly variables?: Readonly<Record<string, string>>
  /** Absent: containers of type DOCKER are not supported. */
  readonly docker?: Docker
  /** Absent: tasks get no names of services. */
  readonly names?: HostNames
  /** Absent: the agent cannot change the rules of its host. */
  readonly firewall?: HostFirewall
  /** Absent: nothing can be limited. */
  readonly limits?: Limits
}

interface HostNames {
  /** See src/names/directory.ts. */
  readonly directory: string
  /** Whether the cluster has names. The actor in `actors/names` keeps it up to date. */
  isActive: boolean
  /**
   * The id of each team's user, as in the rules that the resolver has loaded. Empty while no service
   * has closed ports. Undefined until the resolver has confirmed the newest list.
   */
  loadedTeams?: ReadonlyMap<string, number | undefined> | undefined
}

/** See ../firewall/. */
export interface HostFirewall {
  /** Directory with a file for each container that needs rules. */
  readonly directory: string
  /**
   * Brings the rules up to date. Rejects if private ports are not closed.
   * @param joined a container whose plugins have just made their rules
   */
  update(joined?: ContainerPaths): Promise<void>
  /** The last update, when the agent ends. */
  stop(): Promise<void>
  /** Call it before a plugin turns on forwarding. Rejects if the host would then route for others. */
  allowForwarding(families: ReadonlyArray<'ip' | 'ip6'>): Promise<void>
  /** As of the last update. */
  readonly hasPrivatePorts: boolean
  /** Lets these hosts reach private ports. */
  admit(addresses: readonly string[]): void
}

export interface DiskEnforcement {
  /** Whether all tasks are limited, even without asking for it. */
  readonly isBound: boolean
  /** How often a sandbox is measured, ms. */
  readonly watchMs: number
  /** Set if the file system limits them instead. */
  readonly quotas?: Quotas
}

interface Images {
  /** Directory of the layers, and their maximum size. */
  readonly store: string
  readonly bytesMax: number
  /** Docker's file with logins for registries, or empty. */
  readonly logins: string
}

interface Fetcher {
  /** Directory for files that several tasks download. */
  readonly directory: string
  readonly cacheBytes: number
  /** Maximum time without any data, ms. */
  readonly stallMs: number
}

/** Where limits can be set, and which of them apply to every task. */
export interface Limits {
  readonly tree: CgroupTree
  readonly cpu: boolean
  /** Whether cpus are a hard limit, not only a weight. */
  readonly cap: boolean
  readonly memory: boolean
  /** Maximum number of processes and threads in a container. 0: unlimited. */
  readonly processes: number
}

/** Where quotas can be set. */
export interface Quotas {
  /** Mount point of the file system. */
  readonly place: string
  /** Numbers for the projects, one for each container. */
  readonly first: number
  readonly last: number
  /** Directory that records which container has which number. */
  readonly claims: string
}

/** The agent's settings, which apply to all tasks. */
export interface AgentPrivileges {
  /** The most that tasks can have. Absent: everything. */
  readonly bounding?: readonly string[]
  /** For tasks that do not say what they need. */
  readonly effective?: readonly string[]
  readonly noNewPrivileges: boolean
  readonly isRoot?: boolean
  /** Whether root still runs programs of the host after it has made the mounts of a task. */
  readonly runsHelpers?: boolean
  /** The agent's own hard rlimits by name, except the unlimited ones. */
  readonly limitsMax?: Readonly<Record<string, number>>
  /** The most open files that the kernel allows a process. */
  readonly openFilesMax?: number
  /** The capabilities of the agent itself. In a container, even root lacks some. */
  readonly held?: readonly string[]
  readonly profiles: string
  /** Name of the seccomp profile for tasks that do not name one; empty: none. */
  readonly profile: string
}

export interface Docker {
  /** Socket of the daemon. */
  readonly socket: string
}

/** The support for containers that join the network of `owner`. */
export function sharingNetwork(support: HostSupport, owner: ContainerPaths): HostSupport {
  return { ...support, networks: { ...support.networks, shared: owner } }
}
