/**
 * Reads the two layouts of images: docker's, with a `manifest.json`, and the layout of the Open
 * Container Initiative, with an `index.json`. Since docker 25, `docker save` writes both at once.
 */
import { check, digestOf, ImageError, isDigest } from './digests.ts'
import type { ImageFiles } from './files.ts'
import { fitsHost, ownPlatform, type Platform, platformName } from './platform.ts'

interface ImageConfig extends Platform {
  readonly config?: {
    readonly Entrypoint?: readonly string[] | null
    readonly Cmd?: readonly string[] | null
    readonly Env?: readonly string[] | null
    readonly WorkingDir?: string
    readonly User?: string
    readonly StopSignal?: string
  }
  readonly rootfs?: { readonly diff_ids?: readonly string[] | null }
}

/** An image whose manifest and configuration match their digests. */
export interface Layout {
  /**
   * The same on every host. In a registry, the digest of the manifest or the index. On a host, of
   * the configuration, which Docker calls the id; for several platforms, one of their list.
   */
  readonly digest: string | undefined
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
  /** A pull has left it out, because the store has it. */
  readonly isStored?: boolean
  /** Its digest in the registry's manifest. Skopeo may compress it, and so change `digest`. */
  readonly blob?: string | undefined
  readonly size: () => Promise<number>
  /** Copies its archive to a new file. */
  readonly copyTo: (path: string) => Promise<void>
  /** Identifies the file that it comes from. */
  readonly stamp: () => Promise<string>
}

export async function readLayout(files: ImageFiles): Promise<Layout> {
  const { path, isArchive } = files
  const layout = isArchive
    ? ((await readDockerLayout(files)) ?? (await readOciLayout(files)))
    : ((await readOciLayout(files)) ?? (await readDockerLayout(files)))
  if (layout !== undefined) return layout
  throw new ImageError(
    isArchive
      ? `${path} is not an archive of "docker save"`
      : `${path} is not an image in OCI's layout: it has no index.json that names one`,
  )
}

interface Entry {
  readonly Config: string
  readonly Layers: readonly string[] | null
}

/** The first image for this host, or else the first: the host may emulate its processor. */
async function readDockerLayout(files: ImageFiles): Promise<Layout | undefined> {
  const entries = await readList(files, 'manifest.json')
  const all: Layout[] = []
  for (const { Config: name, Layers } of Array.isArray(entries) ? (entries as Entry[]) : []) {
    const bytes = await readBytes(files, { name, digest: digestIn(name) }, 'the configuration')
    const config = parsed(bytes, 'the configuration') as ImageConfig
    const layers = (Layers ?? []).map((each) => ({ name: each, digest: digestIn(each) }))
    all.push(layoutOf(files, await digestOf([bytes], 'sha256'), config, layers))
  }
  const layout = all.find(({ config }) => fitsHost(config)) ?? all[0]
  if (layout === undefined || new Set(all.map(({ config }) => platformName(config))).size === 1)
    return layout
  return { ...layout, digest: await digestOfList(all.map(({ digest = '' }) => digest)) }
}

/** Docker's manifest has no digests, but tools name the files after them. */
function digestIn(name: string): string | undefined {
  const [, blob, config] = /^(?:blobs\/sha256\/|sha256:)(\w{64})$|^(\w{64})\.json$/.exec(name) ?? []
  const digest = `sha256:${blob ?? config}`
  return isDigest(digest) ? digest : undefined
}

export interface Descriptor {
  readonly digest: string
  readonly size?: number
  readonly platform?: Platform
}

/** An index has `manifests`, and the manifest of an image has the rest. */
export interface Manifest {
  readonly manifests?: readonly Descriptor[] | null
  readonly config?: Descriptor
  readonly layers?: readonly Descriptor[] | null
}

async function readOciLayout(files: ImageFiles): Promise<Layout | undefined> {
  const blob = ({ digest = '' }: Partial<Descriptor> = {}): Part => {
    if (!isDigest(digest)) throw new ImageError(`${files.path} has a damaged index`)
    return { name: `blobs/${digest.replace(':', '/')}`, digest }
  }
  let choice: string | undefined
  let manifest = ((await readList(files, 'index.json')) ?? {}) as Manifest
  if (!manifest.manifests?.length) return undefined
  while (manifest.manifests) {
    const all = manifest.manifests
    if (all.filter(({ platform }) => platform?.os === ownPlatform.os).length > 1)
      choice ??= await digestOfList(all.map(({ digest }) => digest))
    manifest = await readPart(files, blob(chosen(files, all)), 'the manifest')
  }
  const config = await readPart<ImageConfig>(files, blob(manifest.config), 'the configuration')
  return layoutOf(
    files,
    choice ?? manifest.config?.digest,
    config,
    (manifest.layers ?? []).map(blob),
  )
}

function digestOfList(digests: readonly string[]): Promise<string> {
  return digestOf([Buffer.from(digests.join())], 'sha256')
}

/** As above. An index also lists attestations, whose platform is `unknown/unknown`. */
function chosen({ path }: ImageFiles, all: readonly Descriptor[]): Descriptor {
  const found =
    all.find(({ platform }) => fitsHost(platform)) ??
    all.find(({ platform }) => platform?.os === ownPlatform.os)
  if (found !== undefined) return found
  throw new ImageError(`${path} contains no image for ${platformName(ownPlatform)}`)
}

/** A file of the image, with its digest if the image states one. */
interface Part {
  readonly name: string
  readonly digest: string | undefined
}

/** The file with which a layout begins; undefined if there is none. */
async function readList(files: ImageFiles, name: string): Promise<unknown> {
  const bytes = await files.read(name)
  return bytes && parsed(bytes, name)
}

async function readPart<T>(files: ImageFiles, part: Part, what: string): Promise<T> {
  return parsed(await readBytes(files, part, what), what) as T
}

async function readBytes(files: ImageFiles, { name, digest }: Part, what: string): Promise<Buffer> {
  const bytes = await files.read(name)
  if (bytes === undefined) throw missing(files, name)
  if (digest !== undefined) await check([bytes], digest, what)
  return bytes
}

function parsed(bytes: Buffer, what: string): unknown {
  try {
    return JSON.parse(bytes.toString())
  } catch {
    throw new ImageError(`the image is damaged: ${what} is not JSON; build or copy the image again`)
  }
}

function missing({ path }: ImageFiles, name: string): ImageError {
  return new ImageError(
    `the image is damaged: ${path} lacks the file ${name}; build or copy the image again`,
  )
}

export function layoutOf(
  files: ImageFiles,
  digest: string | undefined,
  config: ImageConfig,
  stored: readonly Part[],
): Layout {
  const diffIds = config.rootfs?.diff_ids ?? []
  if (diffIds.length !== stored.length || !diffIds.every(isDigest))
    throw new ImageError('the image is damaged: its configuration does not list its layers')
  return {
    digest,
    config,
    layers: stored.map(({ name, digest }, index) => ({
      name: `layer ${index + 1}`,
      digest,
      diffId: diffIds[index]!,
      size: () => files.size(name),
      async stamp() {
        const stamp = await files.stamp(name)
        if (stamp === '') throw missing(files, name)
        return stamp
      },
      async copyTo(to) {
        if (!(await files.copy(name, to))) throw missing(files, name)
      },
    })),
  }
}
