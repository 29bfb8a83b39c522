/**
 * The stream in which the contents of volumes travel, in pieces of bounded size.
 *
 * Passes over the running instance send blocks of files, which are known by number. The final pass
 * sends the blocks that have changed since, and an entry for each name. So renaming or deleting a
 * file in between costs nothing.
 *
 * Backups store this stream, so every later release must be able to read it.
 */
import { createHash } from 'node:crypto'
import Type, { type Static } from 'typebox'
import { callLimits, decode, encode } from '../../../protocol/encoding/codec.ts'
import { type AnyOf, member, validator } from '../../../protocol/schemas/family.ts'
import { Bytes, Double, mapOf, Uint32, Uint64 } from '../../../protocol/schemas/schema.ts'

export const BLOCK_BYTES = 256 * 1024
/** A piece ends with the item that reaches this. */
const PIECE_BYTES = 400 * 1024
/** A piece is sent after this time even if it is empty, so that a long search shows signs of life. */
const PIECE_MS = 1000
const ITEM_BYTES = 200

export const Owner = Type.Object({ uid: Uint32, gid: Uint32 })
export type Owner = Static<typeof Owner>

/** By volume. A user has no ids if the host does not know its name. */
export const VolumeUsers = mapOf(Type.Object({ name: Type.String(), ids: Type.Optional(Owner) }))
export type VolumeUsers = Static<typeof VolumeUsers>

const Begin = member('begin', 'What is about to come.', {
  /** Bytes, by directory of the volume. */
  volumes: mapOf(Uint64),
  /** The ids of the service's user, which may be different on another host. */
  user: Type.Optional(Owner),
  /** In a move, they take the place of `user`. */
  volume_users: Type.Optional(VolumeUsers),
})

const Block = member('block', 'A part of a file. It replaces an earlier one.', {
  file: Uint32,
  block: Uint32,
  data: Bytes,
  hash: Type.String(),
  /** Zeros need no room. */
  sparse: Type.Boolean(),
})

const Drop = member('drop', 'The file no longer exists.', { file: Uint32 })

const Entry = member('entry', 'A name. It follows its directory, and the blocks of its file.', {
  volume: Type.String(),
  /** One character for each byte, because names need not be text. Empty for the volume itself. */
  path: Type.String(),
  kind: Type.Enum(['file', 'directory', 'symlink', 'fifo', 'character', 'block']),
  mode: Type.Integer({ minimum: 0, maximum: 0o7777 }),
  ...Owner.properties,
  /** Seconds since the Unix epoch. */
  mtime: Double,
  /** Hard links have the same. */
  content: Type.Optional(Type.Object({ file: Uint32, size: Uint64, digest: Type.String() })),
  target: Type.Optional(Type.String()),
  device: Type.Optional(Type.Object({ major: Uint32, minor: Uint32 })),
})

const EndOfPass = member('pass', 'The end of a pass.', { final: Type.Boolean() })

const items = [Begin, Block, Drop, Entry, EndOfPass] as const
export type Item = AnyOf<typeof items>
export type Begin = Static<typeof Begin.body>
export type Block = Static<typeof Block.body>
export type Entry = Static<typeof Entry.body>
export type Content = NonNullable<Entry['content']>

const validateItem = validator(items, { noun: 'item' })

export interface Piece {
  readonly data: Uint8Array
  /** It ends its pass. */
  readonly last: boolean
  /** Of the files' contents. */
  readonly bytes: number
}

/** @param source yields undefined while it finds nothing to send */
export function nextPiece(source: Iterator<Item | undefined>): Piece {
  const taken: Item[] = []
  const endMs = performance.now() + PIECE_MS
  let size = 0
  let bytes = 0
  let last = false
  while (!last && size < PIECE_BYTES && performance.now() < endMs) {
    const { value: item, done } = source.next()
    if (done) throw new Error('the stream has ended within a pass')
    if (item === undefined) continue
    taken.push(item)
    last = item.type === 'pass'
    size += ITEM_BYTES
    if (item.type === 'entry') size += 2 * (item.path.length + (item.target?.length ?? 0))
    if (item.type !== 'block') continue
    size += item.data.length
    bytes += item.data.length
  }
  return { data: encode(taken), last, bytes }
}

/** Anybody may have made the piece. */
export function itemsOf(piece: Uint8Array): Item[] {
  const decoded = decode(piece, callLimits)
  if (!decoded.ok || !Array.isArray(decoded.value.value)) throw new Error('a piece is damaged')
  return decoded.value.value.map((each) => {
    const item = validateItem(each)
    if (!item.ok) throw new Error(`a piece is damaged: ${item.error.message}`)
    return item.value
  })
}

/** By number of the block. A block without one has only zeros. */
export type Hashes = Map<number, string>

export function hashOf(data: Uint8Array): string {
  return createHash('sha256').update(data).digest().toString('base64', 0, 18)
}

export function blockCount(size: number): number {
  return Math.ceil(size / BLOCK_BYTES)
}

/** The numbers of a file's blocks, in order. */
export function blocksOf(hashes: Hashes, size: number): number[] {
  return [...hashes.keys()].filter((block) => block < blockCount(size)).sort((a, b) => a - b)
}

/** The checksum of a whole file. */
export function digestOf(hashes: Hashes, size: number): string {
  const digest = createHash('sha256').update(String(size))
  for (const block of blocksOf(hashes, size)) digest.update(` ${block} ${hashes.get(block)}`)
  return digest.digest('base64')
}

const zeros = Buffer.alloc(BLOCK_BYTES)

export function isZero(data: Uint8Array): boolean {
  return zeros.subarray(0, data.length).equals(data)
}

/** For messages. */
export function shownPath({ volume, path }: Pick<Entry, 'volume' | 'path'>): string {
  return JSON.stringify(`${volume}/${Buffer.from(path, 'latin1').toString()}`)
}

export function megabytesText(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MB`
}
