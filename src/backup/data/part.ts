/** The data of a service, or of one instance, as a part of a backup. Its bytes are in a section. */
import Type, { type Static } from 'typebox'
import { checker } from '../../../protocol/schemas/message.ts'
import { Uint32 } from '../../../protocol/schemas/schema.ts'
import { qualifyName } from '../../../protocol/work/names.ts'
import type { ClusterClient, ConnectionOptions } from '../../cluster/connection.ts'
import { bytesText } from '../../terminal/amounts.ts'
import type { PartFormat } from '../parts.ts'
import { Section, type SectionWriter } from '../sections.ts'

const SavedData = Type.Object({
  /** Or `@NAME` for named storage that goes with no service. */
  service: Type.String(),
  /** Absent if the instances share the data. */
  index: Type.Optional(Uint32),
  source: Type.Enum(['state', 'storage', 'dump']),
  section: Section,
  /** The files were in use, and no document has said that such a copy of them is sound. */
  live: Type.Optional(Type.Object({ volumes: Type.Array(Type.String()) })),
  /** For named storage: the services and jobs whose data it is. */
  users: Type.Optional(Type.Array(Type.String())),
  /** The service was removed before the backup, which therefore lacks its document. */
  removed: Type.Optional(Type.Boolean()),
  /** No task had any of its volumes, as after the service was scaled down. */
  idle: Type.Optional(Type.Boolean()),
  /** Volumes that the document had dropped, or that have a replica. They fit only a volume of their name. */
  left: Type.Optional(Type.Array(Type.String())),
  /** A state without a quorum was read from one replica, so it may lack changes. */
  stale: Type.Optional(Type.Boolean()),
  /** Those of the scheduler. They identify the cluster. */
  framework_ids: Type.Optional(Type.Array(Type.String())),
})
export type SavedData = Static<typeof SavedData>

export const serviceData: PartFormat<SavedData> = {
  kind: 'data',
  check: checker('data', SavedData),
  describe({ source, section, live, removed, idle, stale }) {
    const files = removed ? 'the files of a removed service' : 'a copy of live files'
    const what = idle ? 'files that no instance uses' : live ? files : `its ${source}`
    const caveat = stale ? ' from one replica, which may lack the last changes' : ''
    return `${what}${caveat}, ${bytesText(section.length)} compressed`
  },
}

/** Named storage in the place of a service, or among the volumes of one. */
export function storageSubject(storage: string): string {
  return `@${storage}`
}

/** Undefined for a service. */
export function storageOfSubject(subject: string): string | undefined {
  return subject.startsWith('@') ? subject.slice(1) : undefined
}

/** The fields that name a subject in the calls about restores. */
export function subjectFields(subject: string): {
  readonly name: string
  readonly named_storage?: true
} {
  const storage = storageOfSubject(subject)
  // Without a role, the name would get the login's role.
  return storage === undefined
    ? { name: subject }
    : { name: qualifyName(storage, '*'), named_storage: true }
}

export function partName(service: string, index?: number): string {
  return `data:${service}${index === undefined ? '' : `:${index}`}`
}

/** Ends the name of a part with dropped volumes, if the dump of their instance has the plain name. */
export const leftSuffix = ':left'

/** `data` stands for all parts with data, and `data:db` for those of all instances of `db`. */
export function standsFor(given: string, name: string): boolean {
  return given === name || (name.startsWith('data:') && name.startsWith(`${given}:`))
}

export interface Subject {
  readonly options: ConnectionOptions
  readonly client: ClusterClient
  readonly service: string
  readonly index: number | undefined
  /** The task in which a command runs. Default: any of that instance. */
  readonly taskId?: string
  readonly signal: AbortSignal
}

export interface Sink extends Pick<SectionWriter, 'write' | 'clear'> {}

/** Each call reads the section from its start. */
export type Frames = () => Iterable<Uint8Array>
