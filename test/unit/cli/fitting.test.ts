/** What a plan says of services and jobs that can run nowhere. */
import { findUnplaceable } from '../../../src/cli/workloads/fitting.ts'
import { parseResources } from '../../../src/resources/index.ts'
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
  return findUnplaceable(read.value, agents).get('service/web')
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

test('a cluster without agents says nothing about what will fit', () => {
  const read = work.read({ job: { a: { command: 'x', cpus: 500 } } })
  assert.is(read.ok && findUnplaceable(read.value, []).size, 0)
})

test.run()
