/**
 * Requests that offer another protocol, such as WebSocket. Node stops parsing after their body
 * and hands over the connection. This file makes ordinary requests of them again, so that the same
 * rules apply to all.
 */
import { type IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { Server as TlsServer } from 'node:tls'
import type { Clock } from '../runtime/ports.ts'
import { CLIENT_MS, type Upgrade } from './attempt.ts'
import { headOf, tokensOf, withoutHeaders } from './headers.ts'

/** The body is kept in memory until an instance takes it. */
const BODY_BYTES_MAX = 64 * 1024

/**
 * Whether the instance gets the offer. Otherwise the request is answered in HTTP/1.1, as a server
 * may always do (RFC 9110, 7.8).
 */
export function forwardsUpgrade({ headers, httpVersion }: IncomingMessage): boolean {
  return (
    httpVersion === '1.1' &&
    // Further requests would pass inside these, with any host, path and forwarding headers.
    !/(?:^|,)\s*(?:h2|http\/|tls\b)/i.test(headers.upgrade ?? '') &&
    headers['transfer-encoding'] === undefined &&
    headers.expect === undefined &&
    Number(headers['content-length'] ?? 0) <= BODY_BYTES_MAX
  )
}

/** The event with which a server starts to read requests from a connection. */
export function connectionEvent(server: Server): 'connection' | 'secureConnection' {
  return server instanceof TlsServer ? 'secureConnection' : 'connection'
}

/** Gives the connection back to the server, which reads the request again without its offer. */
export function declineUpgrade(server: Server, request: IncomingMessage, client: Socket): void {
  const { method, url, httpVersion, rawHeaders } = request
  const headers = withoutHeaders(rawHeaders, (name) => name === 'upgrade')
  client.unshift(headOf(`${method} ${url} HTTP/${httpVersion}`, headers))
  client.setTimeout(0)
  server.emit(connectionEvent(server), client)
}

/** Reads the body, and calls `answer`. The server gets the connection back if the instance declines. */
export function forwardUpgrade(
  server: Server,
  request: IncomingMessage,
  client: Socket,
  clock: Clock,
  answer: (response: ServerResponse, upgrade: Upgrade) => void,
): void {
  readBody(request, client, clock, (body) => {
    const response = new ServerResponse(request)
    // Bytes that were sent ahead belong to the other protocol. After a body, Node hands over a
    // stream that no server can take back.
    response.shouldKeepAlive =
      body.length + client.readableLength === 0 &&
      !tokensOf(request.headers.connection).includes('close')
    response.assignSocket(client)
    const drained = () => response.emit('drain')
    client.on('drain', drained)
    response.once('finish', () => {
      if (response.shouldKeepAlive && client.readable && server.listening) {
        response.detachSocket(client.off('drain', drained))
        response.emit('close')
        server.emit(connectionEvent(server), client.setTimeout(0))
      } else client.resume().end(() => client.destroy())
    })
    answer(response, { client, body })
  })
}

function readBody(
  request: IncomingMessage,
  client: Socket,
  clock: Clock,
  done: (body: Buffer) => void,
): void {
  const length = Number(request.headers['content-length'] ?? 0)
  if (length === 0) {
    done(Buffer.alloc(0))
    return
  }
  const timer = clock.setTimeout(() => client.destroy(), CLIENT_MS)
  client.once('close', () => clock.clearTimeout(timer))
  const read = () => {
    const body: Buffer | null = request.read(length)
    if (body === null) return
    clock.clearTimeout(timer)
    request.off('readable', read)
    if (body.length === length) done(body)
    else client.destroy()
  }
  request.on('readable', read)
}
