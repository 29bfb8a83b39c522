/**
 * The documents of services in a backup. They are in the scheduler's stored records, which every later
 * release must be able to read (docs/internals/formats.md).
 */
import { unpack } from '../../protocol/codec.ts'
import { type ServiceDocument, type Template, templateFields } from '../workloads/spec.ts'
import type { Contents } from './file.ts'
import { scheduler } from './scheduler.ts'
import type { SavedState } from './states.ts'

const servicePrefix = 'service/'

/** The fields that this file needs of a record (actors/scheduler/services/service.ts). */
interface StoredService {
  readonly document: ServiceDocument
  readonly count: number
  readonly target: number
  readonly versions: ReadonlyArray<{ readonly number: number; readonly template: Template }>
}

/** A record that exceeds a variable is a head and pieces (actors/scheduler/core/store-parts.ts). */
interface Head {
  readonly packed_pieces: number
  readonly commits: Readonly<Record<string, number>>
}

interface Piece {
  readonly record: string
  readonly key: number
  readonly writer: string
  readonly commit: number
  readonly content: { readonly bytes: Uint8Array }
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

function variablesIn({ parts }: Contents): SavedState['variables'] {
  const part = parts.find(({ kind }) => kind === scheduler.kind)
  return (part?.content as SavedState | undefined)?.variables ?? []
}

function recordIn(variables: SavedState['variables'], name: string): StoredService | undefined {
  const variable = variables.find((each) => each.name === name)
  const head = variable && (unpack(variable.value) as StoredService | Head)
  if (head === undefined || !('packed_pieces' in head)) return head
  const confirmed = variables
    .filter((each) => each.name.startsWith('part/'))
    .map(({ value }) => unpack(value) as Piece)
    .filter(
      ({ record, writer, commit }) => record === name && commit <= (head.commits[writer] ?? 0),
    )
    .sort((a, b) => a.commit - b.commit)
  const latest = new Map(confirmed.map(({ key, content }) => [key, content.bytes]))
  const pieces = Array.from({ length: head.packed_pieces }, (_, key) => latest.get(key) ?? [])
  return unpack(Buffer.concat(pieces.flat())) as StoredService
}
