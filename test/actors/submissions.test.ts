/** Submissions with keys, and runs with owners, on a whole cluster in memory. */
import { workloadFamilies } from '../../actors/gateway/metrics/workload-families.ts'
import { start as startRestorable } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('submissions')
const DAY_MS = 86_400_000
const short = { command: 'true' }
const long = { command: 'sleep 1000000' }
const entity = (id) => ({ kind: 'entity', name: 'shop', entity: 'order', id })
const teams = { master: { acls: JSON.stringify({ teams: { lab: ['ann'], web: ['bob'] } }) } }

async function ask(w, type, fields, login = undefined) {
  const field = type.toLowerCase()
  const answer = await w.call({ type, [field]: fields }, login)
  return answer?.[field] ?? answer
}

const submit = (w, fields, login = undefined) =>
  ask(w, 'SUBMIT_RUN', { name: 'fit', document: short, ...fields }, login)
const release = (w, ...keys) => ask(w, 'RELEASE_RUNS', { name: 'fit', keys })
const owned = (w, fields = {}) =>
  ask(w, 'GET_OWNED_RUNS', { name: 'shop', kind: 'entity', ...fields })
const stateOf = async (w, key) =>
  (await ask(w, 'GET_SUBMISSION', { name: 'fit', key })).submission?.state
const jobNames = async (w) =>
  (await w.call({ type: 'GET_JOBS' })).get_jobs.jobs.map(({ name }) => name)
const summary = ({ submissions }) => submissions.map(({ key, state }) => `${key} ${state}`)

async function restartScheduler(w) {
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
}

test('a key takes effect once, and refuses other work', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const document = { ...long, env: { A: '1', B: '2' } }
  const first = await submit(w, { key: 'k', document })
  assert.is(first.is_repeated, false)
  await restartScheduler(w)
  const reordered = { env: { B: '2', A: '1' }, ...long }
  const again = await submit(w, { key: 'k', document: reordered, traceparent: 'other' })
  assert.equal([again.is_repeated, again.submission.id], [true, first.submission.id])
  for (const other of [{ document: short }, { name: 'other' }, { env: { A: '3' } }]) {
    const { error } = await submit(w, { key: 'k', document, ...other })
    assert.equal([error.code, error.details.id], ['CONFLICT', first.submission.id])
  }
  const { runs, document: stored } = await ask(w, 'GET_JOB', { name: 'fit' })
  assert.equal([runs.length, stored.command, await jobNames(w)], [1, long.command, ['fit']])
  await w.removeJobs()
  await w.stop()
})

test('a key outlasts its run by a day, whether that was removed or pushed out', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const document = { ...short, keep: 1 }
  const ids = []
  for (const key of ['pushed out', 'removed']) {
    ids.push((await submit(w, { key, document })).submission.id)
    await w.until(async () => (await stateOf(w, key)) === 'finished')
  }
  await w.until(async () => (await ask(w, 'GET_JOB', { name: 'fit' })).runs.length === 1)
  await w.removeJobs()
  await w.crash('a1')
  await w.crash('s1')
  await w.crash('m')
  await w.world.advance(DAY_MS - 600_000)
  for (const node of ['m', 's1']) await w.boot(node)
  await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
  for (const [at, key] of ['pushed out', 'removed'].entries()) {
    const { submission } = await submit(w, { key, document })
    assert.equal(submission, { key, id: ids[at], state: 'finished' })
  }
  assert.equal(await jobNames(w), [])
  await w.world.advance(700_000)
  assert.is(await stateOf(w, 'removed'), undefined)
  await w.stop()
})

test('a release keeps a late submission from running, also after a failover', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await release(w, 'late')
  await restartScheduler(w)
  const { submission } = await submit(w, { key: 'late', owner: entity('1') })
  assert.equal([submission.state, submission.id, await jobNames(w)], ['stopped', undefined, []])
  await w.stop()
})

