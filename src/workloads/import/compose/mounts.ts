/** The volumes, configs and secrets of a service of Compose, as the fields of a task. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, posix, relative } from 'node:path'
import { FILES_BYTES_MAX, FILES_COUNT_MAX } from '../../../../protocol/work/task-files.ts'
import { isBelow, type TaskFile } from '../../task-files.ts'
import { countOf } from './deploy.ts'
import { filesAt, fingerprintOf, isEmptyFolder, isMissing, pathOf, shownPath } from './disk.ts'
import { configOf, type SecretSource, secretOf } from './grants.ts'
import { type Mount, STORAGE_DEFAULT } from './mount-list.ts'
import type { Outline } from './outline.ts'
import type { Project } from './project.ts'
import { labelOf, labels } from './site.ts'
import { hasCopies, type NamedStore, type Store, type Stores } from './stores.ts'
import type { Fields } from './task.ts'
import type { Value } from './value.ts'

/** Storage that each instance has for itself. */
export interface OwnStorage {
  readonly at: Value
  readonly target: string
  readonly megabytes: number
  /** What other services would call it; undefined for an anonymous volume. */
  readonly source: string | undefined
  /** Empty unless it is a named volume. */
  readonly volume: string
}

const FILE_NAME = /[^/]\.[a-z]{2,6}$/i
const DATA_FILE = /\.(?:db|sqlite3?|rdb|aof)$/i
const OF_SYSTEM = /^\/(?:etc|dev|proc|sys|run|var\/run|usr|lib)\//

type Piece = readonly [target: string, path: string]

export class Mounts {
  /** Directories of the host, as `HOST:TASK[:ro]`. */
  readonly volumes: string[] = []
  readonly own: OwnStorage[] = []
  /** The following are by target. */
  readonly named = new Map<string, Fields>()
  /** Sources are relative to the project's directory. */
  readonly files = new Map<string, string | TaskFile>()
  readonly secrets = new Map<string, string>()
  readonly secretSources: SecretSource[] = []
  readonly tmpfs: Array<readonly [at: Value, target: string, options: string]> = []
  /** One for each live mount. */
  readonly labels: Record<string, string> = {}
  /** Paths on the command's machine. */
  readonly livePaths: string[] = []
  readonly #outline: Outline
  readonly #project: Project
  readonly #stores: Stores
  readonly #all: readonly Mount[]

