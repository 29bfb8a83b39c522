/** A node that an update starts checks that its code can read the stored entities. */
import { createMachine } from 'xstate'
import { entities, entity } from '../../actors/entities/index.ts'
import { HAS_READ_ALL, UNREADABLE_MAX } from '../../protocol/work/entity-versions.ts'
import { GetProblems } from '../../protocol/work/problems.ts'
import { type ExitReason, pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the check of stored entities in an update')

function order(paid: string, options = {}) {
  const states = { unpaid: { on: { PAY: paid } }, [paid]: {} }
  return entity(createMachine({ initial: 'unpaid', states }), { label: 'order', ...options })
}

/** Of its orders, only the last by name is paid. */
async function shop(count = 2) {
  const e = await entityWorld([order('paid')])
  const ids = Array.from({ length: count - 1 }, (_, index) => `o${index}`)
  await e.w.run(Promise.all([...ids, 'z'].map((id) => e.get(id).create(undefined))))
  await e.w.run(e.get('z').send({ type: 'PAY' }))
  const failures: ExitReason[] = []
  return {
    ...e,
    failures,
    isReady: () =>
      ![...e.nodes.get('a').cells()].some(({ snapshot }) => snapshot?.hasTag?.('unready')),
    async update(type, unreadableMax = 0) {
      const env = {
        MESETA_SERVICE: 'shop',
        MESETA_VERSION: '2',
        MESETA_STATE_REPLICAS: 'a',
        [UNREADABLE_MAX]: `${unreadableMax}`,
      }
      e.w.ports('a').host.env = () => env
      await e.w.crash(e.nodes.get('a'))
      const onFailure = (reason: ExitReason) => failures.push(reason)
      e.nodes.set('a', await e.w.start('a', { children: [entities([type])], onFailure }))
    },
  }
}

test('code that cannot read one of many entities ends its node, and writes nothing', async () => {
  const e = await shop(600)
  await e.update(order('settled'))
  const paying = e.get('o0').send({ type: 'PAY' })
  await e.w.until(() => e.failures.length > 0)
  const [{ detail, lasting }] = e.failures
  assert.is(lasting, true)
  assert.match(detail, /order: 1 unreadable.*order\/z cannot be loaded: State 'paid' does not/)
  assert.match(detail, /migrate.*meseta service revert shop 2/s)
  e.w.ports('a').host.env = () => ({})
  await e.restart()
  await e.w.run(paying)
  assert.is((await e.w.run(e.get('o0').state())).value, 'paid')
  await e.w.stop()
})

test('code with a migration is admitted, and its node is not ready until then', async () => {
  const e = await shop()
  const readiness = new Set<boolean>()
  const migrate = (stored) => {
    readiness.add(e.isReady())
    return stored.value === 'paid' ? { ...stored, value: 'settled' } : stored
  }
  await e.update(order('settled', { version: 2, migrate }))
  assert.is((await e.w.run(e.get('z').state())).value, 'settled')
  assert.equal([[...readiness], e.failures], [[false, true], []])
  await e.w.stop()
})

test('entities that were unreadable before block no update, and are counted again', async () => {
  const e = await shop()
  await e.update(order('settled'), 1)
  await e.w.advance(10_000)
  assert.equal([e.isReady(), e.failures], [true, []])
  const { problems } = await e.w.run(e.askActor(pid('state', 'a'), GetProblems, {}))
  assert.equal(problems, { 'entities-unreadable': 1, [HAS_READ_ALL]: 1 })
  await e.w.stop()
})

test.run()
