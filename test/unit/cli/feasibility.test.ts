/** Which agents could take a task of `meseta run`, and what a run that waits says of it. */
import type { AgentState } from '../../../protocol/v1/state.ts'
import { parseResources } from '../../../src/resources/index.ts'
import {
  type ClusterSnapshot,
  feasibility,
  type PlacementOptions,
  requireVolumes,
} from '../../../src/submit/tasks/feasibility.ts'
import { summaryOf } from '../../../src/submit/tasks/waiting.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('prospects')

const placement: PlacementOptions = {
  net: '',
  gpus: 0,
  cpus: 1,
  mem: 100,
  disk: 0,
  volume: [],
  attribute: [],
  role: 'eng',
  user: '',
  revocable: false,
}

function parsed(text: string): NonNullable<AgentState['total_resources']> {
  const result = parseResources(text)
  if (!result.ok) throw new Error(result.error.message)
  return result.value
}

function agent(id: string, text: string, volumes: readonly string[] = []): AgentState {
  const made = volumes.map((name) => ({
    name: 'disk',
    type: 'SCALAR' as const,
    scalar: { value: 10 },
    reservations: [{ type: 'DYNAMIC' as const, role: 'eng' }],
    disk: { persistence: { id: name }, volume: { mode: 'RW' as const, container_path: 'v' } },
  }))
  return {
    agent_info: { hostname: id, id: { value: id } },
    active: true,
    version: '1',
    total_resources: [...parsed(text), ...made],
  }
}

function judged(more: Partial<ClusterSnapshot>, wish: Partial<PlacementOptions> = {}) {
  const all = { agents: [agent('a', 'cpus:4;mem:1024')], quotas: [], explanations: [], ...more }
  return feasibility(all, { ...placement, ...wish })
}

test('the command counts resources that are free for the role, not those reserved for others', () => {
  const agents = [agent('a', 'cpus:1;cpus(eng):2;cpus(ops):8;mem:1024')]
  assert.is(judged({ agents })[0]?.fits, 3)
  assert.is(judged({ agents }, { role: 'eng/web' })[0]?.fits, 3)
  assert.is(judged({ agents }, { role: '*' })[0]?.fits, 1)
})

test('a port of the host must be offered and free, and serves one task', () => {
  const host = agent('a', 'cpus:4;mem:1024;ports:[31000-31009]')
  const agents = [{ ...host, allocated_resources: parsed('ports:[31000-31000]') }]
  const verdict = (port: number) =>
    judged({ agents }, { net: 'bridge', publish: [`${port}:80`] })[0]
  assert.is(verdict(31_001)?.fits, 1)
  assert.equal(verdict(31_000)?.lacks, ['port 31000 is not free'])
  assert.equal(verdict(80)?.lacks, ['port 80 is not among its ports (31000-31009)'])
})

test('a volume elsewhere, or of another role, rules out an agent', () => {
  const agents = [agent('a', 'cpus:4;mem:1024', ['db']), agent('b', 'cpus:4;mem:1024')]
  const [a, b] = judged({ agents }, { volume: ['db:data'] })
  assert.equal([a?.fits, b?.fits], [1, 0])
  assert.equal(b?.lacks, ['volume: db does not exist'])
  const [stranger] = judged({ agents }, { volume: ['db'], role: 'ops' })
  assert.equal(stranger?.lacks, ['volume: db belongs to role eng'])
})

test('a missing volume ends a run, unless agents are still expected', () => {
  const agents = [agent('a', 'cpus:4', ['db'])]
  const wish = { ...placement, volume: ['nope'] }
  assert.throws(() => requireVolumes({ agents, awaited: 0 }, wish), /role eng has no volume nope/)
  requireVolumes({ agents, awaited: 1 }, wish)
  requireVolumes({ agents, awaited: 0 }, { ...placement, volume: ['db'] })
})

test('the limit of a parent role counts too', () => {
  const quotas = [{ role: 'eng', limits: { cpus: { value: 3 } }, consumed: { cpus: { value: 1 } } }]
  assert.is(judged({ quotas }, { role: 'eng/web' })[0]?.fits, 2)
  const [verdict] = judged({ quotas }, { role: 'eng/web', cpus: 2.5 })
  assert.equal(verdict?.lacks, ['quota: wants 2.5 cpus, role eng has 2 of 3 left'])
  assert.is(judged({ quotas }, { role: 'engine', cpus: 2.5 })[0]?.fits, 1)
})

test('reasons that only the allocator knows are quoted', () => {
  const message = 'a is not on the whitelist'
  const about = { agent_id: { value: 'a' }, hostname: 'a', role: 'eng', message }
  const barred = judged({ explanations: [{ ...about, reason: 'NOT_WHITELISTED' }] })
  assert.equal([barred[0]?.fits, barred[0]?.lacks], [0, [message]])
  assert.is(judged({ explanations: [{ ...about, reason: 'NOT_NEXT' }] })[0]?.fits, 4)
})

test('a waiting run names each reason once, and is silent while only amounts change', () => {
  const agents = [agent('a', 'cpus:4;mem:1024'), agent('b', 'cpus:2;mem:1024')]
  const first = summaryOf(judged({ agents }, { cpus: 64 }))
  assert.is(first.text, 'none of 2 agents has room: lacks cpus (wants 64, 4 of 4 free) on 2')
  assert.is(summaryOf(judged({ agents }, { cpus: 65 })).kind, first.kind)
  assert.is.not(summaryOf(judged({ agents }, { mem: 5000 })).kind, first.kind)
  assert.match(summaryOf(judged({ agents })).text, '2 of 2 agents have room')
  assert.is(summaryOf([]).text, 'no agent is registered')
})

test.run()
