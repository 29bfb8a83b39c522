/**
 * The index of a backup, which has all but the data of services (archive.ts). In this order, it contains:
 *
 * 1. a header: one line of JSON, never encrypted
 * 2. the parts: MessagePack, compressed with gzip. With a passphrase, they are encrypted with
 *    AES-256-GCM, and followed by the tag, which also covers the header.
 * 3. the SHA-256 of both, which tells a damaged file from a wrong passphrase
 */
import { createHash, randomBytes, scryptSync } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import Type, { type Static } from 'typebox'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { cipher, decipher, encipher, nonceBytes } from '../base/aes-gcm.ts'
import { defined } from '../base/defined.ts'

/** Incremented when the previous release would misread the file. New kinds of parts do not need that. */
const format = 'meseta backup 2'
/** Begins a file that has data of services before its index. */
export const formatWithData = 'meseta backup 3'
const formats = ['meseta backup 1', format, formatWithData] as const
const beginning = Buffer.from('{"format":"meseta backup ')

const checksumBytes = 32
/** The minimum in OWASP's Password Storage Cheat Sheet. It takes 128 MiB. */
const scrypt = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 }

const Encryption = Type.Object({
  cipher: Type.Literal(cipher),
  kdf: Type.Literal('scrypt'),
  /** In Base64. */
  salt: Type.String(),
  nonce: Type.String(),
})

/** Data that a service asks for, and that the backup lacks. */
const MissingPart = Type.Object({
  name: Type.String(),
  reason: Type.String(),
  /** False if that is expected, as for a suspended service. */
  failed: Type.Boolean(),
  /** The backup's own disk had no room for it, so the service is not at fault. */
  disk_full: Type.Optional(Type.Boolean()),
})
export type MissingPart = Static<typeof MissingPart>

const Header = Type.Object({
  format: Type.Enum(formats),
  cluster: Type.String(),
  /** When the backup began, in ISO 8601. */
  saved: Type.String(),
  /** Of the command that wrote it. The oldest files lack it. */
  release: Type.Optional(Type.String()),
  /** Names of the parts. */
  parts: Type.Array(Type.String()),
  missing: Type.Optional(Type.Array(MissingPart)),
  encryption: Type.Optional(Encryption),
})
export type Header = Static<typeof Header>

const Part = Type.Object({
  /** Unique in its backup: `registry`, `state:offsets`. */
  name: Type.String(),
  /** Says what `content` is (parts.ts). */
  kind: Type.String(),
  content: Type.Unknown(),
})
export type Part = Static<typeof Part>

const checkHeader = checker('header', Header)
const checkParts = checker('parts', Type.Array(Part))

export interface Contents extends Pick<Header, 'cluster' | 'saved' | 'release' | 'missing'> {
  readonly parts: readonly Part[]
}

export interface Backup extends Contents {
  readonly isEncrypted: boolean
  /** In hexadecimal. */
  readonly checksum: string
}

export function encodeBackup(
  { cluster, saved, release, parts, missing = [] }: Contents,
  passphrase?: string,
): Buffer {
  const salt = randomBytes(16).toString('base64')
  const nonce = randomBytes(nonceBytes)
  const encryption = { cipher, kdf: 'scrypt', salt, nonce: nonce.toString('base64') } as const
  const header: Header = {
    format,
    cluster,
    saved,
    ...(release !== undefined && { release }),
    parts: parts.map(({ name }) => name),
    ...(missing.length > 0 && { missing }),
    ...(passphrase !== undefined && { encryption }),
  }
  const head = Buffer.from(`${JSON.stringify(header)}\n`)
  let body: Buffer = gzipSync(pack(parts))
  if (passphrase !== undefined)
    body = encipher(body, { key: keyOf(passphrase, salt), nonce, associated: head })
  return Buffer.concat([head, body, checksumOf(head, body)])
}

/** Whether the bytes begin like a backup of any release. */
export function isBackup(bytes: Buffer): boolean {
  return bytes.subarray(0, beginning.length).equals(beginning)
}

/** The header of a file that is whole. The error is a sentence. */
export function decodeHeader(bytes: Buffer): Result<Header> {
  if (!isBackup(bytes)) return err('it is not a file of "meseta backup save"')
  const [found = ''] = /(?<=^{"format":")[^"]*/.exec(bytes.subarray(0, 64).toString()) ?? []
  if (!formats.some((each) => each === found) && /^meseta backup \d+$/.test(found))
    return err(`its format, "${found}", needs a later release of Meseta`)
  const { head, body, checksum } = split(bytes)
  if (!checksumOf(head, body).equals(checksum))
    return err('it is damaged or incomplete: its checksum does not match')
  return attempt(() => JSON.parse(head.toString()), checkHeader)
}

/** The error is a sentence. */
export function decodeBackup(bytes: Buffer, passphrase?: string): Result<Backup> {
  const header = decodeHeader(bytes)
  if (!header.ok) return header
  const { cluster, saved, release, missing, encryption } = header.value
  if (Number.isNaN(Date.parse(saved))) return err(`its date, "${saved}", is invalid`)
  const { head, body, checksum } = split(bytes)
  const plain = encryption === undefined ? ok(body) : decrypt(head, body, encryption, passphrase)
  if (!plain.ok) return plain
  const parts = attempt<Part[]>(() => unpack(gunzipSync(plain.value)), checkParts)
  if (!parts.ok) return parts
  const isEncrypted = encryption !== undefined
  const contents = defined({ cluster, saved, release, missing, parts: parts.value })
  return ok({ ...contents, isEncrypted, checksum: checksum.toString('hex') })
}

function decrypt(
  head: Buffer,
  body: Buffer,
  { salt, nonce }: Static<typeof Encryption>,
  passphrase: string | undefined,
): Result<Buffer> {
  if (passphrase === undefined) return err('it is encrypted: add --passphrase-file')
  const key = keyOf(passphrase, salt)
  const plain = decipher(body, { key, nonce: Buffer.from(nonce, 'base64'), associated: head })
  return plain === undefined ? err('the passphrase is wrong') : ok(plain)
}

function split(bytes: Buffer) {
  const checked = bytes.subarray(0, -checksumBytes)
  const end = checked.indexOf('\n') + 1
  const checksum = bytes.subarray(-checksumBytes)
  return { head: checked.subarray(0, end), body: checked.subarray(end), checksum }
}

function attempt<T>(read: () => unknown, check: (value: unknown) => string | undefined): Result<T> {
  try {
    const value = read()
    const problem = check(value)
    return problem === undefined ? ok(value as T) : err(problem)
  } catch (error) {
    return err(`its contents cannot be read: ${(error as Error).message}`)
  }
}

/** Systems differ in how they compose accented letters. */
function keyOf(passphrase: string, salt: string): Buffer {
  return scryptSync(passphrase.normalize('NFKC'), Buffer.from(salt, 'base64'), 32, scrypt)
}

function checksumOf(head: Buffer, body: Buffer): Buffer {
  return createHash('sha256').update(head).update(body).digest()
}
