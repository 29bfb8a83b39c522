/** Recognizes compressed files by their content, since names and media types are often wrong. */
import { type FileHandle, rm } from 'node:fs/promises'
import { ImageError } from './digests.ts'
import { runInto } from './run.ts'

/** Programs that decompress, by the first bytes of their formats. */
const decompressors = {
  gzip: /^1f8b08/,
  // The second is a frame that the program skips.
  zstd: /^(28b52ffd|5.2a4d18)/,
  bzip2: /^425a683.(314159|177245)/,
  xz: /^fd377a585a00/,
}

/** Frees space on the disk. `likelyBytes` is a guess at more, for which only unused images go. */
export type MakeRoom = (bytes: number, likelyBytes?: number) => Promise<void>

/** How much the layers of images usually grow. */
const usualRatio = 4

/**
 * Writes the content of a compressed file to a new one. Returns false if it is not compressed.
 * @param what for messages
 */
export async function decompress(
  file: FileHandle,
  to: string,
  what: string,
  makeRoom?: MakeRoom,
): Promise<boolean> {
  const { buffer } = await file.read(Buffer.alloc(8), 0, 8, 0)
  const start = buffer.toString('hex')
  const [program] = Object.entries(decompressors).find(([, magic]) => magic.test(start)) ?? []
  if (program === undefined) return false
  const { size } = await file.stat()
  await makeRoom?.(size, size * usualRatio)
  try {
    await runInto(to, program, ['-dc'], { stdin: file.fd })
    return true
  } catch (error) {
    await rm(to, { force: true })
    const { code, message } = error as NodeJS.ErrnoException
    const reason = code === 'ENOENT' ? `this host needs the program ${program}` : message
    throw new ImageError(`cannot decompress ${what}: ${reason}`)
  }
}
