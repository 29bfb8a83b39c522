/** Downloads a file from an HTTP server, with retries and time-outs. */
import { createWriteStream } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setTimeout as pause } from 'node:timers/promises'
import { reportProgress } from './progress.ts'
import { withoutQuery } from './source.ts'

const attemptsMax = 4
const firstPauseMs = 500

/** An error for the user, for which a retry would not help. */
export class FetchError extends Error {}

/** @param stallMs maximum time without any data */
export async function download(url: string, path: string, stallMs: number): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await attemptDownload(url, path, stallMs)
      return
    } catch (error) {
      if (error instanceof FetchError) throw error
      if (attempt === attemptsMax)
        throw new FetchError(`cannot fetch ${withoutQuery(url)}: ${reasonOf(error)}`)
    }
    await pause(firstPauseMs * 2 ** (attempt - 1))
  }
}

async function attemptDownload(url: string, path: string, stallMs: number): Promise<void> {
  const stall = new AbortController()
  const late = () => stall.abort(new Error(`no data for ${stallMs / 1000} s`))
  let timer = setTimeout(late, stallMs)
  let stopTelling: (() => void) | undefined
  try {
    const { address, headers } = login(url)
    const response = await fetch(address, { headers, signal: stall.signal })
    const size = await sizeOf(response, url, path)
    let bytes = 0
    const what = withoutQuery(url)
    stopTelling = reportProgress(() => ({ what, bytes, ...(size > 0 && { bytesTotal: size }) }))
    const body = Readable.fromWeb(response.body as import('node:stream/web').ReadableStream)
    body.on('data', (data: Uint8Array) => {
      bytes += data.length
      clearTimeout(timer)
      timer = setTimeout(late, stallMs)
    })
    await pipeline(body, createWriteStream(path), { signal: stall.signal })
  } catch (error) {
    throw stall.signal.aborted ? stall.signal.reason : error
  } finally {
    stopTelling?.()
    clearTimeout(timer)
  }
}

/**
 * The size according to the server; 0 if unknown. Rejects if the file does not exist or does not
 * fit.
 */
async function sizeOf(response: Response, url: string, path: string): Promise<number> {
  const { ok, status, statusText } = response
  const answer = `the server answered ${status} ${statusText}`.trim()
  if (!ok) {
    await response.body?.cancel()
    if (status >= 500 || status === 429 || status === 408) throw new Error(answer)
    throw new FetchError(`cannot fetch ${withoutQuery(url)}: ${answer}`)
  }
  const size = Number(response.headers.get('content-length') ?? 0)
  const { bavail, bsize } = await statfs(dirname(path))
  if (size <= bavail * bsize) return size
  await response.body?.cancel()
  const [needed, free] = [size, bavail * bsize].map((bytes) => Math.ceil(bytes / 2 ** 20))
  throw new FetchError(
    `cannot fetch ${withoutQuery(url)}: it has ${needed} MB, but only ${free} MB of disk space are free`,
  )
}

/** `fetch` accepts no addresses with a login. */
function login(url: string): { address: string; headers: Record<string, string> } {
  const address = new URL(url)
  const { username, password } = address
  if (username === '' && password === '') return { address: url, headers: {} }
  address.username = ''
  address.password = ''
  const words = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`
  const authorization = `Basic ${Buffer.from(words).toString('base64')}`
  return { address: address.href, headers: { authorization } }
}

/** `fetch failed` explains nothing, but its cause does. */
function reasonOf(error: unknown): string {
  const { message, cause } = error as Error
  const inner = cause as (Error & { code?: string }) | undefined
  return inner === undefined ? message : inner.message || inner.code || message
}
