import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import packets from 'dns-packet'
import { serveDns } from '../../../src/names/dns-server.ts'
import { parseRange } from '../../../src/names/range.ts'
import {
  nameServersIn,
  taskNsswitchConf,
  taskResolvConf,
  withNamedZone,
} from '../../../src/names/resolv-conf.ts'
import { response, Zone } from '../../../src/names/zone.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('names: the resolver')

const zone = new Zone(
  {
    default_roles: ['*', 'services'],
    entries: [
      { service: 'db', position: 2, aliases: ['Data.Base', 'My_Web', 'db.shop'] },
      { service: 'db', index: 0, position: 3 },
      { service: 'db', index: 1, position: 4 },
      { service: 'db-1', position: 5 },
      { service: 'My_Web', position: 6 },
      { service: 'shop/db', position: 7 },
      { service: 'eng/web/db', position: 258 },
    ],
  },
  '240.86.0.0/16',
)

const queryOf = (name, type = 'A') => ({ type: 'query', id: 7, questions: [{ name, type }] })

function lookUp(name, type = 'A') {
  const answer = zone.answer(queryOf(name, type))
  if (answer === undefined) return 'forwarded'
  const { rcode, answers } = packets.decode(answer)
  return rcode === 'NOERROR' ? answers.map(({ data }) => data).join() : rcode
}

test('services, instances and aliases have names in their role, in any case', () => {
  assert.is(lookUp('db.meseta.internal'), '240.86.0.2')
  assert.is(lookUp('DB-0.Meseta.Internal'), '240.86.0.3')
  assert.is(lookUp('data.base.meseta.internal'), '240.86.0.2')
  assert.is(lookUp('db.web.eng.meseta.internal'), '240.86.1.2')
  assert.is(lookUp('db.services.meseta.internal'), '240.86.0.2', 'the role of storage')
  assert.is(lookUp('my_web.shop.meseta.internal'), 'NXDOMAIN')
})

test('a service wins over an instance, and both over an alias', () => {
  assert.is(lookUp('db-1.meseta.internal'), '240.86.0.5')
  assert.is(lookUp('my_web.meseta.internal'), '240.86.0.6')
  assert.is(lookUp('db.shop.meseta.internal'), '240.86.0.7')
})

test('a known name has no data of other types, and addresses resolve back', () => {
  assert.is(lookUp('db.meseta.internal', 'AAAA'), '')
  assert.is(lookUp('other.meseta.internal', 'AAAA'), 'NXDOMAIN')
  assert.is(lookUp('2.0.86.240.in-addr.arpa', 'PTR'), 'db.meseta.internal')
  for (const name of ['db', 'example.com', 'notmeseta.internal', '1.0.0.10.in-addr.arpa'])
    assert.is(lookUp(name), 'forwarded')
})

test('a name with others below it exists, and a negative answer says how long it holds', () => {
  for (const name of ['meseta.internal', 'eng.meseta.internal', '0.86.240.in-addr.arpa'])
    assert.is(lookUp(name), '', name)
  for (const query of [queryOf('other.meseta.internal'), queryOf('db.meseta.internal', 'AAAA')]) {
    const [{ name, type, data }] = packets.decode(zone.answer(query)).authorities
    assert.equal([name, type, data.minimum], ['meseta.internal', 'SOA', 1])
  }
})

test('a slow server may still answer after the next one has been asked', async () => {
  const slow = createSocket('udp4')
  const silent = createSocket('udp4')
  await Promise.all([slow, silent].map((each) => once(each.bind(0, '127.0.0.1'), 'listening')))
  const upstreams = [slow, silent].map((each) => ({ host: '127.0.0.1', port: each.address().port }))
  const options = { address: '127.0.0.1', answer: () => undefined, nextMs: 1, upstreamMs: 60_000 }
  const own = await serveDns({ ...options, upstreams: () => upstreams })
  const client = new Resolver({ timeout: 20_000 })
  client.setServers([`127.0.0.1:${own.ports.udp}`])
  const found = client.resolve4('slow.test')
  const [[data, { port }]] = await Promise.all([once(slow, 'message'), once(silent, 'message')])
  const record = { name: 'slow.test', type: 'A', data: '192.0.2.1' } as const
  slow.send(response(packets.decode(data), 0, [record]), port, '127.0.0.1')
  assert.equal(await found, ['192.0.2.1'])
  for (const each of [slow, silent, own]) each.close()
})

