/** Where tasks of services and jobs go. */

import { Counts, Rules } from '../../../actors/scheduler/placement/constraints.ts'
import { type Placed, place, Space } from '../../../actors/scheduler/placement/fit.ts'
import { parseResources } from '../../../src/resources/index.ts'
import { service as field } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('placement')

/** @param domain `REGION/ZONE` */
function space(hostname: string, domain?: string, text = 'cpus:2;mem:4096'): Space {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(text)
  const [region, zone] = domain?.split('/') ?? []
  return new Space({
    id: { value: hostname },
    agent_id: { value: hostname },
    framework_id: { value: 'f' },
    hostname,
    resources: parsed.value,
    ...(region !== undefined &&
      zone !== undefined && {
        domain: { fault_domain: { region: { name: region }, zone: { name: zone } } },
      }),
  })
}

/** The hosts of the instances, or why the next one fits nowhere. */
function hostsOf(given: object, spaces: readonly Space[], home?: string): string[] {
  const read = field.read({ command: 'x', count: 1, ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const rules = new Rules(read.value.place, home)
  const counts = new Counts([])
  const request = { template: read.value, rules, counts, luck: 0, newHome: '' }
  return Array.from({ length: read.value.count ?? 1 }, () => {
    const placed = place(request, spaces)
    return placed instanceof Map
      ? [...placed].map(([host, why]) => `${host}: ${why}`).join()
      : (placed as Placed).offer.hostname
  })
}

test('a task gets its GPUs, and others leave such hosts free as long as they fit elsewhere', () => {
  const spaces = () => [space('gpu', undefined, 'cpus:2;mem:4096;gpus:2'), space('plain')]
  assert.equal(hostsOf({ gpus: 1, count: 2 }, spaces()), ['gpu', 'gpu'])
  assert.equal(hostsOf({ gpus: 3 }, spaces()), ['gpu: lacks gpus,plain: lacks gpus'])
  assert.equal(hostsOf({ cpus: 1, count: 4 }, spaces()), ['plain', 'plain', 'gpu', 'gpu'])
})

test('zones are those of the fault domains', () => {
  const spaces = () => [space('h1', 'eu/a'), space('h2', 'eu/a'), space('h3', 'eu/b')]
  assert.equal(hostsOf({ count: 2, place: { spread: 'zone' } }, spaces(), 'eu'), ['h1', 'h3'])
  assert.equal(hostsOf({ place: { on: { zone: 'b' } } }, spaces(), 'eu'), ['h3'])
})

test('tasks stay in the region of the master unless their document names another', () => {
  const spaces = () => [space('far', 'us/a'), space('near', 'eu/a')]
  assert.equal(hostsOf({ cpus: 1, count: 2 }, spaces(), 'eu'), ['near', 'near'])
  assert.match(hostsOf({ cpus: 3 }, spaces(), 'eu').join(), /^far: is in the region us, not eu/)
  assert.equal(hostsOf({ place: { on: { region: 'us' } } }, spaces(), 'eu'), ['far'])
  assert.equal(hostsOf({ count: 2, place: { spread: 'region' } }, spaces(), 'eu'), ['far', 'near'])
})

test.run()
