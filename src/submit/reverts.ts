/** Whether the program of an earlier version of a service reads the entities that others have stored. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { WorkVersion } from '../../protocol/work/index.ts'

/** Sentences about each type of entity that the wanted version cannot read, or may not. */
export function unreadableEntities(wanted: WorkVersion, all: readonly WorkVersion[]): string[] {
  const isSame = (other: WorkVersion) => isDeepStrictEqual(programOf(other), programOf(wanted))
  const known = wanted.entity_versions ?? all.filter(isSame).findLast(hasReport)?.entity_versions
  // A newer program may have written entities although its update has failed.
  const newest = new Map<string, { readonly version: number; readonly by: number }>()
  for (const { number, entity_versions = {} } of all)
    for (const [label, version] of Object.entries(entity_versions))
      if (version >= (newest.get(label)?.version ?? 0)) newest.set(label, { version, by: number })
  return [...newest].flatMap(([label, { version, by }]) => {
    const stored = `the ${label} entities that version ${by} has stored`
    const subject = `version ${wanted.number}`
    if (known === undefined)
      return version > 1 && by > wanted.number
        ? `${subject} cannot read ${stored}, unless its own type ${label} has version ${version} too`
        : []
    if (!Object.hasOwn(known, label))
      return by > wanted.number ? `${subject} cannot read ${stored}: it lacks that type` : []
    return (known[label] as number) < version
      ? `${subject} cannot read ${stored}: its type ${label} has version ${known[label]}, and they have ${version}`
      : []
  })
}

function hasReport({ entity_versions }: WorkVersion): boolean {
  return entity_versions !== undefined
}

function programOf({ document: { module, files, image }, images }: WorkVersion): unknown[] {
  return [module, files, image, images]
}
