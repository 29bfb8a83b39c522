import { Numbered } from '../../../src/runtime/actor/numbered.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('values by rising numbers')

test('it holds what a Map holds, however long each value stays', () => {
  // The step to the next number, and the place of a value that is removed.
  const change = fc.tuple(fc.constantFrom(1, 1, 1, 7, 4096, 2 ** 32), fc.option(fc.nat()))
  fc.assert(
    fc.property(fc.array(change, { maxLength: 200 }), (changes) => {
      const numbered = new Numbered<{ number: number }>()
      const model = new Map<number, { number: number }>()
      const used = [0]
      for (const [step, place] of changes) {
        const value = { number: used.at(-1)! + step }
        used.push(value.number)
        numbered.add(value)
        model.set(value.number, value)
        if (place === null) continue
        const removed = [...model.values()][place % model.size]!
        numbered.delete(removed)
        model.delete(removed.number)
      }
      for (const number of used) assert.is(numbered.get(number), model.get(number))
      assert.is(numbered.size, model.size)
      assert.is(new Set(numbered.values()).symmetricDifference(new Set(model.values())).size, 0)
    }),
  )
})

test.run()
