/** The real server of `https.ts`. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { CommandError, codeOf } from '../../base/command-error.ts'
import type { Address } from '../../security/servers/server.ts'
import { isLoopback } from '../../security/servers/server.ts'
import type { OpenPort, PeerCertificate, Responder, Trust } from './https.ts'
import { readBody } from './https-client.ts'

/** For the handshake, and for the whole request after it. */
const receiveTimeoutMs = 20_000
/** Longer than the pause between two questions of a server, or of an agent in a small cluster. */
const keepAliveMs = 30_000
const statuses: Readonly<Record<string, number>> = {
  INVALID_MESSAGE: 400,
  DENIED: 403,
  NOT_FOUND: 404,
  CONFLICT: 409,
}

export async function listenHttps(
  { address, port }: Address,
  trust: Trust,
  respond: Responder,
  signal: AbortSignal,
): Promise<OpenPort> {
  const options = {
    ...trust,
    requestCert: true,
    rejectUnauthorized: false,
    handshakeTimeout: receiveTimeoutMs,
    requestTimeout: receiveTimeoutMs,
    keepAliveTimeout: keepAliveMs,
  }
  const server = createServer(options, (request, response) => serve(request, response, respond))
  server.listen({ port, ...(isLoopback(address) && { host: address }) })
  await once(server, 'listening').catch(({ message }: Error) => {
    throw new CommandError('START_FAILED', `cannot listen for hosts that join: ${message}`)
  })
  const close = () => server.close().closeAllConnections()
  if (signal.aborted) close()
  else signal.addEventListener('abort', close)
  return { setTrust: (renewed) => server.setSecureContext(renewed) }
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  respond: Responder,
): Promise<void> {
  const socket = request.socket as TLSSocket
  response.setHeader('content-type', 'application/json')
  try {
    const answer = await respond({
      route: `${request.method} ${request.url}`,
      client: socket.remoteAddress ?? 'an unknown address',
      body: (bytesMax) => readBody(request, bytesMax),
      peer: (ca) => peerOf(socket, ca),
    })
    response.end(JSON.stringify(answer))
  } catch (error) {
    const code = error instanceof SyntaxError ? 'INVALID_MESSAGE' : codeOf(error)
    const { message, advice = '', details } = error as CommandError
    response.statusCode = statuses[code] ?? 503
    response.end(JSON.stringify({ code, message, advice, details }))
  }
}

/** `socket.authorized` is not enough: a connection or a resumed session can outlive its certificate and its authority. */
function peerOf(socket: TLSSocket, ca: string): PeerCertificate | undefined {
  const peer = socket.authorized ? socket.getPeerX509Certificate() : undefined
  const isValid =
    peer?.verify(new X509Certificate(ca).publicKey) && Date.parse(peer.validTo) > Date.now()
  if (!isValid) return undefined
  return {
    isFor: (address) => Boolean(isIP(address) ? peer?.checkIP(address) : peer?.checkHost(address)),
  }
}
