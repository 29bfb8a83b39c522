/** The rules of protection, one by one. test/actors/protection.test.ts shows what they achieve together. */

import { bundleOf } from '../../../actors/allocator/bundles/bundle.ts'
import {
  lendAllocation,
  recoverAllocations,
  useAllocation,
} from '../../../actors/allocator/ledger/allocations.ts'
import {
  requestResources,
  reviveOffers,
  setWaiting,
  suppressOffers,
} from '../../../actors/allocator/ledger/frameworks.ts'
import { repay } from '../../../actors/allocator/lending/account.ts'
import { makeLentOffer } from '../../../actors/allocator/lending/lent-offers.ts'
import { noteAttempt, noteLent } from '../../../actors/allocator/lending/standing.ts'
import { updateLending } from '../../../actors/allocator/lending/update.ts'
import { Run } from '../../../actors/allocator/runs/run.ts'
import { merge, portRanges, subtract } from '../../../src/resources/index.ts'
import { books, documents, told } from '../../support/allocation.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('rules of protection')

const AGENT = 'cpus:8;mem:8192;ports:[31000-31099]'
const cpusOf = (shares) =>
  shares
    .flatMap(({ resources }) => resources)
    .reduce((sum, { name, scalar }) => sum + (name === 'cpus' ? scalar.value : 0), 0)

/** `rival` fills all agents with tasks. `slow` has been late, and has no offers. */
function full(agents = 4) {
  const b = books()
  const { cluster } = b
  for (let i = 0; i < agents; i++) b.agent(`a${i}`, AGENT)
  b.framework('rival', ['rival'])
  const tasks = b.run()
  b.framework('slow', ['slow'])
  const slow = cluster.frameworks.get('slow').clients.get('slow')
  noteLent(cluster, slow, 0)
  for (const share of tasks) useAllocation(cluster, share)
  suppressOffers(cluster, 'rival', [])
  const c = {
    b,
    slow,
    /** The protected offers of `slow`. */
    offers: [],
    /** Ends tasks of `rival`. */
    free(agent, text = AGENT) {
      const share = { ...tasks[agent], resources: documents(text) }
      recoverAllocations(cluster, { shares: [share], used: true }, b.nowMs)
    },
    /** Periodic runs. Returns the CPUs in protected offers after each. */
    pass(seconds) {
      return Array.from({ length: seconds }, () => {
        b.nowMs += 1000
        const send = (_master, _message, { agent_ids }) => {
          const ended = c.offers.filter(({ agent_id }) => agent_ids?.includes(agent_id) !== false)
          c.offers = c.offers.filter((share) => !ended.includes(share))
          for (const share of ended) lendAllocation(cluster, share, b.nowMs)
        }
        updateLending(cluster, 'master', { monotonic: () => b.nowMs, send })
        const shares = b.run()
        c.offers.push(...shares.filter(({ framework_id }) => framework_id === 'slow'))
        b.recover(shares.filter(({ framework_id }) => framework_id !== 'slow'))
        return cpusOf(c.offers)
      })
    },
    decline() {
      recoverAllocations(cluster, { shares: c.offers.splice(0), answer_ms: 1000 }, b.nowMs)
    },
    /** Launches a task on a part of the first protected offer. */
    launch(text) {
      const [offer] = c.offers
      const task = { ...offer, resources: documents(text) }
      c.offers[0] = { ...offer, resources: subtract(merge(offer.resources), merge(task.resources)) }
      useAllocation(cluster, task, b.nowMs, 1000)
      return task
    },
    lentOffer: (agent) =>
      makeLentOffer(cluster, slow, cluster.agents.get(`a${agent}`), b.nowMs).resources,
  }
  return c
}

/** Three of four agents are free. */
function roomy() {
  const c = full()
  for (const agent of [0, 1, 2]) c.free(agent)
  return c
}

test('protected offers have the fair share, and count as a quarter in the order of shares', () => {
  const { b, slow, pass } = roomy()
  assert.equal(pass(2), [16, 16])
  assert.is(b.cluster.tree.rankedShare(slow.leaf), 0.125)
})

test('a role is not owed more than its limit, and pays for all of that', () => {
  const { b, slow, pass } = roomy()
  b.quota('slow', '', 'cpus:4')
  assert.equal(pass(6), [4, 4, 4, 4, 4, 4])
  assert.is(Math.round(slow.account.debtMs), 4000)
})

