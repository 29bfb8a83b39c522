/** Reads an image from a registry with skopeo, and downloads the layers that the store lacks. */
import { link, mkdir, open, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { reportProgress } from '../fetcher/index.ts'
import { digestOf, ImageError, isDigest } from './digests.ts'
import { staging } from './eviction.ts'
import { folderFiles, type ImageFiles } from './files.ts'
import type { Confidential, UnpackJob } from './job.ts'
import { type Descriptor, type Layout, layoutOf, type Manifest, readLayout } from './layout.ts'
import { loginsFor } from './logins.ts'
import { bestForHost, ownPlatform, platformName } from './platform.ts'
import type { Rule } from './policy.ts'
import { run } from './run.ts'
import { makeSkopeoHome } from './skopeo-home.ts'
import { isOnThisHost, registryOf, repositoryOf, withoutNeedlessTag } from './source.ts'

/** The registry gave no answer that says anything about the image. */
export class RegistryDown extends ImageError {}

/** The registry has answered, but does not give the image. */
export class Refused extends ImageError {}

/** Go's and skopeo's words for an answer that refuses the image. */
const refusal =
  /manifest unknown|name unknown|unauthorized|denied|authentication required|invalid username|\b40[134] |StatusCode: 40[134]|no image found/i

const needsLogin = /unauthorized|denied|authentication required|invalid username|\b40[13]\b/i

const stallMsDefault = 60_000

/** What a name stands for now: the manifest of an image, or an index of platforms. */
export interface Found {
  readonly from: string
  readonly digest: string
  readonly manifest: Manifest
}

/** What a pull must know about the store. */
export interface Destination {
  readonly folder: string
  /** Which of these layers need no download. */
  readonly has: (diffIds: readonly string[]) => Promise<readonly boolean[]>
  /** The same by the digests of a manifest. A wrong answer only costs time. */
  readonly probablyHas: (blobs: readonly string[]) => Promise<readonly boolean[]>
  readonly makeRoom: (bytes: number) => Promise<void>
}

export class Registry {
  readonly #job: UnpackJob
  readonly #stallMs: number
  /** Set if the store has an image to fall back on, so that a slow registry counts as down. */
  readonly #patienceMs: number | undefined
  readonly #access: Promise<Awaited<ReturnType<typeof accessOf>>>

  constructor(job: UnpackJob, confidential: Confidential, patienceMs?: number) {
    this.#job = job
    this.#stallMs = job.stallMs ?? stallMsDefault
    this.#patienceMs = patienceMs
    this.#access = accessOf(job, confidential)
  }

  /** @param digest default: the digest of the job's name */
  async find(digest?: string): Promise<Found> {
    const { path } = this.#job
    const from = digest ? `${repositoryOf(path)}@${digest}` : withoutNeedlessTag(path)
    const text = await this.#inspect(from)
    const [, named] = from.split('@')
    return { from, digest: named ?? (await sha256(text)), manifest: JSON.parse(text) }
  }

  /** Reads only the configuration. The result has no files. */
  async describe(found: Found, folder: string): Promise<Layout> {
    if (isFirstFormat(found)) return this.#pullFirstFormat(found, folder, undefined)
    const text = await this.#byDigest(found, (from) => this.#inspect(from, '--config'))
    const config = JSON.parse(text) as Layout['config']
    const parts = (config.rootfs?.diff_ids ?? []).map((digest) => partOf({ digest }))
    return layoutOf(filesIn(folder), found.digest, config, parts)
  }

  /**
   * Registries count each request for a manifest as a pull, and each run of skopeo makes one. So the
   * configuration comes with the layers, and until then the store can only guess which of them it has.
   * The layers that it has cannot be copied from the result.
   */
  async pull(found: Found, destination: Destination, rule: Rule | undefined): Promise<Layout> {
    const { folder, has, probablyHas, makeRoom } = destination
    if (isFirstFormat(found)) return this.#pullFirstFormat(found, folder, rule)
    const own = await this.#forThisHost(found)
    const blobs = own.manifest.layers ?? []
    const download = async (isStored: readonly boolean[]): Promise<Layout> => {
      const bytes = await leaveOut(blobs, isStored, folder)
      if (bytes > 0) await makeRoom(bytes)
      return this.#byDigest(own, async (from) => {
        const layout = await this.#copy(from, folder, rule, bytes)
        const isSame = from.includes('@') || layout.digest === own.manifest.config?.digest
        if (isSame || (await this.find()).digest === found.digest) return layout
        throw new RegistryDown(`cannot fetch the image ${from}: it has changed during the pull`)
      })
    }
    const guess = await probablyHas(blobs.map(({ digest }) => digest))
    let layout = await download(guess)
    const isStored = await has(layout.layers.map(({ diffId }) => diffId))
    if (guess.some((wasLeftOut, at) => wasLeftOut && !isStored[at]))
      layout = await download(isStored)
    const layers = layout.layers.map((layer, at) => ({
      ...layer,
      isStored: isStored[at] === true,
      blob: blobs[at]?.digest,
    }))
    return { ...layout, digest: found.digest, layers }
  }

  async #pullFirstFormat({ from }: Found, folder: string, rule: Rule | undefined): Promise<Layout> {
    return { ...(await this.#copy(from, folder, rule)), digest: undefined }
  }

  async #forThisHost(found: Found): Promise<Found> {
    const { manifests } = found.manifest
    if (!manifests) return found
    const chosen = bestForHost(manifests)
    if (chosen !== undefined) return this.find(chosen.digest)
    throw new Refused(
      `cannot fetch the image ${this.#job.path}: no image found for ${platformName(ownPlatform)}`,
    )
  }

  /** The tag may move meanwhile. But a registry that is only a folder of files may know no digests. */
  #byDigest<T>({ from, digest }: Found, read: (from: string) => Promise<T>): Promise<T> {
    return read(`${repositoryOf(from)}@${digest}`).catch((error: unknown) => {
      if (!(error instanceof Refused) || from.includes('@')) throw error
      return read(from)
    })
  }

  async #inspect(from: string, ...options: string[]): Promise<string> {
    const limitMs = this.#patienceMs ?? this.#stallMs
    const retries = this.#patienceMs === undefined ? ['--retry-times', '3'] : []
    // The time of a credential helper does not count.
    await this.#access
    const over = new AbortController()
    const timer = setTimeout(() => over.abort(stalled(limitMs)), limitMs)
    const args = ['inspect', '--raw', ...options, ...retries]
    return this.#skopeo(args, '--', [from], over.signal).finally(() => clearTimeout(timer))
  }

  async #copy(
    from: string,
    folder: string,
    rule: Rule | undefined,
    bytesTotal = 0,
  ): Promise<Layout> {
    // Skopeo gets a digest, for which it would not find the rule of the tag.
    const policy = join((await this.#access).env.HOME, 'rule.json')
    if (rule !== undefined) await writeFile(policy, JSON.stringify({ default: rule }))
    const received = async () =>
      Number.parseInt(await run('du', ['-sb', folder]).catch(() => '0'), 10)
    const over = new AbortController()
    const stopTelling = reportProgress(async () => ({
      what: this.#job.path,
      bytes: await received(),
      ...(bytesTotal > 0 && { bytesTotal }),
    }))
    let before = 0
    const watch = setInterval(async () => {
      const bytes = await received()
      if (bytes === before) over.abort(stalled(this.#stallMs))
      before = bytes
    }, this.#stallMs)
    try {
      const args = ['copy', '--quiet', '--remove-signatures', '--retry-times', '3']
      if (rule !== undefined) args.unshift('--policy', policy)
      await this.#skopeo(args, '--src-', [from, `oci:${folder}:image`], over.signal)
    } finally {
      clearInterval(watch)
      stopTelling()
    }
    return readLayout(filesIn(folder))
  }

  /** @param prefix of the options for the registry */
  async #skopeo(args: string[], prefix: string, operands: string[], signal: AbortSignal) {
    const { path } = this.#job
    const { env, options, advice } = await this.#access
    try {
      const all = [...args, ...options.map((option) => prefix + option), ...operands]
      return await run('skopeo', all, { signal, env })
    } catch (error) {
      // The last part of the message is the reason, inside a log line.
      const [, logged] = /msg="((?:[^"\\]|\\.)*)"[^"]*$/.exec((error as Error).message) ?? []
      const reason = logged?.replaceAll('\\"', '"') ?? (error as Error).message
      const message = `cannot fetch the image ${path}: ${reason}`
      if (/Source image rejected/i.test(reason))
        throw new Refused(`the host's policy rejects the image ${path}: ${reason}`)
      if (!refusal.test(reason)) throw new RegistryDown(message)
      throw new Refused(needsLogin.test(reason) ? `${message}. ${advice}` : message)
    }
  }
}

