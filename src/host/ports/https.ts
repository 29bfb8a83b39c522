/** The port for JSON over HTTPS between hosts. It works while brokers do not, and before a host has a login. */
import type { Address } from '../../security/servers/server.ts'

export interface Trust {
  /** The certificate of the authority. */
  readonly ca: string
  /** Of this server, if it must prove that it is one. */
  readonly cert?: string
  readonly key?: string
}

export interface Call {
  readonly method?: 'GET' | 'POST' | 'PUT'
  readonly path: string
  readonly body?: unknown
  /** For the answer. */
  readonly timeoutMs?: number
  /** Whether to keep the connection for the next call, which fails if it has broken meanwhile. */
  readonly isRepeated?: boolean
  /** Whether the server's certificate must have this address, as brokers demand. */
  readonly isByName?: boolean
}

export interface Exchange {
  readonly body: unknown
  /** The address from which this host has reached the server. */
  readonly localAddress: string
  readonly date: string
}

export interface HttpsRequest {
  /** The method and the path, as in `GET /v1/servers`. */
  readonly route: string
  readonly client: string
  /** @throws SyntaxError if it is too long, or not JSON */
  body(bytesMax: number): Promise<unknown>
  /** The client's certificate, if this authority has signed it and it is valid now. */
  peer(ca: string): PeerCertificate | undefined
}

export interface PeerCertificate {
  isFor(address: string): boolean
}

/** If it rejects, the caller gets the code, the message, the advice and the details of the error. */
export type Responder = (request: HttpsRequest) => Promise<unknown>

export interface OpenPort {
  /** Presents a renewed certificate to later connections. */
  setTrust(trust: Trust): void
}

export interface Https {
  /**
   * @param trust undefined: the server is not checked
   * @throws CommandError CONNECTION_FAILED, or the server's refusal
   */
  exchange(server: Address, trust: Trust | undefined, call: Call): Promise<Exchange>
  /** Whether the port accepts a TCP connection. */
  accepts(address: string, port: number): Promise<boolean>
  /** Answers requests until the signal aborts. @throws CommandError START_FAILED */
  listen(place: Address, trust: Trust, respond: Responder, signal: AbortSignal): Promise<OpenPort>
}
