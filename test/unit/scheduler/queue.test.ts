/** Single decisions of the queue. Agents have 8 cpus, and are called a0, a1 and so on. */
import { QueueModel } from '../../../benchmarks/support/queue-model.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('queue: one decision')

const placesOf = (all) =>
  all.map(({ want, places }) => `${want.waiter.group.name} on ${[...places.keys()].sort()}`)

/** Whether the work starts if it has an offer of this agent. */
function starts(model: QueueModel, work, agent = 'a0'): boolean {
  const waiter = model.submit(work)
  model.decide(new Map([[waiter, agent]]))
  return !model.waiters.includes(waiter)
}

/** `lab/holder` needs the whole agent, on which `old/long` has 4 cpus for at most an hour. */
function reserved(kind, { quotas = {}, holder = {} } = {}) {
  const model = new QueueModel(1, { cpus: 8 }, quotas)
  model.start({ name: 'old/long', cpus: 4, limit: 3600 }, 'a0')
  const size = kind === 'gang' ? { cpus: 4, count: 2 } : { cpus: 8 }
  model.submit({ name: 'lab/holder', kind, ...size, ...holder })
  model.decide()
  assert.ok(starts(model, { name: 'old/brief', cpus: 0.5, limit: 10 }))
  assert.equal(placesOf(model.decide().reservations), ['lab/holder on a0'])
  return model
}

const guaranteed = { quotas: { guarantees: { prod: { cpus: 1 } } } }
const kinds = ['job', 'gang', 'service']

for (const [what, work, passed, options] of [
  ['a job of its own role', { name: 'lab/x' }, ['service']],
  ['a job of a role with no larger share', { name: 'shop/x' }, ['service']],
  ['a job of a role with a larger share', { name: 'old/x' }, []],
  ['a job that ends in time', { name: 'old/x', limit: 3600 }, kinds],
  ['a job that ends a second later', { name: 'old/x', limit: 3601 }, []],
  ['a higher class of its role', { name: 'lab/x', class: 'preferred' }, kinds],
  ['a higher class of another role', { name: 'old/x', class: 'preferred' }, []],
  ['a service of another role', { name: 'old/x', kind: 'service', class: 'spare' }, kinds],
  ['a service of its role', { name: 'lab/x', kind: 'service' }, kinds],
  [
    'a service of a lower class of its role',
    { name: 'lab/x', kind: 'service', class: 'spare' },
    [],
  ],
  [
    'a job within a guarantee',
    { name: 'prod/x' },
    kinds,
    { ...guaranteed, holder: { cpus: 3.5, count: 2 } },
  ],
  [
    'a job whose role has a guarantee of only GPUs',
    { name: 'old/x' },
    [],
    { quotas: { guarantees: { old: { gpus: 1 } } } },
  ],
]) {
  for (const kind of kinds) {
    const passes = passed.includes(kind)
    test(`${what} ${passes ? 'uses' : 'leaves'} the room of a ${kind}`, () => {
      const holder = options?.holder && (kind === 'gang' ? options.holder : { cpus: 7 })
      const model = reserved(kind, { ...options, holder })
      assert.is(starts(model, { cpus: 1, ...work }), passes)
    })
  }
}

test('jobs of its own role pass a service for a minute', () => {
  const model = reserved('service')
  model.nowMs += 59_000
  assert.ok(starts(model, { name: 'lab/early', cpus: 1 }))
  model.nowMs += 1000
  assert.not.ok(starts(model, { name: 'lab/late', cpus: 1 }))
})

test('a single task reserves only once a job has passed it, and then starts by the limit of the tasks in its way', () => {
  const model = new QueueModel(2, { cpus: 8 })
  model.start({ name: 'old/long', cpus: 4, limit: 3600 }, 'a0')
  model.start({ name: 'old/short', cpus: 4, limit: 600 }, 'a1')
  model.submit({ name: 'lab/large', cpus: 8 })
  assert.ok(starts(model, { name: 'old/first', cpus: 1 }))
  const { reservations } = model.decide(new Map([[model.submit({ name: 'old/x', cpus: 1 }), 'a1']]))
  assert.equal(placesOf(reservations), ['lab/large on a1'])
  assert.is(reservations[0].startMs, 600_000)
  assert.is(model.waiters.length, 2)
})

