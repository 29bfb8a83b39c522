/** Requests to servers over HTTPS. It works while brokers do not, and before a host has a login. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { type ServerList, serverPaths } from '../../../protocol/servers.ts'
import { afterInput } from '../../adapters/system/timers.ts'
import { CommandError } from '../../base/command-error.ts'
import { pinOf } from '../../security/servers/join-tokens.ts'
import type { Address } from '../../security/servers/server.ts'
import type { Host } from './host.ts'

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
}

const connectTimeoutMs = 3000
const answerTimeoutMs = 30_000
/** The caller has other servers to ask, or asks again. */
const listTimeoutMs = 10_000
/** The shared authority is the largest body. */
const bodyBytesMax = 8 * 1024 * 1024

/** A handshake costs far more than a question. */
const kept = new Agent({ keepAlive: true, maxFreeSockets: 1 })

export function trustOfServer(host: Host): Trust {
  const read = (name: string) => readFileSync(host.path('server', 'broker', name), 'utf8')
  return { ca: read('ca.pem'), cert: read('cert.pem'), key: read('key.pem') }
}

/** @throws CommandError CONNECTION_FAILED, or the server's refusal */
export async function callServer<T>(server: Address, trust: Trust, call: Call): Promise<T> {
  return (await exchange(server, trust, call)).body as T
}

/** Undefined if it does not answer. */
export function listOf(
  server: Address,
  trust: Trust,
  { isRepeated = false } = {},
): Promise<ServerList | undefined> {
  const call = { path: serverPaths.servers, isRepeated, timeoutMs: listTimeoutMs }
  return callServer<ServerList>(server, trust, call).catch(() => undefined)
}

/**
 * The first contact: gets the certificate of the authority, and checks it against a token's pin.
 * Also returns the address from which this host reaches the server.
 * @throws CommandError CONNECTION_FAILED, DENIED
 */
export async function meetServer(
  server: Address,
  pin: string,
): Promise<{ readonly ca: string; readonly localAddress: string }> {
  const { body, localAddress } = await exchange(server, undefined, {
    path: serverPaths.certificate,
  })
  let ca = ''
  try {
    // Only the first certificate counts, whatever follows it.
    ca = new X509Certificate((body as { certificate: string }).certificate).toString()
  } catch {
    throw notAServer(server)
  }
  if (pinOf(ca) === pin) return { ca, localAddress }
  throw new CommandError(
    'DENIED',
    `the server at ${server.address}:${server.port} belongs to another cluster than the token`,
    'Check the address, or create a token there with "meseta join-token create".',
  )
}

function notAServer({ address, port }: Address): CommandError {
  return new CommandError('CONNECTION_FAILED', `${address}:${port} is not a server of Meseta`)
}

/** @param trust undefined: the server is not checked */
async function exchange(
  server: Address,
  trust: Trust | undefined,
  { method = 'GET', path, body, timeoutMs = answerTimeoutMs, isRepeated }: Call,
): Promise<{ readonly body: unknown; readonly localAddress: string }> {
  const { address, port } = server
  const sent = request({
    ...{ host: address, port, method, path, agent: isRepeated ? kept : false },
    ...trust,
    rejectUnauthorized: trust !== undefined,
    // The authority certifies only servers, so any name or balancer may lead to one.
    checkServerIdentity: () => undefined,
  })
  const giveUp = (ms: number) => sent.destroy(new Error(`no answer within ${ms / 1000} s`))
  const timers = [
    afterInput(connectTimeoutMs, () => sent.socket?.connecting && giveUp(connectTimeoutMs)),
    setTimeout(giveUp, timeoutMs, timeoutMs),
  ]
  let localAddress = ''
  sent.once('socket', (socket) => {
    if (!socket.connecting) return
    socket.once('connect', () => {
      localAddress = socket.localAddress ?? ''
    })
  })
  let response: IncomingMessage
  let answer: unknown
  try {
    response = await new Promise((resolve, reject) => {
      sent.on('response', resolve).on('error', reject)
      sent.end(body === undefined ? undefined : JSON.stringify(body))
    })
    answer = await readBody(response, bodyBytesMax)
  } catch (error) {
    if (error instanceof SyntaxError) throw notAServer(server)
    const { message, code } = error as NodeJS.ErrnoException
    throw new CommandError(
      'CONNECTION_FAILED',
      `cannot reach the server at ${address}:${port}: ${message || code}`,
      `Check that it runs, and that no firewall blocks its ports ${port} to ${port + 2}.`,
    )
  } finally {
    timers.forEach(clearTimeout)
  }
  if (response.statusCode === 200) return { body: answer, localAddress }
  const { code, message, advice } = (answer ?? {}) as Partial<CommandError>
  if (trust === undefined || code === undefined) throw notAServer(server)
  throw new CommandError(code, message ?? '', advice)
}

/** @throws SyntaxError if it is too long, or not JSON */
export async function readBody(stream: IncomingMessage, bytesMax: number): Promise<unknown> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    if (bytes > bytesMax) throw new SyntaxError(`the body has more than ${bytesMax} bytes`)
    chunks.push(chunk)
  }
  return JSON.parse(Buffer.concat(chunks).toString())
}
