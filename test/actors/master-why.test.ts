/** EXPLAIN_OFFERS: why a framework is offered each agent, or is not. */
import { ExplainOffers } from '../../protocol/operator/index.ts'
import { type Document, masterWorld, type TestFramework } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: why')

function why({ master, id }: TestFramework, more: object = {}): Promise<Document> {
  const explain_offers = { framework_id: { value: id }, ...more }
  return master.operate({ type: ExplainOffers.name, explain_offers })
}

const reasons = (answer: Document): string[] =>
  answer.explain_offers.explanations.map((each: Document) => `${each.hostname} ${each.reason}`)

test('an offered agent shows its offer; a declined one shows when its filter ends', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const agent = await m.agent('a')
  const offer = await framework.offer()
  const [held] = (await why(framework)).explain_offers.explanations
  assert.equal(held, {
    agent_id: { value: agent.id },
    hostname: 'a',
    role: '*',
    reason: 'HELD',
    message: 'the framework was offered cpus:4; mem:1024',
    offer_ids: [offer.id],
  })
  const declinedMs = m.world.clock.now()
  const filters = { refuse_seconds: 600 }
  await framework.call('DECLINE', { decline: { offer_ids: [offer.id], filters } })
  const [refused] = (await why(framework)).explain_offers.explanations
  assert.is(refused.reason, 'REFUSED')
  assert.is(refused.message, 'the framework declined cpus:4; mem:1024')
  const lastsMs = refused.until.nanoseconds / 1e6 - declinedMs
  assert.ok(lastsMs > 599_000 && lastsMs <= 600_000, `${lastsMs} ms`)
  await m.stop()
})

test('frameworks that are served first, and agents that are missing', async () => {
  const m = await masterWorld()
  const first = await m.framework({ name: 'first' })
  const a = await m.agent('a')
  await first.offer()
  const second = await m.framework({ name: 'second' })
  const [told] = (await why(second)).explain_offers.explanations
  assert.is(told.reason, 'NOT_NEXT')
  assert.match(
    told.message,
    `framework ${first.id} in role '*' came first by policy drf: it has 100 %`,
  )
  await a.die()
  const [gone] = (await why(second)).explain_offers.explanations
  assert.is(`${gone.reason}: ${gone.message}`, 'AGENT_INACTIVE: it is disconnected')
  await m.stop()
})

test('agents that an operator takes out of service', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const agent = await m.agent('a')
  const agent_id = { value: agent.id }
  await m.operate({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } })
  const [told] = (await why(framework)).explain_offers.explanations
  assert.is(`${told.reason}: ${told.message}`, 'AGENT_INACTIVE: an operator deactivated it')
  await m.operate({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } })
  assert.ok(await framework.offer())
  await m.stop()
})

test('explains the offers to a hypothetical framework', async () => {
  const m = await masterWorld()
  await m.agent('a')
  const ask = (framework_info: object, more: object = {}) =>
    m.operate({ type: ExplainOffers.name, explain_offers: { framework_info, ...more } })
  const info = { name: 'shop', user: 'root' }
  assert.equal(reasons(await ask(info)), ['a OFFERABLE'])
  const none = { cpus: { value: 0 }, mem: { value: 0 } }
  const quota_configs = [{ role: 'eng', limits: none }]
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  assert.equal(reasons(await ask({ ...info, role: 'eng' })), ['a QUOTA_LIMIT'])
  assert.is((await ask({ ...info, role: 'a b' })).error.code, 'INVALID_FRAMEWORK')
  assert.is((await ask(info, { framework_id: { value: 'f' } })).error.code, 'INVALID_MESSAGE')
  const { frameworks } = (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks
  assert.equal(frameworks, [])
  const real = await m.framework()
  assert.ok(await real.offer(), 'nothing is left of the others')
  await m.stop()
})

test('one agent, or all of them', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const agents = [await m.agent('a'), await m.agent('b'), await m.agent('c')]
  const [, b] = agents
  assert.equal(reasons(await why(framework, { agent_id: { value: b!.id } })).length, 1)
  assert.equal(reasons(await why(framework)).length, agents.length)
  await m.stop()
})

test('unknown frameworks and agents are reported', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const stranger = await why(framework, { framework_id: { value: 'stranger' } })
  assert.is(stranger.error.message, 'There is no framework stranger.')
  const nowhere = await why(framework, { agent_id: { value: 'nowhere' } })
  assert.is(nowhere.error.message, 'There is no agent nowhere.')
  await m.stop()
})

test.run()
