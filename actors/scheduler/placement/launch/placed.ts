/**
 * The types for tasks that have found an offer, and are about to be launched.
 *
 * An instance with one init task and one sidecar is one `Launch`, and three `PlacedTask`s.
 */
import type { ContainerPolicy } from '../../../../protocol/v1/network-policy.ts'
import type { TaskDocument, Template } from '../../../../src/workloads/spec.ts'
import type { GroupTask } from '../../core/groups.ts'
import type { Placement } from '../fit.ts'

/** One instance, with what it has got from its offer. */
export interface Launch extends GroupTask {
  readonly placed: Placement
  /**
   * Only in a gang, whose tasks all start at once: the variables with the hosts and addresses of
   * all those tasks.
   */
  readonly peers?: Readonly<Record<string, string>>
}

/** One task of an instance: the main task, or a part. */
export interface PlacedTask extends GroupTask {
  /** The id of the instance's main task. The ids of the parts are derived from this id. */
  readonly taskId: string
  readonly placed: Placement
  /** Who may connect to the instance. */
  readonly policy: ContainerPolicy | undefined
  /** The template of the whole instance. */
  readonly template: Template
  /**
   * The description of this task: `template` for the main task, and otherwise the init task or
   * sidecar.
   */
  readonly task: TaskDocument
  /** The name of the init task or sidecar. Absent for the main task. */
  readonly part?: string
}
