import { setImmediate } from 'node:timers/promises'
import { type Job, planJobs, runJobs } from '../runner/schedule.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('schedule of tests')

const busy = (name: string, wallMs: number): Job => ({ files: [name], wallMs, cpuMs: wallMs })
const waiting = (name: string): Job => ({ files: [name], wallMs: 100, cpuMs: 1 })

async function observe(jobs: readonly Job[], slots: number) {
  const order: string[] = []
  let running = 0
  let mostAtOnce = 0
  await runJobs(jobs, slots, async ({ files }) => {
    order.push(...files)
    mostAtOnce = Math.max(mostAtOnce, ++running)
    await setImmediate()
    running--
  })
  assert.is(running, 0)
  return { order, mostAtOnce }
}

test('the longest jobs start first, one for each slot', async () => {
  const jobs = [busy('short', 1), busy('long', 9), busy('medium', 5)]
  assert.equal(await observe(jobs, 2), { order: ['long', 'medium', 'short'], mostAtOnce: 2 })
})

test('two jobs that mostly wait share a slot, unless it is the only one', async () => {
  const jobs = [...'abcdef'].map(waiting)
  assert.is((await observe(jobs, 2)).mostAtOnce, 4)
  assert.is((await observe(jobs, 1)).mostAtOnce, 1)
})

test('only short tests of units and actors share a process, which costs their sum', () => {
  const files = [
    'actors/a.test.ts',
    'integration/b.test.ts',
    'unit/c-long.test.ts',
    'unit/d.test.ts',
  ]
  const times = new Map(files.map((file) => [file, { wallMs: 3, cpuMs: 2 }]))
  assert.equal(planJobs(files, times, false), [
    { files: ['integration/b.test.ts'], wallMs: 3, cpuMs: 2 },
    { files: ['unit/c-long.test.ts'], wallMs: 3, cpuMs: 2 },
    { files: ['actors/a.test.ts', 'unit/d.test.ts'], wallMs: 6, cpuMs: 4 },
  ])
  assert.is(planJobs(files, times, true).length, 4)
})

test('every file is in exactly one job', () => {
  const files = Array.from({ length: 100 }, (_, index) => `unit/${index}.test.ts`)
  assert.equal(
    planJobs(files, new Map(), false).flatMap((job) => job.files),
    files,
  )
})

test.run()
