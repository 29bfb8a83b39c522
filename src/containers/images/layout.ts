/**
 * Reads images: archives of `docker save`, or directories in the layout of the Open Container
 * Initiative. Every file is opened with the rights of the task's user, who must be allowed to read
 * its contents.
 */
import { type FileHandle, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { check, ImageError, isDigest } from './digests.ts'
import { bytesOf, run, runInto } from './run.ts'

interface ImageConfig {
  readonly config?: {
    readonly Entrypoint?: readonly string[] | null
    readonly Cmd?: readonly string[] | null
    readonly Env?: readonly string[] | null
    readonly WorkingDir?: string
  }
  readonly rootfs?: { readonly diff_ids?: readonly string[] }
}

/** An image whose manifest and configuration match their digests. */
export interface Layout {
  readonly config: ImageConfig
  readonly layers: readonly Layer[]
}

/** A layer that has not been checked yet. */
export interface Layer {
  /** For messages. */
  readonly name: string
  /** Digest of its archive as the image stores it, if the image has one. */
  readonly digest: string | undefined
  /** Digest of its archive without compression. */
  readonly diffId: string
  /** Copies its archive to a new file. */
  readonly copyTo: (path: string) => Promise<void>
}

export type Opener = (path: string) => Promise<FileHandle>

export async function readLayout(path: string, opener: Opener): Promise<Layout> {
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) throw new ImageError(`image ${path} does not exist on this host`)
  return found.isDirectory() ? readFolder(path, opener) : readArchive(path, opener)
}

function missing(path: string, name: string): ImageError {
  return new ImageError(
    `the image is damaged: ${path} lacks the file ${name}; build or copy the image again`,
  )
}

interface Entry {
  readonly Config: string
  readonly Layers: readonly string[]
}

async function readArchive(path: string, opener: Opener): Promise<Layout> {
  const file = await opener(path)
  const extracting = (name: string) => ['-xOf', '/dev/fd/3', '--', name]
  const member = (name: string) => bytesOf('tar', extracting(name), file.fd)
  const wrong = () => new ImageError(`${path} is not an archive of "docker save"`)
  const manifest = await member('manifest.json').catch(() => {
    throw wrong()
  })
  const [entry] = JSON.parse(manifest.toString()) as Entry[]
  if (entry === undefined) throw wrong()
  const explain = (name: string) => (error: Error) => {
    throw /Not found in archive/.test(error.message) ? missing(path, name) : error
  }
  const bytes = await member(entry.Config).catch(explain(entry.Config))
  const digest = digestIn(entry.Config)
  if (digest !== undefined) await check([bytes], digest, 'the configuration')
  const copy = async (name: string, to: string) => {
    await runInto(to, 'tar', extracting(name), file.fd).catch(explain(name))
    if ((await stat(to)).size > 0) return
    // Docker saves a repeated layer as a link to the first one.
    const listed = await run('tar', ['-tvf', '/dev/fd/3', '--', name], file.fd)
    const [, target] = / -> (.+)$/m.exec(listed) ?? []
    if (target) await runInto(to, 'tar', extracting(join(dirname(name), target)), file.fd)
  }
  return layoutOf(
    JSON.parse(bytes.toString()),
    entry.Layers.map((name) => ({ digest: digestIn(name), copyTo: (to) => copy(name, to) })),
  )
}

/** The manifest of an archive has no digests, but tools name the files after them. */
function digestIn(name: string): string | undefined {
  const [, blob, config] = /^(?:blobs\/sha256\/|sha256:)(\w{64})$|^(\w{64})\.json$/.exec(name) ?? []
  const digest = `sha256:${blob ?? config}`
  return isDigest(digest) ? digest : undefined
}

interface Descriptor {
  readonly digest: string
}

async function readFolder(path: string, opener: Opener): Promise<Layout> {
  const open = (name: string) =>
    opener(join(path, name)).catch((error) => {
      if ((error.cause ?? error).code !== 'ENOENT') throw error
      if (name !== 'index.json') throw missing(path, name)
      throw new ImageError(`${path} is not an image in OCI's layout: it has no index.json`)
    })
  const read = async (name: string) => {
    const file = await open(name)
    return file.readFile().finally(() => file.close())
  }
  const blob = (digest: string) => {
    if (!isDigest(digest)) throw new ImageError(`${path} has a damaged index`)
    return `blobs/${digest.replace(':', '/')}`
  }
  const readChecked = async ({ digest }: Descriptor, what: string) => {
    const bytes = await read(blob(digest))
    await check([bytes], digest, what)
    return JSON.parse(bytes.toString())
  }
  const index = JSON.parse((await read('index.json')).toString()) as { manifests: Descriptor[] }
  const [first] = index.manifests
  if (first === undefined) throw new ImageError(`${path} contains no image`)
  const manifest = await readChecked(first, 'the manifest')
  return layoutOf(
    await readChecked(manifest.config, 'the configuration'),
    (manifest.layers as Descriptor[]).map(({ digest }) => ({
      digest,
      async copyTo(to) {
        const file = await open(blob(digest))
        await writeFile(to, file.createReadStream(), { mode: 0o600 })
      },
    })),
  )
}

function layoutOf(
  config: ImageConfig,
  stored: ReadonlyArray<Pick<Layer, 'digest' | 'copyTo'>>,
): Layout {
  const diffIds = config.rootfs?.diff_ids ?? []
  if (diffIds.length !== stored.length || !diffIds.every(isDigest))
    throw new ImageError('the image is damaged: its configuration does not list its layers')
  return {
    config,
    layers: stored.map((layer, index) => ({
      ...layer,
      name: `layer ${index + 1}`,
      diffId: diffIds[index]!,
    })),
  }
}