test('each team has keys and owners of its own', async () => {
  const w = await WorkWorld.start({ agents: 1, ...teams })
  const fields = { key: 'k', owner: entity('1'), document: { ...long, user: 'nobody' } }
  const ofAnn = await submit(w, fields, 'ann')
  const lookUp = (name, key) => ask(w, 'GET_SUBMISSION', { name, key }, 'bob')
  assert.is((await lookUp('fit', 'k')).error.code, 'NOT_FOUND')
  assert.equal(await lookUp('lab/fit', 'k'), await lookUp('lab/fit', 'unknown'))
  for (const [type, foreign] of [
    ['RELEASE_RUNS', { name: 'lab/fit', keys: ['k'] }],
    ['GET_OWNED_RUNS', { name: 'lab/shop', kind: 'entity' }],
    ['SUBMIT_RUN', { ...fields, name: 'lab/fit' }],
    ['SUBMIT_RUN', { name: 'fit', document: { ...short, user: 'root' } }],
  ])
    assert.is((await ask(w, type, foreign, 'bob')).error?.code, 'DENIED', type)
  const ofBob = await submit(w, fields, 'bob')
  assert.match(ofAnn.submission.name, /^lab\/fit-/)
  assert.match(ofBob.submission.name, /^web\/fit-/)
  await w.removeJobs()
  await w.stop()
})

test('the runs of owners start side by side, each with its document and its trace', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  for (const id of ['1', '2']) {
    const document = { command: `sleep 100${id}` }
    await submit(w, { key: id, owner: entity(id), document, traceparent: `trace-${id}` })
  }
  await w.until(async () => w.running().length === 2)
  const started = w.world.ports('a1').processes.running()
  assert.equal(
    started.map(({ options }) => [options.args.at(-1), options.env.TRACEPARENT]).sort(),
    [
      ['sleep 1001', 'trace-1'],
      ['sleep 1002', 'trace-2'],
    ],
  )
  const [{ name, run }] = (await owned(w)).submissions
  assert.equal([run.key, run.owner, run.cause], ['1', entity('1'), 'for order/1 of shop'])
  const { jobs } = (await w.call({ type: 'GET_JOBS' })).get_jobs
  assert.equal(jobs.map(({ trigger }) => trigger).sort(), [
    'for order/1 of shop',
    'for order/2 of shop',
  ])
  assert.equal(
    workloadFamilies([], jobs, 0).flatMap(({ samples }) => samples),
    [],
  )
  assert.match((await ask(w, 'START_JOB', { name })).error.message, 'belongs to an entity of shop')
  assert.match((await submit(w, { name })).error.message, 'belongs to an entity of shop')
  await w.removeJobs()
  await w.stop()
})

test('an owner hears of an end at once, and until it releases the run', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await submit(w, { key: 'a', owner: entity('1'), document: { command: 'sleep 5' } })
  const { cursor } = await owned(w)
  const beginMs = w.world.clock.monotonic()
  const news = await owned(w, { cursor, wait_ms: 20_000 })
  assert.equal(summary(news), ['a finished'])
  assert.ok(w.world.clock.monotonic() - beginMs < 8000)
  assert.equal(summary(await owned(w, { cursor: news.cursor, wait_ms: 1000 })), [])
  await restartScheduler(w)
  assert.equal(summary(await owned(w, { cursor: news.cursor })), ['a finished'])
  await release(w, 'a')
  assert.equal(summary(await owned(w)), [])
  await w.stop()
})

test('an owner learns that somebody has removed its run', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await submit(w, { key: 'a', owner: entity('1'), document: long })
  await w.removeJobs()
  await restartScheduler(w)
  const [{ owner, state, reason }] = (await owned(w)).submissions
  assert.equal([owner, state, reason], [entity('1'), 'stopped', 'its job was removed'])
  await release(w, 'a')
  await restartScheduler(w)
  assert.equal(summary(await owned(w)), [])
  await w.stop()
})

test('a release stops a run, and only the last runs of entities stay listed', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const document = { ...long, keep: 1 }
  await submit(w, { key: 'p', owner: { kind: 'pool', name: 'p' }, document })
  await submit(w, { key: 'a', owner: entity('1'), document })
  const { name } = (await submit(w, { key: 'b', owner: entity('2'), document })).submission
  await w.until(async () => w.running().length === 3)
  for (const key of ['p', 'a', 'b']) {
    await release(w, key)
    await w.world.advance(1000)
  }
  await w.until(async () => w.running().length === 0 && (await jobNames(w)).length === 1)
  assert.equal(await jobNames(w), [name])
  const { submission } = await submit(w, { key: 'a', owner: entity('1'), document })
  assert.equal([submission.state, submission.run], ['stopped', undefined])
  await w.stop()
})

