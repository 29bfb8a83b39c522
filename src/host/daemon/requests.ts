/** Requests to servers over HTTPS. It works while brokers do not, and before a host has a login. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { checkServerIdentity } from 'node:tls'
import { type ServerList, serverPaths } from '../../../protocol/servers.ts'
import { afterInput } from '../../adapters/system/timers.ts'
import { CommandError } from '../../base/command-error.ts'
import { hostPortText } from '../../input/address.ts'
import { pinOf } from '../../security/servers/join-tokens.ts'
import { type Address, clientPort, routePort } from '../../security/servers/server.ts'
import { timestamp } from '../../terminal/times.ts'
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
  /** Whether the server's certificate must have this address, as brokers demand. */
  readonly isByName?: boolean
}

const connectTimeoutMs = 3000
const answerTimeoutMs = 30_000
/** The caller has other servers to ask, or asks again. */
const listTimeoutMs = 10_000
/** The shared authority is the largest body. */
const bodyBytesMax = 8 * 1024 * 1024

/** A handshake costs far more than a question. */
const kept = new Agent({ keepAlive: true, maxFreeSockets: 1 })

export function trustOfServer(host: Host, directory = host.path('server')): Trust {
  const read = (name: string) => readFileSync(join(directory, 'broker', name), 'utf8')
  return { ca: read('ca.pem'), cert: read('cert.pem'), key: read('key.pem') }
}

/**
 * @param trust undefined: the server is not checked
 * @throws CommandError CONNECTION_FAILED, or the server's refusal
 */
export async function callServer<T>(
  server: Address,
  trust: Trust | undefined,
  call: Call,
): Promise<T> {
  return (await exchange(server, trust, call)).body as T
}

/** Undefined if it does not answer. */
export function listOf(
  server: Address,
  trust: Trust,
  options: Pick<Call, 'isRepeated' | 'isByName'> = {},
): Promise<ServerList | undefined> {
  const call = { path: serverPaths.servers, timeoutMs: listTimeoutMs, ...options }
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
    `the server at ${hostPortText(server.address, server.port)} belongs to another cluster than the token`,
    'Check the address, or create a token there with "meseta join-token create".',
  )
}

function notAServer({ address, port }: Address): CommandError {
  return new CommandError(
    'CONNECTION_FAILED',
    `${hostPortText(address, port)} is not a server of Meseta`,
  )
}

/** What its clock shows; undefined if it does not answer. Nothing proves that it is a server. */
export async function timeOf(server: Address): Promise<number | undefined> {
  const call = { path: serverPaths.certificate, timeoutMs: listTimeoutMs }
  const answer = await exchange(server, undefined, call).catch(() => undefined)
  return Date.parse(answer?.date ?? '') || undefined
}

export const clockAdvice = 'Set the wrong clock, as with "timedatectl set-ntp true".'

export function clocksText(server: Address, serverMs: number): string {
  return `the clock of this host shows ${timestamp(Date.now())}, and that of the server at ${server.address} shows ${timestamp(serverMs)}`
}

async function unreachable(server: Address, error: NodeJS.ErrnoException): Promise<CommandError> {
  const { address, port } = server
  const { message, code = '' } = error
  const failed = (cause: string, advice: string) =>
    new CommandError(
      'CONNECTION_FAILED',
      `cannot reach the server at ${hostPortText(address, port)}: ${cause}`,
      advice,
    )
  if (code === 'CERT_NOT_YET_VALID' || code === 'CERT_HAS_EXPIRED') {
    const serverMs = await timeOf(server)
    const clocks = serverMs === undefined ? '' : `: ${clocksText(server, serverMs)}`
    return failed(`its ${message}${clocks}`, clockAdvice)
  }
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
    return failed(
      message,
      `This host cannot resolve the name ${address}. Check it, or give an IP address.`,
    )
  if (code === 'ENETUNREACH' || code === 'EADDRNOTAVAIL')
    return failed(
      message,
      `This host has no route to ${address}. Check the address and the network.`,
    )
  return failed(
    message || code,
    `Check that it runs, and that no firewall blocks its port ${port}. It also needs the ports ${clientPort(server)} and ${routePort(server)}.`,
  )
}

async function exchange(
  server: Address,
  trust: Trust | undefined,
  { method = 'GET', path, body, timeoutMs = answerTimeoutMs, isRepeated, isByName }: Call,
): Promise<{ readonly body: unknown; readonly localAddress: string; readonly date: string }> {
  const { address, port } = server
  const sent = request({
    ...{ host: address, port, method, path, agent: isRepeated ? kept : false },
    ...trust,
    rejectUnauthorized: trust !== undefined,
    // The authority certifies only servers, so any name or balancer may lead to one.
    checkServerIdentity: isByName ? checkServerIdentity : () => undefined,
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
    throw await unreachable(server, error as Error)
  } finally {
    timers.forEach(clearTimeout)
  }
  if (response.statusCode === 200)
    return { body: answer, localAddress, date: response.headers.date ?? '' }
  const { code, message, advice, details } = (answer ?? {}) as Partial<CommandError>
  if (trust === undefined || code === undefined) throw notAServer(server)
  throw new CommandError(code, message ?? '', advice, { details })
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
