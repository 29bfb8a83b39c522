import type { AgentState } from '../../../protocol/v1/state.ts'
import { parseResources } from '../../../src/resources/index.ts'
import { quorumWarning } from '../../../src/submit/quorums.ts'
import { readAs } from '../../../src/workloads/fields.ts'
import { work } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the warning about replicas that share a host')

/** @param sizes the memory of each host */
function warningFor(sizes: readonly number[], more: object = {}, placedOn: string[] = []) {
  const shop = { module: 'shop.mjs', count: 5, mem: 500, storage: 10, state_replicas: 3, ...more }
  const read = readAs(work, { service: { shop } })
  assert.ok(read.ok)
  const agents = sizes.map((mem, at) => {
    const parsed = parseResources(`cpus:4;mem:${mem};disk:100`)
    assert.ok(parsed.ok)
    const agent_info = { hostname: `h${at}` }
    return { active: true, agent_info, total_resources: [...parsed.value] } as AgentState
  })
  const placed = placedOn.map((hostname, index) => ({ index, hostname }))
  return quorumWarning('shop', read.value.service.shop!, placed, agents) ?? 'none'
}

test('there is none for one host, for one replica, or if three hosts have room', () => {
  assert.is(warningFor([4000]), 'none')
  assert.is(warningFor([4000, 4000], { state_replicas: 1 }), 'none')
  assert.is(warningFor([4000, 500, 500]), 'none')
  assert.is(warningFor([0, 0, 500], {}, ['h0', 'h1']), 'none')
  assert.is(warningFor([1000, 1000, 500], { state_replicas: 5 }), 'none')
})

test('it comes before the replicas are placed, if they cannot spread', () => {
  assert.match(warningFor([4000, 4000]), 'too few hosts')
  assert.match(warningFor([4000, 4000, 100]), 'too few hosts')
  assert.match(warningFor([4000, 4000, 4000], { place: { not_on: { host: 'h1' } } }), 'too few')
  assert.match(warningFor([4000, 500, 500], { state_replicas: 5 }), 'too few hosts')
  assert.match(warningFor([4000, 4000, 4000], { place: { same_host: 'x' } }), 'same_host')
})

test('it names the replica to move, also one that a lower state_replicas leaves crowded', () => {
  const placed = ['h0', 'h0', 'h1', 'h1', 'h2']
  assert.is(warningFor([0, 0, 0], { state_replicas: 5 }, placed), 'none')
  assert.match(warningFor([0, 0, 0], {}, placed), '"meseta service move shop 1"')
})

test.run()
