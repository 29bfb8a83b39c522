/** The relays between IPv4 and IPv6, on loopback. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { reset } from '../../src/base/reset.ts'
import { inwardPaths, outwardPaths, Relays } from '../../src/names/relays.ts'
import { translationsOf } from '../../src/names/rules.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('names: relays')
const relays = new Relays((line) => assert.unreachable(line))
test.after(() => relays.update([]))

const entriesOf = (target: object) => [
  { service: 'web', position: 2 },
  {
    service: 'web',
    index: 0,
    targets: [{ service_port: 80, weight: 1, current: true, ...target }],
  },
]

/** The port at 127.0.0.1 to which the kernel is to lead the service. */
async function relayed(protocol: string, port: number): Promise<number> {
  const entries = entriesOf({ protocol, address: '::1', port })
  const all = translationsOf(entries, '240.86.0.0/16', () => false)
  await relays.update(outwardPaths(all, '127.0.0.1', '::1'))
  const [{ destinations }] = [...relays.applyTo(all, '127.0.0.1').values()]
  assert.is(destinations[0].address, '127.0.0.1')
  return destinations[0].port
}

test('a connection reaches IPv6, outlasts its relay, and can be closed in one direction', async () => {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let heard = ''
    socket.on('data', (data) => (heard += data)).on('end', () => socket.end(`heard ${heard}`))
  })
  await once(server.listen(0, '::1'), 'listening')
  const { port } = server.address() as AddressInfo
  const front = await relayed('tcp', port)
  assert.is(await relayed('tcp', port), front)
  const client = connect(front, '127.0.0.1')
  await once(server, 'connection')
  await relays.update([])
  assert.is(await text(client.end('all')), 'heard all')
  server.close()
})

test('a client is reset if the instance does not listen', async () => {
  const client = connect(await relayed('tcp', 1), '127.0.0.1')
  assert.is(await text(client).catch(({ code }) => code), 'ECONNRESET')
})

test('a connection that is reset during its shutdown still closes', async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  await once(client, 'connect')
  client.end()
  process.nextTick(reset, client)
  const [hadError] = await once(client, 'close').finally(() => server.close())
  assert.is(hadError, false)
})

test('each client gets the answers to its own datagrams', async () => {
  const server = createSocket('udp6', (data, { port, address }) => server.send(data, port, address))
  await once(server.bind(0, '::1'), 'listening')
  const front = await relayed('udp', server.address().port)
  const ask = async (word: string) => {
    const client = createSocket('udp4')
    client.send(word, front, '127.0.0.1')
    const [answer] = await once(client, 'message')
    client.close()
    return String(answer)
  }
  assert.equal(await Promise.all(['one', 'two'].map(ask)), ['one', 'two'])
  server.close()
})

test('only its own host leads an IPv6 port to an instance behind a bridge', () => {
  const inner = { address: '10.87.0.2', port: 80 }
  const paths = (address: string, isLocal: boolean) =>
    inwardPaths(entriesOf({ protocol: 'tcp', address, port: 31_000, inner }), () => isLocal)
  assert.equal(paths('fd00::1', true), [
    { protocol: 'tcp', from: { address: 'fd00::1', port: 31_000 }, to: inner },
  ])
  assert.equal([...paths('fd00::1', false), ...paths('10.0.0.1', true)], [])
})

test.run()
