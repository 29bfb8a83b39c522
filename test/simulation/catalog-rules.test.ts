/** The rule for catalogs accepts one that has read its log, and names what another has missed. */
import { recordKey } from '../../actors/log/replica/records.ts'
import { Catalog } from '../../actors/state/catalog.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { encodeRecord } from '../../protocol/state/records.ts'
import { addChecksum } from '../../src/adapters/storage/checksummed-store.ts'
import { assert, suite } from '../support/suite.ts'
import { Catalogs } from './catalog-rules.ts'

const test = suite('the rule for catalogs')

const store = (name) => ({ type: 'SNAPSHOT', name, version: 'v', value: Uint8Array.of(1) })
/** The log begins at position 2. */
const records = [store('mail'), { type: 'EXPUNGE', name: 'mail', version: '' }, store('order')]
const dataOf = (record) => encodeRecord(1, record)

/** A host whose catalog has taken the records at these positions. */
function hostWith(positions) {
  const catalog = new Catalog()
  for (const at of positions) catalog.take(at, 1, { epoch: 1, record: records[at] }, false)
  const contents = [
    ['progress', { begin: 2, learned: [[2, 3]] }],
    [recordKey(2), { promised: 1, body: { type: 'APPEND', data: dataOf(records[2]) } }],
    [recordKey(3), { promised: 1, body: { type: 'TRUNCATE', to: 2 } }],
  ]
  const disk = new Map(contents.map(([key, value]) => [key, addChecksum(key, encode(value))]))
  const cell = { snapshot: { context: { state: { follows: true, catalog } } } }
  return { name: 'n1', node: { cell: () => cell }, storage: { contents: () => disk } }
}

test('a catalog that has taken every entry equals its log', () => {
  const catalogs = new Catalogs('state', '/log')
  const host = hostWith([0, 1, 2])
  assert.is(catalogs.atRest(host), undefined)
  assert.is(catalogs.compared, 1)
})

test('a catalog that has missed a removal does not', () => {
  const catalogs = new Catalogs('state', '/log')
  const host = hostWith([0, 2])
  for (const difference of [catalogs.afterTruncation(host), catalogs.atRest(host)])
    assert.match(difference, /the catalog of n1 has .* for mail, and its log has nothing/)
})

test('a catalog that is behind is compared only at rest', () => {
  const catalogs = new Catalogs('state', '/log')
  const host = hostWith([0])
  assert.is(catalogs.afterTruncation(host), undefined)
  assert.match(catalogs.atRest(host), 'for mail')
})

test.run()