test('the first server is asked again ten seconds after it has failed', async () => {
  let nowMs = 0
  const serve = (answer, upstreams = []) =>
    serveDns({
      address: '127.0.0.1',
      answer,
      upstreams: () => upstreams,
      nextMs: 60_000,
      now: () => nowMs,
    })
  const saying = (query, data) =>
    response(query, 0, [{ name: query.questions[0].name, type: 'A', data }])
  const first = await serve((query) =>
    nowMs === 0 ? response(query, 2) : saying(query, '192.0.2.1'),
  )
  const second = await serve((query) => saying(query, '192.0.2.2'))
  const upstreams = [first, second].map(({ ports }) => ({ host: '127.0.0.1', port: ports.udp }))
  const own = await serve(() => undefined, upstreams)
  const client = new Resolver({ timeout: 20_000 })
  client.setServers([`127.0.0.1:${own.ports.udp}`])
  const found = []
  for (nowMs of [0, 9000, 10_000]) found.push(...(await client.resolve4(`at${nowMs}.test`)))
  for (const each of [first, second, own]) each.close()
  assert.equal(found, ['192.0.2.2', '192.0.2.2', '192.0.2.1'])
})

async function withServers(protocol, run) {
  const record = ({ questions: [{ name }] }) => [{ name, type: 'A', ttl: 1, data: '192.0.2.1' }]
  const serve = (answer, upstreams = []) =>
    serveDns({ address: '127.0.0.1', answer, upstreams: () => upstreams, upstreamMs: 30_000 })
  const failing = await serve((query) => response(query, 2))
  const working = await serve((query) => response(query, 0, record(query)))
  const upstreams = [failing, working].map(({ ports }) => ({
    host: '127.0.0.1',
    port: ports[protocol],
  }))
  const own = await serve((query) => zone.answer(query), upstreams)
  try {
    await run(own.ports[protocol], upstreams)
  } finally {
    for (const server of [failing, working, own]) server.close()
  }
}

test('over UDP, other names go to the first server of the host that works', () =>
  withServers('udp', async (port, upstreams) => {
    const noise = createSocket('udp4')
    await new Promise((sent) => noise.send('not a query', port, '127.0.0.1', sent))
    noise.close()
    const client = new Resolver({ timeout: 20_000 })
    client.setServers([`127.0.0.1:${port}`])
    assert.equal(await client.resolve4('db.meseta.internal'), ['240.86.0.2'])
    assert.equal(await client.resolve4('example.test'), ['192.0.2.1'])
    upstreams.length = 0
    assert.is(await client.resolve4('other.test').catch(({ code }) => code), 'ESERVFAIL')
  }))

test('over TCP, queries may come together and in pieces', () =>
  withServers('tcp', async (port) => {
    const names = ['db.meseta.internal', 'example.test']
    const queries = Buffer.concat(names.map((name) => packets.streamEncode(queryOf(name))))
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    await new Promise((sent) => socket.write(queries.subarray(0, 5), sent))
    socket.end(queries.subarray(5))
    const data = Buffer.concat(await socket.toArray())
    const answers = [data, data.subarray(2 + data.readUInt16BE())].map(packets.streamDecode)
    assert.equal(answers.map(({ answers }) => answers[0].data).sort(), ['192.0.2.1', '240.86.0.2'])
  }))

test("a task searches its role first, and keeps the host's domains and options", () => {
  const host =
    '# by hand\nnameserver 10.0.0.2\nnameserver ::1 # old\ndomain a.test\nsearch b.test c.test\r\noptions ndots:0 edns0\n'
  assert.equal(nameServersIn(host), ['10.0.0.2', '::1'])
  assert.equal(nameServersIn(''), ['127.0.0.1'])
  assert.is(
    taskResolvConf(host, '240.86.0.1', 'shop.meseta.internal'),
    'nameserver 240.86.0.1\nsearch shop.meseta.internal b.test c.test\noptions edns0\n',
  )
})

test("without a search list, a task searches the domain of its host's name", () => {
  const searched = (host) =>
    /search (.*)/.exec(taskResolvConf(host, '240.86.0.1', 'own', 'h1.corp.test'))?.[1]
  assert.equal(['', 'search .'].map(searched), ['own corp.test', 'own'])
})

test('a task does not ask systemd-resolved directly', () => {
  assert.is(
    taskNsswitchConf('passwd: files\nhosts: files resolve [!UNAVAIL=return] myhostname\n'),
    'passwd: files\nhosts: files myhostname dns\n',
  )
  assert.is(taskNsswitchConf('hosts: files dns\n'), 'hosts: files dns\n')
})

test('a range is a unicast network with 16 bits', () => {
  assert.equal(parseRange(' 10.200.0.0/16 '), { ok: true, value: '10.200.0.0/16' })
  for (const wrong of [
    '10.200.0.0/24',
    '10.200.1.0/16',
    '10.256.0.0/16',
    '127.1.0.0/16',
    'fd00::/16',
  ])
    assert.is(parseRange(wrong).ok, false, wrong)
})

test("the number of a name server's device becomes its name", () => {
  const devices = () => ({ lo: [{ scopeid: 0 }], eth0: [{}, { scopeid: 2 }] })
  const named = ['fe80::1%2', 'fe80::1%eth2', '10.0.0.2'].map((each) =>
    withNamedZone(each, devices),
  )
  assert.equal(named, ['fe80::1%eth0', 'fe80::1%eth2', '10.0.0.2'])
})

test.run()