  constructor(outline: Outline, mounts: readonly Mount[], stores: Stores, project: Project) {
    this.#outline = outline
    this.#project = project
    this.#stores = stores
    this.#all = mounts
    const each = (key: string, read: (entry: Value) => void) => {
      for (const entry of outline.value.get(key)?.items() ?? [])
        project.findings.attempt(() => readable(entry, () => read(entry)))
    }
    for (const mount of mounts)
      project.findings.attempt(() => readable(mount.at, () => this.#mount(mount)))
    each('configs', (entry) => {
      const { target, file, content = '' } = configOf(entry, project)
      if (file === undefined) this.files.set(target, { content })
      else this.#copy(file, [[target, pathOf(file)]])
    })
    each('secrets', (entry) => {
      const { target, name, source } = secretOf(entry, project)
      this.secrets.set(target, name)
      if (source !== undefined) this.secretSources.push(source)
    })
    // An image may declare a volume where the file puts something else.
    for (const target of [...this.files.keys(), ...this.secrets.keys()])
      if (mounts.some((each) => each.target === target && each.type === 'anonymous')) {
        this.named.delete(target)
        this.own.splice(0, Infinity, ...this.own.filter((each) => each.target !== target))
      }
  }

  /** Whether it gets storage of its own that may date from before labels, when the VOLUME of images was ignored. */
  get isInherited(): boolean {
    return this.#all.some(
      (mount) =>
        (mount.type !== 'anonymous' || mount.at.at.path[2] === 'volumes') &&
        this.own.some(({ target }) => target === mount.target) &&
        this.#stores.hasOwnData(mount),
    )
  }

  /** Whether two instances would write to the same files. */
  get isWriting(): boolean {
    return (
      this.volumes.some((volume) => !volume.endsWith(':ro')) ||
      [...this.named.values()].some(({ read_only }) => !read_only)
    )
  }

  #mount(mount: Mount): void {
    const { at, type, source, target } = mount
    if (/\/(?:docker|podman)\.sock$/.test(source) && type !== 'anonymous')
      throw at.error(
        "is the socket of Docker, which does not run these containers: leave out the service, or the mount if it can do without, as with 'volumes: !override' in a second file",
      )
    if (type === 'anonymous' && this.#isHole(mount)) return
    const store = this.#stores.of(mount)
    if (this.#isLeftOut(mount, store.kind)) return
    this.#checkMissingFile(mount, store.kind)
    this.#checkWritableCopy(mount, store)
    this.#warnOfSharing(mount, store.kind)
    if (type === 'tmpfs') this.tmpfs.push([at, target, source])
    else if (store.kind === 'named') this.#named(mount, store)
    else if (store.kind === 'own') this.#own(mount, hasCopies(store))
    else if (store.kind === 'live') this.#live(mount)
    else if (store.kind === 'host') this.#ofHost(mount)
    else if (type === 'folder') this.#copied(mount, store.kind === 'copy')
  }

  /** Docker would create a missing path among the system's own, and mount it empty. */
  #isLeftOut(mount: Mount, kind: Store['kind']): boolean {
    const { at, type, source, mustExist } = mount
    const isOptional = type === 'path' && !mustExist && OF_SYSTEM.test(source)
    // A program that is only down may bring it back, as it does its socket.
    const mayReturn =
      !source.startsWith('/etc/') &&
      String(this.#outline.stored?.task.volumes).includes(`${source}:`)
    if (!this.#stores.isHere || !isOptional || mayReturn || !isMissing(source)) return false
    const staysHere = (each: Mount) =>
      !isNeverCreated(each) &&
      this.#project.findings.attempt(() => this.#stores.of(each))?.kind === 'live'
    // Another host may have the path, and the service may need it.
    if (kind !== 'live' && !this.#stores.isOnlyHere && !this.#stores.beside(mount).some(staysHere))
      return false
    this.#warn(at, `is not mounted: ${source} does not exist here`)
    return true
  }

  #checkMissingFile(mount: Mount, kind: Store['kind']): void {
    const { at, type, source, target, mustExist } = mount
    const isFile = [source, target].some((each) => FILE_NAME.test(each))
    if (!['folder', 'path'].includes(type) || !isFile || !isMissing(source)) return
    if (this.#stores.wasCopied(mount))
      throw at.error(
        `names ${shownPath(source)}, which no longer exists: restore it, or remove the mount`,
      )
    const isOfHost = kind === 'live' || kind === 'host'
    if (isOfHost ? this.#stores.isHere && !isNeverCreated(mount) : kind !== 'none' && !mustExist)
      this.#warn(
        at,
        `becomes an empty folder, as in Docker, because ${shownPath(source)} does not exist: if the service needs that file, create it first`,
      )
  }

  /** Any other mount replaces the instances, and with them what they have written to their copies. */
  #checkWritableCopy(mount: Mount, store: Store): void {
    const { at, key, type, source, target, isReadOnly } = mount
    const isChosen = this.#project.top.get('x-meseta', 'folder_writes') !== undefined
    if (type !== 'folder' || isReadOnly || isChosen || !this.#stores.hasWritableCopy(mount)) return
    // The copies are those of configs inside it.
    const hadStorage = Object.hasOwn(this.#outline.stored?.task.storage ?? {}, target)
    if (store.kind === 'live' || (hadStorage && !hasCopies(store))) return
    const outcome = store.kind === 'copy' ? 'make it read-only' : 'make it storage that keeps them'
    throw at.error(
      `is a copy in the running ${key}, where writes end with their instance. If it only reads there, add :ro. Otherwise save its writes to ${shownPath(source)} first, with "meseta service exec ${this.#project.name}/${key} -- tar -cC ${posix.dirname(target)} ${posix.basename(target)}". Then write at the top of the file "x-meseta: { folder_writes: keep }" to ${outcome}, or "x-meseta: { folder_writes: discard }" to leave it as it is`,
    )
  }

  #warnOfSharing({ at, type, target, isReadOnly }: Mount, kind: Store['kind']): void {
    const { value, stored } = this.#outline
    const isShared = type !== 'path' && (kind === 'named' || kind === 'live') && !isReadOnly
    if (isShared && countOf(value) > 1 && Number(stored?.document.count ?? 0) < 2)
      this.#warn(
        at,
        `is shared by all replicas, as in Docker: to give each its own data, replace it with the anonymous volume ${target}`,
      )
  }

  /** It only keeps the image's files visible below a copy, as `/app/node_modules` below `/app`. */
  #isHole({ at, target }: Mount): boolean {
    const isWritten = at.at.path[2] === 'volumes'
    return isWritten && this.#all.some((each) => isBelow(target, each.target) && this.#isCopy(each))
  }

  #isCopy(mount: Mount): boolean {
    if (mount.type !== 'folder') return false
    const store = this.#project.findings.attempt(() => this.#stores.of(mount))
    return (
      store?.kind === 'copy' ||
      (store?.kind === 'named' && hasCopies(store) && this.#stores.liesOnTop(mount))
    )
  }

  #named(mount: Mount, { name, megabytes, subpath, hasCopies }: NamedStore): void {
    const { at, type, source, target, isReadOnly } = mount
    this.named.set(target, { name, size: megabytes, read_only: isReadOnly || undefined, subpath })
    if (type !== 'folder') return
    if (hasCopies && !this.#stores.liesOnTop(mount)) this.#fill(mount, `the storage ${name}`)
    else if (hasCopies) {
      this.#copy(at, this.#entriesOf(mount, target, source))
    } else this.#warnOfStorage(mount, `the storage ${name}`)
  }

  /** Storage gets the files of its folder, and keeps what instances write. */
  #fill(mount: Mount, storage: string): void {
    const { at, source, target, isReadOnly } = mount
    const holes = [...this.#holesOf(mount), ...this.#mountInner(mount)]
    if (!isMissing(source)) this.#copy(at, around(holes, target, source), { into_storage: true })
    if (!isReadOnly && !this.#stores.wasFilled(mount))
      this.#warn(
        at,
        `becomes ${storage} on an agent, which starts with the files of ${shownPath(source)} and keeps what instances write. If they only read it, add :ro`,
      )
  }

  /** The entries of a folder with files in them. Those that are mounted themselves stay open. */
  #entriesOf(mount: Mount, target: string, path: string): Piece[] {
    const mounted = this.#stores.inside(mount).map(({ source }) => source)
    const holes = this.#holesOf(mount)
    return (existsSync(path) ? readdirSync(path).sort() : []).flatMap((name): Piece[] => {
      const inner = `${target}/${name}`
      const source = join(path, name)
      if (isEmptyFolder(source) || this.#all.some((each) => each.target === inner)) return []
      const isOpen = mounted.some((each) => each === source || isBelow(each, source))
      return isOpen && statSync(source).isDirectory()
        ? this.#entriesOf(mount, inner, source)
        : around(holes, inner, source)
    })
  }

  #warnOfStorage({ at, source }: Mount, storage: string): void {
    this.#warn(
      at,
      isEmptyFolder(source)
        ? `becomes ${storage} on an agent: what instances write does not appear in ${shownPath(source)} on this machine`
        : `stays ${storage}, which may have data: the files in ${shownPath(source)} do not arrive there`,
    )
  }

