/** The proxy between real clients and real servers. */
import { execFileSync } from 'node:child_process'
import { createServer, request as open, type RequestListener, type Server } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net'
import { proxyFamilies } from '../../actors/proxy/metrics.ts'
import type { Route, RouteTarget } from '../../protocol/network/routes.ts'
import { systemClock } from '../../src/adapters/index.ts'
import { exposition } from '../../src/base/metrics/prometheus.ts'
import { ProxyServer } from '../../src/proxy/server.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('proxy')
const servers: Array<{ close(): unknown; closeAllConnections?(): void }> = []
const settings = {
  clock: systemClock,
  host: '127.0.0.1',
  port: 0,
  connectionsMax: 100,
  answerMs: 60_000,
  log: () => {},
}
let proxy: ProxyServer
let port = 0
let revision = 0

test.before(async () => {
  proxy = new ProxyServer(settings)
  port = await proxy.start()
})
test.after(async () => {
  await proxy.stop(0)
  for (const server of servers) {
    server.closeAllConnections?.()
    server.close()
  }
})

async function serve(answer: RequestListener): Promise<{ server: Server; port: number }> {
  const server = createServer(answer)
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return { server, port: (server.address() as AddressInfo).port }
}

/** Gives the service these ports, all with the same weight. */
function lead(ports: readonly number[], given: Partial<Route> = {}): void {
  const targets = ports.map(
    (each, index): RouteTarget => ({
      task_id: `t-${each}`,
      index,
      version: index + 1,
      address: '127.0.0.1',
      port: each,
      weight: 100 / ports.length,
    }),
  )
  const standard = { kind: 'http', hosts: ['web'], path: '/', sticky: false, header: {} } as const
  proxy.table.put({ service: 'web', revision: ++revision, ...standard, targets, ...given })
  proxy.update()
}

interface Answer {
  readonly status: number
  readonly text: string
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
}

function ask(options: object = {}, body?: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const headers = { host: 'web', ...(options as { headers?: object }).headers }
    const request = open({ host: '127.0.0.1', port, ...options, headers }, (answer) => {
      let text = ''
      answer.on('data', (data) => {
        text += data
      })
      answer.on('end', () =>
        resolve({ status: answer.statusCode ?? 0, text, headers: answer.headers }),
      )
      answer.on('error', reject)
    })
    request.on('error', reject)
    request.end(body)
  })
}

/** A port on which nobody listens. */
async function deadPort(): Promise<number> {
  const { server, port: dead } = await serve(() => {})
  await new Promise((resolve) => server.close(resolve))
  return dead
}

test('a request arrives with its body and headers, and the answer comes back', async () => {
  const { port: own } = await serve((request, response) => {
    let body = ''
    request.on('data', (data) => {
      body += data
    })
    request.on('end', () => {
      const { 'x-a': a, 'x-forwarded-for': client, connection } = request.headers
      response.writeHead(201, { 'x-b': ['1', '2'] })
      response.end(JSON.stringify([request.method, request.url, a, client, connection, body]))
    })
  })
  lead([own])
  const headers = { 'x-a': 'b', connection: 'x-c', 'x-c': 'secret' }
  const {
    status,
    text,
    headers: answered,
  } = await ask({ method: 'PUT', path: '/a?b=c', headers }, 'hello')
  assert.is(status, 201)
  assert.is(answered['x-b'], '1, 2')
  assert.equal(JSON.parse(text), ['PUT', '/a?b=c', 'b', '127.0.0.1', 'keep-alive', 'hello'])
  assert.is((await ask({ headers: { host: 'other' } })).status, 404)
})

test('a proxy that has not read the routes yet answers 503, not 404', async () => {
  const fresh = new ProxyServer(settings)
  const at = { port: await fresh.start() }
  try {
    assert.is((await ask(at)).status, 503)
    fresh.table.replace([], new Map())
    assert.is((await ask(at)).status, 404)
  } finally {
    await fresh.stop(0)
  }
})

