/** Each rule about competing frameworks notices a bad history, and accepts a good one. */

import { assert, suite } from '../../support/suite.ts'
import { broken } from '../broken.ts'
import { usableTogether } from '../offer-rules.ts'
import { Displacement, Idleness, Promises } from './nomination-rules.ts'
import { drawOffersPlan, type FrameworkPlan, type OffersPlan, type Size } from './plan.ts'
import {
  checkIdle,
  checkRunning,
  type Kept,
  Limits,
  MeanShares,
  nothingKept,
  onNoAgent,
  Shares,
  type Task,
  type Waiting,
  Waits,
  Waste,
} from './rules.ts'
import { type Nomination, type Protection, Terms } from './terms.ts'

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

function twoFloods(other: FrameworkPlan, cpus: number): OffersPlan {
  const cluster = { ...plan.cluster, agents: [{ ...agent, cpus }] }
  return { ...plan, cluster, frameworks: [flood, other] }
}

test('in the long run, a flood gets most of its weighted share', () => {
  const other = { ...flood, role: 'other' }
  const weighted = { ...twoFloods(other, 12), weights: new Map([['other', 3]]) }
  const check = (ms: number, cpus: number, otherCpus: number) => {
    const running = [...tasks(cpus, flood), ...tasks(otherCpus, other)]
    return after(ms, [wants(1, flood), wants(1, other)], running, new MeanShares(weighted))
  }
  assert.equal([check(60_000, 3, 9), check(10_000, 1, 11)], [undefined, undefined])
  assert.equal([check(60_000, 1, 11), check(60_000, 5, 7)], ['O8', 'O8'])
})

