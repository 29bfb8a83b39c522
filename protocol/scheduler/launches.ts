/** Finds the launches of an ACCEPT that may be malformed, so that a wrong one can fail alone. */

import { fromJson } from '../encoding/json.ts'
import { isObject } from '../schemas/is-object.ts'
import { document } from '../schemas/message.ts'
import { OfferOperation } from '../v1/offer.ts'
import { TaskInfo } from '../v1/task.ts'

/** A task, or a group of tasks. It starts or fails as a whole. */
export interface Launch {
  /** The index of its operation. */
  readonly operation: number
  /** Its index in `task_infos`. Absent for a group. */
  readonly task?: number
  /** The task, or the whole operation of a group. */
  readonly document: unknown
  readonly tasks: readonly unknown[]
}

/** An entry of `details.malformed_launches`, in the answer to a malformed ACCEPT. */
export type MalformedLaunch = Pick<Launch, 'operation' | 'task'> & { readonly problem: string }

const REPORTED_MAX = 256
const declared = { task: document('task', TaskInfo), group: document('operation', OfferOperation) }

/** The value of a nested field. Undefined if the document has another shape. */
export function fieldOf(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce((inner, name) => (isObject(inner) ? inner[name] : undefined), value)
}

export function* launchesIn(operations: unknown): Generator<Launch> {
  for (const [operation, each] of listOf(operations).entries()) {
    for (const [task, info] of listOf(fieldOf(each, 'launch', 'task_infos')).entries())
      yield { operation, task, document: info, tasks: [info] }
    const tasks = listOf(fieldOf(each, 'launch_group', 'task_group', 'tasks'))
    if (tasks.length > 0) yield { operation, document: each, tasks }
  }
}

export function executorOf({ document }: Launch): unknown {
  return fieldOf(document, 'executor') ?? fieldOf(document, 'launch_group', 'executor')
}

/** A sentence that names the first wrong field. */
export function launchProblem({ task, document }: Launch): string | undefined {
  const { body, check } = task === undefined ? declared.group : declared.task
  return check(fromJson(body, document))
}

/** The first malformed launches of a call. */
export function malformedLaunches(call: unknown): MalformedLaunch[] {
  const found: MalformedLaunch[] = []
  for (const launch of launchesIn(fieldOf(call, 'accept', 'operations'))) {
    const { operation, task } = launch
    const problem = launchProblem(launch)
    if (problem !== undefined)
      found.push({ operation, ...(task !== undefined && { task }), problem })
    if (found.length === REPORTED_MAX) break
  }
  return found
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}
