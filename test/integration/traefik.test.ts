/** What the real Traefik makes of routes. cluster-name-long.test.ts connects it to a gateway. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2'
import { connect, createServer as createTcpServer } from 'node:net'
import { traefikConfiguration } from '../../actors/gateway/traefik/configuration.ts'
import type { Route, RouteTarget } from '../../protocol/network/routes.ts'
import { RouteTable } from '../../src/proxy/table.ts'
import { programProblem } from '../support/needs.ts'
import {
  DatagramClient,
  datagramEcho,
  fetchAt,
  portOf,
  routeTo,
  targetsAt,
} from '../support/routes.ts'
import { assert, suite } from '../support/suite.ts'
import { hasTraefik, startTraefik, type Traefik } from '../support/traefik.ts'
import { until } from '../support/wait.ts'

const test = suite('Traefik')
const withTraefik = test.skipIf(programProblem('traefik'))
let traefik: Traefik
let routes: readonly Route[] = []
let marker = 0

test.before(async () => {
  if (!hasTraefik()) return
  const provider = createServer((_, response) =>
    response.end(JSON.stringify(traefikConfiguration(routes))),
  )
  const endpoint = `http://127.0.0.1:${await portOf(provider)}`
  traefik = await startTraefik(endpoint, ['tcp-8080', 'tcp-53', 'udp-53'])
})
test.after(() => traefik?.stop())

const get = (url: string, headers = {}) =>
  fetchAt(traefik.at(url.startsWith('https') ? 'websecure' : 'web'), url, {
    headers,
    rejectUnauthorized: false,
  })

/** Resolves when Traefik uses these routes for HTTP on both shared ports, and has no complaint. */
async function provide(...given: Route[]): Promise<void> {
  const name = `marker-${++marker}`
  routes = [...given, routeTo(name, { hosts: [name], targets: targetsAt(await instance(name)) })]
  for (const scheme of ['http', 'https'])
    await until(async () => (await get(`${scheme}://${name}`)).text === name, { what: name })
  assert.equal(traefik.errors(), [])
}

function instance(name: string): Promise<number> {
  return portOf(createServer((_, response) => response.end(name)))
}

function weighted(ports: number[], weights: number[], versions = [1, 1, 2]): RouteTarget[] {
  return targetsAt(...ports).map((each, at) => ({
    ...each,
    weight: weights[at]!,
    version: versions[at]!,
  }))
}

async function tally(times: number, ask: () => Promise<string>): Promise<Record<string, number>> {
  const counts: Record<string, number> = {}
  for (let count = 0; count < times; count++) {
    const answer = await ask()
    counts[answer] = (counts[answer] ?? 0) + 1
  }
  return counts
}

withTraefik('it chooses the same route as our proxy, whatever users have typed', async () => {
  const hostile = '/a`) || PathPrefix(`/") || PathPrefix("/\\{{x}}'
  const table = new RouteTable()
  for (const [service, hosts, path] of [
    ['exact', ['Shop.example.com', 'shop.test'], '/'],
    ['Exact', ['shop.example.com'], '/api'],
    ['red/exact', ['shop.example.com'], '/api/v2/'],
    ['a.b@file/wild', ['*.example.com'], '/'],
    ['wild-path', ['*.example.com'], '/a/very/long/path/that/does/not/win'],
    ['anywhere', [], '/status'],
    ['quotes', ['shop.test'], hostile],
    ['accents', ['shop.test'], '/café 🙂\ufeff/100%25'],
    ['pattern', ['shop.test'], '/v1.*'],
  ] as const)
    table.put(
      routeTo(service, { hosts: [...hosts], path, targets: targetsAt(await instance(service)) }),
    )
  await provide(...table.all)
  const seen = new Set()
  for (const host of [
    'shop.example.com',
    'SHOP.test:80',
    'a.b.example.com',
    'example.com',
    'a.exampleXcom',
  ])
    for (const path of [
      ...[
        '/',
        '/api',
        '/apis',
        '/api/v2',
        '/api/v2/x?y',
        '/api/../status',
        '/%61pi',
        '/v1.*',
        '/v1.0',
      ],
      ...[
        '/a/very/long/path/that/does/not/win',
        encodeURI(hostile),
        encodeURI('/café 🙂\ufeff/100%/x'),
      ],
    ]) {
      const { status, text } = await get(`http://${host}${path}`)
      assert.is(status === 404 ? undefined : text, table.find(host, path)?.service, host + path)
      seen.add(text)
    }
  for (const { service } of table.all) assert.ok(seen.has(service), service)
})

