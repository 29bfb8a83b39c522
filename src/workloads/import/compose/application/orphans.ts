/** The services and jobs in a project's role that its files do not have. */
import { qualifyName } from '../../../../../protocol/work/names.ts'
import { tasksOf } from '../../../parts.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../spec.ts'
import { namedMounts, ownStorage } from '../../../storage.ts'
import { type ClusterFacts, type Converted, isMadeBy, namesIn, type Project } from '../index.ts'
import { isAnonymousName } from '../mount-list.ts'
import type { Notes } from '../value.ts'

export interface Orphan {
  readonly kind: 'service' | 'job'
  /** With its role. */
  readonly name: string
  readonly document: Converted['document']
}

/** Returns the orphans to remove, and warns of the others. Somebody else may use the role too. */
export function orphansOf(
  project: Project,
  role: string,
  stored: Pick<ClusterFacts, 'service' | 'job'>,
  { isWanted, removes }: { isWanted: (kind: string, name: string) => boolean; removes: boolean },
  notes: Notes,
): Orphan[] {
  return (['service', 'job'] as const).flatMap((kind) =>
    [...stored[kind]].flatMap(([short, document]) => {
      if (isWanted(kind, short)) return []
      const name = qualifyName(short, role)
      const isOwn = isMadeBy(project, document)
      const paths = privatePaths(document as unknown as ServiceDocument)
      if (paths.length > 0)
        notes.note(
          `warning: ${name} has its data at ${paths.join(', ')} for itself: a service with another name does not get it`,
        )
      // It has become a part of another service, or a job, and must not run twice.
      const isReplaced = namesIn(project).work.includes(short)
      if (isOwn && (removes || isReplaced)) return [{ kind, name, document }]
      const advice = isOwn ? 'add --remove-orphans' : `meseta ${kind} rm ${name}`
      const what = isReplaced ? `is no longer a ${kind} of its own` : 'is not in the file'
      notes.note(`warning: ${kind} ${name} ${what}, and stays: ${advice}`)
      return []
    }),
  )
}

function privatePaths(document: ServiceDocument): string[] {
  const anonymous = tasksOf(document)
    .flatMap(namedMounts)
    .filter(([, { name }]) => isAnonymousName(name))
  return [...Object.keys(ownStorage(document) ?? {}), ...anonymous.map(([path]) => path)]
}

/** A service that was renamed takes over its routes, which a dry run must not count as taken. */
export function besideOrphans(
  documents: WorkloadDocuments,
  orphans: readonly Orphan[],
): WorkloadDocuments {
  const leaving = orphans
    .filter(({ kind }) => kind === 'service')
    .map(({ name, document: { route: _, routes: __, ...rest } }) => [name, rest] as const)
  const service = Object.fromEntries(leaving) as unknown as Record<string, ServiceDocument>
  return { ...documents, service: { ...service, ...documents.service } }
}
