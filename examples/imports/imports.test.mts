import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entities, entitiesOf } from 'meseta/entities'
import { world } from 'meseta/testing'
import { importType } from './entities.mts'

/** A node on a virtual clock, with an import whose documents are being converted. */
async function begin() {
  const w = world()
  const scheduler = await w.scheduler()
  const Import = importType('')
  const start = () => w.start('n1', { children: [entities([Import])] })
  const node = await start()
  const client = await w.probe(await w.start('client'))
  const march = (await client.turn((cx) => entitiesOf(cx, Import))).get('march')
  await w.run(march.create({ documents: ['a.txt', 'b.doc'] }))
  const converting = await scheduler.next()
  const steps = () => scheduler.runs.map(({ document }) => String(document.command).split(' ')[1])
  return { w, scheduler, march, converting, steps, crash: () => w.crash(node).then(start) }
}

test('an approved import is published, and a crash repeats no job', async () => {
  const { w, scheduler, march, converting, steps, crash } = await begin()
  assert.deepEqual(converting.items, ['a.txt', 'b.doc'])
  await crash()
  await converting.finish()
  await w.run(march.waitFor('approval'))
  await w.run(march.send({ type: 'APPROVE' }))
  await (await scheduler.next()).finish()
  await w.run(march.waitFor('published'))
  assert.deepEqual(steps(), ['convert', 'publish'])
  await w.stop()
})

test('an import with a bad document is discarded, even if that takes two attempts', async () => {
  const { w, scheduler, march, converting, steps } = await begin()
  await converting.fail({ exitCode: 1, stderr: 'b.doc cannot be converted' })
  await (await scheduler.next()).fail({ exitCode: 7 })
  await (await scheduler.next()).finish()
  const { problem } = await w.run(march.waitFor('discarded'))
  assert.match(problem ?? '', /b\.doc cannot be converted/)
  assert.deepEqual(steps(), ['convert', 'discard', 'discard'])
  await w.stop()
})
