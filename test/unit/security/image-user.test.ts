import { permissionsForContainer } from '../../../src/security/acl/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('permissions for the user of an image')

test('it takes those for root, because the image may name anyone', () => {
  assert.equal(permissionsForContainer({ type: 'MESOS', image_user: true }), [
    ['run_tasks', 'root'],
  ])
  assert.equal(permissionsForContainer({ type: 'MESOS', image_user: false }), [])
})

test.run()
