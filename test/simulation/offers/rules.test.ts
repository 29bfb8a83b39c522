/** Each rule about competing frameworks notices a bad history, and accepts a good one. */

import { assert, suite } from '../../support/suite.ts'
import { broken } from '../broken.ts'
import { usableTogether } from '../offer-rules.ts'
import { Displacement, Idleness, Promises } from './nomination-rules.ts'
import { drawOffersPlan, type FrameworkPlan, type OffersPlan, type Size } from './plan.ts'
import {
  checkIdle,
  checkRunning,
  Limits,
  MeanShares,
  Shares,
  type Task,
  type Waiting,
  Waits,
  Waste,
} from './rules.ts'

const test = suite('rules of competing frameworks')

const drawn = drawOffersPlan('rules')
const quick: FrameworkPlan = { ...drawn.frameworks[0]!, habit: 'working', role: 'web', thinkMs: 0 }
const gatherer: FrameworkPlan = { ...quick, habit: 'gathering' }
const flood: FrameworkPlan = { ...quick, habit: 'flooding', role: 'flood' }
const agent = { name: 'a', cpus: 4, mem: 1024, gpus: 1, offsetMs: 0, speed: 1 }
const plan: OffersPlan = {
  cluster: { ...drawn.cluster, agents: [agent] },
  frameworks: [quick, gatherer, flood],
  guarantees: new Map(),
}
const size: Size = { cpus: 1, mem: 128, gpus: 0 }

function tasks(count: number, framework: FrameworkPlan, more: Partial<Size> = {}): Task[] {
  return Array(count).fill({ id: 'task', framework, agent: 'a', size: { ...size, ...more } })
}

function wants(count: number, framework: FrameworkPlan): Waiting {
  return { id: framework.role, framework, size, count }
}

function after(
  ms: number,
  waiting: Waiting[],
  running: Task[],
  rule: Pick<Waits, 'look'> = new Waits(plan),
) {
  rule.look(waiting, running, 0)
  return broken(() => rule.look(waiting, running, ms))
}

test('a task that fits must start within seconds', () => {
  assert.is(after(1000, [wants(1, quick)], []), undefined)
  assert.is(after(10_000, [wants(1, quick)], []), 'O2')
})

test('a gang must start only if all of it fits', () => {
  assert.is(after(600_000, [wants(3, gatherer)], tasks(1, quick)), 'O1')
  assert.is(after(600_000, [wants(3, gatherer)], tasks(2, quick)), undefined)
})

test('a flood must give way to a gang, but only within its share', () => {
  assert.is(after(600_000, [wants(2, gatherer)], tasks(4, flood)), 'O1')
  assert.is(after(600_000, [wants(3, gatherer)], tasks(4, flood)), undefined)
})

test('a gang that states its needs starts soon after the tasks of one flood have ended', () => {
  const check = (ms: number, hasNeeds: boolean) => {
    const gang = { ...gatherer, hasNeeds }
    const rule = new Waits({ ...plan, frameworks: [gang, flood] })
    return after(ms, [wants(2, gang)], tasks(4, flood), rule)
  }
  assert.equal([check(10_000, true), check(20_000, true)], [undefined, 'O10'])
  assert.is(check(20_000, false), undefined)
})

test('no cpu, GPU or port serves two tasks', () => {
  const check = (running: Task[]) => broken(() => checkRunning(plan, running))
  assert.is(check(tasks(4, quick)), undefined)
  for (const more of [{ cpus: 3 }, { gpus: 1 }, { port: 31_000 }])
    assert.is(check(tasks(2, quick, more)), 'O3')
})

test('tasks stay within their limit, and leave room for guarantees', () => {
  const guarantees = new Map([['web', 1]])
  const check = (running: Task[]) => broken(() => checkRunning({ ...plan, guarantees }, running))
  assert.is(check([...tasks(2, quick), ...tasks(2, flood)]), undefined)
  assert.is(check(tasks(3, quick)), 'O4')
  assert.is(check(tasks(4, flood)), 'O4')
})

test('offers do not stay beyond the limit of their role', () => {
  const check = (ms: number, cpus: number) => {
    const rule = new Limits({ ...plan, guarantees: new Map([['web', 2]]) })
    const offered = [{ framework: { ...quick, ignoresRescinds: false }, cpus }]
    const look = (atMs: number) => rule.look(offered, tasks(1, quick), atMs)
    look(0)
    return broken(() => look(ms))
  }
  assert.equal([check(10_000, 3), check(1000, 4), check(10_000, 4)], [undefined, undefined, 'O11'])
})

test('an idle cluster makes few offers, and rescinds none', () => {
  const check = (offers: number, rescinds: number) =>
    broken(() => checkIdle(plan, 'idle', { offers, rescinds }, 10_000))
  assert.equal([check(10, 0), check(100, 0), check(1, 1)], [undefined, 'O5', 'O5'])
})