test('runs go with their owner: its service, or its lease', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { shop: { ...long, count: 0 } } })
  await submit(w, { key: 'e', owner: entity('1'), document: long })
  await submit(w, { key: 'p', owner: { kind: 'pool', name: 'p', lease: 30 }, document: long })
  const pool = { name: 'p', kind: 'pool' }
  const { cursor } = await owned(w, pool)
  for (let round = 0; round < 5; round++) await owned(w, { ...pool, cursor, wait_ms: 20_000 })
  assert.is(w.running().length, 2)
  await w.until(async () => w.running().length === 1)
  assert.equal([await stateOf(w, 'e'), await stateOf(w, 'p')], ['running', 'stopped'])
  await ask(w, 'REMOVE_SERVICE', { name: 'shop' })
  await w.until(async () => w.running().length === 0)
  assert.equal([await jobNames(w), summary(await owned(w))], [[], ['e stopped']])
  await w.stop()
})

test('a backup has the keys, and what may have run after it does not run again', async () => {
  const { w, save, restore } = await startRestorable()
  const now = () => w.world.clock.now() / 1000
  const saved = { key: 'saved', owner: entity('1'), since: now() }
  const { id } = (await submit(w, saved)).submission
  await release(w, 'released')
  await w.until(async () => (await stateOf(w, 'saved')) === 'finished')
  const backup = await save()
  const lost = { key: 'lost', owner: entity('2'), since: now() }
  await submit(w, lost)
  await w.until(async () => (await stateOf(w, 'lost')) === 'finished')
  await restore(backup)
  const listed = await owned(w)
  assert.equal([summary(listed), listed.restored > lost.since], [['saved finished'], true])
  assert.is((await submit(w, saved)).submission.id, id)
  assert.is(await stateOf(w, 'released'), 'stopped')
  assert.match((await submit(w, lost)).submission.reason, 'it may have run')
  await submit(w, { key: 'new', owner: entity('3'), since: now() })
  await w.until(async () => (await stateOf(w, 'new')) === 'finished')
  await w.stop()
})

test('a call can wait for the end of a run, or of one more task', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const { name } = (await submit(w, { document: { command: 'sleep 3', count: 2, parallelism: 1 } }))
    .submission
  const wait = { name, run: 1, wait_ms: 20_000 }
  const { run } = await ask(w, 'GET_RUN', { ...wait, ended_tasks: 0 })
  assert.equal([run.state, run.progress.finished], ['running', 1])
  assert.is((await ask(w, 'GET_RUN', wait)).run.state, 'finished')
  await w.stop()
})

test('a submission takes no schedule, and no owner without a key', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const scheduled = await submit(w, { document: { ...short, schedule: 'every 5m' } })
  assert.match(scheduled.error.message, 'neither "schedule" nor "after"')
  assert.match((await submit(w, { owner: entity('1') })).error.message, 'needs a key')
  assert.match((await submit(w, { key: 'k', document: { cpus: 'x' } })).error.message, 'cpus')
  assert.equal([await jobNames(w), await stateOf(w, 'k')], [[], undefined])
  await w.stop()
})

test('a run cannot be retried once its owner has taken the result', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const document = { command: 'exit 1', retries: 0 }
  const { name } = (await submit(w, { key: 'k', owner: entity('1'), document })).submission
  await w.until(async () => (await stateOf(w, 'k')) === 'failed')
  await release(w, 'k')
  for (const [type, fields] of [
    ['RETRY_RUN'],
    ['UPDATE_RUN', { settings: { mem: 64 }, retry: true }],
  ])
    assert.match(
      (await ask(w, type, { name, run: 1, ...fields })).error.message,
      'meseta entity retry',
    )
  await w.removeJobs()
  await w.stop()
})

test('an entity hears why its run cannot start, and nothing more once it runs', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await submit(w, { key: 'huge', owner: entity('1'), document: { ...long, cpus: 999 } })
  await submit(w, { key: 'small', owner: entity('2'), document: long })
  await w.world.advance(30_000)
  const { cursor } = await owned(w)
  await w.world.advance(15_000)
  const { submissions } = await owned(w, { cursor })
  assert.equal(
    submissions.map(({ key, run }) => [key, run.reasons[0].code]),
    [['huge', 'FITS_NOWHERE']],
  )
  await w.removeJobs()
  await w.stop()
})

test.run()
