/** The real client of `https.ts`. Its errors say what to check. */
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { connect } from 'node:net'
import { checkServerIdentity } from 'node:tls'
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { afterInput } from '../../adapters/system/timers.ts'
import { CommandError } from '../../base/command-error.ts'
import { hostPortText } from '../../base/input/address.ts'
import type { Address } from '../../security/servers/server.ts'
import { clientPort, routePort } from '../../security/servers/server.ts'
import { timestamp } from '../../terminal/times.ts'
import type { Call, Exchange, Trust } from './https.ts'

const connectTimeoutMs = 3000
const answerTimeoutMs = 30_000
const clockTimeoutMs = 10_000
/** The shared authority is the largest body. */
const bodyBytesMax = 8 * 1024 * 1024

/** A handshake costs far more than a question. */
const kept = new Agent({ keepAlive: true, maxFreeSockets: 1 })

export function notAServer({ address, port }: Address): CommandError {
  return new CommandError(
    'CONNECTION_FAILED',
    `${hostPortText(address, port)} is not a server of Meseta`,
  )
}

/** What its clock shows; undefined if it does not answer. Nothing proves that it is a server. */
export async function timeOf(server: Address): Promise<number | undefined> {
  const call = { path: serverPaths.certificate, timeoutMs: clockTimeoutMs }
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

export async function exchange(
  server: Address,
  trust: Trust | undefined,
  { method = 'GET', path, body, timeoutMs = answerTimeoutMs, isRepeated, isByName }: Call,
): Promise<Exchange> {
  const { address, port } = server
  const sent = request({
    host: address,
    port,
    method,
    path,
    agent: isRepeated ? kept : false,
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

export function accepts(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port })
    const end = (isOpen: boolean) => {
      clearTimeout(timer)
      socket.destroy()
      resolve(isOpen)
    }
    const timer = afterInput(connectTimeoutMs, () => end(false))
    socket.once('connect', () => end(true)).once('error', () => end(false))
  })
}
