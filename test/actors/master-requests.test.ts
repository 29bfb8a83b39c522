/** REQUEST: frameworks say what they need, and are offered just that. */
import { masterWorld, scalar } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: requests')

const request = (cpus: number, more: object = {}) => ({
  request: { requests: [{ resources: [scalar('cpus', cpus)], ...more }] },
})

const amounts = (offer: { resources: { name: string; scalar?: { value: number } }[] }) =>
  Object.fromEntries(offer.resources.map(({ name, scalar }) => [name, scalar?.value]))

test('a framework gets what it requested, and others the rest', async () => {
  const m = await masterWorld()
  const modest = await m.framework()
  assert.equal(await modest.call('REQUEST', request(1, { count: 2 })), {
    unsatisfiable: [{ index: 0, reason: 'there are no agents' }],
  })
  const other = await m.framework()
  await m.agent('a')
  assert.equal(amounts(await modest.offer()), { cpus: 2 })
  assert.equal(amounts(await other.offer()), { cpus: 2, mem: 1024 })
  await m.stop()
})

test('unsatisfiable requests are reported at once, unless agents are still expected to return', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const agent = await m.agent('a')
  assert.equal(await framework.call('REQUEST', request(4)), {})
  const never = { index: 0, reason: 'requests cpus:5, but no agent has more than cpus:4' }
  assert.equal(await framework.call('REQUEST', request(5)), { unsatisfiable: [never] })
  await m.failOver()
  await framework.subscribe()
  assert.equal(await framework.call('REQUEST', request(5)), {})
  await agent.reregister()
  assert.equal(await framework.call('REQUEST', request(5)), { unsatisfiable: [never] })
  await m.stop()
})

test('requests last until the next subscription', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const { requests } = request(1, { count: 1 }).request
  await framework.subscribe({ requests })
  await m.agent('a')
  assert.equal(amounts(await framework.offer()), { cpus: 1 })
  await framework.subscribe()
  assert.equal(amounts(await framework.offer()), { cpus: 4, mem: 1024 })
  const { error } = await framework.subscribe({ requests: [{}] })
  assert.match(error.message, 'requests[0].resources: must not be empty')
  await m.stop()
})

test('a request without resources, as Mesos allows it, restricts no offers', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const requests = [{ resources: [scalar('cpus', 1)] }, { agent_id: { value: 'x' } }]
  assert.equal(await framework.call('REQUEST', { request: { requests } }), {})
  await m.agent('a')
  assert.equal(amounts(await framework.offer()), { cpus: 4, mem: 1024 })
  await m.stop()
})

test('a request that cannot be read is refused by its field', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const problem = async (more: object) =>
    (await framework.call('REQUEST', request(1, more))).error.message
  assert.match(
    await problem({ role: 'x' }),
    "requests[0].role: the framework is not subscribed to role 'x'",
  )
  assert.match(
    await problem({ resources: [], count: 2 }),
    'requests[0].resources: must not be empty',
  )
  assert.match(await problem({ resources: [scalar('cpus', -1)] }), 'requests[0].resources')
  assert.match(await problem({ count: 0 }), 'requests')
  const selector = { attribute_name: 'rack' }
  const attribute_constraints = [{ selector, predicate: { text_matches: { regex: '(' } } }]
  assert.match(await problem({ attribute_constraints }), "requests[0].attribute_constraints: '('")
  await m.stop()
})

test.run()
