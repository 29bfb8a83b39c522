/** The allocator's work for an offer depends neither on the number of agents nor on that of frameworks. */

import {
  lendAllocation,
  recoverAllocations,
  useAllocation,
} from '../../../actors/allocator/ledger/allocations.ts'
import {
  requestResources,
  reviveOffers,
  suppressOffers,
} from '../../../actors/allocator/ledger/frameworks.ts'
import { unsatisfiable } from '../../../actors/allocator/requests/unsatisfiable.ts'
import { MaxTree } from '../../../actors/allocator/runs/max-tree.ts'
import { advanceRound, needsGeneralRun } from '../../../actors/allocator/runs/precedence.ts'
import { Run } from '../../../actors/allocator/runs/run.ts'
import { drf, type Policy } from '../../../actors/allocator/shares/policies.ts'
import type { Share } from '../../../protocol/allocator/index.ts'
import { stream } from '../../../src/adapters/memory/seeded-random.ts'
import { type Books, books, documents, told } from '../../support/allocation.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('steps of the allocator')

/** A run over all agents, in which each agent has a slice of its own. */
function runAll({ cluster, nowMs }: Books, isGeneral: boolean, onAgent = () => {}): Share[] {
  if (isGeneral) advanceRound(cluster)
  const run = new Run(cluster, nowMs, isGeneral)
  for (const stage of run.stages({ isAll: true, named: new Set() })) {
    for (let next = stage.agents.next(); !next.done; next = stage.agents.next()) {
      onAgent()
      run.resume()
      if (stage.serve(next.value) && stage.isComplete?.()) break
    }
  }
  return run.take()
}

/**
 * Frameworks that have declined their first offers, on ten agents each. A step is a look at an agent,
 * a role or a framework, or the ranking of one.
 */
function idleCluster(frameworks: number, hasOwnRoles: boolean, exclusiveOffers = false) {
  const counts = { steps: 0, offers: 0 }
  const counted =
    <Args extends unknown[], Result>(act: (...args: Args) => Result) =>
    (...args: Args) => {
      counts.steps++
      return act(...args)
    }
  const policy: Policy = { ...drf, order: 'ranked', rank: counted((share) => share) }
  const b = books({ policy, exclusiveOffers })
  const { cluster } = b
  const walk = cluster.tree.walk.bind(cluster.tree)
  cluster.tree.walk = (visitor) =>
    walk({
      kind: visitor.kind ?? 0,
      selective: visitor.selective,
      ignores: counted((node) => visitor.ignores(node)),
      enter: counted((node) => visitor.enter(node)),
      visit: counted((leaf) => visitor.visit(leaf)),
    })
  const total = documents('cpus:4;mem:1024')
  for (let i = 0; i < frameworks; i++) b.framework(`f${i}`, [hasOwnRoles ? `r${i}` : '*'])
  for (let i = 0; i < 10 * frameworks; i++) b.agent(`a${i}`, total)
  const run = (isGeneral: boolean) => {
    const shares = runAll(b, isGeneral, () => counts.steps++)
    counts.offers += shares.length
    return shares
  }
  const decline = (shares: Share[], answer_ms = 1) =>
    recoverAllocations(cluster, { shares, used: false, answer_ms }, b.nowMs)
  decline(run(true))
  /** Of the third time, because the first walks have to learn whom to skip. */
  const stepsPerOffer = (act: () => void) => {
    act()
    act()
    Object.assign(counts, { steps: 0, offers: 0 })
    act()
    return counts.steps / counts.offers
  }
  /** The last framework in the order asks for one task, and launches it. */
  const launchOne = (task: string) => {
    requestResources(cluster, `f${frameworks - 1}`, [{ resources: documents(task), count: 1 }])
    const shares = run(false)
    assert.is(shares.length, 1)
    useAllocation(cluster, shares[0]!)
  }
  return { b, cluster, frameworks, run, decline, stepsPerOffer, launchOne }
}

type Situation = (idle: ReturnType<typeof idleCluster>) => number

