/** Limits of an HTTP server: who is beyond them is refused and counted, and nobody else notices. */
import { once } from 'node:events'
import { systemHttp } from '../../../src/adapters/system/system-http.ts'
import { takeBytes } from '../../../src/base/request-with-bytes.ts'
import type { HttpHandler } from '../../../src/runtime/ports.ts'
import { exchange, parseAnswer, RawConnection, rawRequest } from '../../support/raw-http.ts'
import { assert, suite } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'

const test = suite('http server')
const limits = { headerBytesMax: 1000, connectionsMax: 2 }
const listen = () =>
  systemHttp.listen({ host: '127.0.0.1', port: 0 }, limits, async (request) => {
    const body = await request.text()
    return new Response(body, { headers: { 'content-length': String(body.length) } })
  })

test('beyond the limit, the connection that was idle for longest gives way', async () => {
  const server = await listen()
  const idle = [new RawConnection(server.port), new RawConnection(server.port)]
  await until(() => server.connections === 2, { what: 'two connections' })
  const [first, second] = idle as [RawConnection, RawConnection]
  // One that sends half a body has a request.
  first.send(rawRequest('POST /', 'still', { 'Content-Length': '11' }))
  second.send(rawRequest('POST /', 'done'))
  await second.has('an answer', (received) => received.endsWith('done'))
  const third = new RawConnection(server.port)
  await until(() => second.closed, { what: 'the end of the idle one' })
  assert.is(server.refused.connections, 1)
  for (const [connection, text] of [
    [third, 'served'],
    [first, ' there'],
  ] as const) {
    connection.send(connection === first ? text : rawRequest('POST /', text))
    await connection.has('an answer', (received) => received.endsWith(text))
  }
  for (const connection of [first, third]) connection.end()
  await until(() => server.connections === 0, { what: 'no connections' })
  await server.close(0)
})

test('a request in HTTP/1.0 needs no host', async () => {
  const server = await listen()
  const connection = new RawConnection(server.port)
  connection.send('GET /readyz HTTP/1.0\r\n\r\n')
  await connection.has('a success', (received) => received.startsWith('HTTP/1.1 200 '))
  connection.end()
  await server.close(0)
})

test('a connection gives way after pipelined requests too', async () => {
  const server = await listen()
  const pipelining = new RawConnection(server.port)
  pipelining.send(rawRequest('POST /', 'first') + rawRequest('POST /', 'second'))
  await pipelining.has('two answers', (received) => received.endsWith('second'))
  const others = [new RawConnection(server.port), new RawConnection(server.port)]
  await until(() => pipelining.closed, { what: 'the end of the idle one' })
  for (const connection of others) connection.end()
  await server.close(0)
})

test('a complete body can be read, also after its client has gone, but half a body cannot', async () => {
  const bodies: string[] = []
  let begun = 0
  const server = await systemHttp.listen(
    { host: '127.0.0.1', port: 0 },
    limits,
    async (request) => {
      begun++
      if (request.url.endsWith('/late')) await once(request.signal, 'abort')
      const text = (bytes: Uint8Array) => Buffer.from(bytes.buffer).toString()
      bodies.push(await takeBytes(request).then(text, () => 'refused'))
      return new Response()
    },
  )
  const rows = [
    ['/', ' half', 'first half'],
    ['/', '', 'refused'],
    ['/late', ' half', 'first half'],
    ['/late', '', 'refused'],
  ]
  for (const [index, [path, rest, expected]] of rows.entries()) {
    const client = new RawConnection(server.port)
    client.send(rawRequest(`POST ${path}`, 'first', { 'Content-Length': '10' }))
    await until(() => begun > index, { what: 'the request' })
    client.socket.end(rest)
    await until(() => bodies.length > index, { what: `the body of row ${index}` })
    assert.is(bodies[index], expected)
    client.end()
  }
  await server.close(0)
})

async function answerOf(handle: HttpHandler): Promise<unknown> {
  const server = await systemHttp.listen({ host: '127.0.0.1', port: 0 }, limits, handle)
  const answer = await fetch(`http://127.0.0.1:${server.port}`, { method: 'POST', body: 'signed' })
  return answer.json().finally(() => server.close(0))
}

test('reading the bytes of a request uses its body up, and leaves that of a clone whole', async () => {
  const answer = await answerOf(async (request) => {
    const clone = request.clone()
    const { length } = await request.bytes()
    return Response.json([length, request.bodyUsed, await clone.text()])
  })
  assert.equal(answer, [6, true, 'signed'])
})

test('a spread copies all members of an exchange', async () => {
  const answer = await answerOf((_request, _client, given) => {
    const { isOpen, cut } = { ...given }
    return Response.json([isOpen, typeof cut])
  })
  assert.equal(answer, [true, 'function'])
})

test('a body in tiny chunks arrives whole, and in few pieces', async () => {
  const pieces: Uint8Array[] = []
  const server = await systemHttp.listen(
    { host: '127.0.0.1', port: 0 },
    limits,
    async ({ body }) => {
      for await (const piece of body!) pieces.push(piece)
      return new Response('read')
    },
  )
  const client = new RawConnection(server.port)
  const head = 'POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n'
  client.send(`${head}${'1\r\na\r\n1\r\nb\r\n'.repeat(10_000)}0\r\n\r\n`)
  await client.has('an answer', (received) => received.includes('read'))
  assert.is(Buffer.concat(pieces).toString(), 'ab'.repeat(10_000))
  assert.ok(pieces.length < 200, `${pieces.length} pieces`)
  client.end()
  await server.close(0)
})

test('pipelined requests are served one after the other', async () => {
  const steps: string[] = []
  const server = await systemHttp.listen(
    { host: '127.0.0.1', port: 0 },
    limits,
    async (request) => {
      steps.push('begin')
      const body = await request.text()
      steps.push(body)
      return new Response(`got ${body}`)
    },
  )
  const client = new RawConnection(server.port)
  client.send(['a', 'b', 'c'].map((body) => rawRequest('POST /', body)).join(''))
  await client.has('three answers', (received) => received.includes('got c'))
  assert.equal(steps, ['begin', 'a', 'begin', 'b', 'begin', 'c'])
  client.end()
  await server.close(0)
})

test('invalid requests, and those with too large headers, are answered and counted', async () => {
  const server = await listen()
  const long = await exchange(server.port, 'GET /', '', { Long: 'x'.repeat(2000) })
  assert.is(long.status, 431)
  const broken = new RawConnection(server.port)
  broken.send('nonsense\r\n\r\n')
  await until(() => broken.closed, { what: 'the end of the connection' })
  assert.is(parseAnswer(broken.received).status, 400)
  assert.equal(server.refused, { connections: 0, headers: 1, malformed: 1, timeout: 0 })
  await server.close(0)
})

test.run()
