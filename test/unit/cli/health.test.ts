import type { CommandError } from '../../../src/base/command-error.ts'
import { healthOf } from '../../../src/submit/tasks/health.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('health')

const defaults = {
  health: '',
  health_interval: '10s',
  health_timeout: '10s',
  health_retries: 3,
  health_start_period: '10s',
}
const check = (health: string) => healthOf({ ...defaults, health })

test('a task has no health check unless one is given', () => {
  assert.is(healthOf(defaults), undefined)
})

test('a check is a shell command or an address on loopback', () => {
  const command = { value: 'curl -f http://localhost/', shell: true }
  assert.equal(check('curl -f http://localhost/')?.command, command)
  assert.equal(check('http://localhost:8080/ready?full=1')?.http, {
    scheme: 'http',
    port: 8080,
    path: '/ready?full=1',
  })
  assert.equal(check('HTTPS://127.0.0.1')?.http, { scheme: 'https', port: 443, path: '/' })
  assert.equal(check('tcp://localhost:5432')?.tcp, { port: 5432 })
})

test('times are durations, and failures during the start are ignored', () => {
  const given = { health: 'true', health_interval: '500ms', health_start_period: '1m' }
  assert.equal(healthOf({ ...defaults, ...given }), {
    type: 'COMMAND',
    command: { value: 'true', shell: true },
    delay_seconds: 0,
    interval_seconds: 0.5,
    timeout_seconds: 10,
    consecutive_failures: 3,
    grace_period_seconds: 60,
  })
})

test('addresses that cannot be checked are refused with an example', () => {
  const refused: Array<[string, RegExp]> = [
    ['http://example.org/', /must be localhost, not example\.org/],
    ['tcp://localhost', /has no port/],
    ['http://localhost:x', /not a valid address/],
  ]
  for (const [given, problem] of refused) {
    try {
      check(given)
      assert.unreachable(given)
    } catch (error) {
      assert.match((error as CommandError).message, problem)
    }
  }
})

test.run()
