/** Where people find the web UI of a server. */
import { hostPortText } from '../../base/input/address.ts'
import { isLoopback } from '../../security/servers/server.ts'
import type { Host } from './host.ts'
import { configured } from './programs.ts'

/** Its URL, and how to reach it if it listens only on loopback. */
export function webAddress(host: Host): string {
  const listen = String(configured(host, 'gateway', 'listen') ?? '5050')
  const [, name = '127.0.0.1', port = ''] = /^(?:(.*):)?(\d+)$/.exec(listen) ?? []
  const scheme = configured(host, 'gateway', 'tls_cert') ? 'https' : 'http'
  const { address } = host.requireServer()
  const isAny = ['', '0.0.0.0', '[::]'].includes(name)
  const [allowed] = String(configured(host, 'gateway', 'allowed_hosts') ?? '').split(',')
  // A certificate is for a name, so browsers would refuse the address.
  if (scheme === 'https' && allowed && !isLoopback(name)) return `https://${allowed.trim()}:${port}`
  const url = `${scheme}://${isAny ? hostPortText(address, port) : `${name}:${port}`}`
  if (!isLoopback(name) || isLoopback(address)) return url
  return `${url} (from another machine: ssh -L ${port}:${name}:${port} ${address})`
}