test('a task that has been passed reserves while it waits alone, so that a smaller share stays behind it', () => {
  const model = new QueueModel(1, { cpus: 8 })
  model.start({ name: 'lab/long', cpus: 4, limit: 3600 }, 'a0')
  model.submit({ name: 'lab/large', cpus: 8 })
  assert.ok(starts(model, { name: 'lab/first', cpus: 1 }))
  model.decide()
  assert.not.ok(starts(model, { name: 'shop/second', cpus: 1 }))
})

test('a single task reserves nothing beside an older job without a time limit', () => {
  const model = new QueueModel(1, { cpus: 8 })
  model.start({ name: 'old/endless', cpus: 4 }, 'a0')
  model.submit({ name: 'lab/large', cpus: 8 })
  for (const name of ['old/one', 'old/two']) assert.ok(starts(model, { name, cpus: 1 }))
  assert.equal(model.decision.reservations, [])
})

test('a reservation keeps only what the work needs at its start', () => {
  const model = new QueueModel(1, { cpus: 8 })
  model.start({ name: 'old/long', cpus: 5 }, 'a0')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 3, count: 2 })
  assert.ok(starts(model, { name: 'old/two', cpus: 2 }))
  assert.not.ok(starts(model, { name: 'old/one', cpus: 1 }))
})

test('while its limit is short, work reserves the limit and no agent', () => {
  const model = new QueueModel(2, { cpus: 8 }, { limits: { lab: { cpus: 8 } } })
  model.start({ name: 'lab/long', cpus: 6 }, 'a0')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 4, count: 2 })
  assert.not.ok(starts(model, { name: 'lab/small', cpus: 1 }, 'a1'))
  assert.ok(starts(model, { name: 'shop/whole', cpus: 8 }, 'a1'))
})

test("a gang that would need another role's unused guarantee reserves nothing", () => {
  const model = new QueueModel(1, { cpus: 8 }, guaranteed.quotas)
  model.start({ name: 'old/long', cpus: 4 }, 'a0')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 4, count: 2 })
  assert.ok(starts(model, { name: 'old/small', cpus: 1 }))
})

test('of two agents that will be free at about the same time, work reserves the one that is sure to be', () => {
  const model = new QueueModel(2, { cpus: 8 })
  model.start({ name: 'old/first', cpus: 6, limit: 600 }, 'a0')
  model.start({ name: 'old/second', cpus: 6, limit: 610 }, 'a1')
  model.submit({ name: 'lab/large', cpus: 8 })
  model.decide()
  assert.ok(starts(model, { name: 'old/endless', cpus: 1 }, 'a0'))
  assert.equal(placesOf(model.decide().reservations), ['lab/large on a1'])
})

test('a guarantee does not make a reservation keep its need on other agents too', () => {
  const model = new QueueModel(2, { cpus: 8 }, guaranteed.quotas)
  model.start({ name: 'old/long', cpus: 4, limit: 60 }, 'a0')
  model.start({ name: 'old/web', cpus: 4, kind: 'service' }, 'a1')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 8, count: 1 })
  assert.ok(starts(model, { name: 'old/small', cpus: 3 }, 'a1'))
})

test('a role may use elsewhere what its awaited tasks will give back to its guarantee', () => {
  const model = new QueueModel(2, { cpus: 8 }, { guarantees: { prod: { cpus: 3 } } })
  model.start({ name: 'prod/long', cpus: 3, limit: 60 }, 'a0')
  model.start({ name: 'old/web', cpus: 4, kind: 'service' }, 'a1')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 8, count: 1 })
  assert.equal(placesOf(model.decide().reservations), ['lab/gang on a0'])
  assert.not.ok(starts(model, { name: 'old/small', cpus: 2 }, 'a1'))
  assert.ok(starts(model, { name: 'prod/small', cpus: 4 }, 'a1'))
  assert.equal(placesOf(model.decide().reservations), ['lab/gang on a0'])
})

