/**
 * The documents of services in a backup, and their files. They are in the scheduler's stored records, which every later
 * release must be able to read (docs/internals/formats.md).
 */
import { unpack } from '../../protocol/encoding/codec.ts'
import { sentFileOf } from '../../protocol/work/files.ts'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import type { FileToSend } from '../submit/sending.ts'
import { type ServiceDocument, type Template, templateFields } from '../workloads/spec.ts'
import { sentAddresses } from '../workloads/uses.ts'
import type { Contents } from './file.ts'
import { scheduler } from './scheduler.ts'
import type { SavedState } from './states.ts'

const servicePrefix = 'service/'
/** The parts of such a record are its chunks (actors/scheduler/files/sent-files.ts). */
const filePrefix = 'file/'

/** The fields that this file needs of a record (actors/scheduler/services/service.ts). */
interface StoredService {
  readonly document: ServiceDocument
  readonly count: number
  readonly target: number
  readonly versions: ReadonlyArray<{ readonly number: number; readonly template: Template }>
}

/** A record that exceeds a variable is a head and parts (actors/scheduler/core/store-parts.ts). */
interface Head {
  readonly packed_pieces?: number
  readonly commits: Readonly<Record<string, number>>
}

interface Part {
  readonly record: string
  readonly key: number
  readonly writer: string
  readonly commit: number
  readonly content: unknown
}

/** The full names. */
export function servicesIn(backup: Contents): string[] {
  return variablesIn(backup).flatMap(({ name }) =>
    name.startsWith(servicePrefix) ? name.slice(servicePrefix.length) : [],
  )
}

/** The document that was in effect, as `meseta service export` would have got it. */
export function documentIn(backup: Contents, service: string): ServiceDocument | undefined {
  const record = recordIn(variablesIn(backup), servicePrefix + service)
  if (record === undefined) return undefined
  const { document, count, target, versions } = record
  const settings = Object.entries(document).filter(
    ([field]) => !(templateFields as readonly string[]).includes(field),
  )
  return {
    ...Object.fromEntries(settings),
    ...(document.mode !== 'global' && { count }),
    ...versions.find(({ number }) => number === target)?.template,
  } as ServiceDocument
}

/** What was sent for the module and the `files` of a document in the backup. */
export function sentFilesIn(
  backup: Contents,
  service: string,
  document: ServiceDocument,
): FileToSend[] {
  const variables = variablesIn(backup)
  return [...new Set(sentAddresses(document))].flatMap((address) => {
    const sha256 = sentFileOf(address) ?? ''
    const name = filePrefix + qualifyName(sha256, roleOfName(service))
    const head = headIn(variables, name)
    if (head === undefined) return []
    return { address, sha256, data: Buffer.concat(partsIn<Uint8Array>(variables, name, head)) }
  })
}

function variablesIn({ parts }: Contents): SavedState['variables'] {
  const part = parts.find(({ kind }) => kind === scheduler.kind)
  return (part?.content as SavedState | undefined)?.variables ?? []
}

function headIn(variables: SavedState['variables'], name: string): Head | undefined {
  const variable = variables.find((each) => each.name === name)
  return variable && (unpack(variable.value) as Head)
}

function recordIn(variables: SavedState['variables'], name: string): StoredService | undefined {
  const head = headIn(variables, name)
  if (head?.packed_pieces === undefined) return head as StoredService | undefined
  const pieces = partsIn<{ bytes: Uint8Array }>(variables, name, head).slice(0, head.packed_pieces)
  return unpack(Buffer.concat(pieces.map(({ bytes }) => bytes))) as StoredService
}

/** The contents that the head confirms, by their keys. */
function partsIn<T>(variables: SavedState['variables'], name: string, { commits }: Head): T[] {
  const confirmed = variables
    .filter((each) => each.name.startsWith('part/'))
    .map(({ value }) => unpack(value) as Part)
    .filter(({ record, writer, commit }) => record === name && commit <= (commits[writer] ?? 0))
    .sort((a, b) => a.commit - b.commit)
  const contents: T[] = []
  for (const { key, content } of confirmed) contents[key] = content as T
  return contents
}
