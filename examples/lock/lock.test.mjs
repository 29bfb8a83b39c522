import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pid } from 'meseta/runtime'
import { replicatedState } from 'meseta/state'
import { world } from 'meseta/testing'
import { lock, Take } from './lock.mjs'

test('the lock survives a crash, and frees itself after an hour', async () => {
  const w = world()
  const start = async () => {
    const node = await w.start('n1', { children: [replicatedState(), lock] })
    await w.advance(5000)
    const probe = await w.probe(node)
    const take = async (by) => (await probe.ask(pid('lock', 'n1'), Take, { by })).value.holder
    return { node, take }
  }

  const first = await start()
  assert.equal(await first.take('ann'), 'ann')
  await w.crash(first.node)

  const second = await start()
  assert.equal(await second.take('bob'), 'ann')
  await w.advance(3_600_000)
  assert.equal(await second.take('bob'), 'bob')
  await w.stop()
})
