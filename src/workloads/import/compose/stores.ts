/**
 * Decides where the data of each volume and folder is. Data that exists stays where it is, whatever
 * the folder holds by now, and wherever the command runs.
 */
import { existsSync, statSync } from 'node:fs'
import { posix, relative } from 'node:path'
import { ownStorage } from '../../storage.ts'
import { isBelow, longForm, type TaskFiles } from '../../task-files.ts'
import { countOf, modeOf, patternOf } from './deploy.ts'
import { isEmptyFolder } from './disk.ts'
import { isOnManyHosts } from './hosts.ts'
import { type Mount, STORAGE_DEFAULT, storageName } from './mount-list.ts'
import { awaiting, type Outline } from './outline.ts'
import type { Project } from './project.ts'
import { type ClusterFacts, labelOf, labels, nameOf, volumesOf } from './site.ts'
import type { Fields } from './task.ts'

export interface NamedStore {
  readonly kind: 'named'
  readonly name: string
  readonly megabytes: number | undefined
  readonly subpath?: string | undefined
  /** It gets the files of the folder. */
  readonly hasCopies?: boolean
}

export interface OwnStore extends Pick<NamedStore, 'hasCopies'> {
  readonly kind: 'own'
}

/**
 * `own`: storage of each instance. `live`: the path on the command's machine. `host`: the path on
 * whichever host. `none`: nothing is mounted.
 */
export type Store = NamedStore | OwnStore | { readonly kind: 'live' | 'host' | 'copy' | 'none' }

export interface Layout {
  readonly isOneHost: boolean
  readonly cluster: ClusterFacts | undefined
}

export class Stores {
  readonly #project: Project
  readonly #outlines: readonly Outline[]
  readonly #mounts: readonly Mount[]
  readonly #layout: Layout
  readonly #decided = new Map<Mount, Store>()
  /** The only mounts that may become live; undefined if any may. */
  readonly #eligible: readonly Mount[] | undefined
  /** The pattern of the hosts that have the live folders. */
  readonly liveHosts: string
  /** Whether the command is on their machine. */
  readonly isHere: boolean
  /** Whether the file turns live folders off. */
  readonly wantsCopies: boolean
  /** Whether the file accepts that writes to a copy end with their instance. */
  readonly discardsWrites: boolean
  /** Whether all agents are on the command's machine. */
  readonly isOnlyHere: boolean

