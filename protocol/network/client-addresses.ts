/**
 * How a proxy tells its own host which client a connection is for, without any privilege.
 *
 * For the client A.B.C.D and an instance at the host's port P, it connects from 127.B.C.D to
 * 127.A.(P / 256).(P % 256), at `clientAddressPort`. The host's rules (src/names/client-addresses.ts)
 * lead that to the container, and give it the source A.B.C.D. Connection tracking brings the answers
 * back. Where there is no such rule, the connection is refused at once, and the proxy connects as usual.
 */

/** The TCPMUX port, which RFC 7805 has retired. Only root can listen there. */
export const clientAddressPort = 1

export interface Path {
  readonly host: string
  readonly port: number
  readonly localAddress?: string
}

/** @param client an IPv4 address */
export function pathFor(client: string, hostPort: number): Path {
  const [first, ...rest] = client.split('.')
  const host = `127.${first}.${hostPort >> 8}.${hostPort & 255}`
  return { host, port: clientAddressPort, localAddress: `127.${rest.join('.')}` }
}
