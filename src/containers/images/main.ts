/**
 * The program that prepares an image for a container. It pulls the image unless the store has it,
 * unpacks it, and reports its layers and default command.
 */
import { openSync } from 'node:fs'
import { mkdir, open, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { findCachedImage, findImage, recordDigest } from './cache.ts'
import { contentDigest, ImageError, isContentDigest } from './digests.ts'
import { staging } from './eviction.ts'
import { imageFiles, type Opener, stampOfFile } from './files.ts'
import { takeConfidential, type UnpackedImage, type UnpackJob } from './job.ts'
import { type Layout, readLayout } from './layout.ts'
import { readImageText } from './merged.ts'
import { admit, isAdmitted } from './policy.ts'
import { type Found, Refused, Registry, RegistryDown } from './registry.ts'
import { run } from './run.ts'
import { remote } from './source.ts'
import {
  foldersOf,
  makeRoomFor,
  probablyReusableLayers,
  reusableLayers,
  unpackLayers,
} from './store.ts'

const job = JSON.parse(process.argv[2] ?? '') as UnpackJob
const confidential = takeConfidential(process.env)
const { path, user, sandbox } = job

/** The only digest that will do. */
const required = job.fresh || isContentDigest(job.digest) ? undefined : job.digest
const pullAdvice = 'To take its newest image, run "meseta service pull"'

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

/** A registry that takes longer counts as down, if no task depends on it. */
const answerMs = 15_000

async function readFromHost(): Promise<Layout> {
  return readLayout(await imageFiles(path, opener, scratch, makeRoomFor(job)))
}

async function fromHost(): Promise<UnpackedImage> {
  await admit(job, '', systemDisk)
  // Whoever may read an archive may read all of it, so the layers from the store will do.
  if (!job.fresh && (await stat(path).catch(() => undefined))?.isFile()) {
    const file = await opener(path)
    const stamp = await stampOfFile(file).finally(() => file.close())
    const found = await findCachedImage(job, systemDisk)
    const isSame = found?.sources?.length && found.sources.every((each) => each === stamp)
    if (isSame && found.digest === (required ?? found.digest)) return record(found)
  }
  const layout = await readFromHost()
  if (required !== undefined && layout.digest !== required)
    throw new ImageError(
      `${path} on this host is not the image ${required} that the task must run: copy that one here. ${pullAdvice}`,
    )
  return record(await imageOf(layout), job.known)
}

async function fromRegistry(): Promise<UnpackedImage> {
  // Only one program fetches the image at a time. The lock is released when the process ends for
  // any reason. It is a bare descriptor, because garbage collection would close a FileHandle.
  await run('flock', ['0'], { stdin: openSync(job.known, 'a') })
  // Layers from earlier releases count as pulled once their image has been found.
  await findImage({ ...job, digest: undefined }, systemDisk)
  const present = await findImage(job, systemDisk)
  const stored =
    present && (await isAdmitted(job, present.digest, systemDisk)) ? present : undefined
  // The content of a digest never changes.
  if (stored !== undefined && (!job.fresh || path.includes('@'))) return stored
  // This throws if the policy rejects the image. Otherwise only its signatures are left to verify.
  const unverified = job.fresh ? undefined : present?.digest
  if (unverified !== undefined) await admit(job, unverified, systemDisk)
  if (job.policy === 'never' && unverified === undefined)
    throw new ImageError(`this agent does not have the image ${path}, and its pull_policy is never`)
  const registry = new Registry(job, confidential, stored && answerMs)
  try {
    const { found, isNewest } = await findManifest(
      registry,
      isContentDigest(unverified) ? required : (required ?? unverified),
    )
    const image = await storedOrPulled(registry, found)
    return await record(image, isNewest ? job.known : undefined)
  } catch (error) {
    const isOptional = error instanceof RegistryDown || job.policy === 'newer'
    // The pull has taken the place of its layers among the container's layers.
    const fallback = stored && isOptional && (await findImage(job, systemDisk))
    if (!fallback) throw error
    return { ...fallback, warning: `using the stored image: ${(error as Error).message}` }
  }
}

async function storedOrPulled(registry: Registry, found: Found): Promise<UnpackedImage> {
  const { rule, missingProof } = await admit(job, found.digest, systemDisk)
  const stored = await findImage({ ...job, digest: found.digest }, systemDisk)
  if (stored !== undefined && missingProof === undefined) return stored
  const destination = {
    folder: scratch,
    has: reusableLayers(job),
    probablyHas: probablyReusableLayers(job),
    makeRoom: makeRoomFor(job),
  }
  const image = await imageOf(await registry.pull(found, destination, rule))
  if (missingProof !== undefined) {
    await mkdir(dirname(missingProof), { recursive: true })
    await writeFile(missingProof, '')
  }
  return image
}

/** The tag comes first, so that tasks without a digest get its newest image too. */
async function findManifest(
  registry: Registry,
  wanted: string | undefined,
): Promise<{ found: Found; isNewest: boolean }> {
  const newest = await registry.find().catch((error: unknown) => {
    if (wanted === undefined || !(error instanceof Refused)) throw error
  })
  if (newest && newest.digest === (wanted ?? newest.digest))
    return { found: newest, isNewest: true }
  const found = await registry.find(wanted).catch((error: Error) => {
    const isGone = newest && error instanceof Refused
    throw isGone ? new Refused(`${error.message}. ${pullAdvice}`) : error
  })
  return { found, isNewest: false }
}

/** @param known the record of its name, if that stands for it now */
async function record(image: UnpackedImage, known?: string): Promise<UnpackedImage> {
  await recordDigest(job, image, systemDisk)
  if (known !== undefined) await writeFile(known, `${JSON.stringify(image)}\n`)
  return image
}

async function imageOf(layout: Layout): Promise<UnpackedImage> {
  const { layers, sources } = await unpackLayers(job, layout)
  const accounts = {
    passwd: await readImageText(layers, '/etc/passwd'),
    group: await readImageText(layers, '/etc/group'),
  }
  const diffIds = Object.fromEntries(
    layout.layers.flatMap(({ blob, diffId }) => (blob ? [[blob, diffId]] : [])),
  )
  const image = { ...describe(layout), sources, accounts, diffIds }
  await record(image)
  // After a power failure, the registry may be down too.
  await run('sync', ['-f', job.store])
  return image
}

function describe(layout: Layout): UnpackedImage {
  const { Entrypoint, Cmd, Env, WorkingDir, User, StopSignal } = layout.config.config ?? {}
  const content = {
    layers: foldersOf(
      job.store,
      layout.layers.map(({ diffId }) => diffId),
    ),
    entrypoint: Entrypoint ?? [],
    command: Cmd ?? [],
    env: Env ?? [],
    directory: WorkingDir ?? '',
    user: User ?? '',
    stopSignal: StopSignal ?? '',
  }
  return { ...content, name: job.name ?? path, digest: layout.digest ?? contentDigest(content) }
}

/** The image that the name stands for now. Its layers are not fetched. */
async function inspect(): Promise<UnpackedImage> {
  const registry = path.startsWith(remote) ? new Registry(job, confidential, answerMs) : undefined
  const layout = await (registry?.describe(await registry.find(), scratch) ?? readFromHost())
  const { Volumes, Healthcheck, ExposedPorts } = Object(layout.config.config)
  return { ...describe(layout), config: { Volumes, Healthcheck, ExposedPorts } }
}

try {
  for (const folder of [dirname(job.known), dirname(scratch)])
    await mkdir(folder, { recursive: true })
  // For the directories that the archive of a layer leaves out.
  process.umask(0o022)
  const read = job.onlyInspects ? inspect : path.startsWith(remote) ? fromRegistry : fromHost
  const image = await read().finally(async () => {
    for (const each of [scratch, join(dirname(scratch), 'home')])
      await rm(each, { recursive: true, force: true })
  })
  process.stdout.write(`${JSON.stringify(image)}\n`)
} catch (error) {
  process.stdout.write(`${(error as Error).message.replaceAll('\n', ' ')}\n`)
  process.exit(1)
}
