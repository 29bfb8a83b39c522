/** Checks the archive of a layer, and unpacks it. */
import { createReadStream } from 'node:fs'
import { open, rename, rm } from 'node:fs/promises'
import { check, digestOf, ImageError, mismatch } from './digests.ts'
import type { Layer } from './layout.ts'
import { run, runInto } from './run.ts'

/** Programs that decompress, by the first bytes of their formats. */
const decompressors = { '1f8b': 'gzip', '28b52ffd': 'zstd', '425a68': 'bzip2', fd377a585a00: 'xz' }

/** It works on a copy, because the owner of the image could change the original after the check. */
export async function unpackLayer(layer: Layer, folder: string): Promise<void> {
  const { name, digest, diffId } = layer
  const archive = `${folder}.tar`
  try {
    await layer.copyTo(archive)
    if (digest !== undefined && digest !== diffId)
      await check(createReadStream(archive), digest, name)
    const found = await digestOf(createReadStream(archive), diffId)
    if (found !== diffId) {
      const program = await decompressorOf(archive)
      if (program === undefined) throw mismatch(name, diffId, found)
      await decompress(program, archive, name)
      await check(createReadStream(archive), diffId, `the content of ${name}`)
    }
    await run('tar', ['-xf', archive, '-C', folder, '--numeric-owner'])
  } finally {
    await rm(archive, { force: true })
  }
}

async function decompressorOf(archive: string): Promise<string | undefined> {
  const file = await open(archive)
  const { buffer } = await file.read(Buffer.alloc(8), 0, 8, 0).finally(() => file.close())
  const start = buffer.toString('hex')
  return Object.entries(decompressors).find(([magic]) => start.startsWith(magic))?.[1]
}

/** Replaces the file with its content. */
async function decompress(program: string, archive: string, name: string): Promise<void> {
  const content = `${archive}.content`
  try {
    await runInto(content, program, ['-dc', archive])
    await rename(content, archive)
  } catch (error) {
    await rm(content, { force: true })
    const { code, message } = error as NodeJS.ErrnoException
    const reason = code === 'ENOENT' ? `this host needs the program ${program}` : message
    throw new ImageError(`cannot decompress ${name} of the image: ${reason}`)
  }
}
