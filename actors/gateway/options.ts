/** The options of a gateway. */
import Type, { type Static } from 'typebox'
import { loginTags } from '../../protocol/access/teams.ts'
import { MesetaError } from '../../protocol/errors.ts'
import { hostPortText, parseHostPort } from '../../src/base/input/address.ts'
import { isIpAddress } from '../../src/base/input/ip-address.ts'
import { isLoopback } from '../../src/security/servers/server.ts'

const count = (description: string, standard: number) =>
  Type.Integer({ minimum: 1, default: standard, description })

export const GatewayOptions = Type.Object({
  listen: Type.String({
    default: '127.0.0.1:5050',
    description: 'address and port to serve HTTP on; 0.0.0.0:5050 for all IPv4 addresses',
    placeholder: 'ADDRESS:PORT',
  }),
  allowed_hosts: Type.Array(Type.String(), {
    default: [],
    description: 'host names that clients may use, besides localhost and IP addresses',
    placeholder: 'NAME',
  }),
  allowed_origins: Type.Array(Type.String(), {
    default: [],
    description: 'origins of other web pages that may call it, as in https://dashboard.example',
    placeholder: 'ORIGIN',
  }),
  http_credentials: Type.String({
    default: '',
    description:
      'credentials for HTTP: a file of "meseta security token", or Mesos\' credentials in JSON; required beyond loopback and in a cluster with logins, unless --open is given',
    placeholder: 'FILE',
    path: true,
  }),
  open: Type.Optional(
    Type.Boolean({
      description:
        'without --http-credentials, let everybody who reaches the gateway run commands on all agents',
    }),
  ),
  acls: Type.String({
    default: '',
    description:
      "access of logins: Mesos' ACL document as JSON, or the path of a file with it; default: the leading master's",
    placeholder: 'JSON|FILE',
    path: 'or-json',
  }),
  executor_logins: Type.Optional(
    Type.Enum(['with-teams', 'always', 'never'], {
      description:
        'when executors that speak HTTP need a login of --http-credentials (default: with-teams, which is once the cluster has a team)',
    }),
  ),
  tls_cert: Type.String({
    default: '',
    description:
      'serve HTTPS with this certificate chain in PEM; a renewed file is used within seconds',
    placeholder: 'FILE',
    path: true,
  }),
  tls_key: Type.String({
    default: '',
    description: 'private key of the certificate, in PEM',
    placeholder: 'FILE',
    path: true,
  }),
  agents: Type.Array(Type.String(), {
    default: [],
    description:
      "serve Mesos' agent API of an agent on a separate address, as in web1=10.0.0.5:5051; the agent is given by its host name",
    placeholder: 'NAME=ADDRESS:PORT',
  }),
  body_bytes_max: count('maximum size of a request body', 4 * 1024 * 1024),
  header_bytes_max: count('maximum size of request headers', 64 * 1024),
  connections_max: count('maximum number of connections', 10_000),
  call_timeout_ms: count('time-out for answers of the cluster, ms', 10_000),
})
export type GatewayOptions = Static<typeof GatewayOptions>

export interface Address {
  readonly host: string
  readonly port: number
}

/** An agent whose API has a separate address. */
export interface AgentListener {
  readonly agent: string
  readonly address: Address
}

/** @throws MesetaError USAGE */
export function parseAgentListeners(texts: readonly string[]): AgentListener[] {
  return texts.map((text) => {
    const [, agent, listen] = /^([^=]+)=(.*)$/.exec(text) ?? []
    if (agent !== undefined && listen !== undefined)
      return { agent, address: parseListen(listen, 'agents') }
    const problem = `agents: must be a host name and an address, as in web1=10.0.0.5:5051, not ${JSON.stringify(text)}`
    throw new MesetaError('USAGE', { problem })
  })
}

/**
 * @param ownTags of the gateway's login at the brokers
 * @throws MesetaError USAGE if the gateway would admit strangers, and nobody has asked for that
 */
export function checkExposure(options: GatewayOptions, ownTags: readonly string[] = []): void {
  const { listen, agents, http_credentials, open } = options
  if (open || http_credentials.trim() !== '') return
  const all = [parseListen(listen), ...parseAgentListeners(agents).map(({ address }) => address)]
  const exposed = all.find(({ host }) => !isLoopback(host))
  if (exposed === undefined && !ownTags.includes(loginTags.restricted)) return
  const strangers = exposed
    ? `everybody who reaches ${hostPortText(exposed.host, exposed.port)}`
    : 'every user and task of this host'
  const problem =
    `without logins, ${strangers} could run commands on all agents. ` +
    'Give the gateway --http-credentials with the file of "meseta security token", or add --open if you trust them'
  throw new MesetaError('USAGE', { problem })
}

/** @throws MesetaError USAGE */
export function parseListen(listen: string, option = 'listen'): Address {
  const address = parseHostPort(listen)
  if (address && (isIpAddress(address.host) || address.host === 'localhost')) return address
  const problem = `${option}: must be an IP address and a port, as in 127.0.0.1:5050, not ${JSON.stringify(listen)}`
  throw new MesetaError('USAGE', { problem })
}