test('a flood that thinks for 5 s about tasks of 6 s gets at least 6/11 of its share', () => {
  const check = (thinkMs: number, cpus: number) => {
    const other = { ...flood, role: 'other', thinkMs }
    const running = [...tasks(22 - cpus, flood), ...tasks(cpus, other)]
    const rule = new MeanShares(twoFloods(other, 22))
    return after(60_000, [wants(1, flood), wants(1, other)], running, rule)
  }
  assert.equal([check(5000, 6), check(5000, 5), check(0, 6)], [undefined, 'O8', 'O8'])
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

const frozen: FrameworkPlan = { ...quick, habit: 'holding', role: 'db' }

/** The rule that is broken if something waits for this long, while the room stays kept. */
function beside(kept: Partial<Kept>, ms: number, waiting: Waiting, rule: Pick<Waits, 'look'>) {
  rule.look([waiting], [], 0, { ...nothingKept, ...kept })
  return broken(() => rule.look([waiting], [], ms, { ...nothingKept, ...kept }))
}

function nominating(parts: Task[], more: Partial<Nomination> = {}): Nomination {
  return {
    parts,
    isGuaranteed: false,
    answerMs: 0,
    offerAgeMs: undefined,
    hasLapsedForMs: -1,
    ...more,
  }
}

test('room counts as used only if it is kept for another framework', () => {
  const check = (kept: Partial<Kept>) => beside(kept, 10_000, wants(1, quick), new Waits(plan))
  const nominated = (parts: Task[]) => check({ nominated: [nominating(parts)] })
  assert.is(nominated(tasks(4, frozen)), undefined)
  assert.equal([nominated(tasks(3, frozen)), nominated(tasks(4, quick))], ['O2', 'O2'])
  assert.is(check({ spared: tasks(4, frozen) }), undefined)
  assert.is(check({ protected: tasks(4, frozen) }), 'O2')
})

test('a request within its guarantee need not wait for the room that another role gathers', () => {
  const guaranteed = { ...plan, guarantees: new Map([['web', 1]]) }
  const check = (nomination: Nomination) =>
    beside(
      { nominated: [nomination] },
      10_000,
      wants(1, { ...quick, hasNeeds: true }),
      new Waits(guaranteed),
    )
  assert.is(check(nominating(tasks(4, frozen))), 'O2')
  assert.is(check(nominating(tasks(4, frozen), { offerAgeMs: 0 })), undefined)
  assert.is(check(nominating(tasks(4, frozen), { isGuaranteed: true })), undefined)
  const ofLimit = tasks(2, gatherer).map((task) => ({ ...task, agent: onNoAgent }))
  assert.is(check(nominating(ofLimit)), undefined)
})

test('the frameworks of a role share no more than its limit', () => {
  const check = (cpus: number) => {
    const cluster = { ...plan.cluster, agents: [{ ...agent, cpus: 16, mem: 4096 }] }
    const frameworks = [quick, { ...frozen, role: 'web' }]
    const rule = new Waits({ cluster, frameworks, guarantees: new Map([['web', 2]]) })
    return after(10_000, [wants(1, quick)], tasks(cpus, quick), rule)
  }
  assert.equal([check(1), check(2)], ['O2', undefined])
})

test('protected cpus are not idle', () => {
  const check = (cpus: number) =>
    beside({ protected: tasks(cpus, frozen) }, 120_000, wants(1, flood), new Waste(plan))
  assert.equal([check(3), check(2)], [undefined, 'O9'])
})

test('a nomination counts until it lapses, or its offer has had its time', () => {
  const counts = (more: Partial<Nomination>) =>
    new Terms(plan).look({ nominations: [nominating([], more)], protections: [] }, 0).nominated
      .length === 1
  assert.equal([counts({}), counts({ hasLapsedForMs: 2000 })], [true, false])
  assert.equal([counts({ offerAgeMs: 30_000 }), counts({ offerAgeMs: 32_000 })], [true, false])
  const ofQuick = (offerAgeMs: number) => counts({ answerMs: 10, offerAgeMs })
  assert.equal([ofQuick(12_000), ofQuick(14_000)], [true, false])
})

/** The spans of seconds in which `holds`, while a framework has protected offers of half the cluster as `has` says. */
function spans(
  has: (second: number) => boolean,
  holds: (kept: Kept) => boolean,
  more: Partial<Protection> = {},
): string {
  const terms = new Terms(plan)
  const [room] = tasks(1, frozen, { cpus: 2 })
  const seconds = Array.from({ length: 120 }, (_, second) => second).filter((second) => {
    const offers = has(second) ? [{ room: room!, ageMs: 1000 * second }] : []
    const protection = {
      framework: frozen,
      launches: 0,
      answerMs: 0,
      offers,
      recalledAgents: [],
      ...more,
    }
    return holds(terms.look({ nominations: [], protections: [protection] }, 1000 * second))
  })
  const isEdge = (second: number) => !seconds.includes(second - 1) || !seconds.includes(second + 1)
  return seconds.filter(isEdge).join(' ')
}

test('protected offers count for a term, and for twice as long once the debt is repaid', () => {
  const counted = (has: (second: number) => boolean) =>
    spans(has, (kept) => kept.protected.length > 0)
  assert.is(
    counted(() => true),
    '0 13',
  )
  assert.is(
    counted((second) => second < 12 || second >= 30),
    '0 11',
  )
  assert.is(
    counted((second) => second < 12 || second >= 60),
    '0 11 60 85',
  )
})

test('recalls spare an offer for twice the last answer, up to 24 s', () => {
  const spared = (answerMs: number) =>
    spans(
      () => true,
      (kept) => kept.spared.length > 0,
      { answerMs },
    )
  assert.equal([spared(0), spared(3000), spared(60_000)], ['', '0 5', '0 23'])
})

test('a recall costs a term and its pause only before the first answer, and only beside a flood', () => {
  const lost = (more: Partial<Protection>) =>
    spans(
      (second) => second < 5,
      (kept) => kept.lostTerms.length > 0,
      more,
    )
  assert.is(lost({ recalledAgents: ['a'] }), '5 72')
  assert.equal([lost({}), lost({ recalledAgents: ['a'], answerMs: 3000 })], ['', ''])
  const thinker = { ...quick, thinkMs: 3000 }
  const check = (frameworks: FrameworkPlan[]) =>
    beside({ lostTerms: [thinker] }, 60_000, wants(1, thinker), new Waits({ ...plan, frameworks }))
  assert.equal([check([thinker, flood]), check([thinker, quick])], [undefined, 'O1'])
})

test.run()