  #own(mount: Mount, hasCopies: boolean): void {
    const { at, type, source, target, subpath, megabytes = STORAGE_DEFAULT } = mount
    const shown = type === 'folder' ? shownPath(source) : source
    const volume = type === 'volume' ? source : ''
    this.own.push({
      at,
      target,
      megabytes,
      volume,
      source: type === 'anonymous' ? undefined : shown,
    })
    if (hasCopies) this.#fill(mount, 'storage')
    else if (type === 'folder') this.#warnOfStorage(mount, 'storage')
    if (mount.isReadOnly) this.#warn(at, "is not read-only: an instance's own storage is writable")
    if (subpath !== undefined)
      this.#warn(at, "has no subpath: an instance's own storage is mounted whole")
  }

  #live(mount: Mount): void {
    const { at, key, type, source, target, isReadOnly } = mount
    const label = labels.live(key, target)
    const { task, document } = this.#outline.stored ?? {}
    const earlier = ((task?.volumes ?? []) as string[]).find(
      (each) => each.split(':')[1] === target,
    )
    const isMoved = !this.#stores.isHere && type === 'folder'
    const path = (isMoved ? earlier?.split(':')[0] : undefined) ?? source
    this.volumes.push(`${path}:${target}${isReadOnly ? ':ro' : ''}`)
    if (type === 'folder' && this.#stores.wantsCopies)
      this.#warn(at, `stays live despite "folders: copy", because ${this.#whyLive(mount)}`)
    if (!this.#stores.isHere) {
      this.labels[label] = labelOf(document, label) ?? ''
      if (isMoved) this.#warn(at, `stays ${path} on the project's host, not on this machine`)
      return
    }
    this.labels[label] = fingerprintOf(source)
    const isChosen = this.#stores.wasLive(mount) || this.#project.top.get('x-meseta', 'folders')
    if (type === 'folder' && !isReadOnly && !isChosen && !isEmptyFolder(source))
      this.#warn(
        at,
        'is mounted itself, as in Docker, so the service can change your files: add :ro, or write "x-meseta: { folders: copy }" at the top of the file for a copy, or "folders: live" to accept this',
      )
    this.#useHere(mount)
  }

  #whyLive(mount: Mount): string {
    const writer = this.#stores.writerOf(mount)
    if (writer === undefined)
      return "this machine may have other files: apply the file on the project's host"
    return `a copy would hide what ${writer.key} writes to ${shownPath(writer.source)}: add :ro to that mount, or replace it with a named volume, which starts empty`
  }

  #useHere(mount: Mount): void {
    const { at, source: path } = mount
    if (isNeverCreated(mount) && isMissing(path))
      this.#warn(
        at,
        `names ${path}, which does not exist here: the service cannot start on a host without it`,
      )
    else this.livePaths.push(path)
  }

  #ofHost(mount: Mount): void {
    const { source, target, isReadOnly } = mount
    if (this.#stores.isHere && isMissing(source)) this.#useHere(mount)
    this.volumes.push(`${source}:${target}${isReadOnly ? ':ro' : ''}`)
  }

  /** What other mounts write inside the folder shows here too. Returns their paths. */
  #mountInner(mount: Mount): string[] {
    const { at, source, target, isReadOnly } = mount
    const places: string[] = []
    for (const inner of this.#stores.inside(mount)) {
      const store = this.#project.findings.attempt(() => this.#stores.of(inner))
      const place = posix.join(target, relative(source, inner.source))
      const isFree = !this.#all.some((each) => each.target === place)
      if (store?.kind !== 'named' || store.subpath !== undefined || !isFree) continue
      this.#named({ ...inner, at, target: place, isReadOnly }, store)
      places.push(place)
    }
    return places
  }

  #copied(mount: Mount, exists: boolean): void {
    const { at, source, target, isReadOnly } = mount
    const holes = [...this.#holesOf(mount), ...this.#mountInner(mount)]
    // Only a single file gets here writable. It cannot be storage, so a write must fail.
    const isGuarded = !isReadOnly && !this.#stores.discardsWrites
    if (isGuarded && exists && (DATA_FILE.test(source) || statSync(source).size === 0))
      throw at.error(
        `is a file for data, which cannot last on another host by itself: mount the folder that has ${shownPath(source)}, or a named volume. If the service only reads it, add :ro`,
      )
    if (exists)
      this.#copy(at, around(holes, target, source), isGuarded ? { read_only: true } : undefined)
    else if (holes.some((each) => isBelow(each, target) && this.named.has(each)))
      this.#warn(at, `shows only the storage inside it: ${shownPath(source)} does not exist`)
    else this.#warn(at, `is not mounted: ${shownPath(source)} does not exist`)
    if (isGuarded)
      this.#warn(
        at,
        'becomes a read-only copy. Add :ro, or mount its folder if the service writes to it',
      )
  }

  /** The paths that a copy leaves to the image. */
  #holesOf({ source, target }: Mount): string[] {
    const holes = this.#all
      .filter(({ type, at }) => /^(?:anonymous|tmpfs)$/.test(type) && at.at.path[2] === 'volumes')
      .map((each) => each.target)
    // It is large, and changes with every commit.
    return existsSync(join(source, '.git')) ? [...holes, `${target}/.git`] : holes
  }

  #copy(at: Value, pieces: readonly Piece[], flags?: TaskFile): void {
    const total = { files: 0, bytes: 0 }
    for (const [target, path] of pieces) {
      for (const { bytes } of filesAt(path)) {
        total.bytes += bytes
        if (++total.files > FILES_COUNT_MAX || total.bytes > FILES_BYTES_MAX)
          throw at.error(
            `has more than ${FILES_COUNT_MAX} files or ${FILES_BYTES_MAX / 2 ** 20} MiB: put them into the image, or use a named volume for data`,
          )
      }
      const inside = relative(this.#project.directory, path)
      const source = inside.startsWith('../') ? inside : `./${inside}`
      this.files.set(target, flags === undefined ? source : { source, ...flags })
    }
  }

  #warn({ at }: Value, problem: string): void {
    this.#project.findings.warn(at, problem)
  }
}

/** `apply` creates a missing folder, but none among the system's own. */
function isNeverCreated({ type, source, mustExist = false }: Mount): boolean {
  return mustExist || (type === 'path' && OF_SYSTEM.test(source))
}

function readable(at: Value, read: () => void): void {
  try {
    read()
  } catch (error) {
    if (!('errno' in (error as Error))) throw error
    throw at.error(`cannot be copied: ${(error as Error).message}. For data, use a named volume`)
  }
}

/** A folder in pieces that leave these paths of the image visible. */
function around(holes: readonly string[], target: string, path: string): Piece[] {
  if (holes.includes(target)) return []
  if (!holes.some((hole) => isBelow(hole, target)) || !statSync(path).isDirectory())
    return [[target, path]]
  return readdirSync(path)
    .sort()
    .flatMap((name) => around(holes, `${target}/${name}`, join(path, name)))
}
