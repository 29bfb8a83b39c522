import { mayDo, parseAcls, permissionsForContainer } from '../../../src/security/acl/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('permissions for the user of an image')

test('it takes those for root, because the image may name anyone', () => {
  assert.equal(permissionsForContainer({ type: 'MESOS', image_user: true }), [
    ['run_tasks', 'root'],
  ])
  assert.equal(permissionsForContainer({ type: 'MESOS', image_user: false }), [])
})

test('root with a group is root', () => {
  const acls = parseAcls({ teams: { shop: ['ann'] } }).value
  const may = (user) =>
    mayDo({ acls, authenticate: true }, { principal: 'ann', kind: 'operator' }, ['run_tasks', user])
  assert.equal(['root:root', '0:0', '0:100', '1000:1000'].filter(may), ['1000:1000'])
})

test('the users of nodes are closed like root', () => {
  const acls = parseAcls({ teams: { shop: ['ann'] } }).value
  const may = (user) =>
    mayDo({ acls, authenticate: true }, { principal: 'ann', kind: 'operator' }, ['run_tasks', user])
  assert.equal(['meseta', 'meseta-server', 'nobody'].filter(may), ['nobody'])
})

test.run()
