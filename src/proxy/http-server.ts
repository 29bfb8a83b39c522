/** Reads HTTP requests from clients, with or without TLS, and hands them on in their order. */
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http'
import { createServer as createSecureServer, type ServerOptions } from 'node:https'
import type { Socket } from 'node:net'
import type { TlsOptions } from 'node:tls'
import type { Clock } from '../runtime/ports.ts'
import {
  CLIENT_MS,
  HEADER_BYTES_MAX,
  type ParseError,
  refuseConnection,
  type Upgrade,
} from './attempt.ts'
import { hasBody } from './headers.ts'
import { RawTargets } from './repairs.ts'
import { connectionEvent, declineUpgrade, forwardsUpgrade, forwardUpgrade } from './upgrades.ts'

/** Longer than most load balancers in front, so that those close idle connections first. */
const KEEP_ALIVE_MS = 75_000

/** For errors of sockets, after which `close` follows. */
const ignore = () => {}

export type Answer = (request: IncomingMessage, response: ServerResponse, upgrade?: Upgrade) => void

export function httpServer(answer: Answer, clock: Clock, tls?: TlsOptions): Server {
  const options = {
    keepAliveTimeout: KEEP_ALIVE_MS,
    // An upload may take any time, but headers may not.
    requestTimeout: 0,
    headersTimeout: CLIENT_MS,
    maxHeaderSize: HEADER_BYTES_MAX,
    // Node's refusal has no body.
    requireHostHeader: false,
    // Node parses the body of an offer, so `declineUpgrade` could not have it read again.
    shouldUpgradeCallback: (request: IncomingMessage) =>
      !hasBody(request) || forwardsUpgrade(request),
  }
  /** The latest response of each connection. Pipelined requests wait for it to keep their order. */
  const latest = new WeakMap<Socket, ServerResponse>()
  const inTurn = ({ socket }: IncomingMessage, begin: () => void) => {
    const before = latest.get(socket)
    const next = () => socket.writable && begin()
    if (before === undefined || before.closed) next()
    else before.once('close', next)
  }
  const targets = new WeakMap<Socket, RawTargets>()
  const take = (request: IncomingMessage, response: ServerResponse) => {
    targets.get(request.socket)?.restore(request)
    inTurn(request, () => answer(request, response))
    latest.set(request.socket, response)
  }
  const server =
    tls === undefined ? createServer(options, take) : secureServer({ ...options, ...tls }, take)
  server.maxHeadersCount = 0
  // Without this, Node drops the request of a client that closes its side. It has no option for it.
  Object.assign(server, { httpAllowHalfOpen: true })
  server.on(connectionEvent(server), (client: Socket) =>
    targets.set(client, new RawTargets(client)),
  )
  server.on('checkExpectation', take)
  server.on('clientError', (error: ParseError, client: Socket) => {
    const before = latest.get(client)
    // Never in the middle of another response.
    if (before === undefined || before.closed || (before.socket && !before.headersSent))
      refuseConnection(client, ...refusalOf(error))
    else client.destroy()
  })
  server.on('connect', (request: IncomingMessage, client: Socket) => {
    client.on('error', ignore)
    inTurn(request, () => refuseConnection(client, 501, 'CONNECT is not supported.'))
  })
  server.on('upgrade', (request: IncomingMessage, client: Socket, rest: Buffer) => {
    client.off('error', ignore).on('error', ignore)
    targets.get(client)?.restore(request)
    targets.get(client)?.stop()
    if (rest.length > 0) client.unshift(rest)
    const begin = () => {
      if (!forwardsUpgrade(request)) declineUpgrade(server, request, client)
      else forwardUpgrade(server, request, client, clock, (...way) => answer(request, ...way))
    }
    // Node is still busy with the parser of this connection.
    process.nextTick(inTurn, request, begin)
  })
  return server
}

function secureServer(options: ServerOptions, take: RequestListener): Server {
  const server = createSecureServer(options, take)
  // Node reports a failed handshake like an invalid request, but no answer could reach the client.
  server.removeAllListeners('tlsClientError')
  return server.on('tlsClientError', (_, client) => client.destroy())
}

/** The answer to a request that Node could not read. */
function refusalOf({ code, reason, message }: ParseError): [status: number, reason: string] {
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return [408, 'The headers did not arrive in time.']
  if (code === 'HPE_HEADER_OVERFLOW') return [431, `The headers exceed ${HEADER_BYTES_MAX} bytes.`]
  const status = code === 'HPE_CHUNK_EXTENSIONS_OVERFLOW' ? 413 : 400
  return [status, `The request is not valid HTTP/1: ${reason ?? message}.`]
}
