import { small, withAgents } from '../support/simulated-fleet.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a large service')

test(
  'it is spread evenly, though it takes several rounds of launches',
  { timeoutMs: 180_000 },
  () =>
    withAgents(2100, async (w) => {
      await w.world.advance(3000)
      await w.apply({ service: { web: { ...small, count: 4000 } } })
      await w.world.advance(10_000)
      const instances = await w.instances('web')
      assert.is(instances.length, 4000)
      const byHost = [...Map.groupBy(instances, ({ hostname }) => hostname).values()]
      assert.is(byHost.length, 2100)
      assert.is(Math.max(...byHost.map(({ length }) => length)), 2)
    }),
)

test.run()
