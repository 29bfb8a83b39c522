/**
 * A file of documents can carry the contents of the sources that it names by their addresses, because
 * the scheduler deletes those with their service. Each is one comment, so that every reader of TOML
 * and YAML still gets the same documents:
 *
 *     # meseta:SHA-256/files = BASE64
 */
import { createHash } from 'node:crypto'
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { SENT_FILE_BYTES_MAX, sentFileOf } from '../../protocol/work/files.ts'
import { FILES_BYTES_MAX } from '../../protocol/work/task-files.ts'
import { usage } from '../base/command-error.ts'
import { mapDocuments } from '../workloads/sources.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'
import { mapFiles } from '../workloads/task-files.ts'
import type { FileToSend } from './sending.ts'

/** Enough for all files of one service, in Base64. */
export const ATTACHED_BYTES_MAX = 2 * FILES_BYTES_MAX

const attachment = /^# (meseta:[0-9a-f]{64}\/[\w.-]+) = (\S*)/gm
/** Between reading and packing, an attached source is this prefix and its contents. No path has a NUL. */
const inlinePrefix = '\0'

/** The compressed contents in Base64, by address. */
export type Attachments = ReadonlyMap<string, string>

/** The lines to put after the documents. */
export function attachmentsText(files: readonly FileToSend[]): string {
  if (files.length === 0) return ''
  const lines = files.map(
    ({ address, data }) => `# ${address} = ${deflateRawSync(data).toString('base64')}\n`,
  )
  return `\n# The contents of the files above. Keep these lines: "meseta apply" sends them.\n${lines.join('')}`
}

/** Takes the attachments out of a file. Its other lines keep their numbers. */
export function detach(bytes: Uint8Array): { rest: Uint8Array; attachments: Attachments } {
  const attachments = new Map<string, string>()
  const rest = Buffer.from(bytes)
    .toString('latin1')
    .replace(attachment, (_, address: string, contents: string) => {
      attachments.set(address, contents)
      return '#'
    })
  return { rest: attachments.size === 0 ? bytes : Buffer.from(rest, 'latin1'), attachments }
}

/**
 * Puts the contents in place of the addresses that have an attachment.
 * @throws CommandError USAGE if one is damaged
 */
export function withAttached(
  documents: WorkloadDocuments,
  attachments: Attachments,
  fileName: string,
): WorkloadDocuments {
  return mapDocuments(documents, (document) =>
    mapFiles(document, (file) => {
      const { source = '' } = file
      const contents = attachments.get(source)
      if (contents === undefined) return file
      if (isWhole(source, contents)) return { ...file, source: inlinePrefix + contents }
      throw usage(
        `${fileName}: the line with the contents of ${source} is damaged`,
        'Extract the document again, and keep its long lines as they are.',
      )
    }),
  )
}

/** The contents of a source that `withAttached` has made; undefined for any other. */
export function attachedData(source: string): Uint8Array | undefined {
  return source.startsWith(inlinePrefix) ? decode(source.slice(inlinePrefix.length)) : undefined
}

function decode(contents: string): Uint8Array {
  return inflateRawSync(Buffer.from(contents, 'base64'), { maxOutputLength: SENT_FILE_BYTES_MAX })
}

function isWhole(address: string, contents: string): boolean {
  try {
    return createHash('sha256').update(decode(contents)).digest('hex') === sentFileOf(address)
  } catch {
    return false
  }
}
