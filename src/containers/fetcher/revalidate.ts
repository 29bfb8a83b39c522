/**
 * Uses the cache for as long as the server describes a file in the same way. Beside the file, the cache
 * keeps that description with the file's checksum, since other fetchers may replace the file.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { type Content, recordUse } from './cache.ts'
import { download } from './download.ts'
import { sha256Of } from './files.ts'
import type { Answer } from './http.ts'
import { type CacheOptions, cacheEntry } from './job.ts'

export async function revalidated(
  url: string,
  options: CacheOptions & { readonly stallMs: number },
): Promise<Content> {
  const { directory, stallMs } = options
  const current = await currentVersion(url, stallMs)
  const note = cacheEntry(directory, `version of ${url}`)
  return {
    async matches(file) {
      const [version, sum] = (await readFile(note, 'utf8').catch(() => '')).split('\n')
      if (sum !== undefined) await recordUse(note, options)
      return version === current && sum === (await sha256Of(file))
    },
    async load(file) {
      // It may be another one than the server has just described.
      const version = versionOf(await download(url, { file, directory }, stallMs))
      if (version === undefined) return
      await recordUse(note, options)
      await writeFile(note, `${version}\n${await sha256Of(file)}`)
    },
  }
}

/** Undefined if the server does not tell. The download then reports what is wrong, if anything is. */
async function currentVersion(url: string, stallMs: number): Promise<string | undefined> {
  const { get } = await import('./http.ts')
  // The signature of a presigned URL is valid for only one method.
  for (const method of ['HEAD', 'GET'] as const) {
    const answer = await get(url, AbortSignal.timeout(stallMs), method).catch(() => undefined)
    if (answer === undefined) return undefined
    answer.body.on('error', () => {}).destroy()
    if (answer.statusCode === 200) return versionOf(answer)
  }
  return undefined
}

/** With the path, because different files may have the same validator (RFC 9110, 8.8.1). */
function versionOf({ url, headers }: Answer): string | undefined {
  const { etag, 'last-modified': modified, 'content-length': size } = headers
  if ((etag ?? modified) === undefined) return undefined
  return JSON.stringify([url.pathname, modified, etag ?? size])
}
