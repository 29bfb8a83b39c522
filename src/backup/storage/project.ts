/**
 * The file with the storage of a whole project: a tar archive with a description, and then a file of
 * saved storage (description.ts) for each of its parts. Each of those has its own checksum.
 */
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import Type, { type Static } from 'typebox'
import { message } from '../../../protocol/schemas/message.ts'
import { Uint32 } from '../../../protocol/schemas/schema.ts'
import { syncToDisk } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import { readFully, writeFully } from '../../containers/volumes/files.ts'
import { BLOCK_BYTES } from '../../containers/volumes/items.ts'
import { checkArchive, type Progress, parseJson, type Source } from './reading.ts'
import { encodeHeader, padded, paddingOf, RECORD_BYTES, readHeader } from './tar.ts'
import { removeAbandoned } from './writing.ts'

const descriptionName = 'meseta-project.json'

/** An instance of a service with the named storage that it mounts, or named storage alone. */
const Part = Type.Object({
  /** Without the role, so that another project can take it. */
  name: Type.String(),
  index: Uint32,
  is_named: Type.Boolean(),
})
export type ProjectPart = Static<typeof Part>

const Description = message(
  'project',
  'What the file of a saved project holds.',
  Type.Object({ format: Type.Literal(1), project: Type.String(), parts: Type.Array(Part) }),
)

interface SavedProject {
  readonly project: string
  readonly parts: ReadonlyArray<ProjectPart & { readonly source: Source }>
}

/**
 * Replaces the file once the new one is durable and has been read back. Resolves with its size.
 * @param save writes one part to a file
 */
export async function writeProject(
  path: string,
  description: { readonly project: string; readonly parts: readonly ProjectPart[] },
  save: (part: ProjectPart, path: string) => Promise<unknown>,
  progress: Progress,
): Promise<number> {
  removeAbandoned(path)
  const directory = `${path}.partial-${process.pid}`
  const draft = `${directory}/archive`
  const piece = `${directory}/part`
  fs.mkdirSync(directory, { mode: 0o700 })
  const descriptor = fs.openSync(draft, 'wx', 0o600)
  let size = 0
  const append = (data: Uint8Array) => {
    writeFully(descriptor, data, size)
    size += data.length
  }
  const attributes = { mode: 0o600, uid: 0, gid: 0, mtime: Math.floor(Date.now() / 1000) }
  const begin = (name: string, size: number) =>
    append(encodeHeader({ name, kind: 'file', size, ...attributes }))
  try {
    // Names of roles, services and storage are ASCII.
    const text = `${JSON.stringify({ format: 1, ...description }, null, 2)}\n`
    begin(descriptionName, text.length)
    append(padded(text))
    for (const part of description.parts) {
      await save(part, piece)
      const total = fs.statSync(piece).size
      begin(part.is_named ? `@${part.name}.tar` : `${part.name}-${part.index}.tar`, total)
      const start = size
      // Its length is a multiple of a record, so it needs no padding.
      for await (const data of fs.createReadStream(piece, { highWaterMark: BLOCK_BYTES })) {
        append(data)
        await progress('writing', size - start, total)
      }
      fs.unlinkSync(piece)
    }
    append(Buffer.alloc(2 * RECORD_BYTES))
    fs.fsyncSync(descriptor)
    for (const { source } of readProject(draft)?.parts ?? []) await checkArchive(source, progress)
    fs.renameSync(draft, path)
    syncToDisk(dirname(path))
    return size
  } finally {
    fs.closeSync(descriptor)
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

/**
 * The project, its parts, and where their archives are; undefined if it is not the file of a project.
 * @throws CommandError DAMAGED
 */
export function readProject(path: string): SavedProject | undefined {
  const damaged = (problem = 'is damaged') =>
    new CommandError('DAMAGED', `${path} ${problem}`, 'Nothing has changed.')
  if (fs.statSync(path).size < RECORD_BYTES) return undefined
  const descriptor = fs.openSync(path, 'r')
  let position = 0
  const read = (length: number) => {
    const data = readFully(descriptor, position, length)
    if (data.length < length) throw damaged('is cut off')
    position += length
    return data
  }
  try {
    const first = readHeader(read)
    if (first?.name !== descriptionName) return undefined
    if (first.size > 2 ** 24) throw damaged()
    const text = read(first.size + paddingOf(first.size)).toString('utf8', 0, first.size)
    const description = parseJson(text) as Static<typeof Description.body> | undefined
    if (Number(description?.format) > 1) throw damaged('comes from a newer release')
    if (description === undefined || Description.check(description)) throw damaged()
    const parts = description.parts.map((part) => {
      const header = readHeader(read)
      if (header === undefined) throw damaged()
      const source = { path, start: position, size: header.size }
      position += header.size
      return { ...part, source }
    })
    return { project: description.project, parts }
  } finally {
    fs.closeSync(descriptor)
  }
}
