/**
 * The proxy of a host, and its login. That login reads the keys of all certificates, so a host
 * gets it only with a token that allows it. A server has all keys anyway, and issues its own.
 */
import { dirname } from 'node:path'
import Type from 'typebox'
import { certificatesIn } from '../../adapters/nats/expiries.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { parseHostPort } from '../../base/input/address.ts'
import { withSettings } from '../../security/broker/configuration.ts'
import { nodeUser, proxyName } from '../../security/servers/server.ts'
import type { Host } from './host.ts'
import { sendNotice } from './notices.ts'
import { defaultProxyListen, proxyListen } from './programs.ts'

export const proxySettings = {
  proxy: Type.Optional(
    Type.Boolean({
      description:
        'run a proxy for services on this host; --no-proxy removes it (default: no change)',
    }),
  ),
  proxy_listen: Type.String({
    description: `address and port of that proxy; implies --proxy (default: ${defaultProxyListen})`,
    default: '',
    placeholder: 'ADDRESS:PORT',
  }),
}

export interface ProxyOptions {
  readonly proxy?: boolean | undefined
  readonly proxy_listen: string
}

/** Undefined if the options leave the host as it is. */
export function asksForProxy({ proxy, proxy_listen }: ProxyOptions): boolean | undefined {
  return proxy ?? (proxy_listen === '' ? undefined : true)
}

/** Call this before anything changes. @throws CommandError USAGE, CONFLICT */
export async function checkProxy(host: Host, options: ProxyOptions): Promise<void> {
  if (options.proxy === false && options.proxy_listen !== '')
    throw usage('--proxy-listen: cannot be combined with --no-proxy')
  if (!asksForProxy(options)) return
  const present = proxyListen(host)
  const listen = options.proxy_listen || present
  const { host: address = '', port } = parseHostPort(listen) ?? {}
  if (port === undefined)
    throw usage(
      `--proxy-listen: must be an address and a port, as in ${defaultProxyListen}, not ${JSON.stringify(listen)}`,
    )
  const isOwn = host.file?.proxy && parseHostPort(present)?.port === port
  const sharesLoopback = ['0.0.0.0', '::', '127.0.0.1'].includes(address)
  const taken = isOwn || !sharesLoopback ? undefined : await host.ports.machine.portTaken(port)
  if (taken !== undefined)
    throw new CommandError(
      'CONFLICT',
      `the proxy cannot listen on ${listen}: ${taken}, or only root may use it`,
      'Free it, or choose another with --proxy-listen.',
    )
}

/** Call this when the host's files are written. */
export function saveProxy(host: Host, options: ProxyOptions): void {
  const proxy = asksForProxy(options)
  if (proxy === undefined) return
  const file = host.file!
  const listen = options.proxy_listen
  if (listen !== '')
    host.ports.files.rewrite(host.config, withSettings(host.configText, { listen }, 'proxy'))
  // The daemon does not replace a revoked login by itself.
  const isRevoked = host.server && !host.authority?.find(proxyName(file.name))
  if (proxy && isRevoked) host.ports.files.remove(host.proxyCredentials)
  host.saveFile({ ...file, proxy })
}

export function saveProxyLogin(host: Host, credentials: string): void {
  const directory = dirname(host.proxyCredentials)
  host.ports.files.makeDirectory(directory, 0o700)
  host.ports.files.write(host.proxyCredentials, credentials, 0o600)
  host.ports.files.shareDirectory(directory, host.ports.machine.serviceUser(nodeUser))
}

/**
 * Cuts the proxy off from brokers with other keys. The changed file makes the daemon replace the
 * process, and the successor serves the last routes until it has a new login.
 */
export function trustOnlyInProxy(host: Host, authority: string): void {
  const { files } = host.ports
  if (!files.exists(host.proxyCredentials)) return
  const text = files.read(host.proxyCredentials)
  const login = certificatesIn(text).reduce((rest, each) => rest.replace(each, ''), text)
  saveProxyLogin(host, `${login.trimEnd()}\n\n${authority}`)
}

/** Revokes and deletes the login of a proxy that the host no longer runs. */
export async function dropProxyLogin(host: Host, note: (line: string) => void): Promise<void> {
  if (host.file?.proxy) return
  await revokeProxyLogin(host, note)
  host.ports.files.remove(dirname(host.proxyCredentials))
}

/** Only notes a failure: after a rotation, the host no longer has a login that the servers know. */
export async function revokeProxyLogin(host: Host, note: (line: string) => void): Promise<void> {
  const { file, proxyCredentials } = host
  if (file === undefined || !host.ports.files.exists(proxyCredentials)) return
  const moves = host.record?.moves ?? 0
  await sendNotice(host, proxyCredentials, { event: 'left', moves }).catch(({ message }: Error) =>
    note(
      `The login of the proxy is not revoked: ${message}. On a server, run: meseta security revoke ${proxyName(file.name)} --yes`,
    ),
  )
}
