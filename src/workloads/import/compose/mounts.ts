/** The volumes, configs and secrets of a service of Compose. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, posix, relative } from 'node:path'
import { FILES_BYTES_MAX, FILES_COUNT_MAX } from '../../../../protocol/work/task-files.ts'
import { oneOf } from '../../fields.ts'
import { isBelow } from '../../task-files.ts'
import { megabytesOf } from './deploy.ts'
import { bytesOf, filesAt, pathOf, shownPath } from './disk.ts'
import type { Project } from './project.ts'
import type { Findings, Value } from './value.ts'

/** In MB. Compose's volumes have no size. */
const STORAGE_DEFAULT = 1024

export interface Storage {
  readonly at: Value
  readonly target: string
  readonly megabytes: number
  /** What other services would call it; undefined for an anonymous volume. */
  readonly source: string | undefined
}

/** A secret whose value the project has. */
export interface SecretSource {
  readonly at: Value
  readonly name: string
  readonly bytes: Uint8Array
}

export class Mounts {
  /** Directories of the host, as `HOST:TASK[:ro]`. */
  readonly volumes: string[] = []
  readonly storage: Storage[] = []
  /** By target. Sources are relative to the project's directory. */
  readonly files = new Map<string, string | { readonly content: string }>()
  /** Names by target. */
  readonly secrets = new Map<string, string>()
  readonly secretSources: SecretSource[] = []
  readonly #project: Project

  constructor(service: Value, project: Project) {
    this.#project = project
    const each = <T>(key: string, read: (entry: Value) => T) =>
      (service.get(key)?.items() ?? []).flatMap(
        (entry) => project.findings.attempt(() => read(entry)) ?? [],
      )
    const listed = each('volumes', (entry) => mountOf(entry, project.findings))
    const mounts = [...new Map(listed.map((mount) => [mount.target, mount])).values()]
    for (const mount of mounts) project.findings.attempt(() => this.#mount(mount, mounts))
    each('configs', (entry) => this.#config(entry))
    each('secrets', (entry) => this.#secret(entry))
  }

  #mount(mount: Mount, all: readonly Mount[]): void {
    const { at, type, source, target } = mount
    if (type === 'tmpfs') {
      at.plain()
      this.#warn(at, "is not in memory: its files are on the instance's disk, and end with it")
    } else if (type === 'volume' && source !== undefined) this.#named(mount, source)
    else if (source === undefined) {
      const isHole = all.some((other) => isCopied(other) && isBelow(target, other.target))
      if (!isHole) this.storage.push({ at, target, source, megabytes: STORAGE_DEFAULT })
    } else if (isCopied(mount)) this.#relative(mount, pathOf(at, source), all)
    else this.#ofHost(mount, pathOf(at, source))
  }

  #named(mount: Mount, name: string): void {
    const { at, target } = mount
    const volume = this.#definition('volumes', name, at)
    if (isExternal(volume))
      throw at.error(
        `uses the external volume ${name}, which only Docker has: mount a directory of the host`,
      )
    const driver = volume.get('driver')?.text() ?? 'local'
    const options = volume.get('driver_opts')
    const device = options?.get('device')
    if (device !== undefined && /\br?bind\b/.test(options?.get('o')?.text() ?? '')) {
      options?.plain()
      this.#ofHost(mount, pathOf(device))
      return
    }
    if (driver !== 'local' || device !== undefined)
      throw at.error(
        `uses the volume ${name}, which needs a driver: mount it on the hosts, and give that path`,
      )
    if (mount.isReadOnly) this.#warn(at, 'is not read-only: storage is always writable')
    const size = volume.get('x-meseta', 'size')
    const megabytes = size === undefined ? STORAGE_DEFAULT : megabytesOf(size)
    this.storage.push({ at, target, source: name, megabytes })
  }

  #ofHost({ at, target, isReadOnly }: Mount, path: string): void {
    if (path.endsWith('/docker.sock'))
      throw at.error(
        'is the socket of Docker, which does not run these containers and cannot tell of them',
      )
    this.volumes.push(`${path}:${target}${isReadOnly ? ':ro' : ''}`)
    if (!isReadOnly)
      this.#warn(
        at,
        `is ${path} of whichever host runs the instance: for data, use a named volume or a placement`,
      )
  }

  /** A folder without files is meant for data. Anything else is copied. */
  #relative({ at, target, isReadOnly }: Mount, path: string, all: readonly Mount[]): void {
    const found = statSync(path, { throwIfNoEntry: false })
    const isFileName = [path, target].some((each) => posix.extname(each) !== '')
    if (found === undefined && (isReadOnly || isFileName))
      throw at.error(`names ${shownPath(path)}, which does not exist`)
    const holes = all.filter(({ source }) => source === undefined).map((each) => each.target)
    // It is large, and changes with every commit.
    if (existsSync(join(path, '.git'))) holes.push(`${target}/.git`)
    try {
      const isEmpty =
        found?.isFile() !== true && filesAt(path, /^\.(?:git)?(?:keep|ignore)$/).next().done
      if (isEmpty && !isReadOnly) {
        this.storage.push({ at, target, source: shownPath(path), megabytes: STORAGE_DEFAULT })
        const why = `${shownPath(path)} ${found === undefined ? 'does not exist' : 'is empty'}`
        this.#warn(at, `becomes storage on the instance's host, because ${why}`)
        return
      }
      this.#copy(at, around(holes, target, path))
    } catch (error) {
      if (!('errno' in (error as Error))) throw error
      throw at.error(`cannot be copied: ${(error as Error).message}. For data, use a named volume`)
    }
    if (!isReadOnly)
      this.#warn(
        at,
        'is copied: what an instance writes there is lost. Add :ro, or use a named volume for data',
      )
  }

  #copy(at: Value, pieces: ReadonlyArray<readonly [target: string, path: string]>): void {
    const total = { files: 0, bytes: 0 }
    for (const [target, path] of pieces) {
      for (const { bytes } of filesAt(path)) {
        total.bytes += bytes
        if (++total.files > FILES_COUNT_MAX || total.bytes > FILES_BYTES_MAX)
          throw at.error(
            `has more than ${FILES_COUNT_MAX} files or ${FILES_BYTES_MAX / 2 ** 20} MiB: put them into the image, or use a named volume for data`,
          )
      }
      const source = relative(this.#project.directory, path)
      this.files.set(target, source.startsWith('../') ? source : `./${source}`)
    }
  }

  #config(entry: Value): void {
    const { definition, target } = this.#granted('configs', entry, '/')
    const [file, content] = [definition.get('file'), definition.get('content')]
    definition.get('name')
    if (isExternal(definition))
      throw definition.error('is external, which only Docker has: give it a file')
    if (file !== undefined) {
      if (!statSync(pathOf(file), { throwIfNoEntry: false }))
        throw file.error(`names ${shownPath(pathOf(file))}, which does not exist`)
      this.#copy(file, [[target, pathOf(file)]])
    } else this.files.set(target, { content: content?.text() ?? this.#variable(definition) })
  }

  #secret(entry: Value): void {
    const { key, definition, target } = this.#granted('secrets', entry, '/run/secrets')
    const name = secretName(key, definition)
    this.secrets.set(target, name)
    if (isExternal(definition)) return
    const file = definition.get('file')
    const bytes = file ? bytesOf(pathOf(file), file.at) : Buffer.from(this.#variable(definition))
    this.secretSources.push({ at: definition, name, bytes })
  }

  #granted(section: string, entry: Value, folder: string) {
    const key = (entry.isTable ? entry.get('source') : entry)?.text() ?? ''
    const target = (entry.isTable ? entry.get('target')?.text() : undefined) ?? key
    const definition = this.#definition(section, key, entry)
    return { key, definition, target: posix.resolve(folder, target) }
  }

  #variable(definition: Value): string {
    const variable = definition.get('environment')
    if (variable === undefined) throw definition.error('needs a file, or a variable in environment')
    const value = this.#project.environment.get(variable.text())
    if (value === undefined) throw variable.error(`names ${variable.text()}, which is not set`)
    return value
  }

  #definition(section: string, name: string, by: Value): Value {
    const found = this.#project.top.get(section)?.entry(name)
    if (found === undefined)
      throw by.error(`names ${name}, which is missing in the top-level ${section}`)
    return found
  }

  #warn({ at }: Value, problem: string): void {
    this.#project.findings.warn(at, problem)
  }
}

