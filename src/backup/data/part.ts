/** The data of a service, or of one instance, as a part of a backup. Its bytes are in a section. */
import Type, { type Static } from 'typebox'
import { checker } from '../../../protocol/message.ts'
import { Uint32 } from '../../../protocol/schema.ts'
import type { ClusterClient, ConnectionOptions } from '../../cluster/connection.ts'
import { bytesText } from '../../terminal/amounts.ts'
import type { PartFormat } from '../parts.ts'
import { Section, type SectionWriter } from '../sections.ts'

const SavedData = Type.Object({
  service: Type.String(),
  /** Absent if the instances share the data. */
  index: Type.Optional(Uint32),
  source: Type.Enum(['state', 'storage', 'dump']),
  section: Section,
})
export type SavedData = Static<typeof SavedData>

export const serviceData: PartFormat<SavedData> = {
  kind: 'data',
  check: checker('data', SavedData),
  describe: ({ source, section }) => `its ${source}, ${bytesText(section.length)} compressed`,
}

export function partName(service: string, index?: number): string {
  return `data:${service}${index === undefined ? '' : `:${index}`}`
}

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
