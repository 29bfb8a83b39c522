/** Answers requests with JSON over HTTPS, on the first port of a server. */
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { type Address, isLoopback } from '../../security/servers/server.ts'
import type { Trust } from './requests.ts'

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

export const noSuchPath = (): CommandError => new CommandError('NOT_FOUND', 'there is no such path')

export abstract class HttpsPort {
  readonly #place: Address
  readonly #server: Server

  constructor(place: Address, trust: Trust) {
    this.#place = place
    this.#server = createServer(
      {
        ...trust,
        ...{ requestCert: true, rejectUnauthorized: false },
        ...{ handshakeTimeout: receiveTimeoutMs, requestTimeout: receiveTimeoutMs },
        keepAliveTimeout: keepAliveMs,
      },
      (request, response) => void this.#serve(request, response),
    )
  }

  /** @throws CommandError START_FAILED */
  async listen(): Promise<void> {
    const { address, port } = this.#place
    this.#server.listen({ port, ...(isLoopback(address) && { host: address }) })
    await once(this.#server, 'listening').catch(({ message }: Error) => {
      throw new CommandError('START_FAILED', `cannot listen for hosts that join: ${message}`)
    })
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  protected setTrust(trust: Trust): void {
    this.#server.setSecureContext(trust)
  }

  /** The caller gets the code, the message, the advice and the details of an error. */
  protected abstract answer(request: IncomingMessage): Promise<unknown>

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeader('content-type', 'application/json')
    try {
      response.end(JSON.stringify(await this.answer(request)))
    } catch (error) {
      const code = error instanceof SyntaxError ? 'INVALID_MESSAGE' : codeOf(error)
      const { message, advice = '', details } = error as CommandError
      response.statusCode = statuses[code] ?? 503
      response.end(JSON.stringify({ code, message, advice, details }))
    }
  }
}
