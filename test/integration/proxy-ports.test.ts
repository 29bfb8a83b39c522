/** The ports of the proxy between real clients and servers: TLS, UDP, and several for one service. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { connect, createServer as createTcpServer, type Socket } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { proxyFamilies } from '../../actors/proxy/metrics.ts'
import type { Route, RouteTls } from '../../protocol/network/routes.ts'
import { systemClock } from '../../src/adapters/index.ts'
import { exposition } from '../../src/base/metrics/prometheus.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import {
  type Certificate,
  describeCertificate,
  readCertificate,
} from '../../src/proxy/certificate.ts'
import { ProxyServer } from '../../src/proxy/server.ts'
import { certificateAuthority } from '../support/certificates.ts'
import {
  bundleFor,
  DatagramClient,
  datagramEcho,
  fetchAt,
  ownLoopback as host,
  portOf,
  routeTo,
  targetsAt,
} from '../support/routes.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('ports of the proxy')
const authority = certificateAuthority(temporaryDirectory('proxy'))
const ca = readFileSync(authority.caFile)
let isTrusting = false
const proxy = new ProxyServer({
  clock: systemClock,
  host,
  port: 0,
  connectionsMax: 100,
  answerMs: 60_000,
  log: () => {},
  isTrusted: () => isTrusting,
})
let shared = 0
let web = targetsAt()
let echo = targetsAt()

test.before(async () => {
  shared = await proxy.start()
  const server = createServer(({ headers, url }, response) =>
    response.end(`${headers['x-forwarded-proto']} ${url}`),
  )
  server.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n')
    socket.pipe(socket)
  })
  web = targetsAt(await portOf(server))
  echo = targetsAt(await portOf(createTcpServer((socket) => socket.pipe(socket))))
})
test.after(() => proxy.stop(0))

const certificates = new Map<string, Certificate>()

function certify(names: string): RouteTls {
  const read = readCertificate(Buffer.from(bundleFor(authority, names)))
  if (read.ok) certificates.set(read.value.sha256, read.value)
  return describeCertificate('cert', read, [])
}

/** Replaces all routes. Their certificates have not arrived yet. */
function announce(...routes: Route[]): void {
  proxy.table.replace(routes, proxy.table.revisions())
  proxy.update()
}

function serve(...routes: Route[]): void {
  announce(...routes)
  for (const sha256 of proxy.missingCertificates) proxy.addCertificate(certificates.get(sha256)!)
}

const tlsPort = () => until(() => proxy.tlsPort, { what: 'the port for TLS' })

async function secure(port: number, servername?: string): Promise<TLSSocket> {
  const socket = connectTls({ host, port, ca, servername, checkServerIdentity: () => undefined })
  await once(socket, 'secureConnect')
  return socket.on('error', () => {})
}

/** The names in the certificate that a client gets. */
async function presented(servername?: string, port?: number): Promise<string | undefined> {
  const socket = await secure(port ?? (await tlsPort()), servername).catch(() => undefined)
  const names = socket?.getPeerCertificate().subjectaltname
  socket?.destroy()
  return names
}

/** Sends a text, and waits until what comes back has the pattern. */
async function exchange(socket: Socket, text: string, pattern: RegExp): Promise<void> {
  let received = ''
  const add = (data: Buffer) => {
    received += data
  }
  socket.on('data', add).write(text)
  await until(() => pattern.test(received), { what: `${pattern}` })
  socket.off('data', add)
}

async function connected(port: number): Promise<Socket> {
  const socket = connect(port, host)
  await once(socket, 'connect')
  return socket.on('error', () => {})
}

const shop = (tls: RouteTls) => routeTo('shop', { hosts: ['shop.example'], tls, targets: web })

test('the name that a client asks for chooses the certificate', async () => {
  serve(
    shop(certify('DNS:shop.example')),
    routeTo('any', { hosts: ['*.Example'], tls: certify('DNS:*.sub.example'), targets: web }),
    routeTo('wrong', { hosts: ['a.sub.example'], tls: certify('DNS:typo.example'), targets: web }),
  )
  assert.is(await presented('shop.example'), 'DNS:shop.example')
  assert.is(await presented('SHOP.Example'), 'DNS:shop.example')
  assert.is(await presented('b.sub.example'), 'DNS:*.sub.example')
  assert.is(await presented('a.sub.example'), 'DNS:*.sub.example', 'a valid one wins')
  assert.is(await presented('shop.test'), undefined)
  assert.is(await presented(), undefined)
})

test('HTTP is redirected, and the instance learns that the client used TLS', async () => {
  const api = routeTo('api', { hosts: ['shop.example'], path: '/api', targets: web })
  serve(shop(certify('DNS:shop.example')), api)
  const port = await tlsPort()
  const https = async (path: string, headers = {}) =>
    (await fetchAt([host, port], `https://shop.example${path}`, { ca, headers })).text
  const http = (path: string, options = {}) =>
    fetchAt([host, shared], `http://Shop.example:${shared}${path}`, options)
  assert.is(await https('/a', { 'x-forwarded-proto': 'http' }), 'https /a')
  assert.is(await https('/api'), 'https /api')
  assert.is((await http('/api')).text, 'http /api', 'a route without tls is not redirected')
  const claimed = { method: 'POST', headers: { 'x-forwarded-proto': 'https' } }
  const { status, headers } = await http('//a?b=%20c', claimed)
  assert.equal([status, headers.location], [308, `https://shop.example:${port}//a?b=%20c`])
  isTrusting = true
  const behindBalancer = await http('/a', claimed).finally(() => {
    isTrusting = false
  })
  assert.is(behindBalancer.text, 'https /a')
})

