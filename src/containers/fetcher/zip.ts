/**
 * Unpacks ZIP archives. Not with `unzip`, which garbles names from Windows and fails on its
 * backslashes. Files are written synchronously, which is several times faster for many small ones.
 */
import { isUtf8 } from 'node:buffer'
import * as fs from 'node:fs'
import { crc32, inflateRawSync } from 'node:zlib'
import { configure, type Entry, type FileEntry, Reader, ZipReader } from '@zip.js/zip.js'

/** Compression methods. Windows uses Deflate64 for large files. */
const stored = 0
const deflate = 8
const deflate64 = 9
const methods: ReadonlySet<number> = new Set([stored, deflate, deflate64])
/** Unix and macOS, in the upper byte of "version made by". */
const unixHosts: ReadonlySet<number> = new Set([3, 19])
const linkBytesMax = 4096
const smallBytesMax = 16 * 1024 * 1024

configure({ useWebWorkers: false })

/** False, with nothing unpacked, if the archive uses a rare compression method. */
export async function unzip(archive: string, directory: string): Promise<boolean> {
  const file = fs.openSync(archive, 'r')
  try {
    const source = new FileReader(file)
    const reader = new ZipReader(source, { checkCrc32: true, strictness: 'tolerant' })
    const entries = await reader.getEntries().catch((error: Error) => {
      throw new Error(`it is damaged, or not a ZIP archive (${error.message})`)
    })
    if (entries.some(({ encrypted }) => encrypted)) throw new Error('it needs a password')
    if (entries.some(({ compressionMethod }) => !methods.has(compressionMethod))) return false
    // Entries that share their data could fill any disk.
    if (entries.reduce((sum, { compressedSize }) => sum + compressedSize, 0) > source.size)
      throw new Error('its entries overlap')
    await extract(entries, source, directory)
    return true
  } finally {
    fs.closeSync(file)
  }
}

async function extract(
  entries: readonly Entry[],
  source: FileReader,
  directory: string,
): Promise<void> {
  const root = Buffer.from(directory).toString('latin1')
  const pathOf = (names: readonly string[]) => Buffer.from([root, ...names].join('/'), 'latin1')
  const items = entries
    .map((entry) => ({ entry, ...nameOf(entry) }))
    .filter(({ names }) => names.length > 0)
  // All directories exist before the first link, so nothing is written through a link of the archive.
  const folders = items.map(({ names, isFolder }) => (isFolder ? names : names.slice(0, -1)))
  for (const folder of new Set(folders.map((names) => names.join('/'))))
    fs.mkdirSync(pathOf([folder]), { recursive: true })
  for (const { entry, names, isFolder } of items)
    if (!isFolder && !entry.directory) await writeEntry(entry, source, pathOf(names))
  // Last and from the inside, because a directory may be read-only.
  const inward = items.filter(({ isFolder }) => isFolder)
  for (const { entry, names } of inward.sort((a, b) => b.names.length - a.names.length))
    setAttributes(entry, pathOf(names))
}

/** The parts of an entry's path. Each character is a byte, because Unix names need not be text. */
function nameOf(entry: Entry): { readonly names: string[]; readonly isFolder: boolean } {
  const { filename, rawFilename, filenameUTF8, directory } = entry
  const isFromUnix = unixHosts.has(entry.versionMadeBy >> 8)
  const hasOnlyBytes = isFromUnix && !filenameUTF8 && !isUtf8(rawFilename)
  const path = (hasOnlyBytes ? Buffer.from(rawFilename) : Buffer.from(filename)).toString('latin1')
  const all = path.split(isFromUnix ? '/' : /[/\\]/)
  if (all.includes('..')) throw new Error(`${filename} is outside the sandbox`)
  const names = all.filter((name) => name !== '' && name !== '.')
  return { names, isFolder: directory || all.at(-1) === '' }
}

async function writeEntry(entry: FileEntry, source: FileReader, path: Buffer): Promise<void> {
  try {
    fs.rmSync(path, { force: true })
    if (entry.symlink && entry.uncompressedSize <= linkBytesMax)
      return fs.symlinkSync(Buffer.from(await entry.arrayBuffer()), path)
    const file = fs.openSync(path, 'wx')
    const write = (data: Uint8Array) => fs.writeFileSync(file, data)
    try {
      if (isSmall(entry)) write(await readSmall(entry, source))
      else await entry.getData(new WritableStream({ write }))
    } finally {
      fs.closeSync(file)
    }
    setAttributes(entry, path)
  } catch (error) {
    throw new Error(`${entry.filename}: ${(error as Error).message}`)
  }
}

function isSmall({ compressionMethod, compressedSize, uncompressedSize }: Entry): boolean {
  return (
    compressionMethod !== deflate64 && Math.max(compressedSize, uncompressedSize) <= smallBytesMax
  )
}

/** Without the library's streams, which cost milliseconds for each file. */
async function readSmall(entry: Entry, source: FileReader): Promise<Uint8Array> {
  const { offset, compressedSize, compressionMethod } = entry
  // The local header ends with the lengths of the name and the extra field that follow it.
  const header = Buffer.from(await source.readUint8Array(offset, 30))
  const start = offset + header.length + header.readUInt16LE(26) + header.readUInt16LE(28)
  const packed = await source.readUint8Array(start, compressedSize)
  const isPlain = compressionMethod === stored || packed.length === 0
  const data = isPlain ? packed : inflateRawSync(packed, { maxOutputLength: smallBytesMax })
  if (crc32(data) !== entry.crc32) throw new Error('its content is damaged')
  return data
}

function setAttributes({ unixMode = 0, lastModDate }: Entry, path: Buffer): void {
  if (Number.isFinite(lastModDate.getTime())) fs.utimesSync(path, lastModDate, lastModDate)
  // Without set-user-ID and the like.
  const mode = unixMode & 0o777
  if (mode !== 0) fs.chmodSync(path, mode)
}

class FileReader extends Reader<number> {
  readonly #file: number

  constructor(file: number) {
    super(file)
    this.#file = file
    this.size = fs.fstatSync(file).size
  }

  override async readUint8Array(position: number, length: number): Promise<Uint8Array> {
    const buffer = new Uint8Array(Math.max(0, Math.min(length, this.size - position)))
    const bytesRead = fs.readSync(this.#file, buffer, { position })
    return buffer.subarray(0, bytesRead)
  }
}
