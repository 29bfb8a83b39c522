import type { TaskRecord } from '../../../actors/scheduler/core/task-records.ts'
import { decide, settle } from '../../../actors/scheduler/services/reconciler.ts'
import { isAvailable, type Service } from '../../../actors/scheduler/services/service.ts'
import { applyDocument, restart } from '../../../actors/scheduler/services/updates/updates.ts'
import { service as field, type ServiceDocument } from '../../../src/workloads/spec.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('reconciler of services')

function documentOf(given: object): ServiceDocument {
  const read = field.read({ command: 'x', ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  return read.value
}

/** Carries out what is decided, with programs that start, and fail if their version is broken. */
class Model {
  service: Service
  nowMs = 1e12
  readonly leaving = new Set<string>()
  readonly broken = new Set<string>()
  #tasks = 0

  constructor(given: object) {
    this.service = applyDocument('s', documentOf(given), undefined, this.nowMs).service
  }

  apply(given: object): void {
    this.service = applyDocument('s', documentOf(given), this.service, this.nowMs).service
  }

  get available(): number {
    return this.service.members.filter((task) => isAvailable(this.service, task, this.nowMs)).length
  }

  /** One look, whose launches and kills take effect at once. */
  step(): void {
    while (settle(this.service, this.nowMs));
    const { pending, kills } = decide(this.service, this)
    const { members, versions } = this.service
    for (const { index, version } of pending) {
      const command = versions.find(({ number }) => number === version)?.template.command as string
      if (this.broken.has(command)) {
        const before = this.service.failures[index]
        const count = before?.version === version ? before.count + 1 : 1
        this.service.failures[index] = {
          version,
          count,
          until_ms: this.nowMs + 1000,
          reason: 'broken',
        }
      } else members.push(this.#newTask(index, version))
    }
    for (const task of kills) members.splice(members.indexOf(task), 1)
    this.nowMs += 5000
  }

  #newTask(index: number, version: number): TaskRecord {
    const agent_id = this.leaving.has('a') ? 'b' : 'a'
    const task = { task_id: `t${++this.#tasks}`, agent_id, host: agent_id, places: {}, ports: {} }
    const times = { launched_ms: this.nowMs, running_ms: this.nowMs }
    return { ...task, ...times, index, version, state: 'running' }
  }
}

const commands = fc.constantFrom('x', 'y', 'broken')
const changes = fc.array(
  fc.record({
    command: commands,
    count: fc.integer({ min: 0, max: 6 }),
    surge: fc.integer({ min: 0, max: 3 }),
    canary: fc.integer({ min: 0, max: 2 }),
    steps: fc.integer({ min: 0, max: 12 }),
    loses: fc.integer({ min: 0, max: 2 }),
  }),
  { minLength: 1, maxLength: 6 },
)

test('no change ends more instances than the service can spare, whatever changes when', async () => {
  await fc.assert(
    fc.property(changes, (all) => {
      const m = new Model({ count: 3 })
      m.broken.add('broken')
      for (const { steps, loses, surge, canary, ...change } of all) {
        m.apply({ ...change, update: { surge, canary } })
        m.service.members.splice(0, loses)
        for (let i = 0; i < steps; i++) {
          const before = m.available
          m.step()
          // A revert restores the count and the budget too.
          const { count, document } = m.service
          const least = Math.min(before, count, count + Number(document.update.surge) - 1)
          // The clock moves after a step, which may only make more of them available.
          assert.ok(m.available >= least, `${before} became ${m.available} of ${count}`)
        }
      }
    }),
    { numRuns: 500 },
  )
})

/** The canary of one update is there when the next update begins. */
const canaryAfterCanary = [
  { command: 'broken', count: 1, surge: 0, canary: 0, steps: 3, loses: 0 },
  { command: 'x', count: 0, surge: 0, canary: 0, steps: 1, loses: 0 },
  { command: 'y', count: 4, surge: 0, canary: 1, steps: 1, loses: 0 },
  { command: 'x', count: 4, surge: 0, canary: 1, steps: 1, loses: 0 },
]

test('there are never more instances than the count, the surge and the canaries', async () => {
  await fc.assert(
    fc.property(changes, (all) => {
      const m = new Model({ count: 0 })
      for (const { steps, surge, canary, loses: _, ...change } of all) {
        m.apply({ ...change, update: { surge, canary } })
        for (let i = 0; i < steps; i++) {
          const before = m.service.members.length
          m.step()
          const most = m.service.count + surge + canary
          assert.ok(m.service.members.length <= Math.max(before, most))
        }
      }
    }),
    { numRuns: 500, examples: [[canaryAfterCanary]] },
  )
})

test('in the end all instances have a working version, one for each index', async () => {
  await fc.assert(
    fc.property(changes, (all) => {
      const m = new Model({ count: 3 })
      for (let i = 0; i < 10; i++) m.step()
      m.broken.add('broken')
      for (const { steps, loses, surge, canary: _, ...change } of all) {
        m.apply({ ...change, update: { surge } })
        m.service.members.splice(0, loses)
        for (let i = 0; i < steps; i++) m.step()
      }
      for (let i = 0; i < 300; i++) m.step()
      const { members, count, versions, target } = m.service
      assert.equal(
        members.map(({ index }) => index).sort(),
        Array.from({ length: count }, (_, i) => i),
      )
      const template = versions.find(({ number }) => number === target)?.template
      if (count > 0) assert.is.not(template?.command, 'broken')
    }),
    { numRuns: 300 },
  )
})

test('percentages in update follow the count', () => {
  const fewestOf = (count: number, update: object) => {
    const m = new Model({ count: 2, update })
    for (let i = 0; i < 10; i++) m.step()
    m.service.count = count
    for (let i = 0; i < 10; i++) m.step()
    m.apply({ command: 'y', update })
    const numbers = Array.from({ length: 60 }, () => {
      m.step()
      return [m.available, m.service.members.length] as const
    })
    assert.ok(m.service.members.every(({ version }) => version === 2))
    return [
      Math.min(...numbers.map(([available]) => available)),
      Math.max(...numbers.map(([, all]) => all)),
    ]
  }
  assert.equal(fewestOf(10, { surge: '0%', min_available: '50%' }), [5, 10])
  assert.equal(fewestOf(10, { surge: '25%' }), [10, 12])
  // Otherwise no instance could ever be replaced.
  assert.equal(fewestOf(3, { surge: '25%' }), [3, 4])
})

test('instances leave a draining agent, and each is replaced before it ends', () => {
  const m = new Model({ count: 4 })
  for (let i = 0; i < 10; i++) m.step()
  m.leaving.add('a')
  while (m.service.members.some(({ agent_id }) => agent_id === 'a')) {
    m.step()
    assert.ok(m.available >= 4)
  }
})

test('an update without progress within its deadline is reverted', () => {
  const m = new Model({ count: 2 })
  for (let i = 0; i < 10; i++) m.step()
  m.apply({ command: 'y', count: 2, update: { deadline: '60s', healthy_after: '1h' } })
  for (let i = 0; i < 20; i++) m.step()
  assert.is(m.service.target, 1)
  assert.match(m.service.outcome?.reason ?? '', /within 60 s/)
})

test('a failed update can pause instead: missing instances get the old version', () => {
  const m = new Model({ count: 3 })
  for (let i = 0; i < 10; i++) m.step()
  m.broken.add('broken')
  m.apply({ command: 'broken', count: 3, update: { on_failure: 'pause' } })
  for (let i = 0; i < 20; i++) m.step()
  m.service.members.splice(0, 2)
  for (let i = 0; i < 5; i++) m.step()
  assert.equal(
    m.service.members.map(({ version }) => version),
    [1, 1, 1],
  )
  assert.match(m.service.update?.paused ?? '', /failed 3 times/)
})

test('restarts do not displace the versions that can be restored', () => {
  const m = new Model({ count: 1, image: 'docker://a' })
  for (let i = 0; i < 5; i++) m.step()
  m.apply({ command: 'y', count: 1, image: 'docker://a' })
  for (let restarts = 0; restarts < 15; restarts++) {
    for (let i = 0; i < 10; i++) m.step()
    restart(m.service, m.nowMs)
  }
  const kept = () => m.service.versions.map(({ number }) => number)
  assert.equal(kept(), [1, 16, 17])
  // An agent may still have the image of an earlier restart.
  m.apply({ command: 'z', count: 1, image: 'docker://a' })
  assert.equal([kept().at(-1), m.service.versions.at(-1)?.fresh], [18, true])
})

test('changing a field that does not concern tasks replaces none', () => {
  const m = new Model({ count: 2 })
  const before = m.service
  const applied = (given: object) => applyDocument('s', documentOf(given), before, m.nowMs)
  assert.is(applied({ count: 2 }).change, 'none')
  assert.equal(applied({ count: 5, description: 'new' }).fields, ['count', 'description'])
  assert.is(applied({ count: 5 }).change, 'change')
  assert.is(applied({ count: 2, mem: '64MB' }).change, 'replace')
})

test.run()
