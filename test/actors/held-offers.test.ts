import { encode } from '../../protocol/encoding/codec.ts'
import { checkOffers } from '../../src/host/doctor/offers.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('a framework that holds the offers')

const holds = 'the framework hoarder (f1) holds 2 offers without answering'

/** The framework `hoarder` has both agents on offer, and never answers. */
async function cluster(rules: object = {}, exclusive_offers = true) {
  const w = await WorkWorld.start({ master: { ...rules, exclusive_offers }, agent: rules })
  const { world } = w
  await world.advance(5000)
  const connection = await world.run(world.broker.transport('f', 'f1').connect({ name: 'f' }))
  connection.subscribe('meseta.framework.f1.event', () => {})
  const id = { value: 'f1' }
  const framework_info = { id, user: 'root', name: 'hoarder' }
  const subscribe = { type: 'SUBSCRIBE', framework_id: id, subscribe: { framework_info } }
  connection.publish('meseta.framework.f1.call', encode(subscribe))
  await world.advance(2000)
  const doctor = async (login?: string) => {
    const answer = await w.request('meseta.master.call', { type: 'GET_FRAMEWORKS' }, login)
    return checkOffers(answer.get_frameworks.frameworks).map(({ what }) => what)
  }
  /** Starts the job `j` and the service `web`. */
  const submit = async (login?: string) => {
    const task = { command: 'true', user: 'nobody' }
    const work = { job: { j: task }, service: { web: task } }
    assert.is((await w.call({ type: 'APPLY_WORK', apply_work: { work } }, login)).error, undefined)
    await w.call({ type: 'START_JOB', start_job: { name: 'j' } }, login)
    await world.advance(15_000)
  }
  /** What `queue`, `job info` and `service info` say. */
  const reasons = async (login?: string, role = ''): Promise<string[]> => {
    const { get_queue } = await w.call({ type: 'GET_QUEUE' }, login)
    const job = await w.call({ type: 'GET_JOB', get_job: { name: `${role}j` } }, login)
    const web = await w.call({ type: 'GET_SERVICE', get_service: { name: `${role}web` } }, login)
    const entries = [...get_queue.queue, job.get_job.runs[0], web.get_service.service]
    return entries.map(({ reason }) => reason)
  }
  return { w, doctor, submit, reasons }
}

test('the doctor has nothing against it while others can get its resources', async () => {
  const { w, doctor } = await cluster({}, false)
  await w.world.advance(15_000)
  assert.equal(await doctor(), [])
  await w.stop()
})

test('services and jobs start beside it', async () => {
  const { w, submit } = await cluster({}, false)
  await submit()
  assert.equal((await w.call({ type: 'GET_QUEUE' })).get_queue.queue, [])
  assert.match((await w.service('web')).reason, 'it ended by itself')
  await w.stop()
})

test('with exclusive offers, the reasons of waiting work and the doctor name it, once it is late', async () => {
  const { w, doctor, submit, reasons } = await cluster()
  assert.equal(await doctor(), [])
  await submit()
  assert.equal(await reasons(), [holds, holds, holds, holds])
  assert.match((await doctor()).join(), `${holds} (for 1`)
  await w.stop()
})

test("a team's member learns that offers are held, but not by whom", async () => {
  const { w, doctor, submit, reasons } = await cluster({
    authenticate: true,
    acls: JSON.stringify({ teams: { red: ['ann'] } }),
  })
  await submit('ann')
  assert.equal(await reasons(undefined, 'red/'), [holds, holds, holds, holds])
  const hidden =
    'another framework leaves its offers unanswered; an operator finds it with "meseta doctor"'
  assert.equal(await reasons('ann'), [hidden, hidden, hidden, hidden])
  assert.equal(await doctor('ann'), [])
  await w.stop()
})

test('it is not blamed for work that would not fit anyway', async () => {
  const { w } = await cluster()
  await w.apply({ service: { huge: { command: 'true', cpus: 64 } } })
  await w.world.advance(15_000)
  assert.match((await w.service('huge')).reason, /^fits nowhere/)
  await w.stop()
})

test.run()
