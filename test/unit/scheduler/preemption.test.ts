/** Preemption between classes, in single decisions of the queue. Agents are called a0, a1 and so on. */
import { QueueModel, type Work } from '../../../benchmarks/support/queue-model.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('queue: preemption between classes')

const DUE_MS = 180_000

/** Starts spare tasks of `lab`, each younger than the one before: `fill(model, 'a0', { one: 4 })`. */
function fill(model: QueueModel, agent: string, sizes: object, more: Partial<Work> = {}) {
  for (const [name, cpus] of Object.entries(sizes)) {
    model.nowMs++
    model.start({ name: `lab/${name}`, cpus, class: 'spare', ...more }, agent)
  }
}

function submit(model: QueueModel, cpus: number, more: Partial<Work> = {}) {
  return model.submit({ name: 'lab/urgent', cpus, class: 'preferred', ...more })
}

/** The names of the tasks that a decision kills after this time. They are ending from then on. */
function killedAfter(model: QueueModel, ms: number): string[] {
  model.nowMs += ms
  const { victims } = model.decide()
  for (const { task, preemptor } of victims) task.outranked_by = preemptor.group.name
  return victims.map(({ workload }) => workload.document.name.slice('lab/'.length)).sort()
}

function endVictims({ books }: QueueModel): void {
  for (const { task } of books.all.tasks) if (task.outranked_by) books.remove(task.task_id)
}

test('work preempts after three minutes, and the decision says so before', () => {
  const model = new QueueModel(1, { cpus: 4 })
  fill(model, 'a0', { old: 2, young: 2 })
  const { wait } = submit(model, 2)
  assert.equal(killedAfter(model, DUE_MS - 1), [])
  assert.ok(model.decision.preemptions.get(wait).isPossible)
  assert.is(model.decision.searchMs, wait.beganMs + DUE_MS + 1000)
  assert.equal(killedAfter(model, 1), ['young'])
})

test('work that victims would not help neither announces nor makes a preemption', () => {
  const model = new QueueModel(1, { cpus: 4 })
  fill(model, 'a0', { low: 1 })
  fill(model, 'a0', { equal: 2 }, { class: 'preferred' })
  model.start({ name: 'shop/other', cpus: 1, class: 'spare' }, 'a0')
  const { wait } = submit(model, 2)
  model.decide()
  assert.not.ok(model.decision.preemptions.get(wait).isPossible)
  assert.equal(killedAfter(model, DUE_MS), [])
})

test('the fewest tasks end, then those of the lowest class, then the youngest', () => {
  const model = new QueueModel(4, { cpus: 4 })
  fill(model, 'a0', { older: 4 })
  fill(model, 'a1', { younger: 4 })
  fill(model, 'a2', { normal: 4 }, { class: 'normal' })
  fill(model, 'a3', { one: 2, two: 2 })
  const order = [1, 2, 3, 4].map((number) => {
    submit(model, 4, { name: `lab/urgent${number}` })
    return killedAfter(model, DUE_MS).join()
  })
  assert.equal(order, ['younger', 'older', 'normal', 'one,two'])
})

test('a gang counts with all its members, and ends whole', () => {
  for (const [count, expected] of [
    [1, ['one', 'two']],
    [3, ['gang', 'gang', 'gang']],
  ] as const) {
    const model = new QueueModel(4, { cpus: 4 })
    fill(model, 'a3', { one: 2, two: 2 })
    for (const agent of ['a0', 'a1', 'a2']) fill(model, agent, { gang: 4 }, { kind: 'gang' })
    submit(model, 4, { count })
    assert.equal(killedAfter(model, DUE_MS), expected)
  }
})

test('one large task ends for many small ones that wait', () => {
  const model = new QueueModel(2, { cpus: 4 })
  fill(model, 'a0', { large: 4 })
  fill(model, 'a1', { one: 1, two: 1, three: 1, four: 1 })
  submit(model, 1, { count: 4 })
  assert.equal(killedAfter(model, DUE_MS), ['large'])
})

test('a victim is spared if the victim of other work makes room for both', () => {
  const model = new QueueModel(2, { cpus: 8 })
  fill(model, 'a0', { large: 8 })
  fill(model, 'a1', { equal: 7 }, { class: 'preferred' })
  fill(model, 'a1', { small: 1 })
  submit(model, 1, { name: 'lab/first' })
  submit(model, 4, { name: 'lab/second' })
  assert.equal(killedAfter(model, DUE_MS), ['large'])
})

test('only tasks with the lacking resource end', () => {
  const model = new QueueModel(1, { cpus: 8, gpus: 2 })
  fill(model, 'a0', { trains: 1 }, { gpus: 2 })
  fill(model, 'a0', { computes: 4 })
  submit(model, 1, { gpus: 1 })
  assert.equal(killedAfter(model, DUE_MS), ['trains'])
})

test('tasks that are ending count, but for one waiter only', () => {
  const model = new QueueModel(1, { cpus: 4 })
  fill(model, 'a0', { one: 1, two: 1, three: 1, four: 1 })
  submit(model, 1)
  assert.equal(killedAfter(model, DUE_MS), ['four'])
  submit(model, 1, { name: 'lab/further' })
  for (let step = 1; step < 18; step++) assert.equal(killedAfter(model, 10_000), [])
  assert.equal(killedAfter(model, 10_000), ['three'])
  for (let step = 0; step < 18; step++) assert.equal(killedAfter(model, 10_000), [])
})

test("work makes room in its role's limit, on any agents", () => {
  const model = new QueueModel(2, { cpus: 8 }, { limits: { lab: { cpus: 6 } } })
  fill(model, 'a0', { one: 1, two: 2 })
  fill(model, 'a1', { three: 2, four: 1 })
  submit(model, 4)
  assert.equal(killedAfter(model, DUE_MS), ['three', 'two'])
})

test("work makes room beside another role's unused guarantee, unless it is within its own", () => {
  for (const [lab, expected] of [
    [{}, ['three', 'two']],
    [{ lab: { cpus: 3 } }, ['three']],
  ] as const) {
    const model = new QueueModel(1, { cpus: 4 }, { guarantees: { shop: { cpus: 1 }, ...lab } })
    model.start({ name: 'ops/other', cpus: 1 }, 'a0')
    fill(model, 'a0', { one: 1, two: 1, three: 1 })
    submit(model, 1)
    assert.equal(killedAfter(model, DUE_MS), expected)
  }
})

test('the room of a victim is kept from a role with a smaller share, but not from a higher class', () => {
  for (const [rival, starts] of [
    [{ name: 'shop/rival' }, false],
    [{ name: 'lab/rival', class: 'preferred' }, true],
  ] as const) {
    const model = new QueueModel(1, { cpus: 4 })
    fill(model, 'a0', { old: 2, young: 2 })
    submit(model, 2, { class: 'normal' })
    assert.equal(killedAfter(model, DUE_MS), ['young'])
    endVictims(model)
    const waiter = model.submit({ ...rival, cpus: 2 })
    model.decide()
    model.decide(new Map([[waiter, 'a0']]))
    assert.is(!model.waiters.includes(waiter), starts)
  }
})

test('work that has lost the room of its victim kills again after a minute', () => {
  const model = new QueueModel(1, { cpus: 4 })
  fill(model, 'a0', { old: 2, young: 2 })
  submit(model, 2)
  assert.equal(killedAfter(model, DUE_MS), ['young'])
  endVictims(model)
  model.start({ name: 'shop/taker', cpus: 2 }, 'a0')
  assert.equal(killedAfter(model, 59_000), [])
  assert.equal(killedAfter(model, 1000), ['old'])
})

test.run()
