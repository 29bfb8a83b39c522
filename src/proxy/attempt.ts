/**
 * Sends an HTTP request to one instance, and returns its response. Uses Node's own client, because
 * a retry is safe only if it is known what has been sent, and proxy libraries do not report that.
 */
import {
  type ClientRequest,
  type IncomingMessage,
  type InformationEvent,
  type OutgoingMessage,
  request as open,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { RouteTarget } from '../../protocol/network/routes.ts'
import type { Clock, TimerHandle } from '../runtime/ports.ts'
import type { Batch } from './batch.ts'
import {
  closesSoon,
  cookieIn,
  endToEndHeaders,
  framingHeaders,
  hasBody,
  headOf,
  type Resource,
  trailersOf,
  upgradeHeaders,
} from './headers.ts'
import type { UpstreamError } from './metrics.ts'
import type { ConnectionPool } from './pool.ts'
import { maskRepeatedLength, UpgradeSocket } from './repairs.ts'
import { CONNECT_MS, type ProxiedService, stickyCookieOf } from './service.ts'
import { join } from './streams.ts'
import { UploadSocket } from './upload-socket.ts'

/** Maximum size of the headers of a request or response. */
export const HEADER_BYTES_MAX = 64 * 1024
/** How long a client may take for its headers, and how long it may pause in its body. */
export const CLIENT_MS = 60_000
/** Time from the end of a client's input until its instance learns of it. */
const HALF_CLOSE_MS = 1000
/** How long the rest of an upload is discarded before its connection is closed. */
const LINGER_MS = 5000

const safeMethods = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE'])
/** With other methods, a server may leave the body unread, and take it for the next request. */
const bodyMethods = new Set(['POST', 'PUT', 'PATCH'])

/** A client's request, and the way back. */
export interface Exchange {
  readonly service: ProxiedService
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly resource: Resource
  /** For the instance, without `Host`. */
  readonly headers: readonly string[]
  /** Maximum time until an instance reads more of the body, or starts its response. */
  readonly answerMs: number
  /** Present if the instance may switch to another protocol. */
  readonly upgrade: Upgrade | undefined
  /** For the writes that begin and end the exchange. */
  readonly batch: Batch
  readonly warn: (message: string) => void
}

export interface Upgrade {
  /** What follows the request. */
  readonly client: Duplex
  readonly body: Buffer
}

/** Why an instance did not respond. `idle`: a reused connection was closed. */
export type Failure = UpstreamError | 'idle'

/** A connection error. Errors from Node's parser have a code `HPE_...`, and a reason. */
export interface ParseError extends NodeJS.ErrnoException {
  readonly reason?: string
}

interface Attempt {
  readonly target: RouteTarget
  /** Uses a new connection. */
  readonly isFresh: boolean
  /** @param invalid what is wrong with the answer, if there was one */
  readonly failed: (failure: Failure, mayRepeat: boolean, invalid?: string) => void
  /** Counts the answer. */
  readonly answered: (status: number) => void
  /** Answers instead of the instance. */
  readonly deny: (status: number, reason: string) => void
}

export function attemptRequest(exchange: Exchange, attempt: Attempt): void {
  const { service, request, response, answerMs, upgrade } = exchange
  const { target, isFresh, failed, answered, deny } = attempt
  const { clock, balancer } = service
  const counts = service.metrics.of(target.version)
  const isRepeatable = safeMethods.has(request.method ?? '') && !hasBody(request)
  let outgoing: ClientRequest
  try {
    const pool = isFresh ? undefined : poolFor(target, exchange, isRepeatable)
    outgoing = openTo(target, exchange, pool)
  } catch {
    deny(400, 'The request cannot be sent to an instance.')
    return
  }
  /** What it means if the connection ends now. `client`: it is the client's doing. */
  let blame: UpstreamError | 'client' = 'unreachable'
  let isAnswered = false
  /** Since when it is the turn of the instance. */
  let awaitedMs: number | undefined
  const giveUp = () => {
    if (!isAnswered && awaitedMs !== undefined)
      balancer.unanswered(target, awaitedMs, clock.monotonic())
    awaitedMs = undefined
  }
  let unused = () => {}
  let timer = outgoing.reusedSocket
    ? undefined
    : clock.setTimeout(() => outgoing.destroy(), CONNECT_MS)
  const stopTimer = () => {
    if (timer !== undefined) clock.clearTimeout(timer)
    timer = undefined
  }
  const wait = (ms: number, late: () => void) => {
    stopTimer()
    if (!isAnswered && !outgoing.destroyed) timer = clock.setTimeout(late, ms)
  }
  const awaitInstance = () => {
    awaitedMs = clock.monotonic()
    wait(answerMs, () => {
      blame = 'silent'
      gone()
    })
  }
  const awaitClient = () => {
    awaitedMs = undefined
    wait(Math.max(CLIENT_MS, answerMs), () => {
      deny(408, 'The rest of the request did not arrive.')
      blame = 'client'
      outgoing.destroy()
    })
  }
  const begin = () => {
    blame = 'broken'
    unwatch = whenHalfClosed(request.socket, outgoing, clock, () => {
      blame = 'client'
      giveUp()
    })
    if (upgrade !== undefined || !hasBody(request)) {
      awaitInstance()
      outgoing.end(upgrade?.body)
    } else if (request.complete) {
      awaitInstance()
      addTrailers(request, outgoing)
      outgoing.end(restOf(request))
    } else upload(request, outgoing, awaitInstance, awaitClient)
  }
  let unwatch = () => {}
  const accept = (status = 502) => {
    isAnswered = true
    stopTimer()
    balancer.answered(target, clock.monotonic())
    answered(status)
  }
  const gone = () => {
    giveUp()
    outgoing.destroy()
  }
  response.on('close', gone)
  outgoing.on('socket', (socket) => {
    unused = counts.use(socket)
    if (socket.connecting) socket.once('connect', begin)
    else if (!socket.destroyed) begin()
  })
  outgoing.on('information', (information) => inform(exchange, information))
  outgoing.on('response', (answer) => {
    const problem = beginAnswer(exchange, target, answer)
    if (problem !== undefined) {
      isAnswered = true
      outgoing.destroy()
      counts.failed('broken')
      failed('broken', false, problem)
      return
    }
    accept(answer.statusCode)
    // A server that refuses or redirects a request may not have read its body.
    const mayBeUnread = hasBody(request) && (answer.statusCode ?? 0) >= 300
    if (mayBeUnread || closesSoon(answer)) outgoing.shouldKeepAlive = false
    answer.on('error', () => response.destroy())
    // By then the parser has read all that came with the head.
    process.nextTick(passBody, exchange, answer, () => {
      // Not later: an idle connection may already serve the next request.
      unused()
      unwatch()
    })
  })
  if (upgrade !== undefined)
    outgoing.once('upgrade', (answer, socket, rest) => {
      accept(answer.statusCode)
      socket.once('close', unused)
      unused = () => {}
      const headers = [...answerHeaders(exchange, target, answer), ...upgradeHeaders(answer)]
      upgrade.client.write(Buffer.concat([headOf(statusLine(answer), headers), rest]))
      join(upgrade.client, socket)
    })
  // `close` follows. An answer that is cut short has an error of its own.
  let invalid: string | undefined
  outgoing.on('error', ({ code, reason }: ParseError) => {
    if (code?.startsWith('HPE_')) invalid = reason
  })
  outgoing.on('close', () => {
    stopTimer()
    unused()
    unwatch()
    response.off('close', gone)
    if (isAnswered || response.destroyed || response.headersSent) return
    if (blame === 'client') failed('broken', false)
    else if (blame === 'broken' && outgoing.reusedSocket && isRepeatable) failed('idle', true)
    else {
      counts.failed(blame)
      if (blame === 'unreachable') balancer.failed(target, clock.monotonic())
      failed(blame, blame === 'unreachable' || isRepeatable, invalid)
    }
  })
}

/** Without a pool, the request gets a connection of its own. */
function poolFor(
  target: RouteTarget,
  { service, request, upgrade }: Exchange,
  isRepeatable: boolean,
): ConnectionPool | undefined {
  if (upgrade !== undefined) return undefined
  const { repeatable, unrepeatable } = service.poolsOf(target)
  if (isRepeatable) return repeatable
  const mayShare = bodyMethods.has(request.method ?? '') || !hasBody(request)
  return mayShare && !unrepeatable.isProbing ? unrepeatable : undefined
}

function openTo(target: RouteTarget, exchange: Exchange, pool?: ConnectionPool): ClientRequest {
  const { request, resource, headers } = exchange
  const { address: host, port } = target
  // HTTP/1.0 needs no name, but the instance gets HTTP/1.1.
  const name = resource.host || `${host.includes(':') ? `[${host}]` : host}:${port}`
  const { method } = request
  const { path } = resource
  // Accepts lines that end without CR, for example. The client still gets only valid HTTP.
  const insecureHTTPParser = true
  const maxHeaderSize = HEADER_BYTES_MAX
  // Node copies each option twice, so there are no more than needed.
  const outgoing = open(
    pool
      ? {
          method,
          path,
          maxHeaderSize,
          insecureHTTPParser,
          headers: ['Host', name, ...headers],
          agent: pool,
        }
      : {
          method,
          path,
          maxHeaderSize,
          insecureHTTPParser,
          headers: ['Host', name, ...(exchange.upgrade ? [] : ['Connection', 'close']), ...headers],
          createConnection: () =>
            (exchange.upgrade ? new UpgradeSocket() : new UploadSocket())
              .once('data', maskRepeatedLength)
              .setNoDelay()
              .connect(port, host),
        },
  )
  outgoing.maxHeadersCount = 0
  outgoing.shouldKeepAlive = pool !== undefined
  return outgoing
}

/** Reports whose turn it is, so that a slow upload does not use up the time of the instance. */
function upload(
  request: IncomingMessage,
  outgoing: ClientRequest,
  awaitInstance: () => void,
  awaitClient: () => void,
): void {
  const progressed = () =>
    request.readableEnded || outgoing.writableNeedDrain ? awaitInstance() : awaitClient()
  request.once('end', () => addTrailers(request, outgoing))
  process.nextTick(sendHeadIfAlone, request, outgoing)
  request.pipe(outgoing)
  request.on('data', progressed).once('end', progressed)
  outgoing.on('drain', progressed).once('finish', progressed)
  progressed()
}

/**
 * A client that has left looks like one that has only closed its side, so the instance must decide.
 * Many servers drop the request then, which is why they get a moment to answer first.
 * @returns a function that ends the watch
 */
function whenHalfClosed(
  client: Socket,
  outgoing: ClientRequest,
  clock: Clock,
  passed: () => void,
): () => void {
  let timer: TimerHandle | undefined
  const passOn = () => {
    if (!outgoing.writableFinished) return ended()
    passed()
    outgoing.socket?.end()
  }
  const ended = () => {
    timer = clock.setTimeout(passOn, HALF_CLOSE_MS)
  }
  if (client.readableEnded) ended()
  else client.on('end', ended)
  return () => {
    client.off('end', ended)
    if (timer !== undefined) clock.clearTimeout(timer)
  }
}

/** Node holds headers back for the first part of the body, which a stream may send much later. */
function sendHeadIfAlone(from: IncomingMessage, to: OutgoingMessage): void {
  // `flushHeaders` would encode their bytes as UTF-8.
  if (!from.complete && from.readableLength === 0) to.write('', 'latin1')
}

/** Most answers arrive in one piece, and need no stream. */
function passBody(
  { service, response, batch }: Exchange,
  answer: IncomingMessage,
  received: () => void,
): void {
  const end = (rest?: Buffer) => {
    received()
    addTrailers(answer, response)
    batch.add(() => finish(response, service.clock, rest))
  }
  if (answer.complete) end(restOf(answer))
  else {
    sendHeadIfAlone(answer, response)
    answer.on('end', end).pipe(response, { end: false })
  }
}

/** The body of a complete message. Only a read beyond its end makes a stream end. */
function restOf(message: IncomingMessage): Buffer | undefined {
  return message.read(message.readableLength + 1) ?? undefined
}

function addTrailers(from: IncomingMessage, to: OutgoingMessage): void {
  if (from.rawTrailers.length === 0) return
  try {
    to.addTrailers(trailersOf(from))
  } catch {
    // Without an invalid trailer, such as a checksum, the message must not look complete.
    to.destroy()
  }
}

/** Interim responses, such as 103 Early Hints. Node has already answered `Expect` with 100. */
function inform({ request, response }: Exchange, information: InformationEvent): void {
  if (information.statusCode === 100 || request.httpVersion !== '1.1') return
  response.socket?.write(headOf(statusLine(information), endToEndHeaders(information)))
}

function statusLine(answer: Pick<IncomingMessage, 'statusCode' | 'statusMessage'>): string {
  return `HTTP/1.1 ${answer.statusCode} ${answer.statusMessage}`
}

/** Returns the problem if the status or a header is invalid. */
function beginAnswer(
  exchange: Exchange,
  target: RouteTarget,
  answer: IncomingMessage,
): string | undefined {
  const { request, response } = exchange
  const { statusCode: status = 0, statusMessage = '' } = answer
  if (status < 200) return `Unexpected status ${status}`
  const mayChunk = request.httpVersion === '1.1' && status !== 204 && status !== 304
  const headers = answerHeaders(exchange, target, answer)
  // Upgrade Required must name the protocol.
  if (status === 426 && answer.headers.upgrade) headers.push('Upgrade', answer.headers.upgrade)
  headers.push(...framingHeaders(answer, mayChunk))
  try {
    response.writeHead(status, statusMessage, headers)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

function answerHeaders(
  { service, request }: Exchange,
  target: RouteTarget,
  answer: IncomingMessage,
): string[] {
  const headers = endToEndHeaders(answer)
  if (!service.route.sticky) return headers
  const cookieValue = stickyCookieOf(target)
  const attributes = `Path=/; HttpOnly; SameSite=Lax${service.route.tls ? '; Secure' : ''}`
  if (cookieIn(request, service.cookie) !== cookieValue)
    headers.push('Set-Cookie', `${service.cookie}=${cookieValue}; ${attributes}`)
  return headers
}

/** The proxy's own answer. */
export function refuse(
  response: ServerResponse,
  status: number,
  reason: string,
  clock: Clock,
): void {
  if (response.headersSent || response.destroyed) return
  const body = Buffer.from(`${reason}\n`)
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'content-length': body.length }
  response.shouldKeepAlive = false
  response.writeHead(status, STATUS_CODES[status], headers).write(body)
  finish(response, clock)
}

/** The same for a connection without a request that could be answered. Closes it. */
export function refuseConnection(client: Duplex, status: number, reason: string): void {
  const body = Buffer.from(`${reason}\n`)
  const headers = ['Content-Type', 'text/plain; charset=utf-8', 'Content-Length', `${body.length}`]
  const head = headOf(`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, [
    ...headers,
    'Connection',
    'close',
  ])
  if (client.writable) client.write(Buffer.concat([head, body]))
  client.destroy()
}

/**
 * Ends a response, and discards what the client still uploads. Closing a connection with unread
 * input resets it, and the client may then lose the response.
 * @param rest the part of the body that is not written yet
 */
function finish(response: ServerResponse, clock: Clock, rest?: Buffer): void {
  const { req: request } = response
  if (hasBody(request)) request.unpipe().resume()
  if (response.shouldKeepAlive || request.complete || !hasBody(request)) response.end(rest)
  else {
    if (rest !== undefined) response.write(rest)
    const timer = clock.setTimeout(() => response.end(), LINGER_MS)
    request.once('end', () => response.end())
    response.once('close', () => clock.clearTimeout(timer))
  }
}