test('two floods share the cluster', () => {
  const other = { ...flood, role: 'other' }
  const both = [wants(1, flood), wants(1, other)]
  assert.is(
    after(60_000, both, [...tasks(2, flood), ...tasks(2, other)], new Shares(plan)),
    undefined,
  )
  assert.is(after(60_000, both, tasks(4, flood), new Shares(plan)), 'O7')
})

test('floods share by weight, and one that thinks gets at least half of that', () => {
  const other = { ...flood, role: 'other' }
  const weighted = { ...plan, weights: new Map([['other', 3]]) }
  const check = (first: FrameworkPlan, cpus: number, otherCpus: number, within: OffersPlan) => {
    const running = [...tasks(cpus, first), ...tasks(otherCpus, other)]
    return after(60_000, [wants(1, first), wants(1, other)], running, new Shares(within))
  }
  const thinker = { ...flood, thinkMs: 3000 }
  assert.equal([check(flood, 3, 9, weighted), check(flood, 6, 6, weighted)], [undefined, 'O7'])
  assert.equal([check(thinker, 4, 8, plan), check(thinker, 2, 10, plan)], [undefined, 'O7'])
})

test('in the long run, a flood gets most of its weighted share', () => {
  const other = { ...flood, role: 'other' }
  const weighted = { ...plan, weights: new Map([['other', 3]]) }
  const check = (ms: number, cpus: number, otherCpus: number) => {
    const running = [...tasks(cpus, flood), ...tasks(otherCpus, other)]
    return after(ms, [wants(1, flood), wants(1, other)], running, new MeanShares(weighted))
  }
  assert.equal([check(60_000, 3, 9), check(10_000, 1, 11)], [undefined, undefined])
  assert.equal([check(60_000, 1, 11), check(60_000, 5, 7)], ['O8', 'O8'])
})

test('few cpus stay idle beside a flood, unless a gang gathers them', () => {
  const check = (waiting: Waiting[], cpus: number) =>
    after(120_000, waiting, tasks(cpus, flood), new Waste(plan))
  assert.equal([check([wants(1, flood)], 3), check([wants(1, flood)], 2)], [undefined, 'O9'])
  assert.is(check([wants(1, flood), wants(3, gatherer)], 2), undefined)
})

test('a lent offer may overlap only with the offers of other frameworks', () => {
  const offer = { what: 'offer', role: '*', resources: [], createdMs: 0 }
  const lent = { ...offer, framework_id: 'a', lent: true }
  const own = { ...offer, framework_id: 'a' }
  const foreign = { ...offer, framework_id: 'b' }
  assert.equal(
    [...usableTogether([lent, own, foreign]).values()],
    [
      [own, foreign],
      [lent, own],
    ],
  )
})

const requester: FrameworkPlan = {
  ...quick,
  hasNeeds: true,
  startMs: 5000,
  sizes: [{ ...size, cpus: 2 }],
}
const overtaken: OffersPlan = { ...plan, frameworks: [flood, requester] }
const large: Waiting = { ...wants(1, requester), size: requester.sizes[0]! }

test('a task that is larger than those of a flood must start only if it is requested', () => {
  const silent = { ...requester, hasNeeds: false }
  const rule = () => new Waits({ ...plan, frameworks: [flood, silent] })
  assert.is(after(600_000, [{ ...large, framework: silent }], tasks(4, flood), rule()), undefined)
  assert.is(after(600_000, [large], tasks(4, flood), new Waits(overtaken)), 'O1')
})

test('a requested task must get the room of a flood within four of its tasks and 30 s', () => {
  assert.is(after(62_000, [large], tasks(4, flood), new Promises(overtaken)), undefined)
  assert.is(after(63_000, [large], tasks(4, flood), new Promises(overtaken)), 'O12')
  const beside = [...tasks(1, flood), ...tasks(3, gatherer)]
  assert.is(after(600_000, [large], beside, new Promises(overtaken)), undefined)
})

test('no more than one request may stay idle, and nothing for one that older tasks block', () => {
  const idle = (running: Task[]) => {
    const rule = new Idleness(overtaken)
    rule.look([wants(1, flood)], running, [], 0)
    return broken(() => rule.look([wants(1, flood)], running, [], 6000))
  }
  const stayer = { ...quick, startMs: 0, runMs: 600_000 }
  assert.is(idle(tasks(2, flood)), undefined)
  assert.is(idle(tasks(1, flood)), 'O13')
  assert.is(idle(tasks(3, stayer)), 'O13')
  assert.is(idle(tasks(3, { ...stayer, startMs: 6000 })), undefined)
})

test('large tasks may keep a flood below its share by one of them', () => {
  const wide = { ...overtaken, cluster: { ...plan.cluster, agents: [{ ...agent, cpus: 8 }] } }
  const withFlood = (count: number) =>
    after(30_000, [wants(1, flood)], tasks(count, flood), new Displacement(wide))
  assert.is(withFlood(2), undefined)
  assert.is(withFlood(1), 'O14')
})

test.run()
