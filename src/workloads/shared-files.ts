/** Whether the instances of a service can write to the same files. Two database servers then destroy their data. */
import { tasksOf } from './parts.ts'
import { namedMounts } from './storage.ts'
import type { TaskDocument } from './task-spec.ts'
import { writtenPaths } from './written-paths.ts'

type Instance = Parameters<typeof tasksOf>[0] & TaskDocument

/** An update starts a new instance beside the old one, unless both could write to the same files. */
export function defaultSurge(instance: Instance): number {
  return sharesFiles(instance) ? 0 : 1
}

export function sharesFiles(instance: Instance): boolean {
  return tasksOf(instance).some(writesSharedFiles)
}

function writesSharedFiles(task: TaskDocument): boolean {
  const { image, workdir } = task
  // Without an image, a program writes to its workdir as it would to a volume.
  const ofWorkdir = image === undefined && workdir?.startsWith('/') ? [`${workdir}:.`] : []
  return (
    namedMounts(task).some(([, { read_only }]) => !read_only) ||
    writtenPaths({ volumes: [...(task.volumes ?? []), ...ofWorkdir] }).length > 0
  )
}
