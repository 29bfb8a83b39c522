/**
 * Compresses answers with gzip, except streams of events, whose records must arrive immediately.
 */
import { Duplex } from 'node:stream'
import { promisify } from 'node:util'
import { constants, createGzip, gzip } from 'node:zlib'

/** State documents shrink tenfold even at the fastest level. */
const options = { level: constants.Z_BEST_SPEED }
const compress = promisify(gzip)
const bytesMin = 1024

export function acceptsGzip(headers: Headers): boolean {
  const entries = (headers.get('accept-encoding') ?? '').toLowerCase().split(',')
  return entries.some((entry) => {
    const [name, quality] = entry.split(';').map((part) => part.trim())
    return name === 'gzip' && Number(quality?.replace(/^q\s*=\s*/, '') ?? 1) > 0
  })
}

/** Whether an answer's length is known and large enough, and nothing forbids compressing it. */
export function isCompressible({ body, headers }: Response, requested: Headers): boolean {
  return (
    body !== null &&
    acceptsGzip(requested) &&
    !headers.has('content-encoding') &&
    !/no-transform/.test(headers.get('cache-control') ?? '') &&
    Number(headers.get('content-length') ?? 0) >= bytesMin
  )
}

export async function compressed(response: Response): Promise<Response> {
  const { status, headers } = response
  const body = await compress(await response.arrayBuffer(), options)
  headers.set('content-length', String(body.length))
  markCompressed(headers)
  return new Response(body as Uint8Array<ArrayBuffer>, { status, headers })
}

export function compressedStream(body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  type Pair = { readable: ReadableStream<Uint8Array>; writable: WritableStream<Uint8Array> }
  return body.pipeThrough(Duplex.toWeb(createGzip(options)) as Pair)
}

export function markCompressed(headers: Headers): void {
  headers.set('content-encoding', 'gzip')
  headers.append('vary', 'accept-encoding')
}
