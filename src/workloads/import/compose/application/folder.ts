/** Keeps unrelated projects apart whose folders have the same name, such as `app`. */
import { createHash } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { CommandError } from '../../../../base/command-error.ts'
import type { Project } from '../index.ts'
import { nameOf } from '../site.ts'

/** The cluster gets only a digest, because a path may reveal a user or a customer. */
export function folderDigestOf({ directory }: Project): string {
  return createHash('sha256').update(realpathSync(directory)).digest('hex')
}

export interface StoredFolders {
  /** The project's role. */
  readonly role: string
  /** By the short name of each service and job that has one. */
  readonly folderDigests: ReadonlyMap<string, string>
}

/** @throws CommandError CONFLICT */
export function refuseOtherFolder(project: Project, { role, folderDigests }: StoredFolders): void {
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
    'This one has only the name of its folder. If it is a different project, give it its own name with "name:" in the file. If it is the same project, add --overwrite.',
  )
}
