/**
 * The life of a container as an ordered list of steps, each for one feature that tasks may use. A
 * task without any of them has no steps, and starts as a plain process.
 *
 * The steps are planned before any of them acts, so a task that this agent cannot run is refused
 * before it is accepted. The plan is written to disk before the first step begins, so everything
 * can be undone later, even if the agent dies in between.
 */
import type { Result } from '../../protocol/result.ts'
import type { CommandInfo } from '../../protocol/v1/command.ts'
import type { ContainerInfo, NetworkInfo } from '../../protocol/v1/container.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { ResourceStatistics } from '../../protocol/v1/state.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import type { UnpackedImage } from '../../src/containers/images/index.ts'
import type { Ports, SpawnOptions } from '../../src/runtime/index.ts'
import type { Means } from './host/support.ts'
import type { DockerPart } from './isolators/docker.ts'
import type { RelativeMount } from './launchers/working-directory.ts'
import type { Run } from './run.ts'
import type { RunsAs } from './user.ts'

/** The wishes of a program for its container. */
export interface Wants {
  readonly command: CommandInfo | undefined
  readonly container: ContainerInfo | undefined
  /** Resources of the executor and its tasks. */
  readonly resources: readonly Resource[]
  /** Limits that differ from the requested resources: cpus, mem, disk (MB), pids. */
  readonly limits?: TaskInfo['limits']
  /** Names of its check commands (steps/checks.ts). */
  readonly checks?: readonly string[]
}

/** The input of a step. */
export interface Work {
  readonly run: Run
  readonly wants: Wants
  /** The user that the program will run as. */
  readonly user: RunsAs
  readonly means: Means
  readonly ports: Ports
  /** Aborts when the container is no longer wanted. */
  readonly signal: AbortSignal
}

/** A step's additions to the start of the process. */
export interface Additions extends Partial<SpawnOptions> {
  /** The image to run in. */
  readonly image?: UnpackedImage
  /** Volumes that also belong in the working directory of that image. */
  readonly relativeMounts?: readonly RelativeMount[]
  /** Set if docker runs it. */
  readonly docker?: DockerPart
  /** Filter of system calls for a container with an image. */
  readonly seccomp?: object
  /** Its own networks and addresses. */
  readonly networks?: readonly NetworkInfo[]
}

/** Why a container had to end. */
export type Limitation = Pick<TaskStatus, 'reason' | 'message' | 'limitation'>

/** A bound that a container must not exceed. */
export interface Bound<Part> {
  /** How often to check while it runs, ms. */
  readonly everyMs: (part: Part) => number
  /** Check again after its end, because the kernel may have ended it for this reason. */
  readonly atEnd: boolean
  readonly exceeded: (part: Part, run: Run, ports: Ports) => Promise<Limitation | undefined>
}

/** `Part` is the step's entry in the plan, as JSON. */
export interface Step<Part> {
  readonly name: string
  /** It keeps no files in the container's setup directory. */
  readonly isFileless?: true
  /** Undefined: nothing to do. An error says what this agent cannot do. */
  readonly plan: (wants: Wants, means: Means, run: Run) => Result<Part | undefined>
  /**
   * Returns its additions to the start of the process. It may be interrupted at any point, and
   * `destroy` then follows.
   */
  readonly prepare: (part: Part, work: Work) => Promise<Additions>
  /** Its part after the wishes of a running container have changed. Default: the next one. */
  readonly change?: (part: Part, next: Part) => Part
  /** Applies a changed part. */
  readonly update?: (part: Part, run: Run, ports: Ports) => Promise<void>
  readonly bound?: Bound<Part>
  /** The container's usage, as far as this step knows it. */
  readonly usage?: (part: Part, run: Run, ports: Ports) => Promise<Partial<ResourceStatistics>>
  /** Undoes `prepare`, even if that was incomplete. May be called several times. */
  readonly destroy?: (part: Part, run: Run, ports: Ports) => Promise<void>
}