test('another instance is tried if nothing has reached the first one', async () => {
  const { port: alive } = await serve((_, response) => response.end('alive'))
  lead([await deadPort(), alive])
  for (const method of ['POST', 'GET', 'POST', 'GET'])
    assert.is((await ask({ method }, method === 'POST' ? 'body' : undefined)).text, 'alive')
})

test('an instance is avoided once several clients have given up on it', async () => {
  const waiting = []
  const frozen = await serve((request) => waiting.push(request.socket))
  const working = await serve((_, response) => response.end('working'))
  lead([frozen.port])
  const impatient = new AbortController()
  for (let i = 0; i < 3; i++) ask({ signal: impatient.signal }).catch(() => {})
  await until(() => waiting.length === 3, { what: 'the requests to arrive' })
  lead([frozen.port, working.port])
  impatient.abort()
  await until(() => waiting.every(({ closed }) => closed), { what: 'the proxy to give up' })
  for (let i = 0; i < 4; i++) assert.is((await ask()).text, 'working')
})

test('what may have changed something is never sent twice', async () => {
  const seen: string[] = []
  const breaking: RequestListener = (request) => {
    seen.push(request.method ?? '')
    request.socket.destroy()
  }
  const { port: one } = await serve(breaking)
  const { port: other } = await serve(breaking)
  const { port: alive } = await serve((_, response) => response.end('alive'))
  lead([one, other])
  assert.is((await ask({ method: 'POST' }, 'order')).status, 502)
  assert.equal(seen, ['POST'])
  assert.is((await ask()).status, 502)
  assert.equal(seen, ['POST', 'GET', 'GET'], 'a request that ends its instances is given up')
  lead([one, alive])
  assert.is((await ask()).text, 'alive')
  assert.is((await ask()).text, 'alive')
})

test('connections to instances are used again', async () => {
  const { server, port: own } = await serve((_, response) => response.end('hello'))
  let connections = 0
  server.on('connection', () => connections++)
  lead([own])
  for (let i = 0; i < 5; i++) assert.is((await ask()).text, 'hello')
  assert.is(connections, 1)
})

test('requests at the same time share connections, and each gets its own answer', async () => {
  const bodyOf = (path = '') => `${path}.`.repeat(path.endsWith('0') ? 30_000 : 1)
  const { server, port: own } = await serve(({ url }, response) => response.end(bodyOf(url)))
  let connections = 0
  server.on('connection', () => connections++)
  lead([own])
  const clients = Array.from({ length: 10 }, async (_, client) => {
    for (let round = 0; round < 10; round++) {
      const path = `/${round}/${(client + round) % 10}`
      assert.ok((await ask({ path })).text === bodyOf(path), path)
    }
  })
  await Promise.all(clients)
  assert.ok(connections <= clients.length, `${connections} connections`)
})

test('a request waits while a service has no instance', async () => {
  const { port: late } = await serve((_, response) => response.end('late'))
  lead([])
  const asked = ask()
  lead([late])
  assert.is((await asked).text, 'late')
})

test('clients that ask for the tested version get it, and sticky ones return to their instance', async () => {
  const named = (name: string) => serve((_, response) => response.end(name))
  const one = await named('one')
  const two = await named('two')
  lead([one.port, two.port], { header: { 'X-Beta': 'yes|true' }, tested: 2 })
  for (let i = 0; i < 3; i++) assert.is((await ask({ headers: { 'x-beta': 'yes' } })).text, 'two')
  lead([one.port, two.port], { sticky: true })
  const first = await ask()
  const cookie = String(first.headers['set-cookie']).split(';')[0]
  for (let i = 0; i < 3; i++) {
    const next = await ask({ headers: { cookie } })
    assert.equal([next.text, next.headers['set-cookie']], [first.text, undefined])
  }
})

