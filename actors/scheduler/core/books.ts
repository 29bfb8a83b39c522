/**
 * What the scheduler's tasks use, by agent, by top-level role and by workload. `trackTask` and
 * `untrackTask` keep these sums, so that a decision of the queue need not go through all tasks.
 */
import {
  AMOUNT_NAMES,
  type Amounts,
  noAmounts,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { rolesOfName, topRoleOf, type WorkloadRoles } from './roles.ts'
import type { TaskRecord } from './task-records.ts'
import type { Workload } from './workload.ts'

export interface BookedTask {
  readonly workload: Workload
  readonly task: TaskRecord
  readonly size: Amounts
  readonly topRole: string
  /** A task that was launched later has a higher one. */
  readonly serial: number
}

export interface Usage {
  readonly used: Amounts
  /** The oldest first. */
  readonly tasks: Set<BookedTask>
}

export class Books {
  /** The serial of the last task. */
  serial = 0
  /** These three leave out the tasks that take no shared room. */
  readonly all: Usage = newUsage()
  readonly byAgent = new Map<string, Usage>()
  readonly byTopRole = new Map<string, Usage>()
  /** Includes the instances with storage, because those count in a share. */
  readonly byWorkload = new Map<Workload, Usage>()
  readonly #roles: WorkloadRoles
  readonly #tasks = new Map<string, BookedTask>()

  constructor(roles: WorkloadRoles) {
    this.#roles = roles
  }

  /** Replaces what is booked for a task with the same id. */
  add(workload: Workload, task: TaskRecord): void {
    this.remove(task.task_id)
    if (task.borrowed) return
    const template = workload.templateOf(task)
    const { main, storage } = rolesOfName(this.#roles, workload.document.name)
    const topRole = topRoleOf(usesStorage(template) ? storage : main)
    const booked = { workload, task, size: toAmounts(template), topRole, serial: ++this.serial }
    this.#tasks.set(task.task_id, booked)
    enter(usageIn(this.byWorkload, workload), booked)
    if (!takesSharedRoom(task, template)) return
    enter(this.all, booked)
    enter(usageIn(this.byAgent, task.agent_id), booked)
    enter(usageIn(this.byTopRole, topRole), booked)
  }

  remove(taskId: string): void {
    const booked = this.#tasks.get(taskId)
    if (booked === undefined) return
    this.#tasks.delete(taskId)
    leave(this.all, booked)
    leaveIn(this.byAgent, booked.task.agent_id, booked)
    leaveIn(this.byTopRole, booked.topRole, booked)
    leaveIn(this.byWorkload, booked.workload, booked)
  }
}

/** Revocable resources, and those that are reserved with storage, serve nobody else. */
export function takesSharedRoom({ borrowed }: TaskRecord, template: Template): boolean {
  return borrowed !== true && ownStorage(template) === undefined
}

function newUsage(): Usage {
  return { used: noAmounts(), tasks: new Set() }
}

function usageIn<Key>(all: Map<Key, Usage>, key: Key): Usage {
  const usage = all.get(key) ?? newUsage()
  all.set(key, usage)
  return usage
}

function enter({ used, tasks }: Usage, booked: BookedTask): void {
  tasks.add(booked)
  change(used, booked.size, 1)
}

function leave({ used, tasks }: Usage, booked: BookedTask): void {
  if (tasks.delete(booked)) change(used, booked.size, -1)
}

function leaveIn<Key>(all: Map<Key, Usage>, key: Key, booked: BookedTask): void {
  const usage = all.get(key)
  if (usage === undefined) return
  leave(usage, booked)
  if (usage.tasks.size === 0) all.delete(key)
}

/** Amounts are thousandths. Without rounding, equal shares would drift apart over many tasks. */
function change(sum: Amounts, size: Amounts, sign: 1 | -1): void {
  for (const name of AMOUNT_NAMES)
    sum[name] = Math.round((sum[name] + sign * size[name]) * 1000) / 1000
}
