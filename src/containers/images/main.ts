/**
 * The program that prepares an image for a container. It pulls the image unless the store has it,
 * unpacks it, and reports its layers and default command.
 */
import { openSync } from 'node:fs'
import { mkdir, open, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { findCachedImage } from './cache.ts'
import { ImageError } from './digests.ts'
import type { UnpackedImage, UnpackJob } from './job.ts'
import { type Layout, type Opener, readLayout } from './layout.ts'
import { pull } from './registry.ts'
import { run } from './run.ts'
import { remote } from './source.ts'
import { unpackLayers } from './store.ts'

const job = JSON.parse(process.argv[2] ?? '') as UnpackJob
const { path, user } = job

/** Opens a file with the rights of the task's user. */
const opener: Opener = async (file) => {
  if (user === undefined) return open(file, 'r')
  const own = process.getgroups?.() ?? []
  process.setgroups?.([...user.groups])
  process.setegid?.(user.gid)
  process.seteuid?.(user.uid)
  try {
    return await open(file, 'r')
  } catch (error) {
    throw new ImageError(`cannot read the image: ${(error as Error).message}`, { cause: error })
  } finally {
    process.seteuid?.(0)
    process.setegid?.(0)
    process.setgroups?.(own)
  }
}

async function unpacked(): Promise<UnpackedImage> {
  if (!path.startsWith(remote)) return imageOf(await readLayout(path, opener))
  // Only one program fetches the image at a time. The lock is released when the process ends for
  // any reason. It is a bare descriptor, because garbage collection would close a FileHandle.
  await run('flock', ['3'], openSync(job.known, 'a'))
  const found = job.fresh ? undefined : await findCachedImage(job, systemDisk)
  return found ?? imageOf(await pull(job))
}

async function imageOf(layout: Layout): Promise<UnpackedImage> {
  const { Entrypoint, Cmd, Env, WorkingDir } = layout.config.config ?? {}
  return {
    layers: await unpackLayers(job, layout),
    entrypoint: Entrypoint ?? [],
    command: Cmd ?? [],
    env: Env ?? [],
    directory: WorkingDir ?? '',
  }
}

try {
  await mkdir(dirname(job.known), { recursive: true })
  const image = `${JSON.stringify(await unpacked())}\n`
  await writeFile(job.known, image)
  process.stdout.write(image)
} catch (error) {
  process.stdout.write(`${(error as Error).message.replaceAll('\n', ' ')}\n`)
  process.exit(1)
}
