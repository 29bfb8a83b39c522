/** Why a framework is offered what it is offered. */

import { setAgentActive, setWhitelist } from '../../../actors/allocator/ledger/agents.ts'
import { recoverAllocations, useAllocation } from '../../../actors/allocator/ledger/allocations.ts'
import {
  addFramework,
  deactivateFramework,
  requestResources,
  suppressOffers,
} from '../../../actors/allocator/ledger/frameworks.ts'
import { explain } from '../../../actors/allocator/reports/explain.ts'
import { random } from '../../../actors/allocator/shares/policies.ts'
import { EXPLANATIONS_MAX, type Explanation } from '../../../protocol/allocator/offer-reasons.ts'
import { type Books, books, documents } from '../../support/allocation.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('allocator explanations')

interface Question {
  readonly agent_id?: string
  readonly offset?: number
  readonly awaited?: { agents: number; untilMs: number }
}

function ask(b: Books, framework_id: string, { awaited, offset = 0, ...question }: Question = {}) {
  const state = { cluster: b.cluster, awaited }
  return explain(state, { framework_id, offset, ...question }, b.nowMs)
}

function why(b: Books, framework: string, question: Question = {}): readonly Explanation[] {
  const answer = ask(b, framework, question)
  if (!answer.ok) throw new Error(answer.error.message)
  return answer.value.explanations
}

/** The reason for the one agent and role that there is. */
function reason(b: Books, framework: string, question: Question = {}): string {
  const [only, ...more] = why(b, framework, question)
  assert.equal(more, [])
  return `${only?.reason}: ${only?.message}`
}

test('resources that the framework was offered, that it uses, and that others use', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  assert.match(reason(b, 'f'), 'OFFERABLE')
  const [share] = b.run()
  b.run()
  assert.is(reason(b, 'f'), 'HELD: the framework was offered cpus:2; mem:64')
  useAllocation(b.cluster, share!)
  assert.is(
    reason(b, 'f'),
    'HELD: the framework holds cpus:2; mem:64, and no other resources are free',
  )
  b.framework('g')
  assert.is(reason(b, 'g'), 'NOTHING_FREE: all of its resources are in use')
})

test('resources that it has not requested', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  requestResources(b.cluster, 'f', [{ resources: documents('cpus:4;mem:64;ports:[80-80]') }])
  b.run()
  assert.is(
    reason(b, 'f'),
    'NOT_REQUESTED: the framework requested cpus:4; mem:64; ports, which does not fit into cpus:2; mem:64',
  )
  requestResources(b.cluster, 'f', [{ resources: documents('cpus:1;mem:16'), count: 1 }])
  b.run()
  b.agent('b', 'cpus:2;mem:64')
  b.run()
  assert.is(
    reason(b, 'f', { agent_id: 'b' }),
    'NOT_REQUESTED: the framework already has offers for everything that it requested',
  )
})

test('a request for another rack is not blamed on the free resources', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  const rack = {
    selector: { attribute_name: 'rack' },
    predicate: { text_matches: { regex: 'r7' } },
  }
  requestResources(b.cluster, 'f', [
    { resources: documents('cpus:1'), attribute_constraints: [rack] },
  ])
  b.run()
  assert.is(
    reason(b, 'f'),
    'NOT_REQUESTED: the framework requested cpus:1 on agents with rack r7, which rules out this agent',
  )
})

test('which framework was served first, and why', () => {
  const b = books()
  b.framework('f1', ['r1'])
  b.framework('f2', ['r2'])
  b.agent('a1', 'cpus:3;mem:64')
  b.run()
  b.agent('a2', 'cpus:1;mem:64')
  b.run()
  assert.is(
    reason(b, 'f1', { agent_id: 'a2' }),
    "NOT_NEXT: framework f2 in role 'r2' came first by policy drf: role 'r2' has 50 % of the cluster now, role 'r1' has 75 %",
  )
  b.framework('f3', ['r2'])
  assert.is(
    reason(b, 'f3', { agent_id: 'a2' }),
    "NOT_NEXT: framework f2 in role 'r2' came first by policy drf: it has 50 % of the cluster now, this one has 0 %",
  )
})

