/** What the commands `demand` and `retire` of a service are told, and what their output means. Pure. */

import { hostNameOf } from '../../../../protocol/network/domains.ts'
import { err, ok, type Result } from '../../../../protocol/result.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { excerptOf } from '../exec.ts'
import type { Service } from '../service.ts'
import { addressOf } from '../traffic/peers.ts'
import { indexesOf, removeIndexes } from './indexes.ts'

export function parseDemand(output: string): Result<number> {
  const text = output.trim()
  if (/^\d+(?:\.\d+)?$/.test(text)) return ok(Math.ceil(Number(text)))
  return err(`printed ${text === '' ? 'nothing' : `"${excerptOf(text)}"`} instead of a number`)
}

/** For each index, the highest first: its tasks that may have work. */
function tasksByIndex(service: Service): Map<number, TaskRecord[]> {
  const indexes = indexesOf(service).reverse()
  const all = new Map(indexes.map((index): [number, TaskRecord[]] => [index, []]))
  for (const task of service.members)
    if (task.ending !== true && task.state !== 'unreachable') all.get(task.index)?.push(task)
  return all
}

/** Instances that wait for room or for a restart. They can go without asking the engine. */
export function vacantIndexes(service: Service): number[] {
  return [...tasksByIndex(service)].flatMap(([index, tasks]) => (tasks.length === 0 ? index : []))
}

/** Not those that run beside their replacement: the end of an index would hit both. */
export function retirable(service: Service): TaskRecord[] {
  return [...tasksByIndex(service).values()].flatMap((tasks) =>
    tasks.length === 1 && tasks[0]?.state === 'running' ? tasks : [],
  )
}

/** The line that `retire` reads about a task: its id, its name and its address. */
export function lineOf(service: string, task: TaskRecord): string {
  return `${task.task_id} ${hostNameOf(service, task.index)} ${addressOf(task)}`
}

/** The tasks that the output of `retire` names, and the lines that name none, or several. */
export function parseRetired(service: string, output: string, asked: readonly TaskRecord[]) {
  const byName = new Map<string, TaskRecord | undefined>()
  for (const task of asked) {
    const line = lineOf(service, task)
    for (const name of [line, ...line.split(' ')])
      byName.set(name, byName.has(name) ? undefined : task)
  }
  const lines = output.split('\n').flatMap((line) => line.trim() || [])
  return {
    tasks: [...new Set(lines.flatMap((line) => byName.get(line) ?? []))],
    unknown: lines.filter((line) => byName.get(line) === undefined),
  }
}

/** Removes the instances that the engine has given up. They may have exited meanwhile. */
export function removeRetired(service: Service, retired: readonly TaskRecord[]): void {
  const ids = new Set(retired.map(({ task_id }) => task_id))
  const present = tasksByIndex(service)
  // The engine has not been asked about a successor.
  const indexes = retired
    .map(({ index }) => index)
    .filter((index) => present.get(index)?.every(({ task_id }) => ids.has(task_id)))
  dropInstances(service, indexes)
  const ending = new Set([...(service.ending ?? []), ...ids])
  service.ending = service.members.map(({ task_id }) => task_id).filter((id) => ending.has(id))
  if (service.failed_tasks !== undefined)
    service.failed_tasks = service.failed_tasks.filter(({ task_id }) => !ids.has(task_id))
}

export function dropInstances(service: Service, indexes: readonly number[]): void {
  removeIndexes(service, indexes)
  for (const index of indexes) delete service.failures[index]
}
