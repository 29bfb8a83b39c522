/** Bursts of requests and large answers wait for their turn. They do not fail, and do not fill the memory. */
import Type from 'typebox'
import { entitiesOf, entity } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities in bursts')

const Size = Type.Object({ bytes: Type.Integer() })
const Bid = message('BID', 'Counts, and answers with the count in a text.', Size, Type.String())
const View = message('VIEW', 'Answers with a text.', Size, Type.String())
const Wait = message('WAIT', 'Answers at the close.', Type.Unknown())
const Close = message('CLOSE', 'Answers those that wait.', Type.Object({}))

/** What the entities have done, whether or not it is stored. */
const seen = { bids: 0, views: 0, waits: 0 }
const Lot = entity({
  label: 'lot',
  messages: [Bid, View, Wait, Close],
  init: () => ({ bids: 0, waiting: [] }),
  handlers: {
    BID(lot, { bytes }, cx) {
      seen.bids++
      cx.reply(String(++lot.bids).padEnd(bytes))
    },
    VIEW(_lot, { bytes }, cx) {
      seen.views++
      cx.reply('x'.repeat(bytes))
    },
    WAIT(lot, _body, cx) {
      seen.waits++
      lot.waiting.push(cx.hold())
    },
    CLOSE(lot, _body, cx) {
      for (const held of lot.waiting.splice(0)) cx.answer(held, undefined)
    },
  },
})

const times = <T>(count: number, make: (index: number) => T) =>
  Array.from({ length: count }, (_, index) => make(index))

async function auction(callers: number) {
  Object.assign(seen, { bids: 0, views: 0, waits: 0 })
  const e = await entityWorld([Lot])
  const fronts = await e.probe.turn((cx) => times(callers, () => entitiesOf(cx, Lot)))
  await e.w.advance(1000)
  const lotOf = (index: number, id = 'vase') => fronts[index % callers].get(id)
  return { ...e, lotOf }
}

test('each bid of a burst counts once and gets its own answer, also if some answers are lost', async () => {
  const { w, lotOf, restart } = await auction(3)
  const lost = w.broker.drop(({ from, subject }) => from === 'a' && subject.includes('client'))
  const bids = times(300, (index) => lotOf(index).ask(Bid, { bytes: 10_000 }))
  await w.advance(100)
  assert.ok(seen.bids > 0 && seen.bids < 300, `${seen.bids} bids without a confirmation`)
  lost.remove()
  await restart()
  const counts = (await w.run(Promise.all(bids))).map(Number).sort((a, b) => a - b)
  assert.equal(
    counts,
    times(300, (index) => index + 1),
  )
})

test('callers that never confirm their large answers do not stop the others', async () => {
  const { w, lotOf } = await auction(20)
  const bids = times(40, (index) => lotOf(index).ask(Bid, { bytes: 200_000 }))
  assert.is(new Set((await w.run(Promise.all(bids))).map(Number)).size, 40)
})

test('an entity remembers all callers whose requests it holds', async () => {
  const { w, lotOf, ask } = await auction(260)
  const waits = Promise.all(times(260, (index) => lotOf(index).ask(Wait, null)))
  await w.advance(11_000)
  await ask('vase', Close)
  await w.run(waits)
  assert.is(seen.waits, 260)
})

test('a host makes large answers only as fast as their caller receives them', async () => {
  const { w, lotOf } = await auction(1)
  const bytes = 200_000
  let received = 0
  let aheadMax = 0
  const view = async (index: number) => {
    await lotOf(0, `lot-${index % 50}`).ask(View, { bytes })
    aheadMax = Math.max(aheadMax, seen.views - received++)
  }
  await w.run(Promise.all(times(100, view)))
  assert.is(seen.views, 100)
  assert.ok(aheadMax * bytes < 5 * mebibyte, `${aheadMax} answers were under way`)
})

test('a caller sends large bodies a few at a time, and held ones do not block the rest', async () => {
  const { w, lotOf, ask } = await auction(1)
  const waits = Promise.all(times(60, () => lotOf(0).ask(Wait, new Uint8Array(200_000))))
  await w.advance(100)
  assert.ok(seen.waits > 0 && seen.waits < 60, `${seen.waits} were sent`)
  await w.until(() => seen.waits === 60, 3000)
  await ask('vase', Close)
  await w.run(waits)
})

test.run()