test('a framework that has been declining hears that others wait', () => {
  const b = books()
  b.framework('idle', ['idle'])
  b.agent('a', 'cpus:1;mem:64')
  recoverAllocations(b.cluster, { shares: b.run(), used: false, answer_ms: 1 }, b.nowMs)
  b.framework('busy', ['busy'])
  b.run()
  assert.match(
    reason(b, 'idle'),
    /^NOT_NEXT: .*; it waits, and this one has been declining offers$/,
  )
})

test('a framework hears of its offer beside resources that are reserved for others', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:7;cpus(db):1;mem:64')
  b.run()
  b.framework('g')
  b.run()
  assert.is(
    reason(b, 'f'),
    'HELD: the framework was offered cpus:7; mem:64; the free resources are reserved for db',
  )
})

test('a framework hears that its offers have reached the limit of its role', () => {
  const b = books()
  b.quota('mpi', '', 'cpus:3')
  b.framework('f', ['mpi'])
  b.agent('a', 'cpus:3;mem:64')
  b.run()
  assert.match(reason(b, 'f'), /^HELD: .*role 'mpi' have reached its limit of cpus$/)
})

test('roles are compared at the level where they differ, with their weights', () => {
  const b = books()
  b.cluster.roles.setWeight('a/c', 2)
  b.framework('above', ['a'])
  b.agent('x', 'cpus:1;mem:64')
  b.run()
  b.framework('below', ['a/c'])
  assert.is(
    reason(b, 'below'),
    "NOT_NEXT: framework above in role 'a' came first by policy drf: role 'a' has 100 % of the cluster now, role 'a/c' has 0 % at weight 2",
  )
  const lots = books({ policy: random })
  lots.framework('f')
  lots.agent('x', 'cpus:1;mem:64')
  lots.run()
  lots.framework('g')
  assert.is(reason(lots, 'g'), "NOT_NEXT: framework f in role '*' came first at random")
})

test('resources just given to others count as free, but not what others had before', () => {
  const b = books()
  const used = [{ framework_id: 'f', role: '*', agent_id: 'a', resources: documents('cpus:2') }]
  b.framework('f')
  b.agent('a', 'cpus:2.005;mem:16', { used })
  b.agent('b', 'cpus:1;mem:64')
  b.run()
  b.framework('g')
  assert.match(
    reason(b, 'g', { agent_id: 'a' }),
    'BELOW_MINIMUM: the free resources (cpus:0.005; mem:16)',
  )
})

test('filters, with the time they have left', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  b.recover(b.run(), 30)
  b.nowMs = 10_000
  const [only] = why(b, 'f')
  assert.equal(only, {
    agent_id: 'a',
    role: '*',
    reason: 'REFUSED',
    message: 'the framework declined cpus:2; mem:64',
    seconds: 20,
  })
})

test('suppression, and frameworks that do not listen', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  suppressOffers(b.cluster, 'f', [])
  assert.is(reason(b, 'f'), "SUPPRESSED: the framework suppressed offers for role '*'")
  deactivateFramework(b.cluster, 'f')
  assert.is(reason(b, 'f'), 'FRAMEWORK_INACTIVE: the framework is not connected')
})

test('agents that are not offered to any framework', () => {
  const b = books()
  b.framework('f')
  b.agent('a', 'cpus:2;mem:64')
  setWhitelist(b.cluster, ['other'])
  assert.is(reason(b, 'f'), 'NOT_WHITELISTED: a is not on the whitelist')
  setWhitelist(b.cluster, ['A'])
  assert.not.match(reason(b, 'f'), 'NOT_WHITELISTED', 'capitals make no other host')
  setAgentActive(b.cluster, 'a', false)
  assert.match(reason(b, 'f'), 'AGENT_INACTIVE')
  const awaited = { agents: 8, untilMs: 5000 }
  assert.match(reason(b, 'f', { awaited }), 'RECOVERING: no offers until ')
  assert.is(why(b, 'f', { awaited })[0]?.seconds, 5)
})

