import { Chain } from '../../src/base/chain.ts'
import { fc } from '../support/property.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('chain')

test('a chain holds what a set would hold, in the same order, even if links are removed twice', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(), { freq: 2 }), { size: 'medium' }), (steps) => {
      const chain = new Chain()
      const model = new Set()
      const links = []
      for (const step of steps) {
        if (step === null || links.length === 0) {
          model.add(links.length)
          links.push(chain.add(links.length))
        } else {
          model.delete(step % links.length)
          chain.remove(links[step % links.length])
        }
        assert.equal([...chain], [...model])
        assert.is(chain.size, model.size)
      }
    }),
  )
})

test('members can be removed during an iteration', () => {
  const chain = new Chain()
  const links = [0, 1, 2].map((member) => chain.add(member))
  for (const member of chain) chain.remove(links[member])
  assert.is(chain.size, 0)
})

test.run()
