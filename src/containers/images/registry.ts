/** Copies an image from a registry to this host, with skopeo. */
import { mkdir, open } from 'node:fs/promises'
import { join } from 'node:path'
import { reportProgress } from '../fetcher/index.ts'
import { ImageError } from './digests.ts'
import { staging } from './eviction.ts'
import type { UnpackJob } from './job.ts'
import { type Layout, readLayout } from './layout.ts'
import { run } from './run.ts'
import { isOnThisHost } from './source.ts'

export async function pull({ path, store, container, logins }: UnpackJob): Promise<Layout> {
  const folder = join(staging(store, container), 'pulled')
  await mkdir(staging(store, container), { recursive: true, mode: 0o755 })
  const options = [
    ...['--retry-times', '3'],
    ...(logins ? ['--src-authfile', logins] : []),
    ...(isOnThisHost(path) ? ['--src-tls-verify=false'] : []),
  ]
  let size: Promise<number | undefined> | undefined
  const stopTelling = reportProgress(async () => {
    // Most images arrive before anyone requests their progress.
    size ??= sizeOf(path, logins).catch(() => undefined)
    const bytesTotal = await size
    const bytes = Number.parseInt(await run('du', ['-sb', folder]).catch(() => '0'), 10)
    return { what: path, bytes, ...(bytesTotal !== undefined && { bytesTotal }) }
  })
  try {
    await run('skopeo', ['copy', '--quiet', ...options, path, `oci:${folder}:image`])
  } catch (error) {
    // The last part of the message is the reason, inside a log line.
    const [, logged] = /msg="((?:[^"\\]|\\.)*)"[^"]*$/.exec((error as Error).message) ?? []
    const reason = logged?.replaceAll('\\"', '"') ?? (error as Error).message
    throw new ImageError(`cannot fetch the image ${path}: ${reason}`)
  } finally {
    stopTelling()
  }
  return readLayout(folder, (file) => open(file, 'r'))
}

interface Manifest {
  readonly layers?: ReadonlyArray<{ readonly size?: number }>
  /** For an image with several platforms. */
  readonly manifests?: ReadonlyArray<{
    readonly digest: string
    readonly platform?: { readonly os?: string; readonly architecture?: string }
  }>
}

/** Size of the layers in their compressed form; undefined if the registry does not report it. */
async function sizeOf(path: string, logins: string): Promise<number | undefined> {
  const options = [
    ...(logins ? ['--authfile', logins] : []),
    ...(isOnThisHost(path) ? ['--tls-verify=false'] : []),
  ]
  const text = await run('skopeo', ['inspect', '--raw', ...options, path])
  const { layers, manifests } = JSON.parse(text) as Manifest
  if (manifests === undefined) return layers?.reduce((sum, { size = 0 }) => sum + size, 0)
  const own = process.arch === 'x64' ? 'amd64' : process.arch
  const fit = manifests.find(
    ({ platform }) => platform?.os === 'linux' && platform.architecture === own,
  )
  const name = path.replace(/(:[^:/@]+)?(@[^/]+)?$/, '')
  return fit && sizeOf(`${name}@${fit.digest}`, logins)
}
