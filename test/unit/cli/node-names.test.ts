import { defaultNodeName } from '../../../src/host/node/host.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('default names of nodes')
const pool = 'gke-production-europe-west4-high-memory-pool-0042-5f3a9c1e'

test('hosts whose long names differ only at the end get different names', () => {
  const [first, second] = ['x7k2', 'q9d4'].map((end) =>
    defaultNodeName('agent', `${pool}-${end}`, false),
  )
  assert.is.not(first, second)
  assert.match(first!, /^agent-gke-[\w-]{54}$/)
  assert.is(
    defaultNodeName('agent', 'ip-10-0-0-7.ec2.internal', false),
    'agent-ip-10-0-0-7-ec2-internal',
  )
})

test('a name that a log or a login may belong to stays as it is', () => {
  assert.is(defaultNodeName('master', `${pool}-x7k2`), `master-${pool}`.slice(0, 64))
})

test.run()