test('a request that has begun ends on its instance, though that has left the route', async () => {
  let answer = () => {}
  const { port: old } = await serve((_, response) => {
    response.write('slow')
    answer = () => response.end(' but whole')
  })
  const { port: young } = await serve((_, response) => response.end('new'))
  lead([old])
  const asked = ask()
  await until(() => answer.toString().includes('whole'), { what: 'the request' })
  lead([young])
  assert.is((await ask()).text, 'new')
  answer()
  assert.is((await asked).text, 'slow but whole')
})

test('other protocols pass: those that begin as HTTP, and those over TCP', async () => {
  const { server, port: own } = await serve(() => {})
  server.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\nConnection: Upgrade\r\n\r\n')
    socket.pipe(socket)
  })
  lead([own])
  const answered = await new Promise<string>((resolve, reject) => {
    const headers = { host: 'web', connection: 'Upgrade', upgrade: 'echo' }
    const request = open({ host: '127.0.0.1', port, headers })
    request.on('error', reject)
    request.on('upgrade', (_, socket) => {
      socket.on('data', (data) => {
        resolve(String(data))
        socket.destroy()
      })
      socket.write('hello')
    })
    request.end()
  })
  assert.is(answered, 'hello')

  const echo = createTcpServer((socket) => socket.pipe(socket))
  servers.push(echo)
  await new Promise<void>((resolve) => echo.listen(0, '127.0.0.1', resolve))
  const listen = await deadPort()
  lead([await deadPort(), (echo.address() as AddressInfo).port], { kind: 'tcp', hosts: [], listen })
  const text = await new Promise<string>((resolve, reject) => {
    const attempt = () => {
      const client = connect(listen, '127.0.0.1', () => client.end('bytes'))
      client.on('error', () => setTimeout(attempt, 20))
      client.on('data', (data) => resolve(String(data)))
    }
    attempt()
    setTimeout(() => reject(new Error('no answer')), 60_000).unref()
  })
  assert.is(text, 'bytes')

  const idle = connect(listen, '127.0.0.1')
  const timers = () => String(execFileSync('ss', ['-tno', `sport = :${listen}`]))
  await until(() => timers().includes('keepalive'), { what: 'probes for an idle client' })
  idle.destroy()
})

/** Series of a service by their names with labels, without that of the service. */
function series(service: string): Map<string, number> {
  const lines = exposition(proxyFamilies(proxy)).split('\n')
  const mark = `service="${service}",`
  return new Map(
    lines
      .filter((line) => line.includes(mark))
      .map((line) => {
        const [, name = '', value] = /^(.*) (\S+)$/.exec(line.replace(mark, '')) ?? []
        return [name.replace('meseta_proxy_', ''), Number(value)]
      }),
  )
}

test('answers, failures, bytes and times are counted by version', async () => {
  const { port: own } = await serve((request, response) => {
    request.resume()
    if (request.url === '/broken') request.socket.destroy()
    else response.writeHead(request.url === '/' ? 200 : 404).end('x'.repeat(10_000))
  })
  const counted = { service: 'counted', hosts: ['counted'] }
  const headers = { host: 'counted' }
  lead([own], counted)
  for (const path of ['/', '/', '/missing']) await ask({ path, headers })
  await ask({ method: 'POST', path: '/broken', headers }, 'y'.repeat(5000))
  const found = series('counted')
  const value = (name: string) => found.get(name) ?? 0
  assert.is(value('requests_total{version="1",code="200"}'), 2)
  assert.is(value('requests_total{version="1",code="404"}'), 1)
  assert.is(value('requests_total{version="1",code="502"}'), 1)
  assert.is(value('failures_total{version="1",reason="broken"}'), 1)
  assert.is(value('response_seconds_count{version="1"}'), 4)
  assert.is(value('response_seconds_bucket{version="1",le="+Inf"}'), 4)
  assert.ok(value('response_seconds_bucket{version="1",le="5"}') > 0)
  assert.ok(value('received_bytes_total{version="1"}') > 30_000)
  assert.ok(value('received_bytes_total{version="1"}') < 35_000)
  assert.ok(value('sent_bytes_total{version="1"}') > 5000)
  assert.is(value('connections{version="1"}'), 0)
})

test.run()
