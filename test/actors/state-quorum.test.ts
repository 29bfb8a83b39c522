/** What the cluster's health says of a service whose state has too few replicas. */
import { judge } from '../../src/health/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the quorum of a state')
const agents = ['a1', 'a2', 'a3']
const shop = (content: string, replicas = 3) => ({
  module: 'shop.mjs',
  files: { 'shop.mjs': { content } },
  update: { healthy_after: 1 },
  storage: 10,
  state_replicas: replicas,
  count: replicas,
})

let w: WorkWorld
let unready: string[]

test.before.each(async () => {
  w = await WorkWorld.start({ agents: 3 })
  unready = []
  for (const name of agents) {
    const { processes } = w.world.ports(name)
    processes.script(({ args }) => args.includes('--ready-file'), {})
    processes.script(
      ({ command }) => command === 'test',
      () => ({ runMs: 0, exitCode: unready.includes(name) ? 1 : 0 }),
    )
  }
})

async function problem() {
  const facts = { reports: [], verdict: [], services: [await w.service('shop')] }
  return judge(facts).problems.find(({ code }) => code === 'no-quorum')
}

/** Also checks each look on the way. */
async function applyWithoutProblem(document: object): Promise<void> {
  await w.apply({ service: { shop: document } })
  await w.until(async () => {
    assert.is(await problem(), undefined)
    return (await w.service('shop')).state === 'running'
  })
}

async function giveUp(host: string): Promise<void> {
  const { agent_id } = (await w.instances('shop')).find(({ hostname }) => hostname === host)
  await w.crash(host)
  w.world.ports(host).crashHost()
  const mark_agent_gone = { agent_id: { value: agent_id } }
  await w.request('meseta.master.call', { type: 'MARK_AGENT_GONE', mark_agent_gone })
  await w.world.advance(10_000)
}

test('the loss of most replicas is a problem, also when their hosts are given up', async () => {
  await applyWithoutProblem(shop('one'))
  await giveUp('a2')
  assert.is(await problem(), undefined)
  await giveUp('a3')
  const { subject, severity, next } = await problem()
  assert.equal([subject, severity], ['shop', 'critical'])
  assert.match(next, /backup save FILE --stale.*restore-data FILE shop --force/)
})

test('replicas that run, but do not vote, count only while they start', async () => {
  unready = ['a2', 'a3']
  await w.apply({ service: { shop: shop('one') } })
  await w.world.advance(10_000)
  assert.is(await problem(), undefined)
  await w.until(async () => (await problem()) !== undefined)
  unready = []
  await w.until(async () => (await problem()) === undefined)
})

test('a first start, an update and more replicas are no problem', async () => {
  for (const document of [shop('one', 1), shop('two', 1), shop('two'), shop('three')])
    await applyWithoutProblem(document)
})

test.run()
