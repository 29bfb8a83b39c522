/** The services and jobs in a project's role that its files do not have. */
import { qualifyName } from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import {
  type ClusterFacts,
  type Converted,
  isMadeBy,
  namesIn,
  type Project,
} from '../../workloads/import/compose/index.ts'
import { isAnonymousName } from '../../workloads/import/compose/mount-list.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../workloads/spec.ts'
import { namedMounts, ownStorage } from '../../workloads/storage.ts'
import { planWork } from '../applying.ts'
import type { PlannedChange } from '../planning.ts'

export interface Orphan {
  readonly kind: 'service' | 'job'
  /** With its role. */
  readonly name: string
  readonly document: Converted['document']
}

/** Those to remove. It warns of the others. Somebody else may use the role too. */
export function orphansOf(
  project: Project,
  role: string,
  stored: Pick<ClusterFacts, 'service' | 'job'>,
  { isWanted, removes }: { isWanted: (kind: string, name: string) => boolean; removes: boolean },
  terminal: Pick<Terminal, 'note'>,
): Orphan[] {
  return (['service', 'job'] as const).flatMap((kind) =>
    [...stored[kind]].flatMap(([short, document]) => {
      if (isWanted(kind, short)) return []
      const name = qualifyName(short, role)
      const isOwn = isMadeBy(project, document)
      const paths = privatePaths(document as unknown as ServiceDocument)
      if (paths.length > 0)
        terminal.note(
          `warning: ${name} has its data at ${paths.join(', ')} for itself: a service with another name does not get it`,
        )
      // It has become a part of another service, or a job, and must not run twice.
      const isReplaced = namesIn(project).work.includes(short)
      if (isOwn && (removes || isReplaced)) return [{ kind, name, document }]
      const advice = isOwn ? 'add --remove-orphans' : `meseta ${kind} rm ${name}`
      const what = isReplaced ? `is no longer a ${kind} of its own` : 'is not in the file'
      terminal.note(`warning: ${kind} ${name} ${what}, and stays: ${advice}`)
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

/** A service that was renamed takes over its routes, which the plan must not count as taken. */
export async function planBesideOrphans(
  client: ClusterClient,
  {
    documents,
    orphans,
    locate,
  }: {
    readonly documents: WorkloadDocuments
    readonly orphans: readonly Orphan[]
    readonly locate?: (message: string) => string
  },
): Promise<readonly PlannedChange[]> {
  const leaving = orphans
    .filter(({ kind }) => kind === 'service')
    .map(({ name, document: { route: _, routes: __, ...rest } }) => [name, rest] as const)
  const service = {
    ...(Object.fromEntries(leaving) as unknown as Record<string, ServiceDocument>),
    ...documents.service,
  }
  const changes = await planWork(client, { ...documents, service }).catch((error) => {
    if (locate !== undefined && error instanceof CommandError) error.message = locate(error.message)
    throw error
  })
  return changes.filter(
    (change) => change.kind === 'job' || !leaving.some(([name]) => name === change.name),
  )
}