  constructor(project: Project, outlines: readonly Outline[], mounts: Mount[], layout: Layout) {
    this.#project = project
    this.#outlines = outlines
    this.#mounts = mounts
    this.#layout = layout
    this.wantsCopies = project.top.get('x-meseta', 'folders')?.content === 'copy'
    this.discardsWrites = project.top.get('x-meseta', 'folder_writes')?.content === 'discard'
    const { localHosts = [], hosts = [], hasOtherHosts = true } = layout.cluster ?? {}
    this.isOnlyHere = !hasOtherHosts
    const local = localHosts.map(patternOf)
    const pinned = mounts
      .filter((mount) => this.wasLive(mount))
      .map(({ key }) => (this.#outline(key).stored!.document.place as { on: Fields }).on.host)
      .find((pattern) => typeof pattern === 'string')
    this.liveHosts = pinned ?? local.join('|')
    const isAllHere = hosts.every((host) => localHosts.includes(host))
    const isFree = pinned !== undefined || !hasOtherHosts || (layout.isOneHost && isAllHere)
    this.#eligible = isFree
      ? undefined
      : mounts.flatMap((each) => this.#sharersOfData(each, isAllHere))
    this.isHere =
      pinned === undefined
        ? local.length > 0 && this.#eligible?.length !== 0
        : local.some((host) => pinned.split('|').includes(host))
  }

  of(mount: Mount): Store {
    const store = this.#decided.get(mount) ?? this.#decide(mount)
    this.#decided.set(mount, store)
    return store
  }

  /** The mounts of any service that lie inside a folder, the outer ones first. */
  inside({ source }: Mount): Mount[] {
    return this.#mounts
      .filter((each) => each.type === 'folder' && isBelow(each.source, source))
      .sort((a, b) => a.source.length - b.source.length)
  }

  /**
   * A folder with files to which a single instance writes may have been live before a removal, and a
   * copy would lose its writes. Returns the mounts that show it, unless one may belong on another host.
   */
  #sharersOfData(mount: Mount, isAllHere: boolean): Mount[] {
    const { type, source, isReadOnly } = mount
    if (this.#layout.isOneHost || type !== 'folder' || isReadOnly) return []
    if (!this.#layout.cluster?.localHosts.length) return []
    const sharers = this.#mounts.filter((each) => each.type === 'folder' && overlap(each, mount))
    const isFree = ({ key }: Mount) => {
      const { value, stored } = this.#outline(this.#outline(key).joins ?? key)
      const hasMore = this.#mounts.some((each) => each.key === key && !sharers.includes(each))
      const isPlaced = value.get('deploy', 'placement') ?? value.get('x-meseta', 'place')
      return !stored && !isPlaced && !isOnManyHosts(value) && (isAllHere || !hasMore)
    }
    const isData = () =>
      !this.#isReplicated(mount) && sharers.every(isFree) && isFilledFolder(source)
    return this.#project.findings.attempt(isData) ? sharers : []
  }

  /** The mounts whose live folders would keep this service on their machine. */
  beside({ key }: Mount): Mount[] {
    return this.#mounts.filter((each) => this.#layout.isOneHost || each.key === key)
  }

  #mayBecomeLive(mount: Mount): boolean {
    return this.isHere && (this.#eligible?.includes(mount) ?? true)
  }

  #decide(mount: Mount): Store {
    if (mount.type === 'tmpfs') return { kind: 'none' }
    if (mount.type === 'folder') return this.#ofFolder(mount)
    if (mount.type !== 'path') return this.#ofVolume(mount)
    // What is only read elsewhere, as /etc/localtime, ties a project to no host.
    const isOwn = !mount.isReadOnly || isBelow(mount.source, this.#project.directory)
    const isNew = !this.#hadVolume(mount)
    return {
      kind: this.wasLive(mount) || (this.#mayBecomeLive(mount) && isOwn && isNew) ? 'live' : 'host',
    }
  }

  #ofVolume(mount: Mount): Store {
    const { type, source: name, megabytes, subpath } = mount
    const named = { kind: 'named', name, megabytes, subpath } as const
    const users = this.#usersOf(mount)
    const isPrivate = type === 'anonymous' && users.length === 1
    if (isPrivate && this.#seesDataOfMain(mount)) return { kind: 'own' }
    if (isPrivate && !this.#isMain(mount) && !this.hasOwnData(mount))
      return this.#outline(mount.key).joins === undefined && !this.#isInStoredFolder(mount)
        ? { kind: 'none' }
        : this.#fresh(named, mount)
    if (isPrivate && this.#isReplicated(mount)) return { kind: 'own' }
    if (this.#layout.cluster?.storage.has(name)) return named
    if (megabytes === undefined) return named
    return users.some((each) => this.hasOwnData(each)) ? { kind: 'own' } : this.#fresh(named, mount)
  }

  /**
   * Over several hosts, a service has for itself what no other mounts. But the data of a named volume
   * must follow its name. Only a document keeps to own storage, since its cluster may have some.
   */
  #fresh(named: NamedStore, mount: Mount): NamedStore | OwnStore {
    if (this.#layout.isOneHost || this.#usersOf(mount).length > 1) return named
    const isNew = mount.type === 'anonymous' || this.#layout.cluster !== undefined
    if (isNew && this.#isAtPathOfPart(mount) && !this.#isReplicated(mount)) return named
    if (mount.type === 'anonymous' && (this.#isMain(mount) || this.#isReplicated(mount)))
      return { kind: 'own' }
    if (!this.#isMain(mount)) return named
    if (isOnManyHosts(this.#outline(mount.key).value)) return { kind: 'own' }
    if (mount.type === 'volume' && this.#layout.cluster !== undefined) return named
    const isPlain = !mount.isPublic && !mount.isReadOnly && mount.subpath === undefined
    const isAlone = !this.#isReplicated(mount) && this.inside(mount).length === 0
    return isPlain && isAlone && !this.#isOfInactive(mount) ? { kind: 'own' } : named
  }

  /** Such a volume keeps the image's files visible, as `/app/node_modules` below `/app`. */
  #isInStoredFolder({ key, target }: Mount): boolean {
    const around = this.#mounts.filter(
      (each) => each.key === key && each.type === 'folder' && isBelow(target, each.target),
    )
    return !this.discardsWrites && around.some((each) => hasCopies(this.of(each)))
  }

  /** Own storage shows in all tasks of an instance, so it needs a path that no other has. */
  #isAtPathOfPart({ key, target }: Mount): boolean {
    return this.#mounts.some(
      (each) => each.target === target && this.#outline(each.key).joins === key,
    )
  }

  /** A running sidecar keeps what it sees there, even if its image turns out to declare a volume. */
  #seesDataOfMain({ key, target }: Mount): boolean {
    const { joins, stored } = this.#outline(key)
    if (joins === undefined || stored?.kind !== 'sidecar') return false
    return target in (ownStorage(stored.document) ?? {})
  }

  #ofFolder(mount: Mount): Store {
    const { source: path } = mount
    const users = this.#usersOf(mount)
    if (this.#staysLive(mount)) return { kind: 'live' }
    const found = statSync(path, { throwIfNoEntry: false })
    const isFile = found !== undefined && !found.isDirectory()
    const existing = isFile ? undefined : this.#storageOfFolder(mount)
    if (existing !== undefined) return existing
    if (users.some((each) => this.#staysLive(each)) && this.isHere) return { kind: 'live' }
    const wasCopied = users.map((each) => this.wasCopied(each))
    if (
      this.#mayBecomeLive(mount) &&
      !this.wantsCopies &&
      !wasCopied.includes(true) &&
      !path.includes(':')
    )
      return { kind: 'live' }
    if (isFile || users.every(({ isReadOnly }) => isReadOnly))
      return { kind: found === undefined ? 'none' : 'copy' }
    if (isEmptyFolder(path)) return this.#fresh(this.#named('folder', path), mount)
    if (!this.discardsWrites)
      return { ...this.#fresh(this.#named('copy', path), mount), hasCopies: true }
    const sharers = [...users, ...this.inside(mount)].filter(
      ({ source }) => !statSync(source, { throwIfNoEntry: false })?.isFile(),
    )
    const isShared = sharers.some(({ key }) => !users.every((each) => each.key === key))
    const isTied = sharers.some(({ key }) => isOnManyHosts(this.#outline(key).value))
    return isShared && !isTied && wasCopied.includes(false)
      ? this.#named('copy', path)
      : { kind: 'copy' }
  }

  /** The storage that stands for the folder already, or for one around it. */
  #storageOfFolder(mount: Mount): Store | undefined {
    const { source: path } = mount
    const known = [this.#named('folder', path), this.#named('copy', path)].find(({ name }) =>
      this.#layout.cluster?.storage.has(name),
    )
    if (known !== undefined) return known
    if (this.#usersOf(mount).some((each) => this.hasOwnData(each)))
      return { kind: 'own', hasCopies: this.wasFilled(mount) }
    const [outer] = this.#mounts
      .filter(({ type, source }) => type === 'folder' && isBelow(path, source))
      .sort((a, b) => b.source.length - a.source.length)
    const store = outer && this.of(outer)
    if (store?.kind !== 'named') return undefined
    return { ...store, subpath: posix.join(store.subpath ?? '', relative(outer!.source, path)) }
  }

  #named(prefix: 'folder' | 'copy', path: string): NamedStore {
    const name = storageName(prefix, relative(this.#project.directory, path))
    return { kind: 'named', name, megabytes: STORAGE_DEFAULT, hasCopies: prefix === 'copy' }
  }

  #usersOf({ type, source }: Mount): Mount[] {
    return this.#mounts.filter((each) => each.type === type && each.source === source)
  }

  #outline(key: string): Outline {
    return this.#outlines.find((each) => each.key === key)!
  }

  /** Its service is the main task of a service of ours, which alone can have storage of its own. */
  #isMain({ key }: Mount): boolean {
    const { value, joins, stored } = this.#outline(key)
    const isStep = awaiting(key, this.#outlines).length > 0 && stored?.kind !== 'service'
    return !isStep && joins === undefined && modeOf(value) !== 'replicated-job'
  }

  #isReplicated({ key }: Mount): boolean {
    const { value } = this.#outline(this.#outline(key).joins ?? key)
    return countOf(value) > 1 || isOnManyHosts(value)
  }

  /** A profile may add a service that shares it. */
  #isOfInactive({ type, source }: Mount): boolean {
    const name = type === 'folder' ? posix.basename(source) : source
    return [...this.#project.inactive.values()].some((service) =>
      JSON.stringify(service.get('volumes')?.plain() ?? '').includes(name),
    )
  }

  /** The data of an init task or a sidecar belongs to the instance. */
  hasOwnData(mount: Mount): boolean {
    const { cluster } = this.#layout
    const holders = new Set([mount.key])
    for (const key of holders) {
      const { joins } = this.#outline(key)
      if (joins !== undefined) holders.add(joins)
      for (const waiting of awaiting(key, this.#outlines)) holders.add(waiting.key)
    }
    return [...holders].some((key) => {
      const there = this.#mounts.find((each) => each.key === key && each.target === mount.target)
      const isOther = there !== undefined && there.source !== mount.source
      const recorded = volumesOf(nameOf(key), cluster).get(mount.target)
      if (mount.type === 'volume' && recorded && recorded !== mount.source) return false
      return !isOther && cluster?.hasOwnData(nameOf(key), mount.target)
    })
  }

  wasLive({ key, target, type }: Mount): boolean {
    const label = labelOf(this.#outline(key).stored?.document, labels.live(key, target))
    return label !== undefined && (type === 'folder' || type === 'path')
  }

  /** A mount through which instances can change what this one shows. */
  writerOf(mount: Mount): Mount | undefined {
    return [mount, ...this.#mounts].find(
      (each) => ['folder', 'path'].includes(each.type) && !each.isReadOnly && overlap(each, mount),
    )
  }

  /** A copy would hide what instances write, or, from another machine, show other files. */
  #staysLive(mount: Mount): boolean {
    const isCopied = this.wantsCopies && this.isHere && this.writerOf(mount) === undefined
    return this.wasLive(mount) && !isCopied
  }

  #hadVolume({ key, source, target }: Mount): boolean {
    const volumes = (this.#outline(key).stored?.task.volumes ?? []) as readonly string[]
    return volumes.some((each) => `${each}:`.startsWith(`${source}:${target}:`))
  }

  wasCopied(mount: Mount): boolean {
    return this.#storedCopies(mount).length > 0
  }

  /** Whether its running instances can write to a copy of their own. */
  hasWritableCopy(mount: Mount): boolean {
    return !this.wasFilled(mount) && this.#storedCopies(mount).some((file) => !file.read_only)
  }

  /** Whether the copies of a folder lie on top of its storage. They must not hide what it has kept. */
  liesOnTop(mount: Mount): boolean {
    return this.discardsWrites && !this.wasFilled(mount)
  }

  /** Whether the cluster copies the folder into storage already. */
  wasFilled(mount: Mount): boolean {
    const copies = this.#usersOf(mount).flatMap((each) => this.#storedCopies(each))
    return copies.some(({ into_storage }) => into_storage)
  }

  #storedCopies({ key, target }: Mount) {
    const files = (this.#outline(key).stored?.task.files ?? {}) as TaskFiles
    // Files of other mounts and of configs may lie inside it.
    const others = this.#mounts.filter((each) => each.key === key && isBelow(each.target, target))
    const isOwn = (path: string) => !others.some((each) => `${path}/`.startsWith(`${each.target}/`))
    return Object.entries(files).flatMap(([path, file]) =>
      path === target || (isBelow(path, target) && isOwn(path)) ? longForm(file) : [],
    )
  }
}

export function hasCopies(store: Store | undefined): boolean {
  return store !== undefined && 'hasCopies' in store && store.hasCopies === true
}

function overlap({ source: a }: Mount, { source: b }: Mount): boolean {
  return a === b || isBelow(a, b) || isBelow(b, a)
}

function isFilledFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory() && !isEmptyFolder(path)
}
