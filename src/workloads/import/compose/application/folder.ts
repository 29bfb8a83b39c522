/** Keeps a project away from what others have made in its role, as when two folders are called `app`. */
import { createHash } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { qualifyName } from '../../../../../protocol/work/names.ts'
import { CommandError } from '../../../../base/command-error.ts'
import type { ServiceDocument } from '../../../spec.ts'
import { secretsIn } from '../../../uses.ts'
import { isMadeBy, type Project } from '../index.ts'
import { type Documents, labelOf, labels, nameOf } from '../site.ts'
import type { Fields } from '../task.ts'

/** The cluster gets only a digest, because a path may reveal a user or a customer. */
export function folderDigestOf({ directory }: Project): string {
  return createHash('sha256').update(realpathSync(directory)).digest('hex')
}

export interface StoredFolders extends Documents {
  /** The project's role. */
  readonly role: string
  /** By the short name of each service and job, also if only its data is left. Unmounted storage is `@NAME`. */
  readonly folderDigests: ReadonlyMap<string, string>
}

/**
 * @param names the short names of the services and jobs that the command would replace or remove
 * @throws CommandError CONFLICT
 */
export function refuseTakeover(
  project: Project,
  stored: StoredFolders,
  names: readonly string[],
): void {
  const foreign = (['service', 'job'] as const).flatMap((kind) =>
    [...stored[kind]].flatMap(([name, document]) =>
      names.includes(name) && !isOwn(project, document)
        ? `${kind} ${qualifyName(name, stored.role)}`
        : [],
    ),
  )
  if (foreign.length > 0)
    throw new CommandError(
      'CONFLICT',
      `this project did not make ${foreign.join(', ')}`,
      'Nothing has changed. Give the project another name with "name:" in the file. To go on anyway, add --overwrite.',
    )
  refuseOtherFolder(project, stored)
}

/** The short names of the secrets that the project's stored services and jobs use. */
export function secretsInUse(project: Project, { service, job }: Documents): string[] {
  return [...service.values(), ...job.values()]
    .filter((document) => isOwn(project, document))
    .flatMap((document) => secretsIn(document as unknown as ServiceDocument))
}

/** The oldest conversions wrote no labels, but always turned `port_variables` off. */
function isOwn(project: Project, document: Fields): boolean {
  const isUnmarked = labelOf(document, labels.project) === undefined
  return isUnmarked ? document.port_variables === false : isMadeBy(project, document)
}

function refuseOtherFolder(project: Project, { role, folderDigests }: StoredFolders): void {
  if (!project.isNamedAfterFolder) return
  const own = folderDigestOf(project)
  const inFiles = [...project.services.keys()].flatMap(
    (key) => folderDigests.get(nameOf(key)) ?? [],
  )
  // After --overwrite, services that are not in the files still have the former folder.
  const isKnown = folderDigests.size === 0 || [...folderDigests.values()].includes(own)
  if (isKnown && inFiles.every((digest) => digest === own)) return
  throw new CommandError(
    'CONFLICT',
    `the project ${role} was applied from another folder`,
    'Its services or its data are still there, and this project has only the name of its folder. If it is a different project, give it its own name with "name:" in the file. If it is the same project, add --overwrite.',
  )
}
