/** Up to release 0.9.0, a task that named no user ran as the user of the scheduler's framework. */
import { taskUser } from '../../../protocol/agent/task-user.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { partsOf, tasksOf } from '../../../src/workloads/parts.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { pathsOf } from '../../../src/workloads/uses.ts'
import type { Document, FormerDefault } from './former-default.ts'

const MAIN = 'the main task'

export const formerUser: FormerDefault = {
  field: 'user',
  keep(stored, { user }) {
    if (!tasksOf(stored).some(lacksUser)) return undefined
    const kept = <Task extends TaskDocument>(task: Task): Task =>
      lacksUser(task) ? { ...task, user } : task
    return {
      ...kept(stored),
      ...(stored.init && { init: mapValues(stored.init, kept) }),
      ...(stored.sidecar && { sidecar: mapValues(stored.sidecar, kept) }),
    }
  },
  isLacking(given, stored, { defaultUser }) {
    const before = tasksByPlace(stored)
    return [...tasksByPlace(given)].some(([place, task]) => {
      const { user = defaultUser, image_user } = before.get(place) ?? {}
      return lacksUser(task) && user !== defaultUser && image_user !== true
    })
  },
  lines(stored) {
    const named = [...tasksByPlace(stored)].filter(([, task]) => task.image_user !== true)
    // The note does not say which tasks got their user here. Nearly always it is root.
    const user = named.some(([, task]) => task.user === 'root') ? 'root' : named[0]?.[1].user
    const tasks = named.filter(([, task]) => task.user === user)
    const usual =
      (stored.user !== user && stored.image === undefined && stored.user) || taskUser.name
    const take = lineFor(tasks, ({ image }) =>
      image === undefined ? `user = "${usual}"` : 'image_user = true',
    )
    const hasData = usesStorage(stored) || pathsOf(stored).length > 0
    return {
      keep: lineFor(tasks, () => `user = "${user}"`),
      take: hasData && user === 'root' ? `${take}  # ${storageAdvice(stored)}` : take,
    }
  },
}

function lacksUser({ user, image_user }: TaskDocument): boolean {
  return user === undefined && image_user !== true
}

function tasksByPlace(document: Document): Map<string, TaskDocument> {
  const parts = partsOf(document).map(({ kind, name, task }) => [`${kind}.${name}`, task] as const)
  return new Map<string, TaskDocument>([[MAIN, document], ...parts])
}

function lineFor(
  tasks: ReadonlyArray<readonly [place: string, task: TaskDocument]>,
  lineOf: (task: TaskDocument) => string,
): string {
  const byLine = Map.groupBy(tasks, ([, task]) => lineOf(task))
  const isOnlyMain = tasks.every(([place]) => place === MAIN)
  return [...byLine]
    .map(([line, all]) => (isOnlyMain ? line : `${line} in ${all.map(([at]) => at).join(', ')}`))
    .join('; ')
}

function storageAdvice(stored: Document): string {
  if (stored.image !== undefined) return "if the image has a USER, it may not own root's files"
  if (!usesStorage(stored))
    return `first hand over its files, on each host: chown -R ${taskUser.uid} ${pathsOf(stored).join(' ')}`
  return 'update' in stored
    ? `first hand over its files: meseta service chown NAME ${taskUser.name}`
    : `first hand over its files: meseta storage chown NAME ${taskUser.name}`
}
