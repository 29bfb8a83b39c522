/** Refuses a document with which a service or job would no longer get its data. Its program would start empty. */
import { posix } from 'node:path'
import type { Finding, Reason } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { namedMounts, ownStorage } from '../../../src/workloads/storage.ts'
import { because, refusalAbout } from '../core/reasons.ts'
import type { Change } from '../core/workload.ts'
import type { DataState } from './state.ts'

const ADVICE =
  'Keep it in storage, if necessary beside the new one while you copy its files. To go on without it, add --leave-storage: the data then stays on its host'

export function leftStorageRefusals(state: DataState, changes: readonly Change[]): Finding[] {
  return changes.flatMap((change) => {
    // After a restore, the stored document may be the outdated one.
    const { from_backup } = change.workload.document
    if (from_backup && (from_backup.hint !== undefined || !from_backup.applied)) return []
    return [...leftFolders(state, change), ...leftMounts(state, change)].flatMap((left) => {
      const message = `${left.message}, and would run without that data. ${ADVICE}`
      return refusalAbout(change.summary, { ...left, message }, 'storage')
    })
  })
}

function leftFolders({ retainedVolumes }: DataState, change: Change): Reason[] {
  const { workload, document, summary } = change
  if (!workload.isLasting) return []
  const isNew = summary.change === 'create'
  const homes = isNew ? retainedVolumes.get(summary.name) : workload.document.homes
  const used = Object.values(homes ?? {}).filter(({ used }) => used)
  if (used.length === 0) return []
  const wanted = foldersOf(workload.wanted(document)[0].template)
  const present = isNew
    ? [...new Set(used.flatMap(({ volumes }) => Object.keys(volumes)))]
    : foldersOf(workload.wanted()[0].template)
  // A removed service also keeps the volumes that it had left before. Only a new one hints at a changed path.
  if (isNew && wanted.every((folder) => present.includes(folder))) return []
  return present
    .filter((folder) => !wanted.includes(folder))
    .map((folder) => because('STORAGE_LEFT', `no longer gets its storage '${folder}'`))
}

function foldersOf(template: Template): string[] {
  return Object.keys(ownStorage(template) ?? {})
}

/** Only a writer has data of its own there. With another subpath, it sees other files. */
function leftMounts({ colocations }: DataState, { workload, document }: Change): Reason[] {
  const wanted = mountsOf(workload.wanted(document)[0].template)
  const left = [...mountsOf(workload.wanted()[0].template)].filter(
    ([source, { read_only }]) => !read_only && !wanted.has(source),
  )
  return left.flatMap(([source, { name }]) => {
    const storage = qualifyName(name, roleOfName(document.name))
    if (colocations.bindingOf(storage)?.used !== true) return []
    return because('STORAGE_LEFT', `no longer gets the storage ${source}`, { storage })
  })
}

/** By name and subpath. A writable mount counts before one that only reads. */
function mountsOf(template: Template) {
  const mounts = tasksOf(template)
    .flatMap(namedMounts)
    .map(([, mount]) => mount)
    .toSorted((a, b) => Number(b.read_only ?? false) - Number(a.read_only ?? false))
  return new Map(mounts.map((each) => [posix.join(each.name, each.subpath ?? ''), each]))
}
