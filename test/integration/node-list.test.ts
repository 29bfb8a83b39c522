import { hostname } from 'node:os'
import { connect } from 'nats'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { natsTransport, startNode, systemPorts } from '../../src/runtime/library.ts'
import { version } from '../../src/version.ts'
import { meseta } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('node ls')
const broker = natsServerFor(test)

async function list(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(['node', 'ls', ...args], {
    MESETA_NATS_URL: broker().url,
  })
  assert.equal([code, stderr], [0, ''])
  return stdout
}

test('without nodes, the list is empty', async () => {
  assert.is(await list(), 'No node answered.\n')
  assert.equal(JSON.parse(await list('-o', 'json')), [])
})

test('a node tells its kind, host, version, uptime and memory', async () => {
  const transport = natsTransport({ servers: [broker().url] })
  const ports = systemPorts({ transport, log: { level: 'fatal' } })
  const node = await startNode({ name: 'shop-1', kind: 'shop', ports })
  try {
    const [{ uptime_seconds, memory_bytes, ...facts }] = JSON.parse(await list('-o', 'json'))
    assert.equal(facts, {
      name: 'shop-1',
      kind: 'shop',
      host: hostname(),
      version,
      pid: process.pid,
      incarnation: node.incarnation,
      actors: 1,
      backlog: 0,
    })
    assert.ok(uptime_seconds > 0 && memory_bytes > 2 ** 20)
    assert.match(
      await list(),
      /^NAME +KIND +HOST +VERSION +UPTIME +MEMORY\nshop-1 +shop .* \d+ MB\n$/,
    )
    assert.is(await list('--cluster', 'other', '-o', 'name'), '')
  } finally {
    await node.stop()
  }
})

test('a node that is too old to join appears with what is known', async () => {
  const old = await connect({ servers: broker().url })
  const answer = (subject: string, document: (request) => object, format?: 'json') =>
    old.subscribe(subject, {
      callback: (_, request) => request.respond(encode(document(decode(request.data)), format)),
    })
  answer('$SRV.PING.meseta', () => ({ metadata: { cluster: 'meseta', node: 'old' } }), 'json')
  answer('meseta.node.old.actors', ({ value }) => ({
    node: 'old',
    age_seconds: 7200,
    truncated: 0,
    actors: value.value.actors_max === 0 ? [] : [{ id: 'root' }, { id: 'agent' }],
  }))
  try {
    await old.flush()
    assert.match(await list(), /^old +- +- +- +2h0m +-$/m)
  } finally {
    await old.close()
  }
})

test.run()