test('protection pauses after a term, and resumes only when another framework launches', () => {
  const { b, slow, pass } = roomy()
  assert.is(pass(13).indexOf(0), 12)
  pass(100)
  assert.is(slow.standing, 'unprotected')
  b.cluster.launches++
  pass(1)
  assert.equal([slow.standing, slow.account.termMs], ['protected', 24_000])
})

test('protection pauses after a term without a launch, however little is on offer', () => {
  const { free, pass } = full()
  free(0, 'cpus:1;mem:64')
  assert.is(pass(13).indexOf(0), 12)
})

test('protection pauses when the debt is a term, although the framework launches', () => {
  const { slow, free, pass, launch } = full()
  for (const agent of [0, 1]) free(agent)
  for (let i = 0; i < 3; i++) {
    assert.ok(Math.min(...pass(5)) > 15)
    launch('cpus:0.001')
  }
  pass(2)
  assert.is(slow.standing, 'unprotected')
})

test('during the pause, a few offers are protected after REVIVE', () => {
  const { b, free, pass } = full()
  for (const agent of [0, 1]) free(agent)
  pass(13)
  b.cluster.launches++
  free(2)
  assert.equal(pass(1), [0])
  reviveOffers(b.cluster, 'slow', [], b.nowMs)
  assert.equal(pass(1), [2])
})

test('a launch repays twice the time of its CPUs, up to a term', () => {
  const debtAfter = (ageMs) => {
    const account = { debtMs: 10_000, termMs: 12_000, fairCpus: 8000 }
    repay(account, 2000, ageMs)
    return account.debtMs
  }
  assert.equal([debtAfter(2000), debtAfter(6000), debtAfter(60_000)], [9000, 7000, 7000])
})

test('the few offers of a pause add nothing to the debt', () => {
  const { b, slow, free, pass } = full()
  for (const agent of [0, 1]) free(agent)
  pass(13)
  b.cluster.launches++
  free(2)
  reviveOffers(b.cluster, 'slow', [], b.nowMs)
  const { debtMs } = slow.account
  assert.equal(pass(4), [2, 2, 2, 2])
  assert.is(Math.round(debtMs - slow.account.debtMs), 800)
})

test('a framework that has just ignored a RESCIND gets only a few protected offers', () => {
  const { b, slow, pass } = roomy()
  slow.account.ignoredRescindMs = b.nowMs - 10_000
  assert.equal(pass(1), [2])
  assert.ok(pass(1)[0] >= 16)
})

test('a framework that has ignored a RESCIND gets lent offers again after some minutes', () => {
  const { b, slow, pass, lentOffer } = roomy()
  slow.account.ignoredRescindMs = b.nowMs
  pass(1)
  b.agent('a4', AGENT)
  assert.equal(lentOffer(4), [])
  b.nowMs += 192_000
  assert.is(cpusOf([{ resources: lentOffer(4) }]), 8)
})

test('a framework that has ignored a RESCIND is still offered its reserved disk', () => {
  const { b, slow, pass, lentOffer } = roomy()
  slow.account.ignoredRescindMs = b.nowMs
  pass(1)
  b.agent('a4', 'disk(slow):100;mem(slow):64')
  assert.equal(
    lentOffer(4)
      .map(({ name }) => name)
      .sort(),
    ['disk', 'mem'],
  )
})

test('a requested gang may exceed the fair share', () => {
  const { b, pass } = roomy()
  setWaiting(b.cluster, 'slow', [{ resources: documents('cpus:8'), count: 3, together: true }])
  assert.equal(pass(1), [24])
})

/** Memory is plentiful on the first agent, but only one CPU is free. */
function oneFreeCpu() {
  const c = full()
  c.free(0, 'cpus:1;mem:8000;ports:[31000-31099]')
  c.pass(1)
  return c
}

test('a protected offer has memory and the upper ports in proportion to its CPUs', () => {
  const { offers } = oneFreeCpu()
  assert.match(told(offers)[0], /cpus:1 mem:1024/)
  assert.equal(portRanges(offers[0].resources), [{ begin: 31_087, end: 31_099 }])
})

