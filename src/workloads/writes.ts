/**
 * What the tasks of a document write to, and which two writers were not meant to meet. Two database
 * servers on one directory destroy its data. Pure.
 */
import { posix } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { roleOfName, shortName } from '../../protocol/work/names.ts'
import { attributePattern } from '../resources/attribute-pattern.ts'
import { partsOf } from './parts.ts'
import type { JobDocument, ServiceDocument } from './spec.ts'
import { namedMounts } from './storage.ts'
import { isBelow } from './task-files.ts'
import { COMPOSE_PROJECT_LABEL } from './task-spec.ts'
import { writtenPaths } from './written-paths.ts'

/** One writable mount of one task. */
export interface Write {
  /** Of its service or job, with the role. */
  readonly name: string
  readonly document: ServiceDocument | JobDocument
  readonly project: string | undefined
  readonly program: { readonly name: string; readonly image: string; readonly line: unknown }
  /** A path of the host, or the name of storage with its subpath. */
  readonly source: string
  readonly target: string
  /** `external`: storage that the document does not create. */
  readonly kind: 'path' | 'storage' | 'external'
}

export function writesOf(name: string, document: Write['document']): Write[] {
  if (document.count === 0) return []
  const project = document.labels?.[COMPOSE_PROJECT_LABEL]
  const tasks = [{ name: shortName(name), task: document }, ...partsOf(document)]
  return tasks.flatMap(({ name: part, task }): Write[] => {
    // Without its tag. A built image is named after the project.
    const image = posix
      .basename(task.image ?? '')
      .replace(/[:@].*|\.tar$/, '')
      .replace(`${project}-`, '')
    const program = { name: part, image, line: [task.command, task.args] }
    const writer = { name, document, project, program }
    const named = namedMounts(task).filter(([, { read_only }]) => !read_only)
    return [
      ...writtenPaths(task).map(
        ({ path, target }): Write => ({ ...writer, kind: 'path', source: path, target }),
      ),
      ...named.map(([target, { name, size, subpath }]): Write => {
        const source = subpath === undefined ? name : `${name}/${subpath}`
        return { ...writer, kind: size === undefined ? 'external' : 'storage', source, target }
      }),
    ]
  })
}

/**
 * Whether `theirs` may be the same service under a former name. Documents that are applied together
 * share on purpose, so do not ask this about them.
 * @param isSame whether both sources are the same data. Only their host knows of links
 */
export function isSecondWriter(
  ours: Write,
  theirs: Write,
  isSame = ours.source === theirs.source,
): boolean {
  const isPath = ours.kind === 'path'
  const isInRole = roleOfName(ours.name) === roleOfName(theirs.name)
  if (isPath !== (theirs.kind === 'path') || !(isPath || isInRole)) return false
  if (!isSame) return isNestedAlike(ours, theirs) && isSameProgram(ours, theirs)
  const isOrphan = isInRole && ours.project !== undefined && ours.project === theirs.project
  return isSameProgram(ours, theirs) || (isOrphan && ours.kind !== 'external')
}

/** Whether it may run on one of the hosts of another writer. The same path on another host is other data. */
export function mayMeet({ kind, document }: Write, hosts: readonly string[]): boolean {
  const pattern = attributePattern(document.place.on.host ?? '.*')
  return kind !== 'path' || !pattern.ok || hosts.length === 0 || hosts.some(pattern.value)
}

export function isSameProgram({ program: a }: Write, { program: b }: Write): boolean {
  return a.image === b.image && (a.name === b.name || isDeepStrictEqual(a.line, b.line))
}

/** As `./pg:/var/lib/postgresql` and `./pg/data:/var/lib/postgresql/data`. */
function isNestedAlike(a: Write, b: Write): boolean {
  const [outer, inner] = a.source.length < b.source.length ? [a, b] : [b, a]
  const rest = inner.source.slice(outer.source.length)
  return isBelow(inner.source, outer.source) && inner.target === outer.target + rest
}
