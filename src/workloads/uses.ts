/** What documents use beside resources: secrets, sent files, storage and paths of hosts. Pure. */
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import { tasksOf, type WithParts } from './parts.ts'
import type { JobDocument, TaskDocument, Template, WorkloadDocuments } from './spec.ts'
import { type InstanceWithStorage, namedStorage, usesStorage } from './storage.ts'
import { isLocal, sourcesIn } from './task-files.ts'
import { writtenPaths } from './written-paths.ts'

/** The documents of a call, services first. */
export function eachDocument({ service, job }: WorkloadDocuments) {
  return [
    ...Object.entries(service).map(([name, document]) => ({
      kind: 'service' as const,
      name,
      document,
    })),
    ...Object.entries(job).map(([name, document]) => ({ kind: 'job' as const, name, document })),
  ]
}

/** Each evaluation asks for every document. */
const knownSecrets = new WeakMap<object, readonly string[]>()

/** The names of the secrets that the tasks of a document get, without their role. */
export function secretsIn(document: TaskDocument & WithParts): readonly string[] {
  const names = knownSecrets.get(document) ?? [
    ...new Set(tasksOf(document).flatMap(({ secrets }) => Object.values(secrets ?? {}))),
  ]
  knownSecrets.set(document, names)
  return names
}

/** The full name of a secret that a service, a job or a run names. */
export function secretOf(workload: string, secret: string): string {
  return qualifyName(secret, roleOfName(workload))
}

export function sentAddresses(document: Template | JobDocument): string[] {
  const { fetch = [], each = '' } = document as JobDocument
  return [...fetch, each, ...sourcesIn(document)].filter((address) => !isLocal(address))
}

/**
 * Sizes by full name.
 * @param user the full name of a service, a job or a run
 */
export function storageOf(
  user: string,
  instance: InstanceWithStorage,
): Array<readonly [name: string, size: number | undefined]> {
  if (!usesStorage(instance)) return []
  const role = roleOfName(user)
  return [...namedStorage(instance)].map(([name, size]) => [qualifyName(name, role), size])
}

export function pathsOf(template: TaskDocument & WithParts): string[] {
  return tasksOf(template)
    .flatMap(writtenPaths)
    .map(({ path }) => path)
}

/** The full names of its named storage, and the paths of its host that it writes to. */
export function sharedDataOf(user: string, template: Template): string[] {
  return [...storageOf(user, template).map(([name]) => name), ...pathsOf(template)]
}

/** Each mention of named storage in the documents. */
export function mountsIn(documents: WorkloadDocuments) {
  return eachDocument(documents).flatMap(({ kind, name: user, document }) =>
    storageOf(user, document).map(([name, size]) => ({ kind, user, document, name, size })),
  )
}
