import { quorumWarning } from '../../../src/health/quorums.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the warning about replicas that share a host')

/** @param room how many more instances each host can take */
function warningFor(room: readonly number[], more: object = {}, placedOn: string[] = []) {
  const { count = 3, tied = false } = more as { count?: number; tied?: boolean }
  const placed = placedOn.slice(0, count).map((hostname, index) => ({ index, hostname }))
  const byHost = new Map(room.flatMap((places, at) => (places > 0 ? [[`h${at}`, places]] : [])))
  return quorumWarning('shop', { count, placed, tied }, room.length, byHost) ?? 'none'
}

test('there is none for one host, for one replica, or if three hosts have room', () => {
  assert.is(warningFor([8]), 'none')
  assert.is(warningFor([8, 8], { count: 1 }), 'none')
  assert.is(warningFor([8, 1, 1]), 'none')
  assert.is(warningFor([0, 0, 1], {}, ['h0', 'h1']), 'none')
  assert.is(warningFor([2, 2, 1], { count: 5 }), 'none')
})

test('it comes before the replicas are placed, if they cannot spread', () => {
  assert.match(warningFor([8, 8]), 'too few hosts')
  assert.match(warningFor([8, 8, 0]), 'too few hosts')
  assert.match(warningFor([8, 1, 1], { count: 5 }), 'too few hosts')
  assert.match(warningFor([8, 8, 8], { tied: true }), 'same_host')
})

test('it names the replica to move, also one that a lower state_replicas leaves crowded', () => {
  const placed = ['h0', 'h0', 'h1', 'h1', 'h2']
  assert.is(warningFor([0, 0, 0], { count: 5 }, placed), 'none')
  assert.match(warningFor([0, 0, 0], {}, placed), '"meseta service move shop 1"')
})

test.run()
