/** The HTTPS port of a server, for hosts that join, for agents and for the other servers. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server as HttpsServer } from 'node:https'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { checker } from '../../../protocol/message.ts'
import { JoinRequest, type ServerList, serverPaths } from '../../../protocol/servers.ts'
import { VALUE_BYTES_MAX } from '../../../protocol/state.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { type Address, isLoopback } from '../../security/servers/server.ts'
import {
  certificateOf,
  parseShared,
  type SharedAuthority,
} from '../../security/servers/shared-authority.ts'
import { admit, checkToken } from './admission.ts'
import type { Host } from './host.ts'
import { readBody, trustOfServer } from './requests.ts'

/** The server's copy of the authority. */
export interface Copy {
  readonly shared: SharedAuthority
  readonly list: ServerList
  /** Resolves when the broker has loaded this version, or a later one. */
  accept(shared: SharedAuthority): Promise<void>
}

const joinBytesMax = 4096
/** For the handshake, and for the whole request after it. */
const receiveTimeoutMs = 20_000
/** Longer than the pause between two questions of a server, or of an agent in a small cluster. */
const keepAliveMs = 30_000
const checkJoin = checker('request', JoinRequest)
const statuses: Readonly<Record<string, number>> = {
  INVALID_MESSAGE: 400,
  DENIED: 403,
  NOT_FOUND: 404,
  CONFLICT: 409,
}

const notAServer = () => new CommandError('DENIED', 'only servers may use this path')

export class Listener {
  readonly #host: Host
  readonly #copy: Copy
  readonly #log: (line: string) => void
  readonly #server: HttpsServer
  /** Admissions take turns, because simultaneous ones would only defeat each other's changes. */
  #admissions: Promise<unknown> = Promise.resolve()

  constructor(host: Host, copy: Copy, log: (line: string) => void) {
    this.#host = host
    this.#copy = copy
    this.#log = log
    this.#server = createServer(
      {
        ...trustOfServer(host),
        ...{ requestCert: true, rejectUnauthorized: false },
        ...{ handshakeTimeout: receiveTimeoutMs, requestTimeout: receiveTimeoutMs },
        keepAliveTimeout: keepAliveMs,
      },
      (request, response) => void this.#serve(request, response),
    )
  }

  /** @throws CommandError START_FAILED */
  async listen(): Promise<void> {
    const { address, port } = this.#host.requireServer()
    this.#server.listen({ port, ...(isLoopback(address) && { host: address }) })
    await once(this.#server, 'listening').catch(({ message }: Error) => {
      throw new CommandError('START_FAILED', `cannot listen for hosts that join: ${message}`)
    })
  }

  /** After a renewal. */
  reloadCertificate(): void {
    this.#server.setSecureContext(trustOfServer(this.#host))
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeader('content-type', 'application/json')
    try {
      response.end(JSON.stringify(await this.#answer(request)))
    } catch (error) {
      const code = error instanceof SyntaxError ? 'INVALID_MESSAGE' : codeOf(error)
      const { message, advice = '' } = error as CommandError
      response.statusCode = statuses[code] ?? 503
      response.end(JSON.stringify({ code, message, advice }))
    }
  }

  async #answer(request: IncomingMessage): Promise<unknown> {
    const copy = this.#copy
    const socket = request.socket as TLSSocket
    const peer = request.url === serverPaths.authority ? this.#certificateOf(socket) : undefined
    switch (`${request.method} ${request.url}`) {
      case `GET ${serverPaths.certificate}`:
        return { certificate: certificateOf(copy.shared) }
      case `GET ${serverPaths.servers}`:
        return copy.list
      case `GET ${serverPaths.authority}`:
        this.#requireServer(peer)
        return copy.shared
      case `PUT ${serverPaths.authority}`: {
        const shared = parseShared(JSON.stringify(await readBody(request, VALUE_BYTES_MAX)))
        // A server that removes itself may bring its news after another one has.
        if (shared.version > copy.shared.version) this.#requireServer(peer)
        await copy.accept(shared)
        return {}
      }
      case `POST ${serverPaths.join}`:
        return this.#join(await readBody(request, joinBytesMax)).catch((error: Error) => {
          this.#log(`did not admit the host at ${socket.remoteAddress}: ${error.message}`)
          throw error
        })
      default:
        throw new CommandError('NOT_FOUND', 'there is no such path')
    }
  }

  /**
   * `socket.authorized` is not enough. Node 20 and 22 set it for a resumed session that never had a
   * certificate (nodejs/node#35317), and a connection or session can outlive its certificate.
   * @throws CommandError DENIED unless the present authority has signed one that is valid now
   */
  #certificateOf(socket: TLSSocket): X509Certificate {
    const peer = socket.authorized ? socket.getPeerX509Certificate() : undefined
    const { publicKey } = new X509Certificate(certificateOf(this.#copy.shared))
    if (peer?.verify(publicKey) && Date.parse(peer.validTo) > Date.now()) return peer
    throw notAServer()
  }

  /** A removed server keeps its certificate. */
  #requireServer(peer: X509Certificate | undefined): void {
    const isOf = ({ address }: Address) =>
      isIP(address) ? peer?.checkIP(address) : peer?.checkHost(address)
    if (!this.#copy.shared.servers.some(isOf)) throw notAServer()
  }

  async #join(body: unknown): Promise<unknown> {
    const problem = checkJoin(body)
    if (problem !== undefined) throw new CommandError('INVALID_MESSAGE', problem)
    const request = body as JoinRequest
    checkToken(request, this.#copy.shared.join_tokens)
    const admission = this.#admissions.then(() => admit(this.#host, request, this.#log))
    this.#admissions = admission.catch(() => undefined)
    return admission
  }
}
