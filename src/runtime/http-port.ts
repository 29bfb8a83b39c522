/** The port for HTTP servers, and for checks of other servers. */

/** Limits of an HTTP server. */
export interface HttpLimits {
  /** Maximum size of a request's line and headers, bytes. Larger ones are answered with 431. */
  readonly headerBytesMax: number
  /** Beyond that, the connection that has been idle for longest is closed. */
  readonly connectionsMax: number
  /** Absent: without TLS. */
  readonly tls?: HttpTls
}

/** In PEM. The certificate comes first, then those that lead to its authority. */
export interface HttpTls {
  readonly cert: string
  readonly key: string
}

/**
 * Answers one request. The signal aborts when the client is gone. A body that is a stream is sent
 * as it arrives, one chunk at a time, and waits for slow clients. `client` is the client's address.
 */
export type HttpHandler = (
  request: Request,
  client?: string,
  exchange?: HttpExchange,
) => Response | Promise<Response>

/** A request and its answer on a connection. */
export interface HttpExchange {
  /** Whether the client is there, and the answer is not complete yet. */
  readonly isOpen: boolean
  /** Closes the connection, and drops what waits to be sent. The handler sees its client leave. */
  cut(): void
}

/** Why a server answers a request itself. */
export const httpRefusals = ['connections', 'headers', 'malformed', 'timeout'] as const
export type HttpRefusal = (typeof httpRefusals)[number]

/** A listening server. */
export interface HttpListener {
  /** The actual port if port 0 was requested. */
  readonly port: number
  /** Number of open connections. */
  readonly connections: number
  /** Number of refused requests since the start. */
  readonly refused: Readonly<Record<HttpRefusal, number>>
  /**
   * Gives another certificate to connections to come, if the server has TLS. Throws HttpError, and then goes on with the
   * former one.
   */
  renew(tls: HttpTls): void
  /**
   * Accepts no further connections, and resolves when all are closed. Busy ones are cut after
   * `graceMs`.
   */
  close(graceMs: number): Promise<void>
}

/** Serves HTTP, and checks other servers. Requests and responses use the web platform's types. */
export interface Http {
  /**
   * The status with which a server answers a GET. Redirects are not followed. Rejects when the
   * signal aborts.
   */
  statusOf(url: string, signal: AbortSignal): Promise<number>
  /** Resolves when a TCP connection succeeds. Rejects when the signal aborts. */
  connect(host: string, port: number, signal: AbortSignal): Promise<void>
  /** Rejects with HttpError. */
  listen(
    address: { readonly host: string; readonly port: number },
    limits: HttpLimits,
    handle: HttpHandler,
  ): Promise<HttpListener>
}

export type HttpErrorCode =
  'ADDRESS_IN_USE' | 'ADDRESS_UNAVAILABLE' | 'DENIED' | 'INVALID_CERTIFICATE'

export class HttpError extends Error {
  readonly code: HttpErrorCode
  constructor(code: HttpErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'HttpError'
    this.code = code
  }
}