const situations: Record<string, Situation> = {
  'all frameworks decline': ({ run, decline, stepsPerOffer }) =>
    stepsPerOffer(() => decline(run(true))),

  'one framework waits among idle ones': ({ cluster, run, decline, stepsPerOffer }) =>
    stepsPerOffer(() => {
      reviveOffers(cluster, 'f0', [])
      decline(run(false))
    }),

  'a waiting framework has declined every agent': ({ cluster, run, decline, stepsPerOffer }) => {
    reviveOffers(cluster, 'f0', [])
    decline(run(false))
    return stepsPerOffer(() => decline(run(true)))
  },

  'each run makes a single offer': ({ stepsPerOffer, launchOne }) =>
    stepsPerOffer(() => launchOne('cpus:1')),

  'one framework has declined, and the others keep their offers': (idle) => {
    let offers = idle.run(true).slice(0, 1)
    return idle.stepsPerOffer(() => {
      idle.decline(offers)
      reviveOffers(idle.cluster, offers[0]!.framework_id, [])
      offers = idle.run(false)
    })
  },

  'most agents have only memory left': (idle) => {
    const offers = idle.run(true)
    const withoutCpus = documents('mem:512')
    idle.decline(offers.splice(0, 3))
    idle.decline(offers.map((share) => ({ ...share, resources: withoutCpus })))
    return idle.stepsPerOffer(() => idle.launchOne('cpus:4;mem:32'))
  },

  'most agents have too few CPUs left': (idle) => {
    const offers = idle.run(true)
    const small = documents('cpus:0.5;mem:512')
    idle.decline(offers.splice(0, 3))
    idle.decline(offers.map((share) => ({ ...share, resources: small })))
    return idle.stepsPerOffer(() => idle.launchOne('cpus:4;mem:32'))
  },

  'a tenth of the frameworks is frozen': ({ cluster, frameworks, run, decline, stepsPerOffer }) => {
    const isFrozen = ({ framework_id }: Share) => Number(framework_id.slice(1)) < frameworks / 10
    const first = run(true)
    for (const share of first.filter(isFrozen)) lendAllocation(cluster, share, 0)
    decline(first.filter((share) => !isFrozen(share)))
    return stepsPerOffer(() => decline(run(true).filter((share) => !isFrozen(share))))
  },
}

for (const [name, stepsPerOffer] of Object.entries(situations)) {
  for (const hasOwnRoles of [false, true]) {
    const roles = hasOwnRoles ? 'a role each' : 'one role'
    test(`an offer costs the same at ten times the size, if ${name} (${roles})`, () => {
      const [small, large] = [10, 100].map((size) => stepsPerOffer(idleCluster(size, hasOwnRoles)))
      assert.ok(large! <= 1.25 * small! && large! < 20, `${small} steps, then ${large}`)
    })
  }
}

const leftOnAgents = {
  'a nearly empty cluster': 'cpus:4;mem:1024',
  'a cluster without free CPUs': 'cpus:0.5;mem:512',
  'a cluster without free memory': 'cpus:4;mem:8',
}

for (const exclusiveOffers of [false, true]) {
  for (const [name, left] of Object.entries(leftOnAgents)) {
    const where = `${name}${exclusiveOffers ? ' with exclusive offers' : ''}`
    test(`a request costs the same at ten times the size, on ${where}`, () => {
      const [small, large] = [10, 100].map((size) => {
        const { cluster, run, decline, stepsPerOffer } = idleCluster(size, true, exclusiveOffers)
        const offers = run(true)
        const resources = documents(left)
        decline(offers.splice(0, 3))
        decline(offers.map((share) => ({ ...share, resources })))
        for (let i = 1; i < size; i++) suppressOffers(cluster, `f${i}`, [])
        return stepsPerOffer(() => {
          requestResources(cluster, 'f0', [{ resources: documents('cpus:4;mem:32'), count: 1 }])
          const shares = run(needsGeneralRun(cluster, 'f0'))
          assert.is(shares.length, 1)
          useAllocation(cluster, shares[0]!)
        })
      })
      assert.ok(large! <= 1.25 * small! && large! < 20, `${small} steps, then ${large}`)
    })
  }
}

for (const exclusiveOffers of [false, true]) {
  const mode = exclusiveOffers ? 'exclusive' : 'lent'
  test(`a request for a GPU looks only at the agents that have one, with ${mode} offers`, () => {
    const b = books({ exclusiveOffers, filterGpuResources: false })
    b.framework('f')
    for (let i = 0; i < 100; i++) b.agent(`a${i}`, `cpus:4;mem:1024${i === 99 ? ';gpus:1' : ''}`)
    requestResources(b.cluster, 'f', [{ resources: documents('cpus:1;gpus:1'), count: 2 }])
    let looks = 0
    assert.equal(told(runAll(b, false, () => looks++)), ['f a99 cpus:1 gpus:1'])
    assert.is(looks, 1)
  })
}

test('a request that only a rare agent can satisfy needs no second search, until that agent leaves', () => {
  const b = books()
  b.framework('f')
  for (let i = 0; i < 100; i++) b.agent(`a${i}`, `cpus:${i === 99 ? 64 : 4};mem:1024`)
  const check = () => unsatisfiable(b.cluster, 'f', [{ resources: documents('cpus:32') }])
  assert.equal(check(), [])
  const seen = new Set()
  b.cluster.frameworks.get('f').clients.get('*').admits = ({ id }) => Boolean(seen.add(id))
  assert.equal(check(), [])
  assert.equal([...seen], ['a99'])
  b.removeAgent('a99')
  assert.match(check()[0].reason, 'no agent has more than cpus:4')
})

