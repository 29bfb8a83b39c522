/** Where tasks of services and jobs go. */

import { type PlacementRequest, RemainingOffer } from '../../../actors/scheduler/placement/fit.ts'
import {
  OfferPool,
  OfferSearch,
  placeAll,
  placeOn,
  siblingsOn,
} from '../../../actors/scheduler/placement/search.ts'
import { stream } from '../../../src/adapters/index.ts'
import { parseResources } from '../../../src/resources/index.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { featuresOf } from '../../../src/workloads/fit/features.ts'
import { obstacleText } from '../../../src/workloads/fit/obstacles.ts'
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

function requestFor(given: object, region?: string): PlacementRequest {
  const read = field.read({ command: 'x', ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const constraints = new Constraints(read.value.place, region)
  const counts = new SpreadCounts([])
  return { template: read.value, constraints, counts, random: 0, newBindingId: '' }
}

/** The hosts of the instances, or why one fits nowhere. */
function hostsOf(
  given: { readonly [field: string]: unknown; count?: number },
  candidates: readonly RemainingOffer[],
  region?: string,
): string[] {
  const request = requestFor(given, region)
  const all = placeAll(Array(given.count ?? 1).fill(request), candidates)
  const why = (each: RemainingOffer) =>
    `${each.offer.hostname}: ${obstacleText(each.placementFailure(request)!)}`
  return all?.map(({ offer }) => offer.hostname) ?? [candidates.map(why).join()]
}

test('a task gets its GPUs, and others leave such hosts free as long as they fit elsewhere', () => {
  const candidates = () => [
    candidate('gpu', undefined, 'cpus:2;mem:4096;gpus:2'),
    candidate('plain'),
  ]
  assert.equal(hostsOf({ gpus: 1, count: 2 }, candidates()), ['gpu', 'gpu'])
  assert.equal(hostsOf({ gpus: 3 }, candidates()), [
    'gpu: lacks gpus (wants 3, 2 free),plain: lacks gpus (wants 3, 0 free)',
  ])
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

test('groups that take turns get the offers that a look at all of them would choose', () => {
  const random = stream(1, 'placement')
  const pick = <T>(...all: T[]) => all[Math.floor(random.next() * all.length)]!
  for (let round = 0; round < 50; round++) {
    const offers = Array.from({ length: 12 }, (_, at) =>
      candidate(
        `h${at}`,
        `eu/${pick('a', 'b', 'c')}`,
        `cpus:${pick(1, 2, 6)};mem:4096;gpus:${pick(0, 0, 1)}`,
      ),
    )
    const pool = new OfferPool(offers)
    const groups = Array.from({ length: 3 }, () => {
      const place = { spread: pick('host', 'zone'), max_per: pick({}, { host: 2 }, { zone: 3 }) }
      const request = requestFor({ cpus: pick(0.5, 1, 2), place })
      return { request, search: new OfferSearch(pool, request) }
    })
    for (let task = 0; task < 40; task++) {
      const { request, search } = pick(...groups)
      const cost = (each: RemainingOffer) =>
        1000 * Number(each.hasGpus) + 2 * siblingsOn(each, request) + Number(each.tasks === 0)
      const fitting = offers.filter((each) => each.placementFailure(request) === undefined)
      const best = search.best()
      assert.is(best ? cost(best) : Infinity, Math.min(...fitting.map(cost)))
      if (best === undefined) continue
      assert.ok(fitting.includes(best))
      placeOn(best, request, [pool])
    }
  }
})

test('a weight changes the choice of a host, but does not count for max_per', () => {
  const counts = new SpreadCounts([{ places: { host: 'a' } }])
  counts.weigh('host', 'a', -1)
  counts.weigh('host', 'b', 1)
  const of = (host: string) => [counts.forSpreading('host', host), counts.withEnding('host', host)]
  assert.equal(
    [of('a'), of('b')],
    [
      [0, 1],
      [1, 0],
    ],
  )
  for (const host of ['a', 'b', 'b']) counts.release('host', host)
  assert.equal(
    [of('a'), of('b')],
    [
      [0, 1],
      [0, 0],
    ],
  )
})

for (const spread of ['host', 'zone']) {
  test(`the work for a task does not grow with the cluster, if it is spread by ${spread}`, () => {
    const looksPerTask = (size: number) => {
      let looks = 0
      const offers = Array.from({ length: size }, (_, at) => {
        const each = candidate(`h${at}`, `eu/z${at % 3}`)
        const { valueOf: value } = each
        each.valueOf = (attribute) => {
          looks++
          return value.call(each, attribute)
        }
        return each
      })
      const hosts = hostsOf({ cpus: 1, count: 2 * size, place: { spread } }, offers)
      assert.is(new Set(hosts).size, size)
      return looks / hosts.length
    }
    assert.ok(looksPerTask(900) < 1.1 * looksPerTask(90))
  })
}

test('a task goes to an agent that has the features for it and for its sidecars', () => {
  const hostFor = (given: object) => {
    const missing_features = ['network', 'images', 'mem']
    const root = candidate('root', undefined, 'cpus:2;mem:4096;disk:10')
    const plain = new RemainingOffer({ ...root.offer, hostname: 'plain', missing_features })
    const request = requestFor(given)
    const features = featuresOf(request.template)
    return placeAll([{ ...request, features }], [plain, root])[0].offer.hostname
  }
  const limits = { mem: 64 }
  for (const given of [{ net: 'none' }, { limits }, { sidecar: { log: { image: '/log.tar' } } }])
    assert.is(hostFor(given), 'root')
  for (const given of [{}, { net: 'host' }, { limits: { mem: 'none' } }])
    assert.is(hostFor(given), 'plain')
})

test.run()
