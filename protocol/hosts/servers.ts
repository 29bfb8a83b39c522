/** What hosts say to the servers of a cluster, as JSON over HTTPS. See docs/internals/servers.md. */
import Type, { type Static } from 'typebox'
import type { Moves } from './index.ts'

/** Ids of the actors that store the authority, and the name of its variable. */
export const authorityLog = 'authority-log'
export const authorityState = 'authority-state'
export const authorityVariable = 'authority'

export const serverPaths = {
  /** GET: `{ certificate }` of the authority, which a host compares with the pin in its token. */
  certificate: '/v1/certificate',
  /** GET: a `ServerList`. */
  servers: '/v1/servers',
  /** POST: a `JoinRequest`, answered by an `Admission`. */
  join: '/v1/join',
  /** POST: a `HostNotice`, answered by a `NoticeAnswer`. */
  host: '/v1/host',
  /** GET and PUT, only with the certificate of a server: the shared authority. */
  authority: '/v1/authority',
  /** POST: the `Notices` of the caller. The server answers with its own. */
  generation: '/v1/generation',
} as const

/** With the longest prefix and a number, it is still a valid name of a node. */
export const hostNamePattern = '^[A-Za-z0-9_-]{1,50}$'
/** A host name, an IPv4 address, or an IPv6 address in lower case. */
export const hostAddressPattern =
  '^(?:[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}|(?:[0-9a-f]{0,4}:){2,8}[0-9a-f]{0,4})$'
/** A server also uses the two ports after its own. */
export const serverPortMax = 65_533

const HostName = Type.String({ pattern: hostNamePattern })
const place = {
  address: Type.String({ pattern: hostAddressPattern }),
  port: Type.Integer({ minimum: 1, maximum: serverPortMax }),
}

export const JoinRequest = Type.Object({
  token: Type.String(),
  name: HostName,
  /** Of the host. One that is too old to join may leave it out. */
  release: Type.Optional(Type.String()),
  /** A server of the cluster asks for the keys that have replaced those with one of these pins. */
  returning: Type.Optional(Type.Object({ id: Type.String(), pins: Type.Array(Type.String()) })),
  /** The servers with these keys that the host has followed so far. */
  known: Type.Optional(
    Type.Object({ generation: Type.Integer(), servers: Type.Array(Type.Object(place)) }),
  ),
  /** Whether the host needs the login of an agent. `again`: the agent of that name is its own. */
  agent: Type.Optional(Type.Enum(['new', 'again'])),
  /** Whether it needs the login of a proxy. `kept`: it has one, and joins even if the token gives none. */
  proxy: Type.Optional(Type.Enum(['asked', 'kept'])),
  server: Type.Optional(
    Type.Object({
      ...place,
      /** A lost server to remove first. */
      replace: Type.Optional(HostName),
    }),
  ),
})
export type JoinRequest = Static<typeof JoinRequest>

/** Orders lists of servers, and copies of the shared authority. */
export interface Revision {
  /** Each restore from a backup starts a higher one. Absent: 0. */
  readonly generation?: number | undefined
  /** Of the shared authority. */
  readonly version: number
}

/** Whether `a` replaces `b`: by its generation, and within one generation by its version. */
export function isLater(a: Revision, b: Revision): boolean {
  return ((a.generation ?? 0) - (b.generation ?? 0) || a.version - b.version) > 0
}

/** Names a login in lists that every host fetches. The end of a public key is random enough for that. */
export const keyEnd = (key: string): string => key.slice(-16)

export interface ServerList extends Revision {
  readonly servers: ReadonlyArray<{
    readonly id: string
    readonly address: string
    readonly port: number
  }>
  readonly moves?: Moves | undefined
  /** The `keyEnd` of each agent's login whose host was declared lost. */
  readonly lost?: readonly string[] | undefined
  /** When an agent should ask again. */
  readonly again_ms: number
  /** Of the server that answers. One that is too old for this host may leave it out. */
  readonly release?: string
}

/** A `Generation` as JSON, signed with the key of the authority. So anybody may pass it on. */
export const Notice = Type.Object({ text: Type.String(), signature: Type.String() })
export type Notice = Static<typeof Notice>

export const noticesMax = 10
export const Notices = Type.Object({ notices: Type.Array(Notice, { maxItems: noticesMax }) })
export type Notices = Static<typeof Notices>

export interface Generation {
  readonly list: ServerList
  /** Where it looks for the servers of earlier generations. */
  readonly old_servers: ReadonlyArray<{ readonly address: string; readonly port: number }>
}

export interface Admission {
  readonly cluster: string
  readonly list: ServerList
  /** Content of the agent's `.creds` file. */
  readonly agent_credentials?: string
  readonly proxy_credentials?: string
  /** For a server: its id, and the shared authority as JSON. */
  readonly server?: { readonly id: string; readonly authority: string }
}
