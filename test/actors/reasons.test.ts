/** The codes and fields beside the scheduler's texts, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('reasons as data')

const idle = { command: 'sleep infinity', update: { healthy_after: '1s' } }
const plan = (w: WorkWorld, work: object) =>
  w.call({ type: 'APPLY_WORK', apply_work: { work: { ...work }, plan: true } })
const withoutTexts = (all: Array<{ message: string }>) => all.map(({ message: _, ...rest }) => rest)

test('services, runs and failures say why with codes', async () => {
  const w = await WorkWorld.start()
  await w.apply({
    service: {
      web: { ...idle, after: ['db'] },
      huge: { ...idle, cpus: 99 },
      broken: { ...idle, init: { migrate: { command: 'false' } } },
    },
    job: { array: { command: 'false', count: 2, retries: 0 } },
  })
  await w.call({ type: 'START_JOB', start_job: { name: 'array' } })
  await w.world.advance(10_000)
  const web = await w.service('web')
  assert.equal(web.reasons, [{ code: 'AWAITS_SERVICES', message: web.reason, services: ['db'] }])
  assert.equal(withoutTexts((await w.service('huge')).reasons), [{ code: 'FITS_NOWHERE' }])
  const { run } = (await w.call({ type: 'GET_RUN', get_run: { name: 'array', run: 1 } })).get_run
  assert.equal(withoutTexts(run.reasons), [{ code: 'TASKS_FAILED' }])
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'broken' } })
  assert.is(get_service.failures[0].failed_part, 'migrate')
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'broken' } })
  await w.removeJobs()
  await w.stop()
})

test('one dry run returns all refusals', async () => {
  const w = await WorkWorld.start()
  const mounting = (name: string) => ({ ...idle, storage: { data: { name } } })
  const { error } = await plan(w, { service: { a: mounting('x'), b: mounting('y') } })
  const missing = { code: 'STORAGE_MISSING', kind: 'service', field: 'storage' }
  assert.equal(withoutTexts(error.details.refusals), [
    { ...missing, name: 'a', storage: 'x' },
    { ...missing, name: 'b', storage: 'y' },
  ])
  await w.stop()
})

test('a twin of a running service is refused, unless both are applied together or mean to share', async () => {
  const w = await WorkWorld.start()
  const db = { ...idle, storage: { data: { name: 'pg', size: '10MB' } } }
  await w.apply({ service: { old: db } })
  const warningsOf = async (service: object) => (await plan(w, { service })).apply_work.warnings
  const { error } = await plan(w, { service: { renamed: db } })
  assert.match(error.message, /but old still writes there.*service rm old.*--share-data$/)
  assert.equal(withoutTexts(error.details.refusals), [
    {
      code: 'SECOND_WRITER',
      service: 'old',
      storage: 'pg',
      kind: 'service',
      name: 'renamed',
    },
  ])
  assert.equal(await warningsOf({ old: db, second: db }), [])
  assert.equal(await warningsOf({ backup: { ...db, command: 'sleep 1000' } }), [])
  await w.apply({ service: { renamed: db } }, { share_data: true })
  await w.stop()
})

test.run()
