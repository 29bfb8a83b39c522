/**
 * The program that prepares an image for a container. It pulls the image unless the store has it,
 * unpacks it, and reports its layers and default command.
 */
import { openSync } from 'node:fs'
import { mkdir, open, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { findCachedImage } from './cache.ts'
import { digestOf, ImageError } from './digests.ts'
import { staging } from './eviction.ts'
import { imageFiles, type Opener, stampOfFile } from './files.ts'
import type { UnpackedImage, UnpackJob } from './job.ts'
import { type Layout, readLayout } from './layout.ts'
import { readImageText } from './merged.ts'
import { fetchManifest, pull, RegistryDown } from './registry.ts'
import { run } from './run.ts'
import { remote } from './source.ts'
import { unpackLayers } from './store.ts'

const job = JSON.parse(process.argv[2] ?? '') as UnpackJob
const { path, user, sandbox } = job

/** Opens a file with the rights of the task's user. */
const opener: Opener = async (file) => {
  if (user === undefined) return open(file, 'r')
  const isDownload = sandbox !== undefined && file.startsWith(`${sandbox}/`)
  if (isDownload) process.chdir(sandbox)
  const own = process.getgroups?.() ?? []
  process.setgroups?.([...user.groups])
  process.setegid?.(user.gid)
  process.seteuid?.(user.uid)
  try {
    return await open(isDownload ? relative(sandbox, file) : file, 'r')
  } catch (error) {
    throw new ImageError(`cannot read the image: ${(error as Error).message}`, { cause: error })
  } finally {
    process.seteuid?.(0)
    process.setegid?.(0)
    process.setgroups?.(own)
  }
}

/** For an image that is pulled or decompressed. */
const scratch = join(staging(job.store, job.container), 'image')

/** A registry that takes longer counts as down, if the store has the image. */
const answerMs = 15_000

async function fromHost(): Promise<UnpackedImage> {
  // Whoever may read an archive may read all of it, so the layers from the store will do.
  if (!job.fresh && (await stat(path).catch(() => undefined))?.isFile()) {
    const file = await opener(path)
    const stamp = await stampOfFile(file).finally(() => file.close())
    const found = await findCachedImage(job, systemDisk)
    if (found?.sources?.length && found.sources.every((each) => each === stamp)) return found
  }
  return imageOf(await readLayout(await imageFiles(path, opener, scratch)))
}

async function fromRegistry(): Promise<UnpackedImage> {
  // Only one program fetches the image at a time. The lock is released when the process ends for
  // any reason. It is a bare descriptor, because garbage collection would close a FileHandle.
  await run('flock', ['0'], { stdin: openSync(job.known, 'a') })
  const found = await findCachedImage(job, systemDisk)
  if (found === undefined) return imageOf(await pull(job, scratch))
  // The content of a digest never changes.
  if (!job.fresh || path.includes('@')) return found
  try {
    const text = await fetchManifest(job, AbortSignal.timeout(answerMs))
    const manifest = await digestOf([Buffer.from(text)], 'sha256')
    if (manifest === found.manifest) return found
    return { ...(await imageOf(await pull(job, scratch))), manifest }
  } catch (error) {
    if (!(error instanceof RegistryDown)) throw error
    return { ...found, warning: `using the stored image: ${error.message}` }
  }
}

async function imageOf(layout: Layout): Promise<UnpackedImage> {
  const { Entrypoint, Cmd, Env, WorkingDir, User, StopSignal } = layout.config.config ?? {}
  const unpacked = await unpackLayers(job, layout)
  const { layers } = unpacked
  return {
    ...unpacked,
    entrypoint: Entrypoint ?? [],
    command: Cmd ?? [],
    env: Env ?? [],
    directory: WorkingDir ?? '',
    user: User ?? '',
    stopSignal: StopSignal ?? '',
    accounts: {
      passwd: await readImageText(layers, '/etc/passwd'),
      group: await readImageText(layers, '/etc/group'),
    },
  }
}

try {
  for (const folder of [dirname(job.known), dirname(scratch)])
    await mkdir(folder, { recursive: true })
  // For the directories that the archive of a layer leaves out.
  process.umask(0o022)
  const unpacked = await (path.startsWith(remote) ? fromRegistry() : fromHost())
  if (unpacked.warning === undefined) await writeFile(job.known, `${JSON.stringify(unpacked)}\n`)
  await rm(scratch, { recursive: true, force: true })
  process.stdout.write(`${JSON.stringify(unpacked)}\n`)
} catch (error) {
  process.stdout.write(`${(error as Error).message.replaceAll('\n', ' ')}\n`)
  process.exit(1)
}