test('a renewal cuts neither connections nor WebSockets, and leaves no gap', async () => {
  serve(shop(certify('DNS:shop.example,DNS:old')))
  const kept = await secure(await tlsPort(), 'shop.example')
  const webSocket = await secure(await tlsPort(), 'shop.example')
  const request = (upgrade: string) =>
    `GET /a HTTP/1.1\r\nHost: shop.example\r\nConnection: upgrade\r\nUpgrade: ${upgrade}\r\n\r\n`
  await exchange(kept, request('h2c'), /https \/a$/)
  await exchange(webSocket, request('websocket'), /^HTTP\/1.1 101/)
  const renewed = certify('DNS:shop.example,DNS:new')
  for (const tls of [{ secret: 'cert' }, renewed]) {
    announce(shop(tls))
    assert.is(await presented('shop.example'), 'DNS:shop.example, DNS:old')
  }
  serve(shop(renewed))
  assert.is(await presented('shop.example'), 'DNS:shop.example, DNS:new')
  await exchange(kept, request('h2c'), /https \/a$/)
  await exchange(webSocket, 'still here', /^still here$/)
  const expiry = `expiry_timestamp_seconds{service="shop",secret="cert"} ${renewed.certificate?.not_after}\n`
  assert.match(exposition(proxyFamilies(proxy)), expiry)
  for (const socket of [kept, webSocket]) socket.destroy()
})

test('without a certificate, nothing is served in plain text instead', async () => {
  serve(shop({ secret: 'cert', problems: ['is not set'] }))
  assert.is(await presented('shop.example'), undefined)
  const { status, text } = await fetchAt([host, shared], 'http://shop.example')
  assert.equal([status, text], [503, 'shop has no certificate: see "meseta service routes".\n'])
  assert.match(exposition(proxyFamilies(proxy)), 'secret="cert"} 0\n')
})

test('a separate port has one certificate for all names, for HTTP and for TCP', async () => {
  const listen = await freePort(0)
  for (const name of ['old', 'new']) {
    serve(routeTo('own', { listen, tls: certify(`DNS:${name}`), targets: web }))
    assert.is(await until(() => presented(undefined, listen), { what: 'TLS' }), `DNS:${name}`)
  }
  assert.is((await fetchAt([host, listen], 'https://new/a', { ca })).text, 'https /a')
  const breaking = createTcpServer((socket) =>
    socket.on('data', (data) =>
      `${data}` === 'break' ? socket.resetAndDestroy() : socket.write(data),
    ),
  )
  const targets = targetsAt(await portOf(breaking))
  serve(routeTo('own', { kind: 'tcp', listen, tls: certify('DNS:db'), targets }))
  const client = await until(() => secure(listen, 'any'), { what: 'the port' })
  await exchange(client, 'hello', /^hello$/)
  client.write('break')
  await until(() => client.destroyed, { what: 'the end of the connection' })
})

test('a service has several ports, and TCP and UDP may have the same', async () => {
  const listen = await freePort(0)
  const one = await datagramEcho('one')
  const other = await datagramEcho('other')
  const both = (port: number) => {
    const udp = routeTo('dns', { kind: 'udp', listen, targets: targetsAt(port) })
    const page = routeTo('dns', { hosts: ['dns.example'], targets: web })
    return routeTo('dns', { kind: 'tcp', listen, targets: echo, others: [page, udp] })
  }
  serve(both(one))
  const stream = await until(() => connected(listen), { what: 'the port' })
  await exchange(stream, 'hello', /^hello$/)
  assert.is((await fetchAt([host, shared], 'http://dns.example')).text, 'http /')
  const ann = new DatagramClient()
  const bob = new DatagramClient()
  await until(() => ann.send('ann', listen, host) === 'one ann', { what: 'an answer' })
  await until(() => bob.send('bob', listen, host) === 'one bob', { what: 'another answer' })
  serve(both(other))
  await until(() => ann.send('ann', listen, host) === 'other ann', { what: 'the new instance' })
  assert.not(ann.answers.some((answer) => answer.includes('bob')))
  stream.destroy()
})

test('a client of UDP leaves an instance that does not listen', async () => {
  const listen = await freePort(0)
  const [dead, alive] = targetsAt(await datagramEcho('dead'), await datagramEcho('alive'))
  serve(routeTo('dns', { kind: 'udp', listen, targets: [{ ...dead!, address: host }, alive!] }))
  const client = new DatagramClient()
  await until(() => client.send('hi', listen, host) === 'alive hi', { what: 'an answer' })
})

test('a route with an address listens only there', async () => {
  const listen = await freePort(0)
  const address = host.replace(/\d+$/, (last) => String((Number(last) % 250) + 1))
  serve(routeTo('local', { listen, addresses: [address], targets: web }))
  const answer = await until(() => fetchAt([address, listen], 'http://any'), { what: 'the port' })
  assert.is(answer.text, 'http /')
  assert.is(await connected(listen).catch(({ code }) => code), 'ECONNREFUSED')
})

test('a route may have the shared port: all of it, or the requests that no other wants', async () => {
  serve(routeTo('raw', { kind: 'tcp', listen: shared, targets: echo }))
  const stream = await until(() => connected(shared), { what: 'the port' })
  await exchange(stream, 'not HTTP', /^not HTTP$/)
  stream.destroy()
  serve(
    routeTo('raw', { kind: 'tcp', listen: shared, targets: web }),
    shop(certify('DNS:shop.example')),
  )
  await tlsPort()
  const other = await until(() => fetchAt([host, shared], 'http://other'), { what: 'the port' })
  assert.is(other.text, 'http /')
  assert.is((await fetchAt([host, shared], 'http://shop.example')).status, 308)
})

test.run()
