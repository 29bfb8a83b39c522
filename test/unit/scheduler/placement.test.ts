/** Where tasks of services and jobs go. */

import { Constraints, SpreadCounts } from '../../../actors/scheduler/placement/constraints.ts'
import { type Placement, place, RemainingOffer } from '../../../actors/scheduler/placement/fit.ts'
import { parseResources } from '../../../src/resources/index.ts'
import { service as field } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('placement')

/** @param domain `REGION/ZONE` */
function candidate(hostname: string, domain?: string, text = 'cpus:2;mem:4096'): RemainingOffer {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(text)
  const [region, zone] = domain?.split('/') ?? []
  return new RemainingOffer({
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
function hostsOf(given: object, candidates: readonly RemainingOffer[], binding?: string): string[] {
  const read = field.read({ command: 'x', count: 1, ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const constraints = new Constraints(read.value.place, binding)
  const counts = new SpreadCounts([])
  const request = { template: read.value, constraints, counts, random: 0, newBindingId: '' }
  return Array.from({ length: read.value.count ?? 1 }, () => {
    const placed = place(request, candidates)
    return placed instanceof Map
      ? [...placed].map(([host, why]) => `${host}: ${why}`).join()
      : (placed as Placement).offer.hostname
  })
}

test('a task gets its GPUs, and others leave such hosts free as long as they fit elsewhere', () => {
  const candidates = () => [
    candidate('gpu', undefined, 'cpus:2;mem:4096;gpus:2'),
    candidate('plain'),
  ]
  assert.equal(hostsOf({ gpus: 1, count: 2 }, candidates()), ['gpu', 'gpu'])
  assert.equal(hostsOf({ gpus: 3 }, candidates()), ['gpu: lacks gpus,plain: lacks gpus'])
  assert.equal(hostsOf({ cpus: 1, count: 4 }, candidates()), ['plain', 'plain', 'gpu', 'gpu'])
})

test('zones are those of the fault domains', () => {
  const candidates = () => [
    candidate('h1', 'eu/a'),
    candidate('h2', 'eu/a'),
    candidate('h3', 'eu/b'),
  ]
  assert.equal(hostsOf({ count: 2, place: { spread: 'zone' } }, candidates(), 'eu'), ['h1', 'h3'])
  assert.equal(hostsOf({ place: { on: { zone: 'b' } } }, candidates(), 'eu'), ['h3'])
})

test('tasks stay in the region of the master unless their document names another', () => {
  const candidates = () => [candidate('far', 'us/a'), candidate('near', 'eu/a')]
  assert.equal(hostsOf({ cpus: 1, count: 2 }, candidates(), 'eu'), ['near', 'near'])
  assert.match(hostsOf({ cpus: 3 }, candidates(), 'eu').join(), /^far: is in the region us, not eu/)
  assert.equal(hostsOf({ place: { on: { region: 'us' } } }, candidates(), 'eu'), ['far'])
  assert.equal(hostsOf({ count: 2, place: { spread: 'region' } }, candidates(), 'eu'), [
    'far',
    'near',
  ])
})

test.run()
