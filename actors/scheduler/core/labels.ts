/**
 * Labels by which a scheduler recognises tasks that its records lack, because the records are from a
 * backup. Masters list the labels of a task, but not its command or its environment.
 */

import { createHash } from 'node:crypto'
import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import { ownerLabel, workloadLabel } from '../../../protocol/master/usage.ts'
import { gangLabel, type Task, type TaskInfo } from '../../../protocol/v1/task.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import type { PendingTask, TaskGroup } from './groups.ts'
import { servicePrefix, type WorkloadRecord } from './workload.ts'

const INDEX = 'meseta.index'
const TEMPLATE = 'meseta.template'
const RESTORED = 'meseta.restored'
const LOGIN = 'meseta.login'

export interface Origin {
  /** The record of its service or job. */
  readonly record?: string | undefined
  /** Of an instance. NaN for a task of a run. */
  readonly index: number
  /** The digest of its template. */
  readonly template?: string | undefined
  /** The time of the last restore before its launch. */
  readonly restoredMs: number
  readonly login?: TaskLogin | undefined
}

export function labelsOf(
  { record, template, name, together, owner }: TaskGroup,
  { index, version }: PendingTask,
  restoredMs: number | undefined,
): NonNullable<TaskInfo['labels']> {
  const values = {
    ...template(version).labels,
    [workloadLabel]: record,
    ...(owner !== undefined && { [ownerLabel]: owner }),
    ...(together && { [gangLabel]: name }),
    // Runs are never adopted, and may have very many tasks.
    ...(record.startsWith(servicePrefix) && {
      [INDEX]: index,
      [TEMPLATE]: digestOf(template(version)),
    }),
    ...(restoredMs !== undefined && { [RESTORED]: restoredMs }),
  }
  return { labels: Object.entries(values).map(([key, value]) => ({ key, value: String(value) })) }
}

export function loginLabel(login: TaskLogin): { readonly key: string; readonly value: string } {
  return { key: LOGIN, value: JSON.stringify(login) }
}

export function originOf({ labels }: Task): Origin {
  const value = (key: string) => labels?.labels?.find((each) => each.key === key)?.value
  return {
    record: value(workloadLabel),
    index: Number(value(INDEX)),
    template: value(TEMPLATE),
    restoredMs: Number(value(RESTORED) ?? 0),
    login: JSON.parse(value(LOGIN) ?? 'null') ?? undefined,
  }
}

/** Whether a task was launched from this template of the service, by this release or an earlier one. */
export function isLaunchedFrom(
  { template: digest = '' }: Pick<Origin, 'template'>,
  template: Template,
  { former_digests }: WorkloadRecord,
): boolean {
  return [digest, former_digests?.[digest]].includes(digestOf(template))
}

const digests = new WeakMap<Template, string>()

/** Equal for templates that differ only in the order of their fields. */
export function digestOf(template: Template): string {
  return digests.getOrInsertComputed(template, () =>
    createHash('sha256').update(JSON.stringify(template, sorted)).digest('hex').slice(0, 16),
  )
}

function sorted(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  // Absent fields are stored as null.
  const fields = Object.entries(value).filter(([, field]) => field !== null)
  return Object.fromEntries(fields.sort(([a], [b]) => (a < b ? -1 : 1)))
}
