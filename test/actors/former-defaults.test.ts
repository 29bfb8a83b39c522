/** Work that release 0.9.0 has stored keeps running as it is, although defaults have changed. */
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { FetchVariable, StoreVariable } from '../../protocol/state/index.ts'
import { schedulerStateId } from '../../protocol/work/backups.ts'
import { checkFormerDefaults } from '../../src/host/doctor/former-defaults.ts'
import { pid } from '../../src/runtime/index.ts'
import { renderDocuments } from '../../src/submit/exporting.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('former defaults')

const db = {
  command: 'sleep infinity',
  storage: { data: { name: 'db', size: '10MB' } },
  update: { healthy_after: 1 },
}
const nightly = { command: 'true', schedule: '0 3 * * *' }

/** Gives the next leader the records as 0.9.0 writes them: without users and formats, and with its surge. */
async function upgrade(w) {
  const state = pid(schedulerStateId, 's1')
  const probe = await w.world.probe(w.nodes.get('s1'))
  const asFormer = (key, value) => {
    if (key === 'user' || key === 'format') return undefined
    return key === 'surge' ? 1 : value
  }
  for (const name of ['service/db', 'job/nightly']) {
    const { version, value } = (await probe.ask(state, FetchVariable, { name })).value
    const former = JSON.parse(JSON.stringify(unpack(value), asFormer))
    await probe.ask(state, StoreVariable, { name, version, value: pack(former) })
  }
  await newLeader(w)
}

async function newLeader(w) {
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
}

async function upgraded() {
  const w = await WorkWorld.start()
  const user = 'root'
  await w.apply({ service: { db: { ...db, user } }, job: { nightly: { ...nightly, user } } })
  await w.reaches('db', 'running')
  const [{ task_id }] = await w.instances('db')
  await upgrade(w)
  return { w, task_id }
}

async function documentOf(w) {
  return (await w.call({ type: 'GET_SERVICE', get_service: { name: 'db' } })).get_service.document
}

async function doctor(w) {
  const { services } = (await w.call({ type: 'GET_SERVICES' })).get_services
  const { jobs } = (await w.call({ type: 'GET_JOBS' })).get_jobs
  return checkFormerDefaults(services, jobs)
    .map(({ what }) => what)
    .join('\n')
}

async function taskIds(w) {
  return (await w.instances('db')).map(({ task_id }) => task_id)
}

test('an upgrade restarts nothing, and doctor lists what keeps a former default', async () => {
  const { w, task_id } = await upgraded()
  await w.world.advance(60_000)
  assert.equal(await taskIds(w), [task_id])
  assert.is((await documentOf(w)).user, 'root')
  assert.match(await doctor(w), /user.*service db/)
  assert.match(await doctor(w), /user.*job nightly/)
  await w.stop()
})

test('the unchanged file is refused with both lines, and the one that keeps the value restarts nothing', async () => {
  const { w, task_id } = await upgraded()
  for (const work of [{ service: { db } }, { job: { nightly } }]) {
    const plan = { type: 'APPLY_WORK', apply_work: { work, plan: true } }
    const [{ fields, warnings }] = (await w.call(plan)).apply_work.changes
    assert.equal(fields, [])
    assert.match(warnings[0], 'does not set user')
    const { error } = await w.call({ type: 'APPLY_WORK', apply_work: { work } })
    assert.match(
      error.message,
      /keep it as it is: +user = "root"\n.*new default: +user = "meseta-task"/,
    )
  }
  const user = 'root'
  await w.apply({ service: { db: { ...db, user } }, job: { nightly: { ...nightly, user } } })
  await newLeader(w)
  await w.world.advance(60_000)
  assert.equal(await taskIds(w), [task_id])
  assert.is(await doctor(w), '')
  await w.stop()
})

test('a stored surge of 1 starts no second writer, and is not exported', async () => {
  const { w, task_id } = await upgraded()
  const exported = renderDocuments('service', new Map([['db', await documentOf(w)]]), 'table')
  assert.not.match(exported, 'surge')
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'db' } })
  await w.until(async () => {
    const ids = await taskIds(w)
    assert.ok(ids.length <= 1)
    return ids[0] !== task_id && (await w.service('db')).state === 'running'
  })
  await w.stop()
})

test.run()
