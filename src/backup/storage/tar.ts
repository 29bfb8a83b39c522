/**
 * The headers of POSIX's pax format. Names are strings with one character for each byte. Sparse
 * files use GNU's format 1.0, which bsdtar reads too. Pure.
 */
import type { Entry } from '../../containers/volumes/items.ts'

export const RECORD_BYTES = 512

export interface Header
  extends Pick<Entry, 'mode' | 'uid' | 'gid' | 'mtime' | 'target' | 'device'> {
  readonly name: string
  readonly kind: keyof typeof typeFlags
  /** Of the data that follows. */
  readonly size: number
  /** Of a sparse file. Its data begins with a map. */
  readonly realSize?: number
}

const typeFlags = {
  file: '0',
  link: '1',
  symlink: '2',
  character: '3',
  block: '4',
  directory: '5',
  fifo: '6',
  pax: 'x',
}
/** Offsets and lengths. */
const fields = {
  name: [0, 100],
  mode: [100, 8],
  uid: [108, 8],
  gid: [116, 8],
  size: [124, 12],
  mtime: [136, 12],
  checksum: [148, 8],
  flag: [156, 1],
  target: [157, 100],
  magic: [257, 8],
  major: [329, 8],
  minor: [337, 8],
} as const
type Field = keyof typeof fields
const MAGIC = 'ustar\u000000'

export function paddingOf(size: number): number {
  return (RECORD_BYTES - (size % RECORD_BYTES)) % RECORD_BYTES
}

export function padded(text: string): Buffer {
  return Buffer.from(text + '\0'.repeat(paddingOf(text.length)), 'latin1')
}

export function encodeHeader(header: Header): Buffer {
  const { name, target = '', uid, gid, size, mtime, realSize } = header
  const extended: Record<string, string | number> = {}
  if (realSize !== undefined) {
    const sparse = { major: 1, minor: 0, name, realsize: realSize }
    for (const [key, value] of Object.entries(sparse)) extended[`GNU.sparse.${key}`] = value
  } else if (name.length > 100) extended.path = name
  if (target.length > 100) extended.linkpath = target
  for (const [key, value] of Object.entries({ uid, gid, size, mtime }))
    if (!fits(key as Field, value)) extended[key] = key === 'mtime' ? value.toFixed(6) : value
  // Programs that do not know the format must not take the map and the data for the file.
  const own = encodeRecord(realSize === undefined ? header : { ...header, name: sparseName(name) })
  const text = Object.entries(extended).map(paxLine).join('')
  if (text === '') return own
  const pax = { name: 'PaxHeader', kind: 'pax', mode: 0o600, uid: 0, gid: 0, mtime: 0 } as const
  return Buffer.concat([encodeRecord({ ...pax, size: text.length }), padded(text), own])
}

function sparseName(name: string): string {
  return name.replace(/[^/]*$/, 'GNUSparseFile.0/$&')
}

function fits(field: Field, value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value < 8 ** (fields[field][1] - 1)
}

/** A line begins with its own length. */
function paxLine([key, value]: [string, string | number]): string {
  const rest = ` ${key}=${value}\n`
  return `${rest.length + String(rest.length + String(rest.length).length).length}${rest}`
}

function encodeRecord({ name, kind, target = '', device, mode, uid, gid, size, mtime }: Header) {
  const record = Buffer.alloc(RECORD_BYTES)
  const put = (field: Field, text: string) =>
    record.write(text, fields[field][0], fields[field][1], 'latin1')
  const octal = (field: Field, value: number) =>
    put(field, (fits(field, value) ? value : 0).toString(8).padStart(fields[field][1] - 1, '0'))
  const numbers = { mode, uid, gid, size, mtime: Math.floor(mtime), major: 0, minor: 0, ...device }
  for (const [field, value] of Object.entries(numbers)) octal(field as Field, value)
  for (const [field, text] of Object.entries({ name, target, flag: typeFlags[kind], magic: MAGIC }))
    put(field as Field, text)
  octal('checksum', checksumOf(record))
  return record
}

function checksumOf(record: Buffer): number {
  const [at, length] = fields.checksum
  return record.reduce(
    (sum, byte, index) => sum + (index >= at && index < at + length ? 32 : byte),
    0,
  )
}

/**
 * Undefined if there is no such header.
 * @param read the next bytes of the archive
 */
export function readHeader(read: (length: number) => Buffer): Header | undefined {
  const first = decodeRecord(read(RECORD_BYTES))
  if (first?.kind !== 'pax') return first
  if (first.size > 2 ** 20) return undefined
  const text = read(first.size + paddingOf(first.size)).toString('latin1', 0, first.size)
  const extended = new Map<string, string>()
  for (let at = 0; at < text.length;) {
    const length = Number.parseInt(text.slice(at, at + 8), 10)
    const [, key, value] = /^\d+ ([^=]+)=(.*)\n$/s.exec(text.slice(at, at + length)) ?? []
    if (key === undefined || value === undefined) return undefined
    extended.set(key, value)
    at += length
  }
  const header = decodeRecord(read(RECORD_BYTES))
  if (header === undefined) return undefined
  const number = (key: 'uid' | 'gid' | 'size' | 'mtime') => Number(extended.get(key) ?? header[key])
  const realSize = extended.get('GNU.sparse.realsize')
  if (
    ![number('size'), Number(realSize ?? 0)].every(
      (each) => Number.isSafeInteger(each) && each >= 0,
    )
  )
    return undefined
  return {
    ...header,
    name: extended.get('GNU.sparse.name') ?? extended.get('path') ?? header.name,
    target: extended.get('linkpath') ?? header.target ?? '',
    uid: number('uid'),
    gid: number('gid'),
    size: number('size'),
    mtime: number('mtime'),
    ...(realSize !== undefined && { realSize: Number(realSize) }),
  }
}

function decodeRecord(record: Buffer): Header | undefined {
  const text = (field: Field) => {
    const [at, length] = fields[field]
    return record.toString('latin1', at, at + length).replace(/\0.*/s, '')
  }
  const octal = (field: Field) => Math.max(Number.parseInt(text(field), 8) || 0, 0)
  const [kind] = Object.entries(typeFlags).find(([, flag]) => flag === text('flag')) ?? []
  if (kind === undefined || octal('checksum') !== checksumOf(record)) return undefined
  return {
    name: text('name'),
    kind: kind as Header['kind'],
    target: text('target'),
    mode: octal('mode'),
    uid: octal('uid'),
    gid: octal('gid'),
    mtime: octal('mtime'),
    size: Number.parseInt(text('size'), 8) || 0,
    device: { major: octal('major'), minor: octal('minor') },
  }
}
