/** The ports of gateways. Their routes are the rows of access-table.ts, and those below. */

import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { createSecureContext } from 'node:tls'
import * as rows from '../access-table.ts'
import { assert } from '../suite.ts'
import { until } from '../wait.ts'
import type { Cluster } from './cluster.ts'
import { dial, secure, send, sessionOf } from './connections.ts'
import { type Attempt, afterExpiry, type Credential, type Port } from './table.ts'

const routesOf = (prefix: string, given: readonly rows.RouteRow[]): Port['routes'] =>
  Object.fromEntries(
    given.map(([line, effect]) => [
      // All pages come by one route.
      line.replace(' ', ` ${prefix}`).replace(/\?at=.*/, ''),
      effect === 'free' ? 'free' : 'guarded',
    ]),
  )

/** Routes get the token as a bearer, unless they name another form. */
const ofEveryListener: Port['routes'] = {
  'GET /state as Basic': 'guarded',
  'GET /state as session': 'guarded',
  'POST /ui/sign-in as form': 'guarded',
  'GET /ui/sign-in': 'free',
  'POST /ui/sign-out': 'free',
  'POST /api/v1': 'guarded',
  'HEAD /state': 'guarded',
  'GET /any/other/path': 'guarded',
}

const ofAgent = (prefix: string): Port['routes'] => ({
  ...routesOf(prefix, rows.agentRouteRows),
  [`POST ${prefix}/api/v1`]: 'guarded',
  // The cluster has a team.
  [`POST ${prefix}/api/v1/executor`]: 'guarded',
})

export const gatewayRoutes: Port['routes'] = {
  ...routesOf('', rows.masterRouteRows),
  ...routesOf('/v2', rows.marathonRouteRows),
  ...routesOf('/ui', rows.pageRouteRows),
  ...ofAgent('/agents/{agent}'),
  ...ofEveryListener,
  'GET /': 'free',
  'GET /ui/app.css': 'free',
  'GET /ui/icon.svg': 'free',
  'GET /ui/xterm.css': 'free',
  'GET /ui/xterm.js': 'free',
  'GET /ui/elk-worker.js': 'free',
  'GET /ui/elk.license': 'free',
  'POST /ui/work': 'guarded',
  'POST /ui/shell': 'guarded',
  'POST /api/v1/scheduler': 'guarded',
}

const agentRoutes = { ...ofAgent(''), ...ofEveryListener }
const listeners = [5050, 5051, 5443, 5444]
const hasTls = (port: number) => port >= 5443

export const gatewayPorts: readonly Port[] = (
  [
    ['a gateway', 5050, gatewayRoutes],
    ["a gateway's address for an agent", 5051, agentRoutes],
    ['a gateway with HTTPS', 5443, gatewayRoutes],
    ["a gateway's address for an agent, with HTTPS", 5444, agentRoutes],
  ] as const
).map(([name, port, routes]) => ({
  name,
  sockets: [new RegExp(`^tcp 127.0.0.1:${port}$`)],
  routes,
  without: hasTls(port) ? {} : { resumed: 'it has no TLS' },
  prepare: (cluster) => prepare(cluster, port),
}))

interface Login {
  readonly name: string
  readonly token: string
  /** By port. */
  readonly cookies: ReadonlyMap<number, string>
}

let trust: ReturnType<typeof createSecureContext> | undefined

async function connectTo(cluster: Cluster, port: number, session?: Buffer): Promise<Socket> {
  const socket = await dial('127.0.0.1', port)
  trust ??= createSecureContext({ ca: readFileSync(cluster.otherAuthority.caFile) })
  return hasTls(port)
    ? secure(socket, { secureContext: trust, ...(session && { session }) })
    : socket
}

const key = 'k'.repeat(32)

/** The headers with which the pages use a session. */
export const inSession = (cookie = '') => ({ cookie, 'meseta-session-key': key })

/** The cookie of a new session; undefined if the gateway refuses the token. */
async function signIn(cluster: Cluster, port: number, token: string): Promise<string | undefined> {
  const socket = await connectTo(cluster, port)
  const { headers } = await send(socket, 'POST /ui/sign-in', { body: `secret=${token}&key=${key}` })
  socket.destroy()
  return headers['set-cookie']?.[0]?.split(';')[0]
}

/** Creates a token, and signs in with it everywhere. */
export async function newLogin(cluster: Cluster, name: string, seconds?: number): Promise<Login> {
  const token = await cluster.manage(
    `security token ${name} --operator${seconds ? ` --ttl ${seconds}s` : ''}`,
  )
  const cookies = listeners.map(async (port) => {
    const options = { what: `the login of ${name}`, timeoutMs: 5000, intervalMs: 100 }
    return [port, await until(() => signIn(cluster, port, token), options)] as const
  })
  return { name, token, cookies: new Map(await Promise.all(cookies)) }
}

let logins: Promise<Record<Credential, Login | undefined>> | undefined

async function makeLogins(cluster: Cluster): Promise<Record<Credential, Login | undefined>> {
  const right = await newLogin(cluster, 'right')
  const revoked = await newLogin(cluster, 'revoked')
  await cluster.manage('security revoke revoked --yes')
  const expired = await afterExpiry((seconds) => newLogin(cluster, 'expired', seconds))
  const cookies = new Map(listeners.map((port) => [port, `meseta-session-${port}=wrong`]))
  return { none: undefined, wrong: { ...right, token: 'wrong', cookies }, expired, revoked, right }
}

function presented(login: Login | undefined, form: string, port: number) {
  if (login === undefined) return {}
  const { name, token, cookies } = login
  if (form === 'form') return { body: `principal=${name}&secret=${token}` }
  if (form === 'session') return { headers: inSession(cookies.get(port)) }
  const value = form === 'Basic' ? btoa(`${name}:${token}`) : token
  return { headers: { authorization: `${form} ${value}` } }
}

async function prepare(cluster: Cluster, port: number): Promise<Attempt> {
  logins ??= makeLogins(cluster)
  const all = await logins
  /** A connection that the right login has used, in case that leaves any trust behind. */
  const used = async () => {
    const socket = await connectTo(cluster, port)
    const answer = await send(socket, 'GET /unknown', presented(all.right, 'Bearer', port))
    assert.is(answer.statusCode, 404, await text(answer))
    return socket
  }
  const session = hasTls(port) ? await sessionOf(await used()) : undefined
  let socket: Socket
  const values: Record<string, string> = cluster.target
  return async (route, credential, connection) => {
    const [line = '', form = 'Bearer'] = route.split(' as ')
    // Handshakes cost most of the time, so the credentials of a route take turns on a connection.
    if (connection === 'new') socket = await connectTo(cluster, port)
    else if (credential === 'none')
      socket = await (connection === 'kept' ? used() : connectTo(cluster, port, session))
    // Without a body, the changes of the right login fail after they are admitted.
    const filled = line.replaceAll(/\{(\w+)\}/g, (_, key) => values[key] as string)
    const answer = await send(socket, filled, presented(all[credential], form, port))
    const status = answer.statusCode ?? 0
    const isRefused = status === (form === 'form' ? 403 : 401)
    const isAdmitted = status < 500 && ![401, 403, 429].includes(status)
    // An admitted request may be a stream.
    const body = isAdmitted && !answer.headers['content-length'] ? '' : await text(answer)
    if (connection === 'new' || credential === 'right') socket.destroy()
    return isRefused ? 'refused' : isAdmitted ? 'admitted' : `${status} ${body}`
  }
}