test('capabilities of agents and of their free resources', () => {
  const b = books()
  b.framework('f', ['r/s'])
  b.agent('a', 'cpus:2;mem:64;gpus:1')
  assert.is(
    reason(b, 'f'),
    'CAPABILITY: the agent requires frameworks with the capability GPU_RESOURCES',
  )
  b.agent('a', 'cpus:2;mem:64', { capabilities: ['HIERARCHICAL_ROLE'] })
  assert.is(
    reason(b, 'f'),
    'CAPABILITY: the framework has the capability MULTI_ROLE, which the agent does not support',
  )
  b.agent('a', 'cpus:2;mem:64', { capabilities: ['MULTI_ROLE'] })
  assert.match(reason(b, 'f'), 'CAPABILITY: the agent does not support hierarchical roles')
  b.agent(
    'a',
    documents('cpus:2;mem:64').map((resource) => ({ ...resource, revocable: {} })),
  )
  assert.match(
    reason(b, 'f'),
    'CAPABILITY: the framework lacks a capability for the free resources (cpus:2; mem:64)',
  )
})

test('constraints, reservations and minimums', () => {
  const b = books()
  const elsewhere = {
    selector: { pseudoattribute_type: 'HOSTNAME' as const },
    predicate: { text_equals: { value: 'elsewhere' } },
  }
  b.framework('picky', ['r'], {
    offer_constraints: {
      role_constraints: { r: { groups: [{ attribute_constraints: [elsewhere] }] } },
    },
  })
  b.agent('a', 'cpus:2;mem:64')
  assert.is(
    reason(b, 'picky'),
    'CONSTRAINT: the offer constraints of the framework exclude the agent',
  )
  b.framework('f')
  b.agent('a', 'cpus(x):2;mem(y):64')
  assert.is(reason(b, 'f'), 'RESERVED: the free resources are reserved for x, y')
  b.agent('a', 'disk:2')
  assert.match(reason(b, 'f'), 'BELOW_MINIMUM: the free resources (disk:2)')
})

test('limits, and resources held back for guarantees', () => {
  const b = books()
  b.framework('f', ['q'])
  b.agent('a', 'cpus:2;mem:16')
  b.quota('q', '', 'cpus:0')
  assert.is(
    reason(b, 'f'),
    "QUOTA_LIMIT: the quota limit of role 'q' leaves mem:16 of the free resources",
  )
  b.quota('q')
  b.quota('g1', 'cpus:1')
  b.quota('g2', 'cpus:1')
  assert.is(
    reason(b, 'f'),
    'HEADROOM: the free resources are held back for the guarantees of g1, g2',
  )
  b.framework('owed', ['g1'])
  assert.match(reason(b, 'owed'), 'OFFERABLE', 'its own guarantee')
})

test('a guarantee that holds back only a part of an offer is named too', () => {
  const b = books()
  b.framework('f', ['lab'])
  b.agent('a', 'cpus:4;mem:1024')
  b.quota('prod', 'cpus:3')
  assert.match(reason(b, 'f'), /^OFFERABLE: .*; the guarantees of prod hold back free cpus$/)
  b.framework('owed', ['prod'])
  assert.not.match(reason(b, 'owed'), 'hold back')
})

test('each role of the framework, and as many agents as an answer holds', () => {
  const b = books()
  b.framework('f', ['r1', 'r2'])
  for (let i = 0; i < EXPLANATIONS_MAX; i++) b.agent(`a${i}`, 'cpus:1;mem:64')
  const first = ask(b, 'f')
  assert.ok(first.ok)
  assert.is(first.value.explanations.length, EXPLANATIONS_MAX)
  assert.is(first.value.next, EXPLANATIONS_MAX / 2)
  const rest = ask(b, 'f', { offset: EXPLANATIONS_MAX / 2 })
  assert.ok(rest.ok)
  assert.is(rest.value.next, undefined)
  assert.equal(
    rest.value.explanations.slice(-2).map(({ agent_id, role }) => `${agent_id} ${role}`),
    ['a999 r1', 'a999 r2'],
  )
})

test('unknown frameworks and agents are reported', () => {
  const b = books()
  assert.ok(!ask(b, 'f').ok)
  addFramework(
    b.cluster,
    { framework_id: 'f', roles: [], suppressed_roles: [], capabilities: [] },
    true,
    [],
  )
  const answer = ask(b, 'f', { agent_id: 'a' })
  assert.ok(!answer.ok && answer.error.code === 'NOT_FOUND')
  b.agent('a', 'cpus:1;mem:64')
  assert.equal(why(b, 'f'), [], 'it is in no role')
})

test.run()
