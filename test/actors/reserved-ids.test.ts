/** No login takes the framework id of a task's login, or that of the scheduler of services. */
import { isIdOfTaskLogin } from '../../protocol/access/task-logins.ts'
import { masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('reserved framework ids')
const master = { authenticate: true, acls: JSON.stringify({ teams: { shop: ['amy'] } }) }

test("only a task's login gets its id, before its first subscription and after a teardown", async () => {
  const m = await masterWorld(master)
  const id = { value: `${'ab'.repeat(10)}-ctl` }
  const other = await m.framework({ id, role: 'shop' }, { login: 'amy' })
  assert.is(other.answer.error?.code, 'DENIED')
  const own = await m.framework({ id, role: 'lab' }, { login: 'task:lab:nobody' })
  assert.is(own.answer.type, 'SUBSCRIBED')
  await own.call('TEARDOWN')
  assert.is((await other.subscribe({ reuse_id: true })).error?.code, 'DENIED')
  assert.is((await own.subscribe({ reuse_id: true })).type, 'SUBSCRIBED')
  await m.stop()
})

test("a new master keeps the scheduler's id for it while it is away", async () => {
  const w = await WorkWorld.start({ agents: 0, master })
  const frameworks = async () =>
    (await w.request('meseta.master.call', { type: 'GET_FRAMEWORKS' }))?.get_frameworks?.frameworks
  await w.apply({ service: { web: { command: 'sleep infinity' } } })
  await w.until(async () => (await frameworks())?.length === 1)
  const { id } = (await frameworks())[0].framework_info
  await w.world.advance(1000)
  await w.crash('s1')
  await w.crash('m')
  await w.boot('m')
  await w.until(async () => (await frameworks())?.length === 0)

  const subscribe = { framework_info: { id, name: 'x', user: 'nobody', role: 'shop' } }
  const call = { type: 'SUBSCRIBE', framework_id: id, subscribe, for_principal: 'amy' }
  const { error } = await w.request(`meseta.framework.${id.value}.call`, call)
  assert.match(error?.message ?? '', 'amy may not use the reserved framework id')
  await w.boot('s1')
  await w.until(async () => (await frameworks())?.[0]?.framework_info.id.value === id.value)
  await w.stop()
})

test("the scheduler's id is reserved before it has any work", async () => {
  const w = await WorkWorld.start({ agents: 0, master, scheduler: { task_logins: true } })
  const { get_scheduler } = await w.call({ type: 'GET_SCHEDULER' })
  assert.ok(isIdOfTaskLogin(get_scheduler.framework_ids[0]))
  await w.stop()
})

test.run()
