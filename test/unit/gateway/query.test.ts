/** Parameters of requests, as people and client libraries spell them. */
import { embeddingProblem } from '../../../actors/gateway/http/origin-check.ts'
import { Query, refuseParametersInBody } from '../../../actors/gateway/http/query.ts'
import { validateMasterCall } from '../../../protocol/operator/index.ts'
import { validateWorkCall } from '../../../protocol/work/index.ts'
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

test('a mangled request for a dry run is refused', () => {
  const mangled = [
    'a=b&amp;dryRun=true',
    'dryRun%3Dtrue',
    '?dryRun=true',
    'dry.run=true',
    'dry=true',
  ]
  for (const text of [...mangled, 'host=a;noOp=true'])
    assert.throws(() => query(text).isDryRun(), /write dryRun=true/, text)
  assert.is(query('host=laundry').isDryRun(), false)
})

test('a body that asks for a dry run is refused', () => {
  const multipart = '--b\r\nContent-Disposition: form-data; name="dryRun"\r\n\r\ntrue\r\n--b--'
  const json = ['{"dryRun":true}', '[{"dry_run":1}]', '{"groups":[{"apps":[{"noOp":true}]}]}']
  for (const body of [...json, 'a=b&noOp=true', '{dryRun:true}', multipart])
    assert.throws(() => refuseParametersInBody(body), /belong in the URL/, body)
  for (const body of ['', 'null', '{"dryRun":false}', '{"env":{"DRY_RUN":"1"}}', 'role=dry'])
    assert.not.throws(() => refuseParametersInBody(body), body)
})

test('masters and the scheduler refuse a dry run that a call does not have', () => {
  const weights = { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [] } }
  const refused = [
    validateMasterCall({ ...weights, dry_run: true }),
    validateMasterCall({ ...weights, update_weights: { weight_infos: [], dryRun: true } }),
    validateWorkCall({ type: 'REMOVE_SERVICE', remove_service: { name: 'web', plan: true } }),
    validateWorkCall({ type: 'APPLY_WORK', apply_work: { work: {}, dry_run: true } }),
    validateWorkCall({ type: 'APPLY_WORK', apply_work: { work: {} }, plan: true }),
  ]
  for (const result of refused) assert.match(result.error?.message, /dry run/)
  assert.ok(validateMasterCall({ ...weights, dry_run: false }).ok)
  assert.ok(validateWorkCall({ type: 'APPLY_WORK', apply_work: { work: {}, plan: true } }).ok)
})

test('foreign pages get no JSONP, however the parameter is spelled', () => {
  const headers = new Headers({ host: 'gate', referer: 'http://other.test/' })
  for (const name of ['jsonp', 'JSONP', 'json_p'])
    assert.ok(
      embeddingProblem({ url: `http://gate/state?${name}=f`, headers }, { hosts: [], origins: [] }),
    )
})

test.run()
