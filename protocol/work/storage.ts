/**
 * Named storage, which the services and jobs of a role share. Each is a shared persistent volume.
 * An instance holds it among its resources, and each of its tasks has volumes that say where to mount it.
 */

import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { list } from '../schemas/paging.ts'
import { Double, mapOf, named, Uint32 } from '../schemas/schema.ts'
import type { Volume } from '../v1/resources.ts'
import { folder_digest, identified, name } from './fields.ts'
import { ReplacedData } from './services.ts'

/** What data keeps of the removed services and jobs that had it. */
const leftBehind = {
  folder_digest,
  /** The full names of the services' secrets. */
  secrets: Type.Optional(Type.Array(Type.String())),
}

const storage = Type.Object({
  /** With its role, like the name of a service. */
  name: Type.String(),
  /** Of its reservation. */
  role: Type.String(),
  /** In MB. */
  size: Double,
  /** It was created by itself, and not by a document. It is deleted only by its name. */
  external: Type.Optional(Type.Boolean()),
  /** Absent until a task has mounted it. */
  location: Type.Optional(
    Type.Object({
      /** In the label of its reservation. */
      id: Type.String(),
      volume: Type.String(),
      agent_id: Type.String(),
      hostname: Type.String(),
      /** When its data began on empty volumes. Absent after a restore, and for volumes of earlier releases. */
      created_ms: Type.Optional(Double),
    }),
  ),
  /** Those that mount it, or may do so again without a change of their documents. */
  services: Type.Array(Type.String()),
  jobs: Type.Array(Type.String()),
  /** Services that have mounted it, and no longer do. */
  former_services: Type.Array(Type.String()),
  /** A task has it now. */
  used: Type.Boolean(),
  /** The data that it had before its own restores. Oldest first. */
  replaced: Type.Optional(Type.Array(ReplacedData)),
  ...leftBehind,
})
export interface WorkStorage extends Static<typeof storage> {}
export const WorkStorage = named<WorkStorage>('Work.Storage', storage)

const retained = Type.Object({
  /** Its full name. */
  service: Type.String(),
  /** The service was removed. */
  removed: Type.Boolean(),
  index: Uint32,
  /** Sizes in MB, by directory. */
  volumes: mapOf(Double),
  ...leftBehind,
})
export interface WorkRetainedData extends Static<typeof retained> {}
export const WorkRetainedData = named<WorkRetainedData>('Work.RetainedData', retained)

export const GetNamedStorage = list(
  'GET_NAMED_STORAGE',
  'All named storage, also if nothing mounts it.',
  {
    get_named_storage: Type.Object({
      storage: Type.Array(WorkStorage),
      /** The volumes of services that no task has, as after a removal or scaling down. */
      retained: Type.Optional(Type.Array(WorkRetainedData)),
    }),
  },
)

export const CreateStorage = answered(
  'CREATE_STORAGE',
  'Declares named storage, so that documents can mount it without a size. Its first task decides its host.',
  {
    create_storage: Type.Object({ name, size: Type.Number({ minimum: 1, maximum: 2 ** 40 }) }),
    ...identified,
  },
  { create_storage: Type.Object({ storage: WorkStorage }) },
)

export const ForgetNamedStorage = answered(
  'FORGET_NAMED_STORAGE',
  'Removes named storage that nothing mounts. Its volume remains until it is destroyed.',
  {
    forget_named_storage: Type.Object({
      name,
      /** Only its data is given up, and it starts empty. Documents may mount it, but no task. */
      keep: Type.Optional(Type.Boolean()),
      /** Also ends the unfinished restores of the services that mount it. */
      end_restore: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  { forget_named_storage: Type.Object({ storage: WorkStorage }) },
)

export const workStorageCalls = [GetNamedStorage, CreateStorage, ForgetNamedStorage] as const

/** The `container_path` of the persistent volume. The agent makes no link for it. */
export const namedStoragePath = '.named-storage'

const driver = 'meseta-storage'

export interface StorageMount {
  /** The id of a persistent volume among the resources of the instance. */
  readonly volume: string
  readonly subpath?: string | undefined
  readonly readOnly: boolean
}

/** An agent that does not know such volumes refuses the task. */
export function volumeOfMount(container_path: string, mount: StorageMount): Volume {
  const { volume: name, subpath: value, readOnly } = mount
  const parameter = value === undefined ? [] : [{ key: 'subpath', value }]
  const docker_volume = { driver, name, driver_options: { parameter } }
  return {
    container_path,
    mode: readOnly ? 'RO' : 'RW',
    source: { type: 'DOCKER_VOLUME', docker_volume },
  }
}

/** Undefined for any other volume. */
export function mountOfVolume({ source, mode }: Volume): StorageMount | undefined {
  if (source?.docker_volume?.driver !== driver) return undefined
  const { name, driver_options } = source.docker_volume
  const subpath = driver_options?.parameter?.find(({ key }) => key === 'subpath')?.value
  return { volume: name, subpath, readOnly: mode === 'RO' }
}
