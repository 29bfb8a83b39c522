/**
 * How an entry of a document's `files` reaches a task. A file or folder is packed, and sent like the
 * files of a job (work-files.ts). The task gets a volume that names it. An agent that does not know
 * such volumes refuses the task, instead of starting it without its files.
 */
import Type, { type Static } from 'typebox'
import { pack, unpack } from '../encoding/codec.ts'
import { err, ok, type Result } from '../result.ts'
import { checker } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'
import type { Volume } from '../v1/resources.ts'

/** For all files of one service or job. */
export const FILES_BYTES_MAX = 8 * 1024 * 1024
export const FILES_COUNT_MAX = 2000

/** The last part of the address. It is always the same, so that renaming a source changes nothing. */
export const PACKED_NAME = 'files'

const PackedEntry = Type.Object({
  /** Below the first entry, whose own path is empty. */
  path: Type.String(),
  /** Absent for a folder. */
  data: Type.Optional(Bytes),
  executable: Type.Optional(Type.Boolean()),
})
export type PackedEntry = Static<typeof PackedEntry>

const checkEntries = checker(
  'files',
  Type.Array(PackedEntry, { minItems: 1, maxItems: FILES_COUNT_MAX }),
)

/** @param entries each folder before its contents */
export function packEntries(entries: readonly PackedEntry[]): Uint8Array {
  return pack(entries)
}

/** Anybody may have sent the bytes, so each entry must be new, and in a folder before it. */
export function unpackEntries(bytes: Uint8Array): Result<readonly PackedEntry[]> {
  const invalid = err('it was not sent for the field files')
  let entries: readonly PackedEntry[]
  try {
    entries = unpack(bytes) as PackedEntry[]
  } catch {
    return invalid
  }
  if (checkEntries(entries) !== undefined) return invalid
  const isFolder = new Map<string, boolean>()
  for (const { path, data } of entries) {
    const [, folder = '', name] = /^(?:([^\0]+)\/)?([^/\0]+)$/.exec(path) ?? []
    const isInside = name !== undefined && name !== '.' && name !== '..' && isFolder.get(folder)
    if (isFolder.size === 0 ? path !== '' : !isInside || isFolder.has(path)) return invalid
    isFolder.set(path, data === undefined)
  }
  return ok(entries)
}

const driver = 'meseta-files'
/** An agent that ignored `into_storage` would mount a copy over the storage, and lose what is written. */
const storageDriver = 'meseta-storage-files'

/** What a volume of files holds: packed entries, or one file with a text. */
export interface FilesVolume {
  readonly sha256?: string | undefined
  readonly content?: string | undefined
  readonly substitute?: boolean | undefined
  readonly executable?: boolean | undefined
  readonly read_only?: boolean | undefined
  readonly into_storage?: boolean | undefined
}

export function volumeOfFiles(container_path: string, files: FilesVolume): Volume {
  const { sha256: name = 'content', into_storage, ...options } = files
  const parameter = Object.entries(options).flatMap(([key, value]) =>
    value === undefined ? [] : { key, value: String(value) },
  )
  const docker_volume = {
    driver: into_storage ? storageDriver : driver,
    name,
    driver_options: { parameter },
  }
  return { container_path, mode: 'RW', source: { type: 'DOCKER_VOLUME', docker_volume } }
}

/** Undefined for any other volume. */
export function filesOfVolume({ source }: Volume): FilesVolume | undefined {
  const { driver: given, name, driver_options } = source?.docker_volume ?? {}
  if (given !== driver && given !== storageDriver) return undefined
  const option = (key: string) => driver_options?.parameter?.find((each) => each.key === key)?.value
  const content = option('content')
  return {
    ...(content === undefined ? { sha256: name } : { content }),
    substitute: option('substitute') === 'true',
    executable: option('executable') === 'true',
    ...(option('read_only') === 'true' && { read_only: true }),
    // A substitution may bring a secret, which must not reach the disk.
    ...(given === storageDriver && { into_storage: true, substitute: false }),
  }
}
