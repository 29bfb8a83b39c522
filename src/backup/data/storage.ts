/**
 * The storage of an instance in a section. Each frame is a piece of the stream that its agent sends
 * (containers/volumes/items.ts), so no file is ever on the backup's disk without encryption.
 */
import { encode } from '../../../protocol/encoding/codec.ts'
import { qualifyName, shortName } from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import { type Item, itemsOf } from '../../containers/volumes/items.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { type Instance, receivePieces, sendPieces } from '../storage/index.ts'
import { fileFolders, namedStorageOf } from './coverage.ts'
import { type Frames, type Sink, type Subject, storageOfSubject, storageSubject } from './part.ts'

/** Another server may be saving the same storage. */
const conflictMs = 300_000

interface Copy {
  readonly stops: boolean
  /** Default: all volumes. */
  readonly only: string[] | undefined
  /** Gets the size of the files before any is read, and may throw. */
  onBegin(bytes: number): void
}

export async function saveStorage(subject: Subject, sink: Sink, copy: Copy): Promise<void> {
  const { stops, only, onBegin } = copy
  const instance = { ...instanceOf(subject), only, conflictMs, unattended: true }
  await receivePieces(instance, stops ? 'save' : 'save_running', (piece, items) => {
    for (const item of items)
      if (item.type === 'begin') onBegin(Object.values(item.volumes).reduce((a, b) => a + b, 0))
    sink.write(piece)
  })
}

/** The name that a saved volume has in the service that gets it. */
export type Rename = (folder: string) => string

interface Target {
  readonly document: ServiceDocument
  /** The id of the open restore. */
  readonly restore: string | undefined
  readonly rename: Rename | undefined
  /** The saved volumes to restore. Default: all. */
  readonly only: readonly string[] | undefined
  /** The saved volumes that fit only a volume of their name. */
  readonly left: readonly string[] | undefined
}

/** Resolves with notes for the user. */
export async function restoreStorage(
  subject: Subject,
  frames: Frames,
  { document, restore, rename, only, left }: Target,
): Promise<string[]> {
  const sizes = sizesIn(frames)
  const named = namedStorageOf(subject.service, document).map(shortName).map(storageSubject)
  const own = [...fileFolders(document), ...named]
  // COMPAT(0.9.0): its schedulers save all volumes of an instance.
  const saved = Object.keys(sizes).filter((folder) => only?.includes(folder) ?? true)
  const { folders, notes } = matchVolumes(saved, own, rename, left)
  const isSame = Object.keys(sizes).every((folder) => folders.get(folder) === folder)
  function* pieces(): Generator<Uint8Array> {
    for (const frame of frames())
      yield isSame ? frame : encode(itemsOf(frame).flatMap((item) => renamed(item, folders)))
  }
  const instance = { ...instanceOf(subject), restore }
  const transfer = await sendPieces(instance, renameKeys(sizes, folders), pieces())
  return [...notes, ...transfer.notes]
}

/**
 * The service may have got other volumes since the backup. A single one fits any single one.
 * @param left the saved volumes that fit only a volume of their name
 */
export function matchVolumes(
  saved: readonly string[],
  own: readonly string[],
  rename: Rename = (folder) => folder,
  left: readonly string[] = [],
): { readonly folders: ReadonlyMap<string, string>; readonly notes: string[] } {
  const folders = new Map(
    saved.flatMap((folder) => {
      const match = [rename(folder), folder].find((each) => own.includes(each))
      return match === undefined ? [] : [[folder, match] as const]
    }),
  )
  const renames: string[] = []
  if (folders.size === 0) {
    const [from, second] = saved.filter((folder) => !left.includes(folder))
    const [to] = own
    if (from === undefined || to === undefined || second !== undefined || own.length > 1)
      throw new CommandError(
        'CONFLICT',
        `the backup has the volumes ${saved.join(', ')}, and the service has none of them`,
      )
    folders.set(from, to)
    renames.push(`its volume ${from} goes to ${to}`)
  }
  const filled = [...folders.values()]
  const notes = [
    ...renames,
    ...saved.flatMap((folder) =>
      folders.has(folder)
        ? []
        : `warning: the service has no volume ${folder} now, so that one is left out. "meseta backup extract" gets its files`,
    ),
    ...own.flatMap((folder) =>
      filled.includes(folder)
        ? []
        : `the backup has no volume ${folder}, so that one stays as it is`,
    ),
  ]
  return { folders, notes }
}

/** Blocks whose file gets no entry are deleted with the rest of the copy. */
function renamed(item: Item, folders: ReadonlyMap<string, string>): Item | [] {
  if (item.type === 'begin') return { ...item, volumes: renameKeys(item.volumes, folders) }
  if (item.type !== 'entry') return item
  const volume = folders.get(item.volume)
  return volume === undefined ? [] : { ...item, volume }
}

function renameKeys(sizes: Record<string, number>, folders: ReadonlyMap<string, string>) {
  return Object.fromEntries(Array.from(folders, ([from, to]) => [to, sizes[from] ?? 0]))
}

export function sizesIn(frames: Frames): Record<string, number> {
  for (const frame of frames())
    for (const item of itemsOf(frame)) if (item.type === 'begin') return item.volumes
  throw new CommandError('DAMAGED', 'its data in the file names no volumes')
}

export function instanceOf({
  client,
  service,
  index = 0,
  signal,
}: Pick<Subject, 'client' | 'service' | 'index' | 'signal'>): Instance {
  const storage = storageOfSubject(service)
  const progress = async () => signal.throwIfAborted()
  if (storage === undefined) return { client, name: service, index, progress }
  // Without a role, the name would get the login's role.
  return { client, name: qualifyName(storage, '*'), index, isNamed: true, progress }
}
