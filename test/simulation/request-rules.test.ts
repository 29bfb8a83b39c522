/** The rule about requests notices offers that are too small or too large. */
import { documents } from '../support/allocation.ts'
import { assert, suite } from '../support/suite.ts'
import { Wishes } from './request-rules.ts'

const test = suite('rule about requests')
const twoTasks = { resources: documents('cpus:2;mem:128'), count: 2 }

/** The rule that an offer breaks, long after the requests. */
function brokenBy(requests, offered: string, role = 'web') {
  const wishes = new Wishes()
  wishes.requested('f', requests, 0)
  const offer = { framework_id: 'f', role, agent_id: 'a', resources: documents(offered) }
  try {
    wishes.allocated(offer, 5000)
    return undefined
  } catch (error) {
    return error.rule ?? error
  }
}

test('an offer has room for at least one task', () => {
  assert.is(brokenBy([twoTasks], 'cpus:2;mem:128'), undefined)
  assert.is(brokenBy([twoTasks], 'cpus:1;mem:128'), 'A8')
  assert.is(brokenBy([twoTasks], 'cpus:2'), 'A8')
})

test('an offer has room for no more tasks than requested, except for a gang', () => {
  assert.is(brokenBy([twoTasks], 'cpus:4;mem:256'), undefined)
  assert.is(brokenBy([twoTasks], 'cpus:6;mem:384'), 'A8')
  assert.is(brokenBy([{ ...twoTasks, together: true }], 'cpus:6;mem:384'), undefined)
})

test('a request restricts only the offers to its role', () => {
  const requests = [{ ...twoTasks, role: 'web' }]
  assert.is(brokenBy(requests, 'cpus:1', 'web'), 'A8')
  assert.is(brokenBy(requests, 'cpus:1', 'batch'), undefined)
})

test('a request without resources accepts any amount', () => {
  assert.is(brokenBy([{}], 'cpus:1'), undefined)
})

test.run()
