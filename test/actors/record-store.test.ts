/** The writes of the scheduler's records. */
import { log } from '../../actors/log/index.ts'
import { loadRecords, RecordStore } from '../../actors/scheduler/core/store.ts'
import { state } from '../../actors/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the store of records')

test('all changes of a record in one turn are one write', async () => {
  const w = world()
  const children = [
    log({ node: 's', path: '/log', replicas: ['s'] }),
    state({ node: 's', log: 'log', id: 'state' }),
  ]
  const probe = await w.probe(await w.start('s', { children }))
  const written: number[] = []
  const store = await probe.turn((cx) => {
    const store = new RecordStore(cx, pid('state', 's'), [])
    for (const count of [1, 2, 3]) store.put('web', { count }, () => written.push(count))
    return store
  })
  await w.until(() => written.length > 0)
  assert.equal(written, [1, 2, 3])
  assert.is(store.writes, 1)
  let documents: object[] | undefined
  await probe.turn((cx) =>
    loadRecords(cx, pid('state', 's'), (all) => (documents = all.map(({ document }) => document))),
  )
  await w.until(() => documents !== undefined)
  assert.equal(documents, [{ count: 3 }])
  await w.stop()
})

test.run()
