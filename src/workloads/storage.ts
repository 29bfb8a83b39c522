/**
 * The field `storage`: data that outlives its tasks, by directory in the sandbox or by path in the
 * image. A size gives each instance of a service its own. A table names storage that the services
 * and jobs of a role share.
 */
import { err, ok } from '../../protocol/result.ts'
import {
  amount,
  type Field,
  flag,
  mapOf,
  optional,
  type Read,
  table,
  text,
  withRule,
  withShortForm,
} from './fields.ts'
import { isTable } from './literal.ts'
import { isBelow, longForm, type TaskFiles } from './task-files.ts'

const SEGMENT = String.raw`(?!\.\.?(?:/|$))[^/\p{Cc}]+`
/** Absolute and normal, so that each place has one spelling. */
export const PATH_IN_IMAGE = new RegExp(`^(?:/${SEGMENT})+$`, 'u')

/** Of named storage, and of the value of `place.same_host`. */
export const LABEL = /^\w[\w.-]{0,99}$/
export const LABEL_TAKES = 'a name of up to 100 letters, digits, "-", "_" and "."'

const size = amount('disk', 1)

const named = table({
  name: text(LABEL_TAKES, LABEL),
  /** In MB, for its creation. Without a size, it must exist. */
  size: optional(size),
  read_only: optional(flag()),
  /** Mounts this directory of the storage, and creates it if necessary. */
  subpath: optional(
    text('a path inside the storage, as in a/b', new RegExp(`^${SEGMENT}(?:/${SEGMENT})*$`, 'u')),
  ),
})
export type NamedMount = Read<typeof named>
export type Storage = Readonly<Record<string, number | NamedMount>>

function byFolder<T>(entry: Field<T>): Field<Readonly<Record<string, T>>> {
  return withRule(
    withShortForm(
      mapOf(entry, {
        takes: 'the name of a directory, or a path in the image as in /var/lib/data',
        key: new RegExp(`^[A-Za-z0-9][\\w.-]*$|${PATH_IN_IMAGE.source}`, 'u'),
      }),
      // A size alone belongs to `data`.
      (value) =>
        isTable(value) ? withoutLastSlashes(value) : Array.isArray(value) ? value : { data: value },
    ),
    (folders) => (Object.keys(folders).length === 0 ? 'does not name a directory' : undefined),
  )
}

function withoutLastSlashes(folders: object): object {
  const entries = Object.entries(folders)
  return Object.fromEntries(entries.map(([path, each]) => [path.replace(/^(\/.+)\/$/, '$1'), each]))
}

/** Of the main task of a service. */
export const storage: Field<Storage> = byFolder<number | NamedMount>({
  read: (value) => (isTable(value) ? named.read(value) : size.read(value)),
})

/** @param problem what is wrong with a size alone */
function onlyNamed(problem: string): Field<Readonly<Record<string, NamedMount>>> {
  const folders = byFolder(named)
  return {
    read(value) {
      const hasSize = !isTable(value) || Object.values(value).some((each) => !isTable(each))
      const read = hasSize ? storage.read(value) : folders.read(value)
      if (!read.ok) return read
      return hasSize ? err([{ path: [], problem }]) : ok(read.value as Record<string, NamedMount>)
    },
  }
}

const EXAMPLE = 'as in { data = { name = "results", size = "1GB" } }'
export const jobStorage = onlyNamed(`needs a name in a job, ${EXAMPLE}`)
export const partStorage = onlyNamed(
  `belongs to the whole instance: move it to the main task, or give it a name, ${EXAMPLE}`,
)

interface WithStorage {
  readonly storage?: Storage | undefined
}

/** A main task with its init tasks and sidecars. */
export interface InstanceWithStorage extends WithStorage {
  readonly init?: Readonly<Record<string, object & WithStorage>> | undefined
  readonly sidecar?: Readonly<Record<string, object & WithStorage>> | undefined
}

/** The sizes of what each instance has for itself, by directory; undefined if there is none. */
export function ownStorage({ storage }: WithStorage): Record<string, number> | undefined {
  if (storage === undefined) return undefined
  const sizes = Object.entries(storage).flatMap(([folder, each]) =>
    typeof each === 'number' ? [[folder, each] as const] : [],
  )
  return sizes.length === 0 ? undefined : Object.fromEntries(sizes)
}

/** The named storage of one task, by directory. */
export function namedMounts({ storage = {} }: WithStorage): Array<readonly [string, NamedMount]> {
  return Object.entries(storage).flatMap(([folder, each]) =>
    typeof each === 'number' ? [] : [[folder, each] as const],
  )
}

/** The named storage of all tasks of an instance: the largest size by name, if one is given. */
export function namedStorage(instance: InstanceWithStorage): Map<string, number | undefined> {
  const { init = {}, sidecar = {} } = instance
  const sizes = new Map<string, number | undefined>()
  for (const task of [instance, ...Object.values(init), ...Object.values(sidecar)])
    for (const [, { name, size = 0 }] of namedMounts(task))
      sizes.set(name, Math.max(size, sizes.get(name) ?? 0) || undefined)
  return sizes
}

/** Whether any task of an instance has storage, of either kind. */
export function usesStorage(instance: InstanceWithStorage): boolean {
  if (instance.storage !== undefined) return true
  // This runs for every pair of task and offer.
  return (instance.init ?? instance.sidecar) !== undefined && namedStorage(instance).size > 0
}

/** One entry for each directory, as in `/data (1024 MB)` or `/media (photos/2024, read-only)`. */
export function describeStorage({ storage = {} }: WithStorage): string[] {
  return Object.entries(storage).map(([folder, each]) => {
    if (typeof each === 'number') return `${folder} (${each} MB)`
    const source = each.subpath === undefined ? each.name : `${each.name}/${each.subpath}`
    return `${folder} (${source}${each.read_only ? ', read-only' : ''})`
  })
}

/** What the sandbox of an instance with init tasks or sidecars contains. */
const GROUP_FOLDERS = ['shared', 'tasks', 'containers']

type WithImage = WithStorage & {
  readonly image?: string | undefined
  readonly files?: TaskFiles | undefined
}

/** An error in the combination of `storage` with other fields: the end of a sentence. */
export function validateStorage(
  instance: WithImage & {
    readonly init?: Readonly<Record<string, WithImage>> | undefined
    readonly sidecar?: Readonly<Record<string, WithImage>> | undefined
  },
): string | undefined {
  const parts = [...Object.entries(instance.init ?? {}), ...Object.entries(instance.sidecar ?? {})]
  const own = ownStorage(instance) ?? {}
  for (const [part, { storage = {}, image, files = {} }] of [['', instance] as const, ...parts]) {
    const where = part === '' ? '' : ` (in ${part})`
    const folders = Object.keys({ ...own, ...storage })
    for (const [path, file] of Object.entries(files))
      if (
        longForm(file).into_storage &&
        !folders.some((each) => each === path || isBelow(path, each))
      )
        return `has into_storage for the files at ${path}, but no storage there${where}`
    for (const folder of Object.keys(storage)) {
      if (folder.startsWith('/') && image === undefined)
        return `has storage at ${folder}, but no image: name a directory of its sandbox, as in data${where}`
      if (parts.length > 0 && GROUP_FOLDERS.includes(folder))
        return `has storage named ${folder}, which its init tasks and sidecars need: choose another name${where}`
      if (part !== '' && Object.hasOwn(own, folder))
        return `has storage at ${folder}, where it already sees that of the main task: choose another place${where}`
    }
  }
  return undefined
}
