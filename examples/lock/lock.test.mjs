import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entities, entitiesOf } from 'meseta/entities'
import { world } from 'meseta/testing'
import { Lock } from './lock.mjs'

test('a lock survives a crash, and frees itself after an hour', async () => {
  const w = world()
  const start = () => w.start('n1', { children: [entities([Lock])] })
  const node = await start()
  const client = await w.probe(await w.start('client'))
  const door = (await client.turn((cx) => entitiesOf(cx, Lock))).get('door')
  const take = async (holder) => (await w.run(door.send({ type: 'TAKE', holder }))).holder

  assert.equal(await take('ann'), 'ann')
  await w.crash(node)
  await start()
  await w.advance(1_800_000)
  assert.equal(await take('bob'), 'ann')
  await w.advance(1_800_000)
  assert.equal(await take('bob'), 'bob')
  await w.stop()
})
