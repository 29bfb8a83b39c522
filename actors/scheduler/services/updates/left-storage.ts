/** Finds the data that a service would no longer get with a new document. Its program would start empty. */
import type { Reason } from '../../../../protocol/work/index.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import type { ServiceDocument } from '../../../../src/workloads/spec.ts'
import { ownStorage } from '../../../../src/workloads/storage.ts'
import { storageOf } from '../../../../src/workloads/uses.ts'
import { because } from '../../core/reasons.ts'
import type { DataState } from '../../data/state.ts'
import { type Service, versionOf } from '../service.ts'

export function leftStorage(
  data: DataState,
  name: string,
  present: Service | undefined,
  document: ServiceDocument,
): Reason[] {
  const own = Object.keys(ownStorage(document) ?? {})
  const folders = foldersWithData(data, name, present, own).filter((each) => !own.includes(each))
  const named = new Map(storageOf(name, document))
  const names = storageOf(name, (present && versionOf(present)?.template) ?? {})
    .map(([storage]) => storage)
    .filter((storage) => data.colocations.bindingOf(storage)?.used && !named.has(storage))
  return [
    ...folders.map((folder) => because('STORAGE_LEFT', `no longer gets its storage '${folder}'`)),
    ...names.map((storage) =>
      because('STORAGE_LEFT', `no longer gets the storage ${shortName(storage)}`, { storage }),
    ),
  ]
}

/** @param wanted the directories of the new document */
function foldersWithData(
  { retainedVolumes }: DataState,
  name: string,
  present: Service | undefined,
  wanted: readonly string[],
): string[] {
  const homes = present === undefined ? retainedVolumes.get(name) : present.homes
  const used = Object.values(homes ?? {}).filter(({ used }) => used)
  if (used.length === 0) return []
  if (present !== undefined)
    return Object.keys(ownStorage(versionOf(present)?.template ?? {}) ?? {})
  // A removed service also keeps the volumes that it had left before. Only a new one hints at a changed path.
  const retained = [...new Set(used.flatMap(({ volumes }) => Object.keys(volumes)))]
  return wanted.some((folder) => !retained.includes(folder)) ? retained : []
}
