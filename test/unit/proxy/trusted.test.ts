/** The list of addresses whose forwarding headers are believed. */
import { trustedProxies } from '../../../src/proxy/trusted.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('proxy, trusted addresses')

test('addresses and networks of both families are listed', () => {
  const trusted = trustedProxies(['10.1.0.0/16', '192.0.2.7', 'fd00::/8'])
  const asked = ['10.1.2.3', '10.2.0.1', '192.0.2.7', '192.0.2.8', 'fd00::1', '::1', '']
  assert.equal(trusted.ok && asked.filter(trusted.value), ['10.1.2.3', '192.0.2.7', 'fd00::1'])
})

test('anything else is refused, with an example', () => {
  for (const entry of ['balancer.example', '10.0.0.0/33', '10.0.0.0/', '10.0.0.1:80', '']) {
    const trusted = trustedProxies([entry])
    assert.match(trusted.ok ? 'accepted' : trusted.error, /as in 10\.0\.0\.0\/8/, entry)
  }
})

test.run()
