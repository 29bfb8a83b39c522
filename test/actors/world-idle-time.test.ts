import Type from 'typebox'
import { createMachine } from 'xstate'
import { entities, entitiesOf, entity } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { type WorldOptions, world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('idle time in a world')
const HOUR = 3_600_000
const WEEK = 168 * HOUR
const Open = message('OPEN', 'Opens it.', Type.Object({}))

/** A lot on three nodes, which reminds after a while, and closes after as long again. */
async function auction(afterMs: number, options?: WorldOptions) {
  const w = world(options)
  const times: number[] = []
  const entry = () => void times.push(w.clock.now())
  const states = {
    new: { on: { OPEN: 'open' } },
    open: { entry, after: { [afterMs]: 'reminded' } },
    reminded: { entry, after: { [afterMs]: 'closed' } },
    closed: { entry },
  }
  const machine = createMachine({ initial: 'new', states })
  const Lot = entity({ label: 'lot', messages: [Open], machine })
  const replicas = ['n1', 'n2', 'n3']
  const nodes = []
  for (const name of replicas)
    nodes.push(await w.start(name, { children: [entities([Lot], { replicas })] }))
  await w.advance(10_000)
  const probe = await w.probe(await w.start('client'))
  const lot = (await probe.turn((cx) => entitiesOf(cx, Lot))).get('vase')
  await w.run(lot.ask(Open, {}))
  return { w, nodes, probe, delays: () => times.map((time) => time - times[0]!) }
}

test('a week takes fewer turns than ten minutes without skipping, and every timer fires at its exact time', async () => {
  const { w, nodes, probe, delays } = await auction(WEEK / 2)
  let waitedMs = -w.clock.monotonic()
  await probe.turn((cx) => {
    cx.monitor(nodes[0].whereis('entities'))
    cx.after('own', HOUR, () => (waitedMs += cx.monotonic()))
  })
  await w.advance(WEEK)
  assert.equal([delays(), waitedMs], [[0, WEEK / 2, WEEK], HOUR])
  assert.equal(probe.take('@down'), [])
  assert.equal(w.troubles('n1'), [])

  const { w: plain } = await auction(WEEK, { skipsIdleTime: false })
  await plain.advance(HOUR / 6)
  assert.ok(w.clock.turns < plain.clock.turns, `${w.clock.turns} of ${plain.clock.turns} turns`)
  await w.stop()
})

test('a crash is noticed before time is skipped, and the other nodes keep the timers', async () => {
  const { w, nodes, probe, delays } = await auction(HOUR)
  await probe.turn((cx) => cx.monitor(nodes[0].whereis('entities')))
  await w.crash(nodes[0])
  await w.advance(3 * HOUR)
  assert.equal(delays(), [0, HOUR, 2 * HOUR])
  assert.is(probe.take('@down').length, 1)
  assert.ok(w.clock.skipping.totalMs > 2 * HOUR)
})

test('a patient node notices a partition too', async () => {
  const w = world()
  const far = await w.probe(await w.start('far'))
  const near = await w.probe(await w.start('near', { silenceMs: 120_000 }))
  await near.turn((cx) => cx.monitor(far.pid))
  await w.advance(1000)
  w.broker.partition(['near'], ['far'])
  await w.advance(HOUR)
  assert.is(near.take('@down').length, 1)
  await w.stop()
})

test('a condition that reads the clock is not overshot', async () => {
  const w = world()
  await w.start('a')
  await w.until(() => w.clock.monotonic() >= HOUR, WEEK)
  assert.is(w.clock.monotonic(), HOUR)
})

test.run()
