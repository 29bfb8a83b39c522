/** Scales a service down by instances of the operator's choice. Pure. */

import type { Service } from '../service.ts'
import { removeIndexes } from './indexes.ts'

/**
 * Ends these tasks for good. A service keeps its lowest numbers, so the instances above the new
 * count take the numbers that become free. They keep running, with their old `MESETA_INDEX`.
 * Only a service that scales by demand, or once did, gets gaps instead.
 */
export function removeInstances(service: Service, taskIds: readonly string[], count: number): void {
  const { members } = service
  const ending = new Set([...(service.ending ?? []), ...taskIds])
  const chosen = members.filter(({ task_id }) => taskIds.includes(task_id))
  service.ending = members.map(({ task_id }) => task_id).filter((id) => ending.has(id))
  if (service.gaps !== undefined || service.document.scale?.demand !== undefined) {
    removeIndexes(
      service,
      chosen.map(({ index }) => index),
    )
    return
  }
  const staying = members.filter((task) => task.ending !== true && !ending.has(task.task_id))
  const used = new Set(staying.map(({ index }) => index))
  const free = new Set(chosen.map(({ index }) => index).filter((i) => i < count && !used.has(i)))
  const above = [...used].filter((index) => index >= count).sort((a, b) => a - b)
  for (const low of free) {
    const high = above.shift()
    if (high === undefined) break
    for (const task of members.filter(({ index }) => index === low || index === high))
      Object.assign(task, { index: task.index === low ? high : low })
    delete service.failures[low]
    delete service.failures[high]
  }
}
