/** The gateway's pages of entities, on a cluster without logins. Only the scheduler is a stand-in. */
import Type from 'typebox'
import { entity } from '../../actors/entities/index.ts'
import { OwnCluster } from '../../actors/gateway/cluster/client.ts'
import { CallRefused } from '../../actors/gateway/http/responses.ts'
import { entitiesView } from '../../actors/gateway/ui/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { STATE_REPLICAS } from '../../protocol/state/index.ts'
import { noAcls } from '../../src/security/acl/index.ts'
import { parseLocation } from '../../src/ui/address.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the data of the pages of entities')

const Write = message('WRITE', 'Keeps a text, and rings later.', Type.String())
const Ring = message('RING', 'Throws.', Type.Object({}))
const Note = entity({
  label: 'note',
  messages: [Write, Ring],
  messageAttemptsMax: 1,
  init: () => ({ text: '' }),
  handlers: {
    WRITE(note, text, cx) {
      note.text = text
      if (text === 'ring') cx.remind('bell', 20_000, Ring, {})
    },
    RING() {
      throw new Error('the bell is broken')
    },
  },
})

/** The service is called `a`, after its first node. */
async function viewer() {
  const hosted = await entityWorld([Note], { names: ['a', 'b', 'c'] })
  const { w, probe } = hosted
  const scheduler = { isDenying: false, hasService: true }
  const cluster = await probe.turn((cx) => new OwnCluster(cx, 5000, cx.self))
  cluster.call = async (_subject, { get_service }) => {
    if (!scheduler.hasService) throw new CallRefused({ code: 'NOT_FOUND', message: 'no service' })
    if (get_service) return { get_service: { service: get_service } }
    if (scheduler.isDenying) throw new CallRefused({ code: 'DENIED', message: 'no' })
    return { lease_login: {} }
  }
  const context = { cluster, subjects: {}, fault: assert.unreachable }
  const show = (address: string, more = {}) =>
    w.run(
      entitiesView({ ...parseLocation(`/entities/${address}`), context, mayLease: true, ...more }),
    )
  return { ...hosted, scheduler, context, show }
}

test('a table has pages of ids, a state that is cut if it is long, reminders and given-up messages', async () => {
  const { w, ask, show } = await viewer()
  for (let number = 10; number < 62; number++) await ask(`n${number}`, Write, 'x')
  const { listing } = await show('a')
  assert.equal([listing.entities.length, listing.chart, listing.counts], [50, undefined, undefined])
  const last = [{ id: 'n60' }, { id: 'n61' }]
  assert.equal((await show(`a/note?page=${listing.next}`)).listing.entities, last)
  assert.equal((await show('a/note?q=n6')).listing.entities, last)

  await ask('long', Write, 'x'.repeat(100_000))
  assert.match((await show('a/note/long')).found.entity.data, /^.{1,51000}shows the rest\.$/s)
  await ask('n10', Write, 'ring')
  assert.is((await show('a/note/n10')).found.entity.timers[0].name, 'bell')
  // The idle connection closes meanwhile.
  await w.advance(40_000)
  const [{ to, causes }] = (await show('a')).stuck.entities
  const [{ kind, reason }] = causes
  assert.equal([to.id, kind], ['n10', 'given-up'])
  assert.match(reason, 'the bell is broken')
  assert.is((await show('a/note/n11')).stuck.total, 0)
  await w.stop()
})

test('a page says what is missing, outlasts a node, and ends with the right to see it', async () => {
  const { w, ask, show, nodes, scheduler } = await viewer()
  await ask('n', Write, 'x')
  assert.is((await show('other')).title, 'No running node of other hosts entities')
  assert.is((await show('a/nope')).text, 'The types of a are note.')
  assert.match((await show('a/note/nope')).found.reason, 'note/nope does not exist')
  const { node } = (await show('a/note/n')).found.entity
  await w.crash(nodes.get(node))
  await w.advance(15_000)
  assert.is.not((await show('a/note/n')).found.entity.node, node)
  scheduler.isDenying = true
  await w.advance(1000)
  assert.is((await show('a/note/n')).title, 'You may not see this page')
  await w.stop()
})

test('nodes that were started by hand have pages too, for those who may run anything', async () => {
  const { w, ask, show, start, scheduler, context } = await viewer()
  scheduler.hasService = false
  w.ports('task').host.env = () => ({ MESETA_SERVICE: 'hidden', [STATE_REPLICAS]: 'task' })
  await ask('n', Write, 'x')
  await start('task')
  await w.advance(2_000)
  assert.equal((await show('')).rows, [
    { name: 'a', isByHand: true, nodes: 3, types: ['note'] },
    { name: 'hidden', isByHand: false, nodes: 1, types: ['note'] },
  ])
  assert.equal((await show('a')).listing.entities, [{ id: 'n' }])
  assert.equal((await show('a/note/n')).commands, ['meseta entity get note n --service a'])
  assert.is((await show('hidden')).title, 'hidden is not running')

  const acls = { ...noAcls, permissive: false }
  const member = { context: { ...context, acls, principal: 'ann' } }
  assert.is((await show('', member)).title, 'You may not see this page')
  assert.is((await show('a', member)).title, 'There are no such entities')
  assert.is((await show('a', { mayLease: false })).title, 'You may not see this page')
  await w.stop()
})

test.run()
