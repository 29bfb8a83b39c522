/** The gateway's search for entities, on nodes that were started by hand. There is no scheduler. */
import Type from 'typebox'
import { entity } from '../../actors/entities/index.ts'
import { OwnCluster } from '../../actors/gateway/cluster/client.ts'
import { CallRefused } from '../../actors/gateway/http/responses.ts'
import { entitySearchView } from '../../actors/gateway/ui/views/entity-search.ts'
import { message } from '../../protocol/schemas/message.ts'
import { noAcls } from '../../src/security/acl/index.ts'
import { parseLocation } from '../../src/ui/address.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the search for entities')

const Touch = message('TOUCH', 'Creates the entity.', Type.Object({}))
const Note = entity({
  label: 'note',
  messages: [Touch],
  init: () => ({ touches: 0 }),
  handlers: {
    TOUCH(note) {
      note.touches++
    },
  },
})

test('it finds ids by their beginning, leads to the rest, and needs the right to see them', async () => {
  const { w, probe, ask } = await entityWorld([Note], { names: ['a'] })
  for (let number = 10; number < 22; number++) await ask(`n${number}`, Touch, {})
  const cluster = await probe.turn((cx) => new OwnCluster(cx, 5000, cx.self))
  cluster.scheduler.send = async () => {
    throw new CallRefused({ code: 'NO_RESPONDERS', message: 'no scheduler' })
  }
  const context = { cluster, subjects: {}, fault: assert.unreachable }
  const search = (text: string, more = {}) => {
    const location = parseLocation(`/entities?tab=search&q=${text}`)
    return w.run(entitySearchView({ ...location, context, mayLease: true, ...more }))
  }

  const few = await search('n21')
  assert.equal([few.rows, few.gaps], [[{ service: 'a', type: 'note', id: 'n21' }], []])
  const many = await search('n')
  assert.equal([many.rows.length, many.gaps.map(({ link }) => link)], [10, ['/entities/a?q=n']])

  const member = { ...context, acls: { ...noAcls, permissive: false }, principal: 'ann' }
  assert.equal((await search('n', { context: member })).rows, [])
  assert.is((await search('n', { mayLease: false })).title, 'You may not see this page')
  await w.stop()
})

test.run()
