/** The problems of entities whose nodes were started by hand reach the cluster's health. */
import { createMachine, fromPromise } from 'xstate'
import { entities, entitiesOf, entity } from '../../actors/entities/index.ts'
import { judge, verdictOf } from '../../src/health/index.ts'
import { problemReporter } from '../../src/host/node/problem-reporter.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('health of nodes that were started by hand')

let isBankDown = true
const charge = fromPromise(async () => {
  if (isBankDown) throw new Error('the bank does not answer')
})
const Order = entity(createMachine({ invoke: { src: charge }, on: { NOTE: { actions() {} } } }), {
  label: 'order',
  autoCreate: true,
})

test('their failing entities count together, until they recover', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const replicas = ['shop-1', 'shop-2', 'shop-3']
  for (const name of replicas) {
    const children = [entities([Order], { replicas })]
    await w.world.start(name, { children: [...children, ...problemReporter(children, {})] })
  }
  const probe = await w.world.probe(await w.world.start('client', {}))
  const orders = await probe.turn((cx) => entitiesOf(cx, Order))
  const read = async () => {
    const answer = await w.request('meseta.master.call', { type: 'GET_HEALTH_REPORTS' })
    const facts = { ...answer.get_health_reports, agents: { active: 1, agents: [] } }
    const problems = judge(facts).problems.map(({ cause, next }) => `${cause}. ${next}`)
    return { problems, forMembers: verdictOf(facts) }
  }
  await w.world.advance(10_000)
  for (let id = 0; id < 6; id++) await w.world.run(orders.get(`${id}`).send({ type: 'NOTE' }))
  await w.world.advance(30_000)
  const problem =
    'the node shop-1 has 6 entities with repeated failures. See "meseta entity stuck --service shop-1".'
  assert.equal(await read(), { problems: [problem], forMembers: [] })

  isBankDown = false
  await w.world.advance(60_000)
  assert.equal((await read()).problems, [])
  await w.stop()
})

test('the nodes of a service leave the report to the scheduler', () => {
  assert.equal(problemReporter([entities([Order])], { MESETA_SERVICE: 'shop' }), [])
})

test.run()