async function accessOf({ path, store, container, logins }: UnpackJob, confidential: Confidential) {
  const found = await loginsFor(registryOf(path), logins, confidential)
  const { env, authFile } = await makeSkopeoHome(join(staging(store, container), 'home'), found)
  const options = [
    `authfile=${authFile}`,
    ...(found.bearerToken ? [`registry-token=${found.bearerToken}`] : []),
    ...(isOnThisHost(path) ? ['tls-verify=false'] : []),
  ]
  return { env, options, advice: found.advice }
}

/** Docker's first format has no configuration, and its digest is not the digest of its text. */
function isFirstFormat({ manifest }: Found): boolean {
  return manifest.config === undefined && manifest.manifests === undefined
}

/** Skopeo skips each blob whose file exists. Resolves with the size of the others. */
async function leaveOut(
  blobs: readonly Descriptor[],
  isStored: readonly boolean[],
  folder: string,
): Promise<number> {
  const missing = new Map(
    blobs.filter((_, at) => !isStored[at]).map(({ digest, size = 0 }) => [digest, size]),
  )
  await rm(folder, { recursive: true, force: true })
  for (const blob of blobs.filter(({ digest }) => !missing.has(digest))) {
    const file = join(folder, partOf(blob).name)
    await mkdir(dirname(file), { recursive: true })
    await writeFile(file, '')
  }
  return [...missing.values()].reduce((sum, size) => sum + size, 0)
}

/** Nobody else can change these files, so a link is as good as a copy. */
function filesIn(folder: string): ImageFiles {
  return {
    ...folderFiles(folder, (file) => open(file, 'r')),
    copy: (name, to) => link(join(folder, name), to).then(() => true),
    size: async () => 0,
  }
}

function partOf({ digest }: Descriptor) {
  if (!isDigest(digest)) throw new ImageError('the image is damaged: a layer has no digest')
  return { name: `blobs/${digest.replace(':', '/')}`, digest }
}

function sha256(text: string): Promise<string> {
  return digestOf([Buffer.from(text)], 'sha256')
}

function stalled(ms: number): Error {
  return new Error(`nothing arrived for ${ms / 1000} s`)
}
