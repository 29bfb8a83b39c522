/**
 * The proxy passes traffic unchanged: the same bytes go to a server directly and through the proxy,
 * and both ends must see the same. Texts have one character for each byte.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, request as open } from 'node:http'
import { connect, createServer as createTcpServer } from 'node:net'
import { systemClock } from '../../src/adapters/index.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import {
  answerMs,
  answers,
  ask,
  chunked,
  expire,
  fileName,
  head,
  instance,
  lead,
  listening,
  manyHeaders,
  ok,
  Peer,
  port,
  timerOf,
  trust,
  utf8,
  withProxy,
} from '../support/raw-proxy.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = withProxy(suite('proxy, raw bytes'))

const h2c = ['Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: AAMAAABk']
const offer = ['Connection: Upgrade', 'Upgrade: echo']
const switching = head('HTTP/1.1 101 Switching Protocols', ...offer, fileName)

/** What a message means: all but the headers of its connection, and those that a proxy adds. */
async function meaningOf(message: IncomingMessage) {
  const own = /^(connection|keep-alive|upgrade|http2-settings|date|x-forwarded-.*)$/i
  const framing = /^(content-length|transfer-encoding|trailer)$/i
  const { method, url, statusCode, statusMessage, rawHeaders } = message
  const headers = rawHeaders.flatMap((name, index) =>
    index % 2 === 1 || own.test(name) || framing.test(name) ? [] : [name, rawHeaders[index + 1]],
  )
  let body = ''
  for await (const part of message) body += part.toString('latin1')
  return { method, url, statusCode, statusMessage, headers, body, trailers: message.rawTrailers }
}

const requests: Record<string, string> = {
  'a file name after the length': `${ask('PUT /', 'Content-Length: 2', fileName)}ok`,
  'repeated and empty headers': ask('GET /', 'a: 1', 'B:', 'A: 2', 'Proxy-Authorization: Basic x'),
  'thousands of headers': ask('GET /', ...manyHeaders),
  'a path that is not normal': ask('GET //a/../b%2f%zz?c=|'),
  trailers: `${ask('POST /', chunked, 'Trailer: Sum', 'TE: trailers')}2\r\nok\r\n0\r\nSum: \xff\r\n\r\n`,
  'announced trailers without chunks': `${ask('POST /', 'Trailer: Sum', 'Content-Length: 2')}ok`,
  'a GET with a body': `${ask('GET /', chunked)}2\r\nok\r\n0\r\n\r\n`,
  'a length that Connection names': `${ask('GET /', 'Connection: Content-Length', 'Content-Length: 2')}ok`,
  'an offer of h2c with a length': `${ask('POST /', ...h2c, fileName, 'Content-Length: 2')}ok`,
  'an offer of h2c with chunks': `${ask('POST /', ...h2c, chunked)}2\r\nok\r\n0\r\n\r\n`,
  'another offer with a length': `${ask('POST /', ...offer, 'Content-Length: 2')}ok`,
  'another offer with a long body':
    ask('PUT /', ...offer, 'Content-Length: 900000') + 'x'.repeat(9e5),
}
for (const [name, bytes] of Object.entries(requests)) {
  test(`a request arrives unchanged: ${name}`, async () => {
    const seen: object[] = []
    const server = createServer({ maxHeaderSize: 65_536 }, async (request, response) => {
      seen.push(await meaningOf(request))
      response.end('done')
    })
    server.maxHeadersCount = 0
    const own = await listening(server)
    lead([own])
    for (const to of [own, port]) await new Peer(to).send(bytes).gets(/^HTTP\/1.1 200 .*done$/s)
    assert.equal(seen[1], seen[0])
  })
}

for (const [name, bytes] of Object.entries(answers)) {
  test(`an answer arrives unchanged: ${name}`, async () => {
    const { own, next } = await instance()
    const seen = []
    for (const to of [own, port]) {
      const address = { host: '127.0.0.1', port: to, headers: { host: 'web' } }
      const request = open({ ...address, agent: false, maxHeaderSize: 65_536 })
      request.maxHeadersCount = 0
      const answered = once(request.end(), 'response')
      ;(await next()).end(bytes)
      seen.push(await meaningOf((await answered)[0]))
    }
    assert.equal(seen[1], seen[0])
  })
}

