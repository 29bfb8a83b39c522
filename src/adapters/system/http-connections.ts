/**
 * The connections of an HTTP server, and requests that it refuses by itself. At the limit, the
 * connection that has been idle for longest is closed, so idle clients cannot lock out others.
 */

import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { mediaTypeOf } from '../../base/media-type.ts'
import type { HttpRefusal } from '../../runtime/ports.ts'

/** Node's error codes for requests that it refuses. Any other code means a malformed request. */
const refusals: Readonly<Record<string, readonly [HttpRefusal, string]>> = {
  HPE_HEADER_OVERFLOW: ['headers', '431 Request Header Fields Too Large'],
  ERR_HTTP_REQUEST_TIMEOUT: ['timeout', '408 Request Timeout'],
}

/** Requests of this type are streams of records, which may last indefinitely. */
const streamType = 'application/recordio'

interface Connection {
  readonly socket: Socket
  /** Number of requests whose answers are not complete. */
  requests: number
  /** Whether its last request is a stream. */
  isStreaming: boolean
}

export function watchConnections(server: Server, max: number) {
  const refused = { connections: 0, headers: 0, malformed: 0, timeout: 0 }
  const counts = { open: 0, refused }
  const byName = new Map<string, Connection>()
  /** By the socket on which its requests arrive. */
  const bySocket = new WeakMap<object, Connection>()
  /** Connections without a request, the longest idle first. */
  const idle = new Set<Connection>()

  server.on('connection', (socket: Socket) => {
    const name = nameOf(socket)
    const connection = { socket, requests: 0, isStreaming: false }
    counts.open++
    byName.set(name, connection)
    idle.add(connection)
    socket.once('close', () => {
      counts.open--
      byName.delete(name)
      idle.delete(connection)
    })
    if (counts.open <= max) return
    refused.connections++
    const [longest] = idle
    longest?.socket.destroy()
  })

  const connectionOf = (socket: Socket) => {
    const found = byName.get(nameOf(socket))
    if (found !== undefined) bySocket.set(socket, found)
    return found
  }
  server.on('request', ({ headers, socket }, response) => {
    const connection = bySocket.get(socket) ?? connectionOf(socket)
    if (connection === undefined) return
    connection.isStreaming = mediaTypeOf(headers['content-type']) === streamType
    connection.requests++
    idle.delete(connection)
    response.on('close', () => {
      if (--connection.requests === 0 && !connection.socket.destroyed) idle.add(connection)
    })
  })

  // A listener for this event must also answer the request.
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    if (error.code === 'ECONNRESET' || !socket.writable) return
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && bySocket.get(socket)?.isStreaming) return
    const [why, status] = refusals[error.code ?? ''] ?? (['malformed', '400 Bad Request'] as const)
    refused[why]++
    socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
  })
  return counts
}

/** With TLS, requests arrive on a separate socket with the same address. */
function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}
