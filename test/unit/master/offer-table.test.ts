import { OfferTable } from '../../../actors/master/books/offer-table.ts'
import { Chain } from '../../../src/base/chain.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('offer table')

function filled(length) {
  const table = new OfferTable('M')
  const owners = { framework: { offers: new Chain() }, agent: { offers: new Chain() } }
  return { table, owners, offers: Array.from({ length }, () => table.add(owners)) }
}
const ids = (offers) => [...offers].map(({ id }) => id)

test('an offer is found by its id, its framework and its agent until it ends', () => {
  const { table, owners, offers } = filled(300)
  const ended = offers.filter(({ serial }) => serial % 149 !== 0)
  for (const offer of [...ended, ...ended]) table.delete(offer)
  for (const list of [table.values(), owners.framework.offers, owners.agent.offers])
    assert.equal(ids(list), ['M-O0', 'M-O149', 'M-O298'])
  assert.is(table.size, 3)
  for (const offer of offers)
    assert.ok(table.get(offer.id) === (ended.includes(offer) ? undefined : offer))
})

test('other spellings of an id, and ids of other masters, find nothing', () => {
  const { table } = filled(100)
  const endings = [
    '',
    '00',
    '01',
    '+1',
    '-0',
    '1.0',
    '1e1',
    ' 1',
    '1 ',
    ':',
    '4294967297',
    '9'.repeat(400),
  ]
  for (const id of ['', '1', 'N-O1', 'MM-O1', ...endings.map((ending) => `M-O${ending}`)])
    assert.not.ok(table.get(id), id)
})

test('no id is used twice', () => {
  const { table, owners, offers } = filled(1)
  table.delete(offers[0])
  assert.equal([table.reserveId(), table.add(owners).id], ['M-O1', 'M-O2'])
  assert.equal(ids(table.values()), ['M-O2'])
})

test.run()