test('with exclusive offers, a framework without requests is offered all agents when it asks', () => {
  const { cluster, run } = idleCluster(1, false, true)
  reviveOffers(cluster, 'f0', [])
  assert.is(needsGeneralRun(cluster, 'f0'), true)
  assert.is(run(true).length, 10)
})

test('a run over all agents looks only at those that have free resources', () => {
  const { b, run, decline } = idleCluster(10, false)
  decline(run(true).slice(0, 3))
  let looks = 0
  runAll(b, true, () => looks++)
  assert.is(looks, 3)
})

test('a slow framework is lent an agent again when its offer has ended, or more is free', () => {
  const b = books()
  b.framework('slow')
  for (const id of ['a', 'b']) b.agent(id, 'cpus:4;mem:1024')
  const [first, second] = b.run() as [Share, Share]
  const half = documents('cpus:2;mem:512')
  lendAllocation(b.cluster, first, 0)
  lendAllocation(b.cluster, { ...second, resources: half }, 0)
  assert.equal(runAll(b, true), [])
  b.recover([{ ...first, lent: true }])
  assert.equal(told(runAll(b, true)), ['slow a cpus:4 mem:1024'])
  b.recover([{ ...second, resources: half }])
  assert.equal(told(runAll(b, true)), ['slow b cpus:2 mem:512'])
})

test('a framework that has launched, and then declined only scraps, comes before idle ones', () => {
  const b = books()
  const answer = (shares: Share[], more = {}) =>
    recoverAllocations(b.cluster, { shares, used: false, answer_ms: 1, ...more }, b.nowMs)
  b.framework('busy')
  for (const id of ['a', 'b']) b.agent(id, 'cpus:1;mem:1024')
  const tasks = b.run().map((offer) => ({ ...offer, resources: documents('cpus:1') }))
  for (const task of tasks) {
    useAllocation(b.cluster, task)
    answer([{ ...task, resources: documents('mem:1024') }], { launched: true })
  }
  for (let i = 0; i < 3; i++) b.framework(`idle${i}`)
  for (let i = 0; i < 40; i++, b.nowMs += 1000) answer(runAll(b, true))
  for (let i = 0; i < 4; i++, b.nowMs += 1000) {
    b.agent('new', 'cpus:1;mem:1024')
    const offers = runAll(b, true)
    assert.ok(told(offers).includes('busy new cpus:1 mem:1024'), told(offers).join())
    b.removeAgent('new')
    answer(offers)
  }
})

test('skipping changes no offer', () => {
  const offersOf = (seed: number, isForgetful: boolean) => {
    const random = stream(seed)
    const b = books()
    const { cluster } = b
    for (let i = 0; i < 12; i++) b.framework(`f${i}`, [`r${i % 3}/s${random.int(3)}`])
    for (let i = 0; i < 20; i++) b.agent(`a${i}`, `cpus:${1 + random.int(8)};mem:1024`)
    const wakeAll = () => {
      for (const client of cluster.clients) if (client) cluster.tree.wake(client.leaf)
    }
    let held: Share[] = []
    return Array.from({ length: 40 }, () => {
      const id = `f${random.int(12)}`
      const request = { resources: documents('cpus:1;mem:64'), count: 1 + random.int(3) }
      if (random.int(3) === 0) reviveOffers(cluster, id, [], b.nowMs)
      else if (random.int(4) === 0) requestResources(cluster, id, [request], b.nowMs)
      const made = runAll(b, random.int(2) === 0, isForgetful ? wakeAll : undefined)
      held = [...held, ...made].filter((share) => {
        if (random.int(2) === 0) return true
        const end =
          random.int(2) === 0 ? { used: true } : { used: false, answer_ms: random.int(40) }
        if (end.used) useAllocation(cluster, share, b.nowMs)
        recoverAllocations(
          cluster,
          { shares: [share], refuse_seconds: random.int(2), ...end },
          b.nowMs,
        )
        return false
      })
      b.nowMs += random.int(150)
      return told(made)
    })
  }
  for (let seed = 0; seed < 30; seed++)
    assert.equal(offersOf(seed, false), offersOf(seed, true), `seed ${seed}`)
})

test('a tree of maxima finds the same values as a scan', async () => {
  const change = fc.tuple(fc.nat(40), fc.integer({ min: -1, max: 5 }))
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 60 }), fc.nat(5), (changes, least) => {
      const tree = new MaxTree()
      for (const [index, value] of changes) tree.set(index, value)
      const found = [...new Map(changes)].filter(([, value]) => value >= least).map(([at]) => at)
      found.sort((a, b) => b - a)
      assert.equal([...tree.atLeast(least)], found)
    }),
  )
})

test.run()