test('two reservations do not keep what the tasks in their way return to a limit', () => {
  const model = new QueueModel(3, { cpus: 8 }, { limits: { lab: { cpus: 23 } } })
  for (const agent of ['a0', 'a1'])
    model.start({ name: `lab/on-${agent}`, cpus: 7, limit: 600 }, agent)
  model.start({ name: 'old/web', cpus: 4, kind: 'service' }, 'a2')
  model.submit({ name: 'lab/web', kind: 'service', cpus: 8 })
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 8, count: 1 })
  model.nowMs += 1000
  assert.is(model.decide().reservations.length, 2)
  assert.ok(starts(model, { name: 'lab/small', cpus: 3 }, 'a2'))
  assert.not.ok(starts(model, { name: 'lab/further', cpus: 1 }, 'a1'))
})

test('work keeps its agents if the tasks in its way there also free its limit', () => {
  const model = new QueueModel(1, { cpus: 8 }, { limits: { lab: { cpus: 8 } } })
  model.start({ name: 'lab/long', cpus: 4 }, 'a0')
  model.submit({ name: 'lab/gang', kind: 'gang', cpus: 4, count: 2 })
  model.decide()
  assert.not.ok(starts(model, { name: 'shop/small', cpus: 1 }))
})

test('with a time-out of 0, only a gang reserves', () => {
  for (const kind of kinds) {
    const model = new QueueModel(1, { cpus: 8 })
    model.timeoutMs = 0
    model.start({ name: 'old/long', cpus: 4, limit: 3600 }, 'a0')
    model.submit({
      name: 'lab/holder',
      kind,
      ...(kind === 'gang' ? { cpus: 4, count: 2 } : { cpus: 8 }),
    })
    starts(model, { name: 'old/brief', cpus: 1, limit: 10 })
    assert.is(starts(model, { name: 'old/x', cpus: 1 }), kind !== 'gang')
  }
})

test('in a large cluster, the tasks of an array reserve a tenth of it', () => {
  const model = new QueueModel(100, { cpus: 8 })
  for (let at = 0; at < 100; at++) model.start({ name: 'old/long', cpus: 4, limit: 600 }, `a${at}`)
  model.submit({ name: 'lab/array', cpus: 8, count: 50 })
  assert.ok(starts(model, { name: 'old/brief', cpus: 1, limit: 10 }))
  assert.is(model.decide().reservations[0].places.size, 10)
})

test('a claim keeps free room from later work, until it lapses', () => {
  const model = new QueueModel(1, { cpus: 8 })
  model.start({ name: 'old/long', cpus: 4 }, 'a0')
  model.submit({ name: 'lab/first', cpus: 4 })
  const offered = new Map([[model.submit({ name: 'old/later', cpus: 1 }), 'a0']])
  for (const passedMs of [0, 2999]) {
    model.nowMs = passedMs
    assert.equal(placesOf(model.decide(offered).claims), ['lab/first on a0'])
  }
  model.nowMs = 3000
  assert.equal(model.decide(offered).claims, [])
  assert.is(model.waiters.length, 1)
})

test('a decision changes nothing that it is given', () => {
  const model = reserved('gang')
  model.submit({ name: 'shop/small', cpus: 1, limit: 10 })
  const last = model.decision
  const summary = () => {
    model.decision = last
    const { claims, reservations, entries } = model.decide()
    return [
      placesOf(claims),
      placesOf(reservations),
      [...entries.values()].map((each) => each.position),
    ]
  }
  const used = structuredClone(model.books.all.used)
  assert.equal(summary(), summary())
  assert.equal(model.books.all.used, used)
})

test('the books are exact after many tasks of fractions have come and gone', () => {
  const model = new QueueModel(1, { cpus: 8 })
  const { books } = model
  model.start({ name: 'lab/stays', cpus: 0.3 }, 'a0')
  for (let round = 0; round < 1000; round++) {
    const ids = [0.1, 0.7].map((cpus) => model.start({ name: `lab/of-${cpus}`, cpus }, 'a0'))
    for (const id of ids) books.remove(id)
  }
  for (const { used } of [books.all, books.byAgent.get('a0'), books.byTopRole.get('lab')])
    assert.is(used.cpus, 0.3)
  assert.is(books.byWorkload.size, 1)
})

test.run()
