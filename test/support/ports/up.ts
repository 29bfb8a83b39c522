/** The ports of `meseta up`. The secret of its previous start stands for a revoked one. */
import { subjects } from '../../../protocol/subjects.ts'
import { dial, readUntil, send } from './connections.ts'
import { gatewayPorts, gatewayRoutes, inSession } from './gateways.ts'
import type { Credential, Port } from './table.ts'

export interface Up {
  readonly secret: string
  readonly formerSecret: string
  readonly ports: {
    readonly clients: readonly number[]
    readonly routes: readonly number[]
    readonly gateway: number
    readonly agent: number
  }
}

const without = {
  expired: 'the secret ends with the cluster',
  kept: 'a connection to a broker presents one credential, and the ports of gateways have their own test',
  resumed: 'it has no TLS',
}

function secretFor(up: Up, credential: Credential): string | undefined {
  const secrets = { right: up.secret, revoked: up.formerSecret, wrong: '0'.repeat(48) }
  return secrets[credential as keyof typeof secrets]
}

/** Whether all of these brokers answer a ping after this login. */
async function greeted(ports: readonly number[], login: object, then = ''): Promise<string> {
  const outcomes = await Promise.all(
    ports.map(async (port) => {
      const socket = await dial('127.0.0.1', port)
      await readUntil(socket, /^INFO.*\r\n/)
      socket.write(`CONNECT ${JSON.stringify({ verbose: false, ...login })}\r\n${then}PING\r\n`)
      const answer = await readUntil(socket, /PONG|-ERR.*\r\n/)
      socket.destroy()
      if (/Authorization Violation/i.test(answer)) return 'refused'
      return /PONG/.test(answer) ? 'admitted' : answer
    }),
  )
  return [...new Set(outcomes)].join(' and ')
}

const clients: Port<Up> = {
  name: "the brokers' ports for clients",
  sockets: [],
  routes: { [subjects('meseta').leader]: 'guarded' },
  without,
  prepare: async (up) => (subject, credential) =>
    greeted(up.ports.clients, { auth_token: secretFor(up, credential) }, `SUB ${subject} 1\r\n`),
}

const routes: Port<Up> = {
  name: "the brokers' ports for other brokers",
  sockets: [],
  routes: { CONNECT: 'guarded' },
  without,
  prepare: async (up) => (_route, credential) => {
    const pass = secretFor(up, credential)
    return greeted(up.ports.routes, { cluster: 'meseta', ...(pass && { user: 'route', pass }) })
  },
}

const agentRoutes = gatewayPorts.find(({ name }) => name.endsWith('for an agent'))!.routes
const key = inSession()['meseta-session-key']

async function presented(port: number, form: string, secret: string | undefined) {
  if (secret === undefined) return {}
  const body = `secret=${secret}&key=${key}`
  if (form === 'form') return { body }
  if (form !== 'session')
    return {
      headers: { authorization: `${form} ${form === 'Basic' ? btoa(`admin:${secret}`) : secret}` },
    }
  const { headers } = await send(await dial('127.0.0.1', port), 'POST /ui/sign-in', { body })
  return { headers: inSession(headers['set-cookie']?.[0]?.split(';')[0]) }
}

function httpPort(name: string, which: 'gateway' | 'agent', all: Port['routes']): Port<Up> {
  return {
    name,
    sockets: [],
    routes: all,
    without,
    prepare: async (up) => async (route, credential) => {
      const [line = '', form = 'Bearer'] = route.split(' as ')
      const port = up.ports[which]
      const login = await presented(port, form, secretFor(up, credential))
      const socket = await dial('127.0.0.1', port)
      // An admitted request then fails for its unknown ids, or for its empty body.
      const { statusCode = 0 } = await send(socket, line.replaceAll(/\{\w+\}/g, 'x'), login)
      socket.destroy()
      if (statusCode === (form === 'form' ? 403 : 401)) return 'refused'
      return [401, 403, 429].includes(statusCode) ? String(statusCode) : 'admitted'
    },
  }
}

export const upPorts: ReadonlyArray<Port<Up>> = [
  clients,
  routes,
  httpPort('the gateway', 'gateway', gatewayRoutes),
  httpPort("the gateway's address for an agent", 'agent', agentRoutes),
]