/** Old files write `external: { name: ... }`. */
export function isExternal(definition: Value): boolean {
  const external = definition.get('external')
  return external !== undefined && (external.isTable || external.flag())
}

/** Its name in the project's role. */
export function secretName(key: string, definition: Value): string {
  const external = definition.get('external')
  return (
    (definition.get('name') ?? (external?.isTable ? external.get('name') : undefined))?.text() ??
    key
  )
}

interface Mount {
  readonly at: Value
  readonly type: 'bind' | 'volume' | 'tmpfs'
  readonly source: string | undefined
  readonly target: string
  readonly isReadOnly: boolean
}

function isCopied({ type, source }: Mount): boolean {
  return type === 'bind' && source !== undefined && !/^[/~]/.test(source)
}

/** They concern SELinux, and Docker on a desktop. */
const HARMLESS_MODES = /^(?:rw|ro|z|Z|cached|delegated|consistent|r?private)$/

function mountOf(at: Value, findings: Findings): Mount {
  const { target = '', ...rest } = at.isTable ? longMount(at) : shortMount(at, findings)
  if (!target.startsWith('/')) throw at.error('needs an absolute path in the container')
  return { at, ...rest, target: posix.resolve(target) }
}

function longMount(at: Value) {
  for (const key of ['create_host_path', 'selinux']) at.get('bind', key)
  at.get('consistency')
  return {
    type: at.get('type')?.as(oneOf('bind', 'volume', 'tmpfs')) ?? 'volume',
    source: at.get('source')?.text() || undefined,
    target: at.get('target')?.text(),
    isReadOnly: at.get('read_only')?.flag() ?? false,
  }
}

function shortMount(at: Value, findings: Findings) {
  const parts = at.text().split(':')
  const [source, target, mode = 'rw'] = parts.length === 1 ? [undefined, ...parts] : parts
  if (parts.length > 3 || source === '') throw at.error('must be SOURCE:TARGET or SOURCE:TARGET:ro')
  const modes = mode.split(',')
  const unknown = modes.find((each) => !HARMLESS_MODES.test(each))
  if (unknown !== undefined) findings.warn(at.at, `has the mode ${unknown}, which is not converted`)
  const type = /^[./~]/.test(source ?? '') ? 'bind' : 'volume'
  return { type, source, target, isReadOnly: modes.includes('ro') } as const
}

/**
 * A folder in pieces that leave these paths of the image visible. Compose files do this with an
 * anonymous volume, as for `/app/node_modules` below a mount at `/app`.
 */
function around(holes: readonly string[], target: string, path: string): Array<[string, string]> {
  if (holes.includes(target)) return []
  if (!holes.some((hole) => isBelow(hole, target)) || !statSync(path).isDirectory())
    return [[target, path]]
  return readdirSync(path)
    .sort()
    .flatMap((name) => around(holes, `${target}/${name}`, join(path, name)))
}
