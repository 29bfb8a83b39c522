/**
 * The streams of a session are files in a directory, so they survive a restart of the agent.
 *
 * Output is written in segments: `stdout.0`, `stdout.1`, ... The reader removes those that it has
 * read. If too many are left, the command has to wait.
 *
 * Each piece of input is a file `stdin.N`, or `stdin.N.ID` if the client gave it an id. A piece whose
 * id has been seen before is ignored.
 */
import { type Disk, DiskError } from '../../runtime/index.ts'

export const segmentBytes = 1_000_000
/** Unread segments of one output. */
export const segmentsMax = 4
/** Pieces of input that the command has not read. */
const chunksMax = 8

export type Output = 'stdout' | 'stderr'

/** What a client may send to a command. */
export type InputChunk =
  | { readonly type: 'data'; readonly data: Uint8Array }
  | { readonly type: 'close' }
  | { readonly type: 'window'; readonly rows: number; readonly columns: number }
  | { readonly type: 'signal'; readonly name: string }
  | { readonly type: 'end' }

/** Reads an output from `offset` on. Earlier bytes have been read, and are removed. */
export async function readOutput(
  disk: Disk,
  directory: string,
  output: Output,
  offset: number,
  bytesMax: number,
): Promise<Uint8Array> {
  const segment = Math.floor(offset / segmentBytes)
  for (let old = segment - 1; old >= 0 && old >= segment - segmentsMax; old--)
    await disk.removeTree(`${directory}/${output}.${old}`)
  const path = `${directory}/${output}.${segment}`
  // The command's user owns the directory, and must not lead the agent elsewhere with a link.
  if ((await disk.stat(path))?.kind !== 'file') return new Uint8Array()
  try {
    const file = await (disk.openBelow?.(directory, path) ?? disk.open(path, 'read'))
    try {
      const position = offset % segmentBytes
      const length = Math.min(bytesMax, (await file.size()) - position)
      return length <= 0 ? new Uint8Array() : await file.read(position, length)
    } finally {
      await file.close()
    }
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return new Uint8Array()
    throw error
  }
}

/**
 * Returns false if too many pieces are waiting.
 * @param number larger than for any earlier piece
 * @param id given by the client, which may send the piece again
 */
export async function writeChunk(
  disk: Disk,
  directory: string,
  chunk: InputChunk,
  number: number,
  id?: number,
): Promise<boolean> {
  const waiting = (await disk.list(directory)).filter((name) => name.startsWith('stdin.'))
  if (waiting.length >= chunksMax) return false
  const name = `${String(number).padStart(18, '0')}${id === undefined ? '' : `.${id}`}`
  // Written beside the directory and then moved, because links in it could lead anywhere.
  await disk.writeFile(`${directory}.${name}`, encodeChunk(chunk))
  await disk.rename(`${directory}.${name}`, `${directory}/stdin.${name}`)
  return true
}

function encodeChunk(chunk: InputChunk): Uint8Array {
  if (chunk.type === 'data') return Buffer.concat([Buffer.from('d'), chunk.data])
  return new TextEncoder().encode(textOf(chunk))
}

function textOf(chunk: Exclude<InputChunk, { type: 'data' }>): string {
  switch (chunk.type) {
    case 'close':
      return 'c'
    case 'window':
      return `w${chunk.rows}x${chunk.columns}`
    case 'signal':
      return `s${chunk.name}`
    case 'end':
      return 'e'
  }
}
