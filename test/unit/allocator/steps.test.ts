/** The allocator's work for an offer depends neither on the number of agents nor on that of frameworks. */
import { orderOf } from '../../../actors/allocator/candidates.ts'
import { reviveOffers } from '../../../actors/allocator/frameworks.ts'
import type { Agent } from '../../../actors/allocator/model.ts'
import { advanceRound } from '../../../actors/allocator/precedence.ts'
import { Run } from '../../../actors/allocator/run.ts'
import { recoverShares } from '../../../actors/allocator/shares.ts'
import type { Share } from '../../../protocol/allocator.ts'
import { stream } from '../../../src/adapters/memory/seeded-random.ts'
import { books, documents, told } from '../../support/allocation.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('steps of the allocator')

/** A step is a look at an agent, a role or a framework. */
class CountingRun extends Run {
  steps = 0

  override enter(node: number) {
    this.steps++
    return super.enter(node)
  }

  override visit(leaf: number) {
    this.steps++
    return super.visit(leaf)
  }
}

/** Frameworks that have declined their first offers, on ten agents each. */
function idleCluster(frameworks: number, hasOwnRoles: boolean) {
  const b = books()
  const { cluster } = b
  const total = documents('cpus:4;mem:1024')
  const counts = { steps: 0, offers: 0 }
  for (let i = 0; i < frameworks; i++) b.framework(`f${i}`, [hasOwnRoles ? `r${i}` : '*'])
  for (let i = 0; i < 10 * frameworks; i++) b.agent(`a${i}`, total)
  const run = (isGeneral: boolean) => {
    if (isGeneral) advanceRound(cluster)
    const counting = new CountingRun(cluster, b.nowMs, isGeneral)
    const { agents } = orderOf(cluster, 'all')
    for (const agent of agents) counting.allocate(agent)
    counts.steps += agents.length + counting.steps
    counts.offers += counting.made
    return counting.take()
  }
  const decline = (shares: Share[]) =>
    recoverShares(cluster, { shares, used: false, answer_ms: 1 }, b.nowMs)
  decline(run(true))
  const stepsPerOffer = (act: () => void) => {
    Object.assign(counts, { steps: 0, offers: 0 })
    act()
    return counts.steps / counts.offers
  }
  return { cluster, run, decline, stepsPerOffer }
}

type Situation = (idle: ReturnType<typeof idleCluster>) => number

const situations: Record<string, Situation> = {
  'all frameworks decline': ({ run, decline, stepsPerOffer }) =>
    stepsPerOffer(() => decline(run(true))),

  'one framework waits among idle ones': ({ cluster, run, stepsPerOffer }) => {
    reviveOffers(cluster, 'f0', [])
    return stepsPerOffer(() => run(false))
  },

  'a waiting framework has declined every agent': ({ cluster, run, decline, stepsPerOffer }) => {
    reviveOffers(cluster, 'f0', [])
    decline(run(false))
    return stepsPerOffer(() => run(true))
  },
}

for (const [name, stepsPerOffer] of Object.entries(situations)) {
  for (const hasOwnRoles of [false, true]) {
    const roles = hasOwnRoles ? 'a role each' : 'one role'
    test(`an offer costs the same at ten times the size, if ${name} (${roles})`, () => {
      const [small, large] = [30, 300].map((size) => stepsPerOffer(idleCluster(size, hasOwnRoles)))
      assert.ok(large! <= 1.25 * small! && large! < 20, `${small} steps, then ${large}`)
    })
  }
}

test('a run over all agents looks only at those that have free resources', () => {
  const { cluster, run, decline } = idleCluster(30, false)
  decline(run(true).slice(0, 3))
  assert.is(orderOf(cluster, 'all').agents.length, 3)
})

test('skipping changes no offer', () => {
  const offersWith = (Kind: typeof Run, seed: number) => {
    const random = stream(seed)
    const b = books()
    for (let i = 0; i < 12; i++) b.framework(`f${i}`, [`r${i % 3}/s${random.int(3)}`])
    for (let i = 0; i < 20; i++) b.agent(`a${i}`, `cpus:${1 + random.int(8)};mem:1024`)
    let held: Share[] = []
    return Array.from({ length: 30 }, () => {
      const isGeneral = random.int(2) === 0
      if (isGeneral) advanceRound(b.cluster)
      if (random.int(3) === 0) reviveOffers(b.cluster, `f${random.int(12)}`, [])
      const run = new Kind(b.cluster, b.nowMs, isGeneral)
      for (const agent of b.cluster.agents.values()) run.allocate(agent)
      const made = run.take()
      held = [...held, ...made].filter((share) => {
        if (random.int(2) === 0) return true
        const end = random.int(4) === 0 ? { used: true } : { used: false, answer_ms: 1 }
        recoverShares(
          b.cluster,
          { shares: [share], refuse_seconds: random.int(2), ...end },
          b.nowMs,
        )
        return false
      })
      b.nowMs += random.int(200)
      return told(made)
    })
  }
  class ForgetfulRun extends Run {
    override allocate(agent: Agent) {
      this.resume()
      return super.allocate(agent)
    }
  }
  for (let seed = 0; seed < 30; seed++)
    assert.equal(offersWith(Run, seed), offersWith(ForgetfulRun, seed), `seed ${seed}`)
})

test.run()