for (const [what, act] of Object.entries({
  'declines it': (c) => c.decline(),
  'launches a task that needs more': (c) => {
    const task = c.launch('cpus:0.6;mem:1000')
    c.b.recover(c.offers.splice(0))
    recoverAllocations(c.b.cluster, { shares: [task], used: true }, c.b.nowMs)
    c.b.nowMs += 12_000
  },
  'loses a launch that needs more': (c) => {
    const { cluster, nowMs } = c.b
    c.b.recover(c.offers.splice(0))
    const launch = bundleOf(merge(documents('cpus:2;mem:4000')), cluster.names)
    noteAttempt(cluster, c.slow, cluster.agents.get('a0'), launch, 1000, nowMs)
  },
})) {
  test(`the next protected offer is whole if the framework ${what}`, () => {
    const c = oneFreeCpu()
    act(c)
    c.pass(1)
    assert.match(told(c.offers)[0], /cpus:1 mem:8000/)
  })
}

test('a framework that launches does not get whole offers by declining', () => {
  const c = oneFreeCpu()
  c.launch('cpus:0.6;mem:64')
  c.decline()
  c.pass(1)
  assert.match(told(c.offers)[0], /cpus:0.4 mem:410/)
})

test('the rest of the agent follows as a lent offer if a protected one stays unused', () => {
  const { pass, lentOffer } = oneFreeCpu()
  assert.equal(lentOffer(0), [])
  pass(1)
  assert.is(lentOffer(0).find(({ name }) => name === 'mem').scalar.value, 8000 - 1024)
})

test('a decline of freed resources does not count while the rest of the agent is on offer', () => {
  const { b, free } = full(1)
  b.framework('first', ['first'])
  free(0, 'mem:8192')
  const rest = b.run()
  b.framework('large', ['large'])
  free(0, 'cpus:8')
  const part = b.run()
  suppressOffers(b.cluster, 'first', [])
  for (const shares of [part, rest])
    recoverAllocations(b.cluster, { shares, answer_ms: 0 }, b.nowMs)
  const run = new Run(b.cluster, b.nowMs, false)
  run.allocate(b.cluster.agents.get('a0'))
  assert.equal(
    [...told(part), ...told(run.take())],
    ['large a0 cpus:8', 'large a0 cpus:8 mem:8192'],
  )
})

test('a resting framework is offered the room of its own task first', () => {
  const { b, slow } = full(1)
  suppressOffers(b.cluster, slow.framework.id, [])
  b.framework('large', ['large'])
  b.agent('a1', 'cpus:2;mem:64')
  const [task] = b.run()
  useAllocation(b.cluster, task)
  reviveOffers(b.cluster, 'rival', [], b.nowMs)
  const large = b.cluster.frameworks.get('large').clients.get('large')
  Object.assign(large, { declinesLeft: 0, restsUntilMs: b.nowMs + 5000 })
  recoverAllocations(b.cluster, { shares: [task], used: true }, b.nowMs)
  const run = new Run(b.cluster, b.nowMs, false)
  run.allocate(b.cluster.agents.get('a1'))
  assert.equal(told(run.take()), ['large a1 cpus:2 mem:64'])
})

test('one launch may be larger than the fair share', () => {
  const { b, slow, free, pass } = full()
  const { cluster } = b
  const launch = bundleOf(merge(documents('cpus:7')), cluster.names)
  cluster.roles.setWeight('rival', 7)
  noteAttempt(cluster, slow, cluster.agents.get('a0'), launch, 1000, b.nowMs)
  free(0, 'cpus:5;mem:64')
  assert.equal(pass(1), [5])
})

/** `slow` has four of eight agents in protected offers, and `waiter` waits in vain for 6 CPUs. */
function recalling(answerMs) {
  const c = full(8)
  for (const agent of [0, 1, 2, 3]) c.free(agent)
  c.pass(1)
  c.slow.answerMs = answerMs
  c.b.framework('waiter', ['waiter'])
  const requests = [{ resources: documents('cpus:6'), count: 1 }]
  requestResources(c.b.cluster, 'waiter', requests, c.b.nowMs)
  return c
}

test('a waiting framework recalls what it lacks, then twice as much after twice the wait', () => {
  assert.equal(recalling(0).pass(4), [24, 24, 8, 8])
})

test('a framework without requests or tasks recalls the offers of one agent', () => {
  const { b, pass } = recalling(0)
  requestResources(b.cluster, 'waiter', [], b.nowMs)
  assert.equal(pass(1), [24])
})

test('an offer is not recalled while its holder may still be thinking', () => {
  assert.equal(recalling(1500).pass(4), [32, 32, 32, 24])
})

test.run()
