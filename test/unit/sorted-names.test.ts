/** The sorted set behind the lists of a state. */
import { SortedNames } from '../../actors/state/sorted-names.ts'
import { stream } from '../../src/adapters/index.ts'
import { testSeed } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('sorted names')

test('it lists like a sorted array from any name, while it grows to many runs and empties again', () => {
  const draw = stream(testSeed, 'names')
  const names = new SortedNames()
  const model = new Set<string>()
  const drawName = () => `${['', 'é', '😀', '\uffff'][draw.int(4)]}${draw.int(2_000)}`
  const compare = () => {
    const sorted = [...model].sort()
    for (const first of ['', drawName(), sorted[0] ?? '', sorted.at(-1) ?? '', '\uffff~'])
      assert.is([...names.from(first)].join(), sorted.filter((name) => name >= first).join())
  }
  for (let step = 0; step < 6_000; step++) {
    const name = drawName()
    if (model.delete(name)) names.delete(name)
    else {
      model.add(name)
      names.add(name)
    }
    if (step % 500 === 0) compare()
  }
  assert.ok(model.size > 2_000)
  for (const name of [...model].sort()) {
    model.delete(name)
    names.delete(name)
    if (model.size % 300 === 0) compare()
  }
  names.add('again')
  assert.equal([...names.from('')], ['again'])
})

test.run()
