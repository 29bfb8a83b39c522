/** HTTP servers of Node, behind the `Http` port. */
import type { IncomingMessage, RequestListener, Server, ServerOptions } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import {
  type Http,
  HttpError,
  type HttpErrorCode,
  type HttpExchange,
  type HttpTls,
} from '../../runtime/ports.ts'
import { loadHonoServer } from '../on-demand.cjs'
import { withBody } from './http-bodies.ts'
import { watchConnections } from './http-connections.ts'

/**
 * Longer than common clients keep an idle connection (90 s). Otherwise a POST may arrive on a
 * connection that the server is just closing, and clients do not repeat it.
 */
const keepAliveMs = 120_000
/**
 * Length of the queue of new connections: after a failure, thousands of clients reconnect at the
 * same moment.
 */
const backlog = 4096
/** How often to check for idle connections while the server is closing. */
const idleCheckMs = 20

/** Loaded on demand, because most processes never need them. */
const http = () => process.getBuiltinModule('node:http')
const https = () => process.getBuiltinModule('node:https')

/** Loaded with the first server, because it would make every command a tenth slower. */
const listenerOf = () => (loadHonoServer() as typeof import('@hono/node-server')).getRequestListener

const codes: Readonly<Record<string, HttpErrorCode>> = {
  EADDRINUSE: 'ADDRESS_IN_USE',
  EACCES: 'DENIED',
}

export const systemHttp: Http = {
  statusOf: (url, signal) =>
    new Promise((resolve, reject) => {
      const { get } = url.startsWith('https:') ? https() : http()
      // The check tests whether the server answers, not its identity.
      const request = get(url, { signal, agent: false, rejectUnauthorized: false }, (response) => {
        response.destroy()
        resolve(response.statusCode ?? 0)
      })
      request.on('error', reject)
    }),
  connect: (host, port, signal) =>
    new Promise((resolve, reject) => {
      const socket = connect({ host, port })
      const end = () => socket.destroy(signal.reason)
      signal.addEventListener('abort', end)
      socket.on('close', () => signal.removeEventListener('abort', end))
      socket.on('error', reject)
      socket.on('connect', () => {
        socket.destroy()
        resolve()
      })
    }),
  async listen({ host, port }, { headerBytesMax, connectionsMax, tls }, handle) {
    const server = serverOf(
      {
        maxHeaderSize: headerBytesMax,
        keepAliveTimeout: keepAliveMs,
        ServerResponse: chunkPerWrite(),
      },
      tls,
      // The adapter must not replace this program's globals.
      listenerOf()(
        (request, { incoming, outgoing }) => {
          const { socket } = incoming
          const serve = () =>
            handle(
              withBody(request, incoming as IncomingMessage),
              socket.remoteAddress,
              new Exchange(socket, outgoing),
            )
          // Node starts all pipelined requests at once. An answer gets the socket when those before it are sent.
          if (outgoing.socket) return serve()
          return new Promise((resolve) => outgoing.once('socket', resolve)).then(serve)
        },
        // A request in HTTP/1.0, such as HAProxy's health check, may name no host.
        { overrideGlobalObjects: false, hostname: 'localhost' },
      ),
    )
    const counts = watchConnections(server, connectionsMax)
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error: NodeJS.ErrnoException) => {
        const code = codes[error.code ?? ''] ?? 'ADDRESS_UNAVAILABLE'
        reject(new HttpError(code, error.message, { cause: error }))
      })
      server.listen({ port, host, backlog }, resolve)
    })
    return {
      port: (server.address() as AddressInfo).port,
      get connections() {
        return counts.open
      },
      refused: counts.refused,
      renew: (next) => {
        if (server instanceof https().Server) withCertificate(() => server.setSecureContext(next))
      },
      close: (graceMs) => close(server, graceMs),
    }
  },
}

/** A class, because an object literal with a getter keeps its request alive until a full garbage collection. */
class Exchange implements HttpExchange {
  /** An own property, so that a spread copies it. All exchanges share the getter. */
  static readonly #isOpen = {
    enumerable: true,
    get(this: Exchange): boolean {
      return !this.#socket.destroyed && !this.#answer.writableFinished
    },
  }

  declare readonly isOpen: boolean
  readonly #socket: Socket
  readonly #answer: { readonly writableFinished: boolean }

  constructor(socket: Socket, answer: { readonly writableFinished: boolean }) {
    this.#socket = socket
    this.#answer = answer
    Object.defineProperty(this, 'isOpen', Exchange.#isOpen)
  }

  /** A field, so that a program may pass it on as a callback. */
  readonly cut = (): void => void this.#socket.destroy()
}

/**
 * Responses that send each write as one chunk. Mesos sends each record of a stream so, and some of its clients rely on
 * that. Node joins the writes of one tick, unless their socket is corked already.
 */
function chunkPerWrite(): ServerOptions['ServerResponse'] {
  return class<Request extends IncomingMessage> extends http().ServerResponse<Request> {
    override write(...args: unknown[]): boolean {
      const { socket } = this
      if (socket?.writableCorked === 0) {
        socket.cork()
        process.nextTick(() => socket.uncork())
      }
      return Reflect.apply(super.write, this, args)
    }
  }
}

function serverOf(
  options: ServerOptions,
  tls: HttpTls | undefined,
  listener: RequestListener,
): Server {
  if (tls === undefined) return http().createServer(options, listener)
  return withCertificate(() => https().createServer({ ...options, ...tls }, listener))
}

/** Node reports problems with a certificate or its key only when they are used. */
function withCertificate<T>(use: () => T): T {
  try {
    return use()
  } catch (error) {
    throw new HttpError('INVALID_CERTIFICATE', (error as Error).message, { cause: error })
  }
}

function close(server: Server, graceMs: number): Promise<void> {
  return new Promise((resolve) => {
    const idle = setInterval(() => server.closeIdleConnections(), idleCheckMs)
    const grace = setTimeout(() => server.closeAllConnections(), graceMs)
    server.close(() => {
      clearInterval(idle)
      clearTimeout(grace)
      resolve()
    })
  })
}
