/** Frameworks that say what they need, and are offered just that. */

import { removeAgent } from '../../../actors/allocator/ledger/agents.ts'
import { useAllocation } from '../../../actors/allocator/ledger/allocations.ts'
import { requestResources } from '../../../actors/allocator/ledger/frameworks.ts'
import { unsatisfiable } from '../../../actors/allocator/requests/unsatisfiable.ts'
import type { Share } from '../../../protocol/allocator/index.ts'
import type { Request } from '../../../protocol/v1/framework.ts'
import { type Books, books, documents, told } from '../../support/allocation.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('allocator requests')

function request(text: string, more: Partial<Request> = {}): Request {
  return { resources: documents(text), ...more }
}

function ask(b: Books, framework: string, ...requests: readonly Request[]): boolean {
  return requestResources(b.cluster, framework, requests)
}

/** Why a request can never be met; undefined if it can. */
function never(b: Books, text: string, more: Partial<Request> = {}): string | undefined {
  return unsatisfiable(b.cluster, 'f', [request(text, more)])[0]?.reason
}

const attribute = (name: string, value: string) => ({
  name,
  type: 'TEXT' as const,
  text: { value },
})

test('a framework is offered what it requested, and others get the rest of the agent', () => {
  const b = books()
  b.framework('f')
  b.framework('g')
  ask(b, 'f', request('cpus:1;mem:128', { count: 3 }))
  b.agent('a', 'cpus:8;mem:1024;disk:100;ports:[31000-31009]')
  assert.equal(told(b.run()), ['f a cpus:3 mem:384', 'g a cpus:5 mem:640 disk:100 ports:0'])
})

test('no more is on offer than was asked for, on however many agents', () => {
  const b = books()
  b.framework('f')
  ask(b, 'f', request('cpus:1;mem:64', { count: 3 }))
  for (const id of ['a', 'b', 'c']) b.agent(id, 'cpus:2;mem:128')
  const first = b.run()
  assert.equal(told(first), ['f a cpus:2 mem:128', 'f b cpus:1 mem:64'])
  assert.equal(b.run(), [])
  b.recover([first[0]!], 60)
  assert.equal(
    told(b.run()),
    ['f b cpus:1 mem:64', 'f c cpus:1 mem:64'],
    'what it declined it may have elsewhere',
  )
})

test('launched tasks no longer count, so the framework must update its requests', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:4;mem:256')
  ask(b, 'f', request('cpus:1;mem:64', { count: 2 }))
  const [share] = b.run()
  assert.is(ask(b, 'f', request('cpus:1;mem:64', { count: 3 })), true)
  assert.equal(told(b.run()), ['f a cpus:1 mem:64'], 'two of the three are on offer')
  useAllocation(b.cluster, share!)
  assert.is(ask(b, 'f', request('cpus:1;mem:64', { count: 1 })), false)
  assert.equal(b.run(), [], 'the one is on offer')
})

test('without a count, it is offered all agents with room for a task', () => {
  const b = books()
  b.framework('f')
  ask(b, 'f', request('cpus:2;mem:64'))
  b.agent('a', 'cpus:5;mem:1024')
  b.agent('b', 'cpus:1;mem:1024')
  b.agent('c', 'cpus:2;mem:64')
  assert.equal(told(b.run()), ['f a cpus:4 mem:128', 'f c cpus:2 mem:64'])
})

test('tasks of several kinds may use the same room', () => {
  const b = books()
  b.framework('f')
  ask(b, 'f', request('cpus:2;mem:64', { count: 1 }), request('cpus:1;mem:512', { count: 1 }))
  b.agent('a', 'cpus:2;mem:1024')
  assert.equal(told(b.run()), ['f a cpus:2 mem:576'])
})

test('ports, certain ports, volumes and the agent are conditions', () => {
  const b = books()
  b.framework('f', ['db'])
  const volume = {
    name: 'disk',
    type: 'SCALAR' as const,
    scalar: { value: 10 },
    reservations: [{ type: 'DYNAMIC' as const, role: 'db' }],
    disk: { persistence: { id: 'db' }, volume: { mode: 'RW' as const, container_path: 'db' } },
  }
  b.agent('none', 'cpus:1;mem:64')
  b.agent('ports', 'cpus:1;mem:64;ports:[80-81]')
  b.agent('volume', [...documents('cpus:1;mem:64'), volume])
  const offered = (one: Request) => {
    ask(b, 'f', one)
    const shares = b.run()
    b.recover(shares)
    return shares.map(({ agent_id }) => agent_id)
  }
  const ports = (value: number) => ({ name: 'ports', type: 'SCALAR' as const, scalar: { value } })
  const needs = (...more: Request['resources'] & object) => ({
    resources: [...documents('cpus:1;mem:64'), ...more],
  })
  assert.equal(offered(needs(ports(2))), ['ports'])
  assert.equal(offered(needs(ports(3))), [])
  assert.equal(offered(needs(...documents('ports:[81-81]'))), ['ports'])
  assert.equal(offered(needs(...documents('ports:[82-82]'))), [])
  assert.equal(offered(needs(volume)), ['volume'])
  assert.equal(offered({ ...needs(), agent_id: { value: 'none' } }), ['none'])
})

