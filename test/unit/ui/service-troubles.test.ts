import { currentFailures } from '../../../actors/gateway/ui/views/service-history.ts'
import { stateOnPages, troubledAmong } from '../../../actors/gateway/ui/views/service-troubles.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('troubles of services on the web pages')

const waiting = (name: string, code: string, more = {}) => ({
  name,
  state: 'starting',
  count: 2,
  available: 0,
  reasons: [{ code }],
  ...more,
})

test('a service is in trouble while it cannot start, and not during an ordinary start', () => {
  const services = [
    waiting('big', 'FITS_NOWHERE'),
    waiting('db', 'DATA_UNREACHABLE', { state: 'updating' }),
    waiting('broken', 'INSTANCE_FAILED', { keeps_failing: true }),
    waiting('slow', 'AWAITS_HEALTH'),
    waiting('served', 'NO_ROOM', { state: 'updating', available: 2 }),
  ]
  assert.equal(services.map(stateOnPages), [
    'blocked',
    'updating',
    'failing',
    'starting',
    'updating',
  ])
  assert.equal(troubledAmong(services), [
    { state: 'failing', count: 1, first: 'broken' },
    { state: 'blocked', count: 2, first: 'big' },
  ])
})

test('stuck entities are a trouble of their service, but given-up messages are not', () => {
  const running = (name: string, problems: object) => ({
    name,
    state: 'running',
    count: 1,
    available: 1,
    problems,
  })
  const services = [
    running('till', { 'entities-given-up': 600 }),
    running('shop', { 'entities-failing': 4 }),
  ]
  assert.equal(troubledAmong(services), [{ state: 'stuck', count: 1, first: 'shop' }])
})

test('the failures of a version are current while it is wanted, runs, or is being reverted', () => {
  const failures = [{ version: 1 }, { version: 2 }, { version: 3 }]
  const current = (state: string, running: number) =>
    currentFailures({ state, version: 3 }, [{ version: running }], failures).map(
      (each) => each.version,
    )
  assert.equal(current('running', 3), [3])
  assert.equal(current('updating', 2), [2, 3])
  assert.equal(current('reverting', 3), [1, 2, 3])
})

test.run()
