/** The `files` of a task, as volumes (protocol/work/task-files.ts). */
import { sentFileOf } from '../../../protocol/work/files.ts'
import { volumeOfFiles } from '../../../protocol/work/task-files.ts'
import { longForm } from '../../../src/workloads/task-files.ts'
import type { PlacedTask, TaskAdditions } from './placed.ts'

export function fileVolumes({ task }: PlacedTask): Partial<TaskAdditions> {
  const volumes = Object.entries(task.files ?? {}).map(([path, file]) => {
    const { source = '', ...options } = longForm(file)
    return volumeOfFiles(path, { ...options, sha256: sentFileOf(source) })
  })
  return { volumes }
}