withTraefik(
  'versions get their shares, a header reaches canaries, and a cookie sticks',
  async () => {
    const ports = [await instance('old'), await instance('old'), await instance('new')]
    const web = { hosts: ['web'], listen: 8080, tested: 2, header: { 'X-Beta': 'yes|`"\\d' } }
    const text = async (headers = {}) => (await get('http://web', headers)).text
    await provide(routeTo('web', { ...web, targets: weighted(ports, [45, 45, 10]) }))
    assert.ok([9, 10, 11].includes((await tally(100, text)).new!))
    const own = () =>
      fetchAt(traefik.at('tcp-8080'), 'http://any', { headers: { 'x-beta': 'yes' } })
    await until(async () => (await own()).text === 'new', { what: 'the separate port' })

    await provide(routeTo('web', { ...web, targets: weighted(ports, [50, 50, 0]) }))
    assert.equal(await tally(4, () => text({ 'x-beta': 'yes please' })), { old: 4 })
    assert.equal(await tally(4, () => text({ 'x-beta': '`"1' })), { new: 4 })

    await provide(
      routeTo('red/web', { ...web, sticky: true, targets: targetsAt(...ports.slice(1)) }),
    )
    const first = await get('http://web')
    const cookie = first.headers['set-cookie']?.[0]?.split(';')[0]
    assert.equal(await tally(4, () => text({ cookie })), { [first.text]: 4 })
  },
)

withTraefik('an instance that drains ends its requests, and gets no new ones', async () => {
  const slow = createServer()
  await provide(routeTo('web', { hosts: ['web'], targets: targetsAt(await portOf(slow)) }))
  const arrived = once(slow, 'request')
  const begun = get('http://web')
  const [, response] = await arrived
  await provide(routeTo('web', { hosts: ['web'], targets: targetsAt(await instance('next')) }))
  assert.is((await get('http://web')).text, 'next')
  response.end('last')
  assert.is((await begun).text, 'last')
})

withTraefik('gRPC reaches an instance over HTTP/2, with its trailers', async () => {
  const server = createHttp2Server((_, response) => {
    response.addTrailers({ 'grpc-status': '0' })
    response.end('message')
  })
  const targets = targetsAt(await portOf(server))
  await provide(routeTo('rpc', { hosts: ['rpc'], protocol: 'h2c', tls: { secret: 's' }, targets }))
  const [host, port] = traefik.at('websecure')
  const session = connectHttp2(`https://${host}:${port}`, {
    servername: 'rpc',
    rejectUnauthorized: false,
  })
  const headers = { ':authority': 'rpc', ':method': 'POST', 'content-type': 'application/grpc' }
  const call = session.request({ ...headers, te: 'trailers' }).end('call')
  const [[trailers], body] = await Promise.all([once(call, 'trailers'), call.toArray()])
  session.destroy()
  assert.equal([body.join(''), trailers['grpc-status']], ['message', '0'])
  const { status, headers: answered } = await get('http://rpc/a?b')
  assert.equal([status, answered.location], [301, 'https://rpc/a?b'])
})

withTraefik('TCP has shares too, and UDP the same port', async () => {
  const stream = (name: string) => portOf(createTcpServer((socket) => socket.end(name)))
  const ports = [await stream('old'), await stream('old'), await stream('new')]
  const targets = targetsAt(await datagramEcho('dns'))
  const others = [routeTo('dns', { kind: 'udp', listen: 53, targets })]
  await provide(
    routeTo('dns', { kind: 'tcp', listen: 53, targets: weighted(ports, [45, 45, 10]), others }),
  )
  const client = new DatagramClient()
  const [host, port] = traefik.at('udp-53')
  // Traefik switches UDP last.
  await until(() => client.send('hi', port, host) === 'dns hi', { what: 'an answer' })
  const ask = async () => (await connect(traefik.at('tcp-53')[1], host).toArray()).join('')
  assert.equal(await tally(20, ask), { old: 18, new: 2 })
})

withTraefik('a service without instances keeps its route, and the last route can go', async () => {
  const others = (['tcp', 'udp'] as const).map((kind) => routeTo('web', { kind, listen: 53 }))
  await provide(routeTo('web', { hosts: ['web'], others }))
  assert.is((await get('http://web')).status, 503)
  routes = []
  await until(async () => (await get('http://web')).status === 404, { what: 'no route' })
  assert.equal(traefik.errors(), [])
})

test('a route with a resolver names its hosts for ACME', () => {
  const route = routeTo('web', { hosts: ['a.example', '*.b.example'], cert_resolver: 'le' })
  const { routers } = (traefikConfiguration([route]) as { http: { routers: object } }).http
  assert.equal(
    Object.values(routers).flatMap(({ tls }) => tls ?? []),
    ['a.example', '*.b.example'].map((main) => ({ certResolver: 'le', domains: [{ main }] })),
  )
})

test.run()