test('answers are adapted to what the client can read, and invalid ones give 502', async () => {
  const { next } = await instance()
  const post = ask('POST /', 'Connection: close')
  const rows: Array<[request: string, answer: string, expected: RegExp]> = [
    [head('POST / HTTP/1.0', 'Host: web'), answers.trailers ?? '', /close\r\n\r\nok$/],
    [post, 'HTTP/1.1 200 OK\nContent-Length: 2\n\nok', /^HTTP\/1.1 200 OK\r\n.*ok$/s],
    [post, `${ok('Content-Length: 2')}ok and more`, /\r\nok$/],
    [
      post,
      head('HTTP/1.1 103 Hints', 'Link: </a>') + ok(),
      /^\S+ 103 Hints\r\nLink: <\/a>.* 200 /s,
    ],
    [post, `${ok(chunked)}2\r\nok\r\n`, /ok\r\n$|^$/],
    [post, head('HTTP/1.1 426 Upgrade Required', ...offer), /\r\nUpgrade: echo\r\n/],
    [post, head('HTTP/1.1 099 Low'), /^HTTP\/1.1 502 /],
    [post, head('HTTP/1.1 200 \x01'), /^HTTP\/1.1 502 /],
    [post, ok('X: \x7f'), /^HTTP\/1.1 502 /],
    [post, switching, /^HTTP\/1.1 502 /],
    [post, 'not HTTP', /^HTTP\/1.1 502 /],
  ]
  for (const [request, answer, expected] of rows) {
    const client = new Peer(port).send(request)
    const server = await next()
    assert.not.match(server.received, /chunked/)
    server.end(answer)
    assert.match(await client.all(), expected, answer)
  }
})

test('unencoded bytes in a target pass, also on a reused connection, and bodies stay', async () => {
  const { next } = await instance({ path: '/café' })
  const client = new Peer(port)
  const line = utf8('POST /café?q=à')
  const body = `${line} HTTP/1.1\r\n`
  for (const status of [200, 201]) {
    client.send(ask(line, `Content-Length: ${body.length}`))
    const server = await next()
    client.send(body)
    const seen = await server.gets(/\r\n\r\n.+\r\n/)
    assert.ok(seen.startsWith(body) && seen.endsWith(body), seen)
    server.send(head(`HTTP/1.1 ${status} OK`, 'Content-Length: 0'))
    await client.gets(new RegExp(` ${status} OK`))
  }
})

test('an answer may repeat its length, and an invalid one is refused with the cause', async () => {
  const { next } = await instance()
  const answerWith = async (second: number) => {
    const client = new Peer(port).send(ask('POST /', 'Connection: close'))
    const server = await next()
    server.end(`${ok('Content-Length: 2', `content-length: ${second}`)}ok`)
    return client.all()
  }
  assert.match(await answerWith(2), /^HTTP.1.1 200 .*\r\n\r\nok$/s)
  assert.match(await answerWith(1), /^HTTP.1.1 502 .*invalid answer: .*Content-Length/s)
})

test('requests that cannot pass are refused with the cause', async () => {
  const refusals: Array<[string, RegExp]> = [
    [ask('BAN /'), /^HTTP.1.1 400 .*not valid HTTP.1: .*method/s],
    [ask('POST /', chunked, 'Content-Length: 1'), /^HTTP.1.1 400 .*not valid HTTP.1: /s],
    [head('GET / HTTP/1.1'), /^HTTP.1.1 400 .*Host header/s],
    [ask('CONNECT web:443'), /^HTTP.1.1 501 .*CONNECT/s],
  ]
  for (const [text, refusal] of refusals)
    assert.match(await new Peer(port).send(text).all(), refusal)
})

test('OPTIONS * reaches the service of the host', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(ask('OPTIONS *'))
  const server = await next(/^OPTIONS \* /)
  server.end(ok('Content-Length: 0'))
  await client.gets(/^HTTP.1.1 200/)
})

