import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: nodes with one name')

test('of two nodes with one name, only the older one finds itself replaced', async () => {
  const w = world()
  const replaced: string[] = []
  await w.start('a', { onReplaced: () => replaced.push('older') })
  await w.advance(60_000)
  assert.equal(replaced, [])
  await w.start('a', { onReplaced: () => replaced.push('younger') })
  await w.advance(60_000)
  assert.equal(replaced, ['older'])
  await w.stop()
})

test.run()
