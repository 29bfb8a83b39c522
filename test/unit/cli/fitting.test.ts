/** What a plan says of services and jobs that can run nowhere. */

import { parseResources } from '../../../src/resources/index.ts'
import { Capacity, findNoRoom, outageWarning } from '../../../src/submit/fitting.ts'
import { work } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('plans that fit nowhere')

function agent(text: string) {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(text)
  return { active: true, total_resources: parsed.value, agent_info: { hostname: 'a' } }
}

/** What is wrong with a service on two agents. */
function fault(given: object): string | undefined {
  const read = work.read({ service: { web: { command: 'x', ...given } } })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const agents = [agent('cpus:4;mem:1024;ports:[31000-31009]'), agent('cpus:1;mem:4096')]
  return new Capacity(agents).findUnplaceable(read.value.service.web)
}

test('the largest agent decides, and the ports that agents offer', () => {
  assert.is(fault({ cpus: 4, mem: 4096, ports: { http: 31005 } }), undefined)
  assert.match(fault({ cpus: 500 }) ?? '', /wants 500 of cpus, and none has more than 4/)
  assert.match(fault({ ports: { http: 80 } }) ?? '', /wants port 80, which none of them offers/)
})

test('a host or an attribute that no agent has is named', () => {
  assert.is(fault({ place: { on: { host: 'a' } } }), undefined)
  assert.match(fault({ place: { on: { host: 'host7' } } }) ?? '', /none has the host host7/)
  assert.match(fault({ place: { on: { rack: 'r[12]' } } }) ?? '', /none has the rack r\[12\]/)
})

test('a feature that no agent has is named, with what the agents lack for it', () => {
  const features = [{ name: 'network', missing: 'it does not run as root' }]
  const able = agent('cpus:1;mem:64')
  const unable = { ...able, agent_info: { hostname: 'b', features } }
  const { value } = work.read({ job: { a: { command: 'x', net: 'none' } } })
  assert.is(
    new Capacity([unable]).findUnplaceable(value.job.a),
    'fits on no agent: needs separate networks: it does not run as root',
  )
  assert.is(new Capacity([unable, able]).findUnplaceable(value.job.a), undefined)
})

test('an update that fits nowhere warns if it stops an old instance first', () => {
  const warningOf = (given: object) =>
    outageWarning('db', work.read({ service: { db: { command: 'x', ...given } } }).value.service.db)
  for (const given of [{ storage: '1GB' }, { update: { surge: 0, min_available: 0 } }])
    assert.match(warningOf(given), /may stop an old instance first.*meseta service revert db$/)
  for (const given of [{}, { storage: '1GB', count: 0 }]) assert.is(warningOf(given), undefined)
})

test('a cluster without agents says nothing about what will fit', () => {
  const read = work.read({ job: { a: { command: 'x', cpus: 500 } } })
  assert.is(read.ok && new Capacity([]).findUnplaceable(read.value.job.a), undefined)
})

test('an update that has no room beside the old instance, and may not end it, is named', () => {
  const noRoom = (given: object, used = 'cpus:3;ports:[31000-31000]', quotas = []) => {
    const read = work.read({ service: { web: { command: 'x', count: 1, ...given } } })
    const host = {
      ...agent('cpus:4;mem:1024;ports:[31000-31009]'),
      agent_info: { id: { value: 'S0' }, hostname: 'a' },
      allocated_resources: agent(used).total_resources,
    }
    return findNoRoom(
      read.value.service.web,
      [{ agent_id: 'S0', state: 'available' }],
      [host],
      quotas,
    )
  }
  assert.is(noRoom({ cpus: 1, ports: ['http'] }), undefined)
  assert.match(noRoom({ cpus: 3 }), /not enough free cpus.* update.min_available = 0/)
  assert.match(noRoom({ cpus: 3 }), /^cannot be updated until other tasks end: /)
  assert.match(noRoom({ ports: { http: 31_000 } }), /^cannot be updated: .*port 31000 is not free/)
  assert.match(noRoom({ place: { max_per: { host: 1 } } }), 'place.max_per.host is 1')
  assert.match(noRoom({ cpus: 3, update: { min_available: 0, canary: 1 } }), 'no canary fits')
  const quota = {
    role: 'shop',
    limits: { cpus: { value: 0.4 } },
    consumed: { cpus: { value: 0.3 } },
  }
  assert.is(noRoom({ cpus: 0.1 }, undefined, [quota]), undefined)
  assert.match(
    noRoom({ cpus: 0.2 }, undefined, [quota]),
    'not enough cpus left in the quota of shop',
  )
  assert.match(noRoom({ cpus: 3 }, undefined, [quota]), /free cpus; .* or make room in the quota$/)
  for (const way of [{ update: { min_available: 0 } }, { update: { surge: 0 } }, { storage: 10 }])
    assert.is(noRoom({ cpus: 3, ...way }), undefined)
})

test.run()
