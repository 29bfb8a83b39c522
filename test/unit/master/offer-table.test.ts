import { OfferTable } from '../../../actors/master/books/offer-table.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('offer table')

/** Batches of a hundred offers of one agent, for two frameworks in turn. A share is its offer's number. */
function filled(batches) {
  const table = new OfferTable('M')
  const [agent, ...frameworks] = [1, 2, 3].map(() => ({ offers: table.newList() }))
  const add = (framework, length) => {
    const shares = Array.from({ length }, (_, index) => table.nextSerial + index)
    table.add({ framework, agents: shares.map(() => agent), shares }, 0)
  }
  const take = (framework, first, count) => {
    const taken = []
    table.take(framework, first, count, taken)
    return taken
  }
  for (let batch = 0; batch < batches; batch++) add(frameworks[batch % 2], 100)
  return { table, agent, frameworks, add, take }
}
const ids = (offers) => [...offers].map(({ id }) => id)

test('an offer is found by its id, its framework and its agent until it ends', () => {
  for (const isListedBefore of [false, true]) {
    const { table, agent, frameworks, take } = filled(3)
    const offer = table.get('M-O149')
    if (isListedBefore) assert.is(agent.offers.size, 300)
    for (const framework of [...frameworks, ...frameworks])
      for (const first of [1, 150, 299]) take(framework, first, 148)
    for (const list of [table.values(), agent.offers])
      assert.equal(ids(list), ['M-O0', 'M-O149', 'M-O298'])
    assert.equal(
      frameworks.map(({ offers }) => ids(offers)),
      [['M-O0', 'M-O298'], ['M-O149']],
    )
    assert.is(table.size, 3)
    assert.ok(table.get('M-O149') === offer)
    assert.not.ok(table.get('M-O148'))
  }
})

test("a range takes each of the framework's own offers once", () => {
  const { table, frameworks, take } = filled(3)
  assert.equal(take(frameworks[0], 98, 104), [98, 99, 200, 201])
  assert.equal(take(frameworks[0], 97, 106), [97, 202])
  assert.equal(take(frameworks[0], 300, 1000), [])
  assert.is(table.size, 294)
})

test('offers may end while they are listed', () => {
  const { table, take } = filled(3)
  for (const { framework, serial } of table.values()) take(framework, serial, 1)
  assert.is(table.size, 0)
})

test('other spellings of an id, and ids of other masters, find nothing', () => {
  const { table } = filled(1)
  const endings = ['', '00', '01', '+1', '-0', '1.0', '1e1', ' 1', '1 ', ':', '4294967297']
  for (const id of ['', '1', 'N-O1', 'MM-O1', `M-O${'9'.repeat(400)}`])
    assert.not.ok(table.get(id), id)
  for (const ending of endings) assert.not.ok(table.get(`M-O${ending}`), ending)
})

test('no id is used twice', () => {
  const { table, agent, frameworks, add, take } = filled(1)
  assert.is([...agent.offers].length, 100)
  take(frameworks[0], 0, 100)
  assert.is(table.reserveId(), 'M-O100')
  add(frameworks[0], 1)
  assert.not.ok(table.get('M-O100'))
  for (const list of [table.values(), agent.offers]) assert.equal(ids(list), ['M-O101'])
})

test.run()
