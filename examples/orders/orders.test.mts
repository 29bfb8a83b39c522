import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entities, entitiesOf } from 'meseta/entities'
import { world } from 'meseta/testing'
import { Customer, orderType } from './entities.mts'
import { type Charge, pretend } from './payments.mts'

/** A node on a virtual clock, with an open order of this amount. */
async function shop(charge: Charge, cents: number) {
  const w = world()
  const Order = orderType(charge)
  const start = () => w.start('n1', { children: [entities([Order, Customer])] })
  const node = await start()
  const client = await w.probe(await w.start('client'))
  const order = (await client.turn((cx) => entitiesOf(cx, Order))).get('o-17')
  const customer = (await client.turn((cx) => entitiesOf(cx, Customer))).get('ann')
  await w.run(order.create({ customer: 'ann' }))
  await w.run(order.send({ type: 'ADD', name: 'tea', cents }, { key: 'tea' }))
  const crash = () => w.crash(node).then(start)
  return { w, order, customer, crash }
}

test('a request that is sent again after a crash takes effect once', async () => {
  const { w, order, crash } = await shop(pretend, 900)
  await crash()
  const again = await w.run(order.send({ type: 'ADD', name: 'tea', cents: 900 }, { key: 'tea' }))
  assert.equal(again.cents, 900)
  await w.stop()
})

test('a payment goes on after a crash with the same key, and counts once', async () => {
  const keys: string[] = []
  const slowAtFirst: Charge = async ({ key }) => keys.push(key) > 1 || new Promise(() => {})
  const { w, order, customer, crash } = await shop(slowAtFirst, 900)
  await w.run(order.send({ type: 'PAY' }))
  const paid = order.waitFor('paid')
  await w.advance(1000)
  await crash()
  assert.equal((await w.run(paid)).cents, 900)
  assert.deepEqual(keys, [keys[0], keys[0]])
  await w.advance(1000)
  assert.deepEqual((await w.run(customer.state()))?.context, { orders: 1, cents: 900 })
  await w.stop()
})

test('an order whose payment is declined expires, also across a crash', async () => {
  const { w, order, crash } = await shop(pretend, 200_000)
  await w.run(order.send({ type: 'PAY' }))
  await w.run(order.waitFor('open'))
  await crash()
  await w.advance(15 * 60_000)
  assert.equal((await w.run(order.state()))?.value, 'expired')
  await assert.rejects(w.run(order.send({ type: 'PAY' })), { code: 'NOT_ACCEPTED' })
  await w.stop()
})
