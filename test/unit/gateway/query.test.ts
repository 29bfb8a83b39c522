/** Parameters of requests, as people and client libraries spell them. */
import { Query } from '../../../actors/gateway/http/query.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, parameters')
const query = (text: string, method = 'PUT') => new Query({ url: `http://gate/?${text}`, method })

test('names and words are read in any case', () => {
  for (const text of ['dryRun=True', 'dry_run=1', 'DRY-RUN=yes', 'dryrun=+on', 'noOp=TRUE'])
    assert.is(query(text).isDryRun(), true, text)
  for (const text of ['', 'dryRun=False', 'dryRun=0'])
    assert.is(query(text).isDryRun(), false, text)
  assert.is(query('order=ASC').choice('order', ['asc', 'desc']), 'asc')
  assert.is(query('killcount=2').integer('killCount'), 2)
  assert.equal(query('status=a&status[]=b').list('status'), ['a', 'b'])
})

test('a value that is not understood is refused by name', () => {
  assert.throws(
    () => query('scale=maybe').flag('scale'),
    /scale must be true or false, not "maybe"/,
  )
  assert.throws(() => query('scale=true&scale=false').flag('scale'), /scale is given twice/)
  assert.throws(() => query('order=up').choice('order', ['asc', 'desc']), /asc or desc/)
  for (const value of ['ten', '1.5', '0x10', '-2'])
    assert.throws(() => query(`length=${value}`).integer('length', -1), /length must be a whole/)
})

test('an empty value is ignored in a read, and refused in a change', () => {
  assert.is(query('limit=', 'GET').integer('limit'), undefined)
  assert.throws(() => query('killCount=').integer('killCount'), /killCount/)
  assert.throws(() => query('dryRun').isDryRun(), /dryRun/)
})

test.run()