test('a connection goes on after a declined upgrade, and a 101 needs no Connection', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(ask('GET /1', ...offer))
  const first = await next()
  first.send(`${ok('Content-Length: 2')}no`)
  await client.gets(/no$/)
  client.send(ask(utf8('GET /é'), ...offer))
  const second = await next(new RegExp(utf8('^GET /é ')))
  second.send(`${head('HTTP/1.1 101 Switching Protocols', 'Upgrade: echo')}hello`)
  await client.gets(/ 101 .*Connection: Upgrade.*hello$/s)
  const inside = utf8('GET /é HTTP/1.1\r\n')
  client.send(inside)
  await second.gets(new RegExp(`\r\n\r\n${inside}$`))
})

test('a whole URL names the host, and two hosts are refused', async () => {
  const { next } = await instance()
  new Peer(port).send(head('POST http://web/a?b HTTP/1.1', 'Host: other'))
  assert.match((await next()).end(ok()).received, /^POST \/a\?b HTTP\/1.1\r\nHost: web\r\n/)
  assert.match(await new Peer(port).send(ask('GET /', 'Host: other')).all(), /^HTTP\/1.1 400 /)
})

test('forwarding headers are believed only from listed addresses', async () => {
  const { next } = await instance()
  const claims = ['X-Forwarded-For: 10.0.0.1', 'X-Forwarded-Proto: https', 'X-Forwarded-Host: shop']
  const others = ['Forwarded: for=10.0.0.1', 'X-Real-IP: 10.0.0.1', 'X_Forwarded_Port: 443']
  const told = async (...more: string[]) => {
    new Peer(port).send(ask('POST /', ...claims, ...others, ...more))
    return (await next()).end(ok()).received.match(/^.*(forwarded|real).*$/gim)
  }
  const own = ['X-Forwarded-For: 127.0.0.1', 'X-Forwarded-Host: web', 'X-Forwarded-Proto: http']
  for (const more of [[], offer, h2c]) assert.equal(await told(...more), own)
  trust('127.0.0.1')
  const both = 'X-Forwarded-For: 10.0.0.1, 127.0.0.1'
  assert.equal(await told(), [...others, both, claims[2], claims[1]])
  trust('')
})

test('headers arrive before a body that takes its time, in both directions', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(ask('POST /', fileName, chunked))
  const server = (await next()).send(ok(fileName, chunked))
  for (const each of [await client.gets(/\r\n\r\n/), server.received])
    assert.ok(each.includes(fileName))
  client.send('0\r\n\r\n')
  await server.gets(/0\r\n\r\n$/)
  server.end('0\r\n\r\n')
  await client.gets(/0\r\n\r\n$/)
})

test('the time for an answer begins when the upload is complete', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(`${ask('PUT /', 'Content-Length: 4')}ab`)
  const server = await next(/ab$/)
  assert.is(timerOf(answerMs), undefined)
  client.send('cd')
  await server.gets(/abcd$/)
  await expire(answerMs)
  assert.match(await client.all(), /^HTTP\/1.1 504 /)
})

test('an upload that either side stalls is ended', async () => {
  const { next } = await instance()
  const silent = new Peer(port).send(`${ask('PUT /', 'Content-Length: 4')}ab`)
  await next(/ab$/)
  await expire(60_000)
  await silent.gets(/^HTTP\/1.1 408 /)

  const eager = new Peer(port).send(ask('PUT /', 'Content-Length: 90000000'))
  ;(await next()).socket.pause()
  eager.socket.write(Buffer.alloc(80e6))
  await expire(answerMs)
  await eager.gets(/^HTTP\/1.1 504 /)
})

test('the refusal of an upload reaches a client that first sends all of it', async () => {
  const refusal = head('HTTP/1.1 413 Too Large', 'Content-Length: 0')
  const refusing = createTcpServer((socket) =>
    socket.once('data', () => socket.pause().write(refusal, () => socket.destroy())),
  )
  lead([await listening(refusing)])
  for (const connection of ['close', 'keep-alive']) {
    const client = new Peer(port)
    client.socket.pause()
    client.send(ask('PUT /', 'Content-Length: 20000000', `Connection: ${connection}`))
    assert.not.ok(await new Promise((sent) => client.socket.write(Buffer.alloc(20e6), sent)))
    client.socket.resume()
    await client.gets(/^HTTP\/1.1 413 /)
  }
})