test('only agents with the attributes that it names are offered', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:1;mem:64', { attributes: [attribute('rack', 'r1')] })
  b.agent('b', 'cpus:1;mem:64', { attributes: [attribute('rack', 'r2')] })
  const attribute_constraints = [
    { selector: { attribute_name: 'rack' }, predicate: { text_equals: { value: 'r2' } } },
  ]
  ask(b, 'f', request('cpus:1;mem:64', { attribute_constraints }))
  assert.equal(told(b.run()), ['f b cpus:1 mem:64'])
})

test('an empty list ends the requests', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:4;mem:256')
  const some = request('cpus:1;mem:64', { count: 1 })
  ask(b, 'f', some)
  b.recover(b.run())
  assert.equal(told(b.run()), ['f a cpus:1 mem:64'])
  assert.is(ask(b, 'f'), true)
  assert.equal(told(b.run()), ['f a cpus:3 mem:192'])
})

test('a request for other tasks makes refusals void, one for more of the same does not', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:4;mem:256')
  ask(b, 'f', request('cpus:2;mem:64', { count: 1 }))
  b.recover(b.run(), 3600)
  ask(b, 'f', request('cpus:2;mem:64', { count: 1 }))
  assert.equal(b.run(), [])
  ask(b, 'f', request('cpus:1;mem:64', { count: 1 }))
  assert.equal(told(b.run()), ['f a cpus:1 mem:64'])
})

test('unsatisfiable requests are reported with the reason, even if all agents are busy', () => {
  const b = books()
  b.framework('f')
  assert.is(never(b, 'cpus:1'), 'there are no agents')
  b.agent('a', 'cpus:4;mem:256', { attributes: [attribute('rack', 'r1')] })
  b.agent('b', 'cpus:2;mem:1024')
  b.run()
  assert.is(never(b, 'cpus:4;mem:256'), undefined)
  assert.is(never(b, 'cpus:8;mem:64'), 'requests cpus:8, but no agent has more than cpus:4')
  assert.is(never(b, 'cpus:4;mem:512'), 'no agent has all requested resources')
  assert.is(
    never(b, 'cpus:1;mem:1', { agent_id: { value: 'x' } }),
    'no agent meets the constraints',
  )
  const together = { count: 8, together: true }
  assert.is(never(b, 'cpus:1;mem:1', { count: 8 }), undefined)
  assert.is(
    never(b, 'cpus:1;mem:1', together),
    'all 8 must run together, and the cluster has room for 6',
  )
  b.quota('*', '', 'cpus:2')
  assert.is(never(b, 'cpus:3;mem:1'), "requests cpus:3, but the quota of role '*' allows cpus:2")
})

// Whatever is offered, declined, used and asked for.
test('offers are never larger than the requests, and none is withheld for ever', async () => {
  const amounts = fc.record({
    cpus: fc.integer({ min: 1, max: 4 }),
    mem: fc.integer({ min: 1, max: 4 }),
  })
  const step = fc.oneof(
    fc.record({
      do: fc.constant('request' as const),
      task: amounts,
      count: fc.integer({ min: 1, max: 9 }),
    }),
    fc.record({ do: fc.constant('answer' as const), which: fc.nat(9), uses: fc.boolean() }),
    fc.record({ do: fc.constant('lose' as const), which: fc.nat(4) }),
    fc.record({ do: fc.constant('run' as const) }),
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.integer(), (steps, seed) => {
      const b = books({}, seed)
      b.framework('f')
      for (let i = 0; i < 5; i++) b.agent(`a${i}`, 'cpus:6;mem:384')
      let open: Share[] = []
      let task = { cpus: 1, mem: 1 }
      let count = 3
      const say = () => ask(b, 'f', request(`cpus:${task.cpus};mem:${64 * task.mem}`, { count }))
      const cpus = ({ resources }: Share) =>
        resources.find(({ name }) => name === 'cpus')?.scalar?.value ?? 0
      say()
      for (const one of steps) {
        if (one.do === 'request') {
          // Offers for another kind of task are answered first.
          b.recover(open.splice(0))
          task = one.task
          count = one.count
          say()
        } else if (one.do === 'answer') {
          const [share] = open.splice(one.which % Math.max(1, open.length), 1)
          if (share === undefined) continue
          if (one.uses) useAllocation(b.cluster, share)
          else b.recover([share])
        } else if (one.do === 'lose') {
          removeAgent(b.cluster, `a${one.which}`)
          open = open.filter(({ agent_id }) => agent_id !== `a${one.which}`)
        } else {
          const made = b.run()
          for (const share of made) assert.is(cpus(share) % task.cpus, 0)
          open.push(...made)
          const tasks = open.reduce((sum, share) => sum + cpus(share) / task.cpus, 0)
          assert.ok(tasks <= count, `room for ${tasks} tasks is on offer, ${count} are wanted`)
          // Whoever still lacks something has been offered all that fits.
          if (tasks < count) assert.equal(b.run(), [])
        }
      }
    }),
  )
})

test.run()
