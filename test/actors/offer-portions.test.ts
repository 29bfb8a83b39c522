/** How a large cluster is offered to a framework that revives its offers. */
import { FIRST_PORTION, PORTION_PAUSE_MS } from '../../actors/allocator/tuning.ts'
import { masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('portions of offers')
const AGENTS = FIRST_PORTION + 8

async function revived(options = {}) {
  const m = await masterWorld({ allocation_interval_ms: 60_000, ...options })
  const framework = await m.framework()
  await framework.call('SUPPRESS')
  for (let i = 0; i < AGENTS; i++) await m.agent(`a${i}`)
  await framework.call('REVIVE')
  await m.world.settle()
  return { m, framework }
}

test('a framework that keeps waiting gets the other agents after a pause', async () => {
  const { m, framework } = await revived()
  assert.is(framework.offers.length, FIRST_PORTION)
  await m.world.advance(2 * PORTION_PAUSE_MS)
  assert.is(framework.offers.length, AGENTS)
  await m.stop()
})

test('a framework that suppresses its offers gets only the first portion', async () => {
  const { m, framework } = await revived()
  await framework.call('SUPPRESS')
  await m.world.advance(2 * PORTION_PAUSE_MS)
  assert.is(framework.offers.length, FIRST_PORTION)
  await m.stop()
})

test('a slow framework gets one portion at once, and the rest with the periodic run', async () => {
  const { m, framework } = await revived({ agent_ping_timeout_ms: 3_600_000 })
  await m.world.advance(2 * PORTION_PAUSE_MS)
  const other = await m.framework({ name: 'other', id: { value: 'other' } })
  await other.offer()
  for (const each of [other, framework]) {
    await each.call('SUPPRESS')
    await each.call('DECLINE', { decline: { offer_ids: each.offers.map(({ id }) => id) } })
  }
  await framework.call('REVIVE')
  await m.world.settle()
  assert.is(framework.offers.length, FIRST_PORTION)
  await m.world.advance(60_000)
  assert.is(framework.offers.length, AGENTS)
  await m.stop()
})

test('with exclusive offers, it gets all agents at once', async () => {
  const { m, framework } = await revived({ exclusive_offers: true })
  assert.is(framework.offers.length, AGENTS)
  await m.stop()
})

test.run()
