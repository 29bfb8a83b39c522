/**
 * The books are running sums of what the scheduler's tasks use: in all, by agent, by top-level role
 * and by workload (a service or a job). `trackTask` and `untrackTask` update the sums with each
 * launch and each end, so that a decision of the queue need not go through all tasks.
 *
 * *Shared room* is the resources for which all work competes. Two kinds of task take none: a task
 * on revocable resources (`borrowed`), and an instance with its own storage, which runs on
 * resources that Mesos has reserved for that instance.
 *
 * Example: three tasks of 2 cpus run on agent a. The first is plain, the second has its own
 * storage, and the third is borrowed. `byAgent` has 2 cpus for a. `byWorkload` has the first two
 * tasks, 4 cpus together. The third task is in no sum.
 */
import { type Amounts, noAmounts, toAmounts } from '../../../src/workloads/fit/amounts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { rolesOfName, topRoleOf, type WorkloadRoles } from './roles.ts'
import type { TaskRecord } from './task-records.ts'
import type { Workload } from './workload.ts'

/** One task in the books. */
export interface BookedTask {
  readonly workload: Workload
  readonly task: TaskRecord
  readonly size: Amounts
  /** The top-level role in whose quota the task counts: `eng` for the role `eng/web`. */
  readonly topRole: string
  /** The top-level role of its workload, which differs for storage in the role `*`. */
  readonly shareRole: string
  /**
   * Numbers the tasks in the order of their booking. The queue compares serials to tell whether a
   * task has started after some work began to wait.
   */
  readonly serial: number
}

/** A set of tasks, and the sum of their sizes. */
export interface Usage {
  readonly used: Amounts
  /** The tasks in the order of their booking, the oldest first. */
  readonly tasks: Set<BookedTask>
}

/** The sums of what the scheduler's own tasks use now. */
export class Books {
  /** The serial of the task that was booked last. */
  serial = 0
  /** `all`, `byAgent` and `byTopRole` leave out the tasks that take no shared room. */
  readonly all: Usage = newUsage()
  readonly byAgent = new Map<string, Usage>()
  readonly byTopRole = new Map<string, Usage>()
  /**
   * Includes the instances with their own storage, because such an instance counts in the share of
   * its role.
   */
  readonly byWorkload = new Map<Workload, Usage>()
  /** The sums of `byWorkload`. */
  readonly byShareRole = new Map<string, Usage>()
  readonly #roles: WorkloadRoles
  readonly #tasks = new Map<string, BookedTask>()

  constructor(roles: WorkloadRoles) {
    this.#roles = roles
  }

  /** Books a task, and replaces an earlier booking with the same task id. */
  add(workload: Workload, task: TaskRecord): void {
    this.remove(task.task_id)
    if (task.borrowed) return
    const template = workload.templateOf(task)
    const { main, storage } = rolesOfName(this.#roles, workload.document.name)
    const topRole = topRoleOf(usesStorage(template) ? storage : main)
    const size = toAmounts(template)
    const shareRole = topRoleOf(main)
    const booked = { workload, task, size, topRole, shareRole, serial: ++this.serial }
    this.#tasks.set(task.task_id, booked)
    enter(this.byWorkload.getOrInsertComputed(workload, newUsage), booked)
    enter(this.byShareRole.getOrInsertComputed(shareRole, newUsage), booked)
    if (!takesSharedRoom(task, template)) return
    enter(this.all, booked)
    enter(this.byAgent.getOrInsertComputed(task.agent_id, newUsage), booked)
    enter(this.byTopRole.getOrInsertComputed(topRole, newUsage), booked)
  }

  remove(taskId: string): void {
    const booked = this.#tasks.get(taskId)
    if (booked === undefined) return
    this.#tasks.delete(taskId)
    leave(this.all, booked)
    leaveIn(this.byAgent, booked.task.agent_id, booked)
    leaveIn(this.byTopRole, booked.topRole, booked)
    leaveIn(this.byWorkload, booked.workload, booked)
    leaveIn(this.byShareRole, booked.shareRole, booked)
  }
}

/**
 * Whether the end of the task would free resources for any other work. That is not so for revocable
 * resources, nor for resources that are reserved together with an instance's storage.
 */
export function takesSharedRoom({ borrowed }: TaskRecord, template: Template): boolean {
  return borrowed !== true && ownStorage(template) === undefined
}

function newUsage(): Usage {
  return { used: noAmounts(), tasks: new Set() }
}

function enter({ used, tasks }: Usage, booked: BookedTask): void {
  tasks.add(booked)
  change(used, booked.size, 1)
}

function leave({ used, tasks }: Usage, booked: BookedTask): void {
  if (tasks.delete(booked)) change(used, booked.size, -1)
}

/** Takes the task out of one sum, and deletes a sum that has no tasks left. */
function leaveIn<Key>(all: Map<Key, Usage>, key: Key, booked: BookedTask): void {
  const usage = all.get(key)
  if (usage === undefined) return
  leave(usage, booked)
  if (usage.tasks.size === 0) all.delete(key)
}

/**
 * Adds or subtracts `size`, and rounds to thousandths, the precision of resources. Without
 * rounding, 0.1 + 0.2 cpus would be more than 0.3 cpus, and two roles with equal shares would
 * compare as unequal.
 */
function change(sum: Amounts, size: Amounts, sign: 1 | -1): void {
  // A loop over the names is several times slower, and each task is in five sums.
  sum.cpus = rounded(sum.cpus + sign * size.cpus)
  sum.mem = rounded(sum.mem + sign * size.mem)
  sum.disk = rounded(sum.disk + sign * size.disk)
  sum.gpus = rounded(sum.gpus + sign * size.gpus)
}

function rounded(amount: number): number {
  return Math.round(amount * 1000) / 1000
}
