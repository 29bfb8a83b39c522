/** Downloads a file from an HTTP server, with retries and a time-out. */
import type { FileHandle } from 'node:fs/promises'
import { STATUS_CODES } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import { freeBytes } from '../../adapters/storage/free-space.ts'
import { FetchError } from './error.ts'
import { writeAll } from './files.ts'
import type { Answer } from './http.ts'
import { reportProgress } from './progress.ts'
import { withoutQuery } from './source.ts'

const attemptsMax = 4
const firstPauseMs = 500

export interface Destination {
  readonly file: FileHandle
  /** The directory that holds the file. */
  readonly directory: string
}

/** @param stallMs how long the speed may stay below one byte a second, as in Mesos */
export async function download(url: string, to: Destination, stallMs: number): Promise<Answer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await attemptDownload(url, to, stallMs)
    } catch (error) {
      if (error instanceof FetchError || attempt === attemptsMax)
        throw new FetchError(`cannot fetch ${withoutQuery(url)}: ${(error as Error).message}`)
    }
    await pause(firstPauseMs * 2 ** (attempt - 1))
  }
}

async function attemptDownload(url: string, to: Destination, stallMs: number): Promise<Answer> {
  const { get } = await import('./http.ts')
  const stall = new AbortController()
  let bytes = 0
  let bytesAtRefresh = 0
  const timer = setTimeout(() => {
    const amount = bytes === bytesAtRefresh ? 'no data' : 'less than a byte a second'
    stall.abort(new FetchError(`${amount} for ${stallMs / 1000} s`))
  }, stallMs)
  let stopTelling: (() => void) | undefined
  let answer: Answer | undefined
  async function* counted(body: AsyncIterable<Uint8Array>) {
    for await (const data of body) {
      bytes += data.length
      if (bytes - bytesAtRefresh >= stallMs / 1000) {
        bytesAtRefresh = bytes
        timer.refresh()
      }
      yield data
    }
  }
  try {
    answer = await get(url, stall.signal)
    // Reading the body reports its errors, also those that came before.
    answer.body.on('error', () => {})
    timer.refresh()
    const size = sizeOf(answer, to.directory)
    const what = withoutQuery(url)
    stopTelling = reportProgress(() => ({ what, bytes, ...(size > 0 && { bytesTotal: size }) }))
    await writeAll(to.file, counted(answer.body))
    return answer
  } catch (error) {
    throw stall.signal.aborted ? stall.signal.reason : error
  } finally {
    answer?.body.destroy()
    stopTelling?.()
    clearTimeout(timer)
  }
}

/**
 * The size according to the server; 0 if unknown. Rejects if the file does not exist or does not
 * fit.
 */
function sizeOf({ statusCode: status, headers }: Answer, directory: string): number {
  if (status >= 300) {
    const isTemporary = status >= 500 || status === 429 || status === 408
    const answer = `the server answered ${status} ${STATUS_CODES[status] ?? ''}`.trim()
    throw isTemporary ? new Error(answer) : new FetchError(answer)
  }
  const size = Number(headers['content-length']) || 0
  const room = freeBytes(directory)
  if (size <= room) return size
  const [needed, free] = [size, room].map((bytes) => Math.ceil(bytes / 2 ** 20))
  throw new FetchError(`it has ${needed} MB, but only ${free} MB of disk space are free`)
}