test('a client that has closed its side gets its answer, and the instance learns of it', async () => {
  const { next } = await instance()
  for (const request of [ask('GET /'), `${ask('POST /', ...h2c, 'Content-Length: 2')}ok`]) {
    const client = new Peer(port).end(request)
    const server = await next()
    await server.all()
    server.end(`${ok('Content-Length: 4')}late`)
    assert.match(await client.all(), /late$/)
  }
})

test('pipelined requests take effect in their order, also around offers', async () => {
  const steps: string[] = []
  const server = createServer(({ url = '' }, response) => {
    steps.push(`begin ${url}`)
    systemClock.defer(() => {
      steps.push(`end ${url}`)
      response.end(url)
    })
  })
  lead([await listening(server)])
  const all = [
    ask('POST /1'),
    ask('GET /2', ...h2c),
    ask('GET /3'),
    ask('GET /4', ...offer, 'Connection: close'),
  ]
  const received = await new Peer(port).send(all.join('')).all()
  assert.equal(received.match(/(?<=\r\n)\/\d/g), ['/1', '/2', '/3', '/4'])
  assert.equal(
    steps,
    [1, 2, 3, 4].flatMap((each) => [`begin /${each}`, `end /${each}`]),
  )
})

test('an upgrade with a body passes, and each direction ends by itself', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(`${ask('POST /', ...offer, 'Content-Length: 4')}bodyearly`)
  const server = await next(/Upgrade: echo.*body$/s)
  server.end(`${switching}hello`)
  assert.match(await client.all(), /^HTTP\/1.1 101 .*hello$/s)
  assert.ok(client.received.includes(fileName))
  client.end(' and late')
  assert.match(await server.all(), /bodyearly and late$/)
})

test('nothing follows a declined upgrade to the instance', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(ask('GET /', ...offer) + ask('GET /hidden'))
  const server = (await next()).send(ok('Content-Length: 3000000') + 'x'.repeat(3e6))
  assert.is((await client.all()).split('\r\n\r\n')[1]?.length, 3e6)
  assert.not.match(await server.all(), /hidden/)
})

test('upgrades wait for an instance, try another, are sticky, and time out', async () => {
  const one = await instance()
  const two = await instance()
  lead([])
  const first = new Peer(port).send(ask('GET /', ...offer))
  await until(() => timerOf(100), { what: 'the proxy to wait' })
  lead([await freePort(), two.own], { sticky: true })
  ;(await two.next()).send(switching)
  const [, cookie] = /Set-Cookie: ([^;]+)/.exec(await first.gets(/ 101 .*\r\n\r\n/s)) ?? []
  lead([one.own, two.own], { sticky: true })
  for (let round = 0; round < 3; round++) {
    const client = new Peer(port).send(ask('POST /', ...offer, `Cookie: ${cookie}`))
    await two.next()
    await expire(answerMs)
    assert.match(await client.all(), /^HTTP\/1.1 504 /)
  }
})

test('a client that resets its connection does not end the proxy', async () => {
  const { next } = await instance()
  const lost = new Peer(port).send(head('GET / HTTP/1.1', 'Host: nobody', ...offer))
  await lost.gets(/^HTTP\/1.1 404 /)
  lost.socket.resetAndDestroy()
  for (const more of [[], offer]) {
    const client = new Peer(port).send(ask('POST /', ...more))
    const server = await next()
    client.socket.resetAndDestroy()
    await server.all()
  }
})

test('TCP clients wait for an instance, and get all its bytes after closing their side', async () => {
  const route = { kind: 'tcp', hosts: [], listen: await freePort() } as const
  const { own, next } = await instance(route)
  lead([], route)
  const socket = await until(
    async () => {
      const attempt = connect({ port: route.listen, host: '127.0.0.1', allowHalfOpen: true })
      return once(attempt, 'connect').then(() => attempt)
    },
    { what: 'the port' },
  )
  const client = new Peer(socket).end('question')
  await until(() => timerOf(100), { what: 'the proxy to wait' })
  lead([own], route)
  const server = await next(/question/)
  await server.all()
  server.end('x'.repeat(30e6))
  assert.is((await client.all()).length, 30e6)
})

test.run()
