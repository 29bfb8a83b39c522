import { decode, encode } from '../../protocol/encoding/codec.ts'
import { type NodeInfo, NodeInfo as NodeInfoSchema } from '../../protocol/node.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { readNode } from '../../src/cluster/nodes.ts'
import { type Connection, nameOf, type Pid } from '../../src/runtime/index.ts'
import { worker } from '../support/actors.ts'
import { type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a node as a micro service')

/** Sends a request and gathers all answers. */
async function ask(
  w: World,
  connection: Connection,
  subject: string,
  payload: Uint8Array,
): Promise<Uint8Array[]> {
  const answers: Uint8Array[] = []
  const inbox = `_INBOX.test.${subject.replaceAll(/[^A-Za-z]/g, '')}`
  const subscription = connection.subscribe(inbox, ({ data, noResponders }) => {
    if (!noResponders) answers.push(new Uint8Array(data))
  })
  await connection.flush()
  await w.settle()
  connection.publish(subject, payload, inbox)
  await w.advance(10)
  subscription.close()
  return answers
}

const text = (data: Uint8Array) => JSON.parse(new TextDecoder().decode(data))

test('a node answers service requests to all, to its name and to its id, as ADR-32 defines', async () => {
  const w = world()
  const a = await w.start('a')
  await w.start('b')
  const client = await w.broker.transport('client').connect({ name: 'client' })
  for (const [verb, type] of [
    ['PING', 'ping'],
    ['INFO', 'info'],
    ['STATS', 'stats'],
  ]) {
    for (const subject of [`$SRV.${verb}`, `$SRV.${verb}.meseta`]) {
      const answers = (await ask(w, client, subject, new Uint8Array(0))).map(text)
      assert.equal(answers.map(({ metadata }) => metadata.node).sort(), ['a', 'b'])
      for (const answer of answers) {
        assert.is(answer.type, `io.nats.micro.v1.${type}_response`)
        assert.is(answer.name, 'meseta')
        assert.match(answer.version, /^\d+\.\d+\.\d+$/)
      }
    }
    const own = (
      await ask(w, client, `$SRV.${verb}.meseta.${a.incarnation}`, new Uint8Array(0))
    ).map(text)
    assert.equal(
      own.map(({ id }) => id),
      [a.incarnation],
    )
  }
  await client.close()
  await w.stop()
})

test('a node lists its actors in the format of the request', async () => {
  const w = world()
  const node = await w.start('a')
  const probe = await w.probe(node, 'probe')
  const client = await w.broker.transport('client').connect({ name: 'client' })
  const subject = subjects('meseta').nodeActors('a')
  const check = checker('NODE', NodeInfoSchema)
  for (const format of ['json', 'msgpack'] as const) {
    const [answer] = await ask(w, client, subject, encode({}, format))
    const decoded = decode(answer as Uint8Array)
    assert.ok(decoded.ok)
    if (!decoded.ok) return
    assert.is(decoded.value.format, format)
    assert.is(check(decoded.value.value), undefined)
    const { node: name, actors, truncated } = decoded.value.value as NodeInfo
    assert.is(name, 'a')
    assert.is(truncated, 0)
    const found = actors.find(({ id }) => id === 'probe')
    assert.is(found && nameOf(found.pid as Pid), probe.pid)
    assert.is(found?.parent, 'root')
  }
  await client.close()
  await w.stop()
})

test('a node lists as many actors as fit into one message, and says how many are missing', async () => {
  const w = world({ broker: { maxPayload: 16_384 } })
  const node = await w.start('a', {
    children: Array.from({ length: 200 }, (_, index) => worker({ id: `w${index}` })),
  })
  const client = await w.broker.transport('client').connect({ name: 'client' })
  const [answer] = await ask(w, client, subjects('meseta').nodeActors('a'), new Uint8Array(0))
  const { actors, truncated } = text(answer as Uint8Array) as NodeInfo
  assert.is(actors[0]?.id, 'root')
  assert.ok(actors.length > 10 && truncated > 0)
  assert.is(actors.length + truncated, node.registry.size)
  await client.close()
  await w.stop()
})

test('pages hold every actor, also while others end, and a search finds the last one', async () => {
  const w = world({ broker: { maxPayload: 16_384 } })
  const ids = Array.from({ length: 500 }, (_, index) => `w${index}`)
  const node = await w.start('a', {
    children: ids.map((id) => worker({ id, restart: 'temporary' })),
  })
  const connection = await w.broker.transport('client').connect({ name: 'client' })
  let pages = 0
  const request = async (subject: string, query: unknown) => {
    if (pages++ === 1) node.registry.bury(node.cell('w0'), { kind: 'normal' })
    return text((await ask(w, connection, subject, encode(query, 'json')))[0] as Uint8Array)
  }
  const idsOf = async (matching?: string) =>
    (await readNode({ request, subjects: node.subjects }, 'a', matching)).actors.map(({ id }) => id)
  assert.equal(await idsOf(), ['root', ...ids])
  assert.ok(pages > 3)
  assert.equal(await idsOf('W499'), ['root', 'w499'])
  await connection.close()
  await w.stop()
})

test('a stopped node no longer answers', async () => {
  const w = world()
  const node = await w.start('a')
  const client = await w.broker.transport('client').connect({ name: 'client' })
  await w.run(node.stop())
  assert.equal(await ask(w, client, '$SRV.PING', new Uint8Array(0)), [])
  await client.close()
  await w.stop()
})

test.run()
