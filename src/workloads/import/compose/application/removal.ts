/** What `meseta remove` takes away. */
import type { WorkHome, WorkStorage } from '../../../../../protocol/work/index.ts'
import { qualifyName, shortName } from '../../../../../protocol/work/names.ts'
import { withUsageErrors } from '../checking.ts'
import { namesIn, type Project } from '../index.ts'
import { deletablePaths, isVolumeAt, leftStorage } from '../own-data.ts'
import type { Notes } from '../value.ts'
import { refuseTakeover, type StoredFolders, secretsInUse } from './folder.ts'
import { orphansOf } from './orphans.ts'

/** The cluster need not have these names. */
export interface Removal {
  readonly services: readonly string[]
  readonly jobs: readonly string[]
  readonly secrets: readonly string[]
  /** The named storage that the files create, and so may delete. */
  readonly storage: readonly string[]
  /** Whether the files may delete the data that an instance has for itself. By default, they may. */
  readonly mayWipe?: (service: string, home: WorkHome) => boolean
}

/** What the cluster has in the role of a project. */
export interface RoleContents extends StoredFolders {
  readonly storage: readonly WorkStorage[]
}

/** @throws CommandError CONFLICT */
export function removalOfProject(
  project: Project,
  contents: RoleContents,
  { removesOrphans: removes, overwrite }: { removesOrphans: boolean; overwrite: boolean },
  notes: Notes,
): Removal {
  const { role, service, job, storage } = contents
  const { work, secrets, hasStorage, mountsStorage } = withUsageErrors(() => namesIn(project))
  if (!overwrite) refuseTakeover(project, contents, work)
  const used = secretsInUse(project, contents)
  const isWanted = (_: string, name: string) => work.includes(name)
  const orphans = orphansOf(project, role, { service, job }, { isWanted, removes }, notes)
  const full = (name: string) => qualifyName(name, role)
  const ofKind = (wanted: string) => [
    ...work.map(full),
    ...orphans.flatMap(({ kind, name }) => (kind === wanted ? name : [])),
  ]
  const removed = [...ofKind('service'), ...ofKind('job')]
  const named = storage.map(({ name }) => shortName(name))
  const left = leftStorage(project, named, { service, job })
  for (const { name, external, services, jobs } of storage) {
    const isUsed = [...services, ...jobs].some((user) => !removed.includes(user))
    const hasLeft = left.includes(shortName(name)) || !mountsStorage(shortName(name))
    if (!external && !isUsed && hasLeft)
      notes.note(
        `The storage ${name} is not in the file, and stays. To delete it: meseta storage rm ${name}`,
      )
  }
  return {
    services: ofKind('service'),
    jobs: ofKind('job'),
    secrets: secrets.filter((name) => used.includes(name)).map(full),
    storage: named.filter((name) => hasStorage(name) && !left.includes(name)).map(full),
    mayWipe(fullName, { labels, volumes }) {
      const name = shortName(fullName)
      const stored = service.get(name) ?? { labels }
      const paths = deletablePaths(project, name, stored, { mayDelete: hasStorage, named })
      return Object.keys(volumes).every((id) => paths.some((path) => isVolumeAt(id, path)))
    },
  }
}
