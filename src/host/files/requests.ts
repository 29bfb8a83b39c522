/** Requests to servers over HTTPS. It works while brokers do not, and before a host has a login. */
import { join } from 'node:path'
import { type ServerList, serverPaths } from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../base/command-error.ts'
import { hostPortText } from '../../base/input/address.ts'
import type { Address } from '../../security/servers/server.ts'
import type { Call, Trust } from '../ports/https.ts'
import { notAServer } from '../ports/https-client.ts'
import type { Host } from './host.ts'

/** The caller has other servers to ask, or asks again. */
const listTimeoutMs = 10_000

export function trustOfServer(host: Host, directory = host.path('server')): Trust {
  const read = (name: string) => host.ports.files.read(join(directory, 'broker', name))
  return { ca: read('ca.pem'), cert: read('cert.pem'), key: read('key.pem') }
}

/**
 * @param trust undefined: the server is not checked
 * @throws CommandError CONNECTION_FAILED, or the server's refusal
 */
export async function callServer<T>(
  host: Host,
  server: Address,
  trust: Trust | undefined,
  call: Call,
): Promise<T> {
  return (await host.ports.https.exchange(server, trust, call)).body as T
}

/** Undefined if it does not answer. */
export function listOf(
  host: Host,
  server: Address,
  trust: Trust,
  options: Pick<Call, 'isRepeated' | 'isByName'> = {},
): Promise<ServerList | undefined> {
  const call = { path: serverPaths.servers, timeoutMs: listTimeoutMs, ...options }
  return callServer<ServerList>(host, server, trust, call).catch(() => undefined)
}

/**
 * The first contact: gets the certificate of the authority, and checks it against a token's pin.
 * Also returns the address from which this host reaches the server.
 * @throws CommandError CONNECTION_FAILED, DENIED
 */
export async function meetServer(
  host: Host,
  server: Address,
  pin: string,
): Promise<{ readonly ca: string; readonly localAddress: string }> {
  const { body, localAddress } = await host.ports.https.exchange(server, undefined, {
    path: serverPaths.certificate,
  })
  let ca = ''
  try {
    // Only the first certificate counts, whatever follows it.
    ca = host.ports.certificates.firstIn((body as { certificate: string }).certificate)
  } catch {
    throw notAServer(server)
  }
  if (host.ports.certificates.pinOf(ca) === pin) return { ca, localAddress }
  throw new CommandError(
    'DENIED',
    `the server at ${hostPortText(server.address, server.port)} belongs to another cluster than the token`,
    'Check the address, or create a token there with "meseta join-token create".',
  )
}
