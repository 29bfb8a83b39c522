import { readPlan } from '../../../actors/containers/plan.ts'
import { memoryDisk } from '../../../src/adapters/memory/memory-disk.ts'
import { virtualClock } from '../../../src/adapters/memory/virtual-clock.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('plans of containers')
const run = { sandbox: '/runs/c', control: '/runs/c' }
const plan = [['limits', { groups: ['/group'] }]]

const place = '/runs/c.plan'

test('a plan is read back, unless it is incomplete', async () => {
  const disk = memoryDisk({ clock: virtualClock() })
  const ports = { disk } as unknown as Ports
  await disk.makeDirectory('/runs')
  assert.equal(await readPlan(run, ports), [])
  const text = JSON.stringify(plan)
  await disk.writeFile(place, new TextEncoder().encode(text))
  assert.equal(await readPlan(run, ports), [])
  await disk.writeFile(place, new TextEncoder().encode(`${text}\n`))
  assert.equal(await readPlan(run, ports), plan)
})

test.run()
