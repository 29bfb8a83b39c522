/** What the conversion knows beyond the files: the images, and what the cluster has of the project. */
import { type FormerDefault, volumeLabelPrefix as VOLUME } from '../../../../protocol/work/index.ts'
import { COMPOSE_PROJECT_LABEL } from '../../task-spec.ts'
import type { Fields } from './task.ts'

/** The parts of an image's configuration that Compose uses. Durations are in nanoseconds. */
export interface ImageConfig {
  readonly ExposedPorts?: Readonly<Record<string, unknown>> | null | undefined
  readonly Volumes?: Readonly<Record<string, unknown>> | null | undefined
  readonly Healthcheck?:
    | {
        readonly Test?: readonly string[] | null
        readonly Interval?: number
        readonly Timeout?: number
        readonly StartPeriod?: number
        readonly StartInterval?: number
      }
    | null
    | undefined
}

export interface Site {
  /** The registry or the directory that has the images of services with `build`. */
  readonly images?: string | undefined
  /** Rejects with the reason if the image cannot be read. */
  readonly readImage: (image: string) => Promise<ImageConfig>
  /** Absent for a document, which may go to any cluster. */
  readonly cluster?: ClusterFacts | undefined
}

export interface ClusterFacts {
  /** The stored documents in the project's role, by short name. */
  readonly service: ReadonlyMap<string, Fields>
  readonly job: ReadonlyMap<string, Fields>
  /** The fields of its services that keep a former default, by short name. */
  readonly formerDefaults?: ReadonlyMap<string, readonly FormerDefault[]>
  // COMPAT(0.9.0): its schedulers refuse documents with `project_networks`.
  readonly lacksNetworks?: boolean
  /** The `labels` that removed services have left with their data, by short name. */
  readonly removed?: ReadonlyMap<string, Fields>
  /** Whether instances of the service have data of their own at this path, even if it was removed. */
  readonly hasOwnData: (service: string, path: string) => boolean
  /** The names of the role's named storage. */
  readonly storage: ReadonlySet<string>
  /** The full names of the named storage that the login can see, in any role. */
  readonly visibleStorage: readonly string[]
  /** Where the project has instances or data. */
  readonly hosts: readonly string[]
  /** The agents that see the project's directory as the command does, and may mount it. */
  readonly localHosts: readonly string[]
  readonly hasOtherHosts: boolean
  /** A team's tasks get only the memory that they request. */
  readonly isMemoryLimited: boolean
}

const LIVE = 'compose.live.'

/** The labels by which a later conversion knows what this one did. The first two are Compose's own. */
export const labels = {
  project: COMPOSE_PROJECT_LABEL,
  service: 'com.docker.compose.service',
  /** The VOLUME and HEALTHCHECK of the image of a service. */
  image: (key: string) => `compose.image.${key}`,
  /** A mount is a path on the command's machine. For a file, the value changes with it. */
  live: (key: string, target: string) => `${LIVE}${key}:${target}`,
  /** The volume that an instance's own storage stands for. Empty if it has no name. */
  volume: (target: string) => `${VOLUME}${target}`,
} as const

/** The values of `labels.volume`, by path. */
export function recordedVolumes(document: Fields | undefined): Map<string, string> {
  const all = Object.entries((document?.labels ?? {}) as Record<string, string>)
  return new Map(
    all.flatMap(([key, name]) =>
      key.startsWith(VOLUME) ? [[key.slice(VOLUME.length), name] as const] : [],
    ),
  )
}

/** Also if the service was removed. */
export function volumesOf(name: string, cluster: ClusterFacts | undefined): Map<string, string> {
  return recordedVolumes(cluster?.service.get(name) ?? cluster?.removed?.get(name))
}

export function hasLiveMounts(task: { readonly labels?: object | undefined }): boolean {
  return Object.keys(task.labels ?? {}).some((name) => name.startsWith(LIVE))
}

export function labelOf(document: Fields | undefined, name: string): string | undefined {
  return (document?.labels as Readonly<Record<string, string>> | undefined)?.[name]
}

/** Compose also allows dots, and signs at the ends. */
export function nameOf(key: string): string {
  return key.replaceAll('.', '-').replace(/^[_-]+|[_-]+$/g, '')
}

export interface Stored {
  readonly kind: 'service' | 'job' | 'init' | 'sidecar'
  readonly task: Fields
  /** Of the whole instance. */
  readonly document: Fields
}

export type Documents = Pick<ClusterFacts, 'service' | 'job'>

/** What the cluster runs for a service of the file. */
export function storedAs(key: string, cluster: Documents | undefined): Stored | undefined {
  if (cluster === undefined) return undefined
  const name = nameOf(key)
  for (const document of [...cluster.service.values(), ...cluster.job.values()]) {
    for (const kind of ['init', 'sidecar'] as const) {
      const parts = (document[kind] ?? {}) as Readonly<Record<string, Fields>>
      const isMarked = labelOf(document, labels.project) !== undefined
      // An unmarked document may be somebody else's, whose part has the same name by chance.
      if (Object.hasOwn(parts, name) && (isMarked || document.port_variables === false))
        return { kind, task: parts[name]!, document }
    }
  }
  for (const kind of ['service', 'job'] as const) {
    const document = cluster[kind].get(name)
    if (document !== undefined) return { kind, task: document, document }
  }
  return undefined
}

/** The oldest stored documents have no labels. */
export function isOfEarlierRelease(stored: Stored | undefined): boolean {
  return stored !== undefined && labelOf(stored.document, labels.project) === undefined
}
