/** The bodies of requests, where the adapter's library reads them too slowly. */
import type { IncomingMessage } from 'node:http'
import { copiedBytes, READ_BYTES } from '../../base/request-with-bytes.ts'

const withoutBody = ['GET', 'HEAD', 'TRACE']

export function withBody(request: Request, incoming: IncomingMessage): Request {
  if (withoutBody.includes(request.method)) return request
  const isChunked = incoming.headers['transfer-encoding'] !== undefined
  return isChunked ? withJoinedChunks(request, incoming) : withOwnBytes(request, incoming)
}

/** The library copies each body to new memory outside the heap, which takes as long as decoding a small call. */
function withOwnBytes(request: Request, incoming: IncomingMessage): Request {
  // The library knows what is left of a body that has been read, or whose client has gone.
  const read = () =>
    incoming.readableDidRead || incoming.destroyed ? copiedBytes(request) : bytesOf(incoming)
  return Object.defineProperty(request, READ_BYTES, { value: read })
}

function bytesOf(incoming: IncomingMessage): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    incoming.on('data', (chunk: Buffer) => chunks.push(chunk))
    incoming.on('error', reject)
    incoming.on('end', () => {
      const whole = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
      // Small Buffers may be views into a shared pool.
      const isView = whole.length < whole.buffer.byteLength
      resolve(isView ? new Uint8Array(whole) : new Uint8Array(whole.buffer))
    })
  })
}

/**
 * A web stream takes microseconds for each chunk, so a body in chunks of one byte would stop the
 * process for seconds.
 */
function withJoinedChunks(request: Request, incoming: IncomingMessage): Request {
  const { url, method, headers, signal } = request
  const body = ReadableStream.from(piecesOf(incoming))
  return new Request(url, { method, headers, signal, body, duplex: 'half' })
}

/** Node's iterator joins all chunks that have arrived, but its parser wakes a waiting reader for each. */
async function* piecesOf(incoming: IncomingMessage): AsyncGenerator<Uint8Array> {
  for await (const piece of incoming.iterator({ destroyOnReturn: false })) {
    yield piece
    await new Promise(setImmediate)
  }
}
