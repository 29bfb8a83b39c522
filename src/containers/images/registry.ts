/** Copies an image from a registry to this host, with skopeo. */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { reportProgress } from '../fetcher/index.ts'
import { ImageError } from './digests.ts'
import { staging } from './eviction.ts'
import { folderFiles } from './files.ts'
import type { UnpackJob } from './job.ts'
import { type Layout, readLayout } from './layout.ts'
import { fitsHost, type Platform } from './platform.ts'
import { run } from './run.ts'
import { makeSkopeoHome } from './skopeo-home.ts'
import { isOnThisHost, repositoryOf, withoutNeedlessTag } from './source.ts'

/** The registry gave no answer that says anything about the image. */
export class RegistryDown extends ImageError {}

/** Go's and skopeo's words for an answer that refuses the image. */
const refusal =
  /manifest unknown|name unknown|unauthorized|denied|authentication required|invalid username|\b40[134] |StatusCode: 40[134]|no image found/i

const needsLogin = /unauthorized|authentication required|invalid username/i

const stallMsDefault = 60_000

export async function pull(job: UnpackJob, folder: string): Promise<Layout> {
  const { path, logins, stallMs = stallMsDefault } = job
  const options = [
    ...['--quiet', '--remove-signatures', '--retry-times', '3'],
    ...(logins ? ['--src-authfile', logins] : []),
    ...(isOnThisHost(path) ? ['--src-tls-verify=false'] : []),
  ]
  const received = async () =>
    Number.parseInt(await run('du', ['-sb', folder]).catch(() => '0'), 10)
  let size: Promise<number | undefined> | undefined
  const over = new AbortController()
  const stopTelling = reportProgress(async () => {
    // Most images arrive before anyone requests their progress.
    size ??= sizeOf(job, over.signal).catch(() => undefined)
    const bytesTotal = await size
    return { what: path, bytes: await received(), ...(bytesTotal !== undefined && { bytesTotal }) }
  })
  let before = 0
  const watch = setInterval(async () => {
    const bytes = await received()
    if (bytes === before) over.abort(new Error(`nothing arrived for ${stallMs / 1000} s`))
    before = bytes
  }, stallMs)
  try {
    const args = ['copy', ...options, withoutNeedlessTag(path), `oci:${folder}:image`]
    await skopeo(job, args, over.signal)
  } finally {
    clearInterval(watch)
    stopTelling()
    over.abort()
  }
  return readLayout(folderFiles(folder, (file) => open(file, 'r')))
}

/** The text of the manifest that the name stands for now. */
export function fetchManifest(job: UnpackJob, signal: AbortSignal): Promise<string> {
  const { path, logins } = job
  const options = [
    ...(logins ? ['--authfile', logins] : []),
    ...(isOnThisHost(path) ? ['--tls-verify=false'] : []),
  ]
  return skopeo(job, ['inspect', '--raw', ...options, withoutNeedlessTag(path)], signal)
}

/** The program has one job, for which skopeo may run twice at a time. */
let variables: Promise<Record<string, string>> | undefined

async function skopeo(
  job: UnpackJob,
  args: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const { path, store, container, logins } = job
  variables ??= makeSkopeoHome(join(staging(store, container), 'home'), logins)
  const env = await variables
  try {
    return await run('skopeo', args, { signal, env })
  } catch (error) {
    // The last part of the message is the reason, inside a log line.
    const [, logged] = /msg="((?:[^"\\]|\\.)*)"[^"]*$/.exec((error as Error).message) ?? []
    const reason = logged?.replaceAll('\\"', '"') ?? (error as Error).message
    const message = `cannot fetch the image ${path}: ${reason}`
    if (!refusal.test(reason)) throw new RegistryDown(message)
    const advice = '. The agent has only the logins of its option --docker-config'
    throw new ImageError(needsLogin.test(reason) ? message + advice : message)
  }
}

interface Manifest {
  readonly layers?: ReadonlyArray<{ readonly size?: number }>
  /** For an image with several platforms. */
  readonly manifests?: ReadonlyArray<{ readonly digest: string; readonly platform?: Platform }>
}

/** Size of the layers in their compressed form; undefined if the registry does not report it. */
async function sizeOf(job: UnpackJob, signal: AbortSignal): Promise<number | undefined> {
  const { layers, manifests } = JSON.parse(await fetchManifest(job, signal)) as Manifest
  if (manifests === undefined) return layers?.reduce((sum, { size = 0 }) => sum + size, 0)
  const fit = manifests.find(({ platform }) => fitsHost(platform))
  return fit && sizeOf({ ...job, path: `${repositoryOf(job.path)}@${fit.digest}` }, signal)
}
