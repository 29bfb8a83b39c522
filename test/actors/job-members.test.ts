/** The jobs of a team's members, on a cluster in memory: ids, accounts, stopped tasks and expiry. */
import { createHash } from 'node:crypto'
import type { JobState, RunState, RunTask, WorkCall } from '../../protocol/work/index.ts'
import { formerMemberWarnings } from '../../src/submit/former-member.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the jobs of members')

async function team(settings: object = {}) {
  const w = await WorkWorld.start({ agents: 1, master: { authenticate: true } })
  const admin = (type: string, fields: object) =>
    w.request('meseta.master.call', { type, [type.toLowerCase()]: fields })
  await w.until(async () => (await admin('GET_ACLS', {}))?.get_acls)
  await admin('ADD_TEAM', { name: 'lab', settings })
  for (const name of ['ann', 'bob', 'root']) await admin('ADD_MEMBER', { team: 'lab', name })
  await w.world.advance(1000)
  const call = async (login: string | undefined, type: string, fields: object = {}) => {
    const answer = await w.call({ type, [type.toLowerCase()]: fields } as WorkCall, login)
    return answer.error ?? answer[type.toLowerCase()]
  }
  const apply = (login: string | undefined, job: object) =>
    call(login, 'APPLY_WORK', { work: { job } })
  /** As `meseta job run` does with a command. */
  const submit = async (login: string | undefined, name: string, document: object, more = {}) => {
    await apply(login, { [name]: document })
    return (await call(login, 'START_JOB', { name, document, one_off: true, ...more })).run
  }
  const ended = async (name: string, login: string | undefined) => {
    const now = async () => (await call(login, 'GET_RUN', { name, run: 1 })).run
    await w.until(async () => (await now())?.ended !== undefined && !(await now()).stopping)
    return now()
  }
  return { w, admin, call, apply, submit, ended }
}

test('runs beyond keep stay listed, and give up their files only when room is short', async () => {
  const { w, call, submit } = await team({ files_mib: 1 })
  const run = async (text: string) => {
    const data = Buffer.alloc(80 * 1024, text)
    const sha256 = createHash('sha256').update(data).digest('hex')
    const file = { name: 'fit', sha256, size: data.length, offset: 0, data }
    assert.is((await call('ann', 'SEND_FILE', file)).received, data.length)
    const fetch = [`meseta:${sha256}/files.tar.gz`]
    const { number } = await submit('ann', 'fit', { command: 'true', cpus: 100, fetch })
    await call('ann', 'STOP_RUN', { name: 'fit', run: number })
    await w.world.advance(61_000)
  }
  for (const text of 'abcdefghijklm') await run(text)
  const retry = (run: number) => call('ann', 'RETRY_RUN', { name: 'fit', run })
  assert.is((await call('ann', 'GET_JOB', { name: 'fit' })).runs.length, 13)
  assert.match((await retry(1)).message, 'The files of run 1 of lab/fit have made room')
  assert.is((await retry(2)).run.state, 'waiting')
  await w.removeJobs()
  await w.stop()
})

test('an id never finds the run of a later job with the same name', async () => {
  const { w, call, submit } = await team()
  const first = await submit('ann', 'fit', { command: 'true' })
  assert.match(first.id, /^lab\/fit@\w+\.1$/)
  await call('ann', 'REMOVE_JOB', { name: 'fit' })
  await w.world.advance(1)
  const second = await submit('bob', 'fit', { command: 'sleep 60' })
  assert.equal([second.number, second.submitter], [1, 'bob'])
  for (const type of ['GET_RUN', 'GET_RUN_TASKS', 'STOP_RUN', 'RETRY_RUN'])
    assert.is((await call('ann', type, { name: 'fit', run: 1, id: first.id })).code, 'NOT_FOUND')
  assert.is(
    (await call('ann', 'GET_RUN', { name: 'fit', run: 1, id: second.id })).run.id,
    second.id,
  )
  await w.removeJobs()
  await w.stop()
})

test('a run that follows an id waits for that run, and for no other of its name', async () => {
  const { w, call, submit, ended } = await team()
  const first = await submit(undefined, 'fit', { command: 'sleep 30', retries: 0, concurrency: 2 })
  const follow = (name: string, id: string, on: string) =>
    submit(undefined, name, { command: 'true' }, { after: [{ id, on }] })
  const plot = await follow('plot', first.id, 'success')
  assert.equal([plot.state, plot.reason], ['waiting', `waits for ${first.id}`])
  assert.is(plot.cause, 'after fit 1')
  await follow('alarm', first.id, 'failure')
  await follow('clean', plot.id, 'end')
  await submit(undefined, 'fit', { command: 'true', concurrency: 2 })
  await w.crash('s1')
  await w.boot('s1')
  const second = async () => (await w.call({ type: 'GET_JOBS' }))?.get_jobs.jobs[2].last.state
  await w.until(async () => (await second()) === 'finished')
  assert.is((await call(undefined, 'GET_RUN', { name: 'plot', run: 1 })).run.state, 'waiting')

  await call(undefined, 'STOP_RUN', { name: 'fit', run: 1 })
  const { state, reason, failed_step } = await ended('plot', undefined)
  assert.equal(
    [state, reason],
    ['stopped', `it needs the success of ${first.id}, which ended as stopped`],
  )
  for (const name of ['alarm', 'clean']) assert.is((await ended(name, undefined)).state, 'finished')
  await follow('print', plot.id, 'success')
  assert.is(failed_step, first.id)
  assert.is((await ended('print', undefined)).failed_step, first.id)
  const early = await call(undefined, 'RETRY_RUN', { name: 'plot', run: 1 })
  assert.match(JSON.stringify(early), `cannot start: it needs the success of ${first.id}`)
  for (const name of ['fit', 'plot']) await call(undefined, 'RETRY_RUN', { name, run: 1 })
  assert.is((await ended('plot', undefined)).state, 'finished')
  assert.is((await call(undefined, 'GET_JOB', { name: 'plot' })).runs.length, 1)
  await w.stop()
})

test('such a run ends if the other is removed, and cannot wait for that of another role', async () => {
  const { w, call, submit, ended } = await team()
  const never = { command: 'true', cpus: 100 }
  const own = await submit('ann', 'fit', never)
  const foreign = await submit(undefined, 'fit', never)
  await submit('ann', 'plot', { command: 'true' }, { after: [{ id: own.id, on: 'end' }] })
  await call('ann', 'REMOVE_JOB', { name: 'fit' })
  assert.match((await ended('plot', 'ann')).reason, 'which no longer exists')
  const after = [{ id: foreign.id, on: 'end' }]
  assert.match((await call('ann', 'START_JOB', { name: 'plot', after })).message, 'in the role of')
  await w.stop()
})

test("a member's job follows her own runs of a name, and none of a teammate's", async () => {
  const { w, call, apply, submit, ended } = await team()
  const causes = async () =>
    (await call('ann', 'GET_JOB', { name: 'post' })).runs.map(({ cause }: RunState) => cause)
  const quick = { command: 'true', retries: 0 }
  for (const login of ['ann', 'bob']) await submit(login, 'fit', quick)
  await apply('ann', { post: { ...quick, after: [{ job: 'fit', on: 'end' }] } })
  await call('ann', 'FOLLOW_RUNS', { name: 'post', one_off: true })
  await ended('post', 'ann')
  for (const login of ['ann', 'bob']) await submit(login, 'fit', quick)
  await apply('ann', { post: { ...quick, after: [{ job: 'fit', on: 'end' }] } })
  await call('ann', 'FOLLOW_RUNS', { name: 'post', one_off: true })
  await w.until(async () => (await causes()).length > 1)
  assert.equal(await causes(), ['after lab/fit 3', 'after lab/fit 1'])
  await w.stop()
})

test('the id of a run that has yet to begin does not pass to a later submission', async () => {
  const { w, call, apply, submit } = await team()
  await submit('ann', 'fit', { command: 'true', cpus: 100 })
  await apply('ann', { post: { command: 'true', after: ['fit'] } })
  const follow = { name: 'post', one_off: true, keeps_id: true }
  const { next_id } = await call('ann', 'FOLLOW_RUNS', follow)
  assert.is((await submit('bob', 'post', { command: 'true', cpus: 100 })).number, 2)
  await call('ann', 'STOP_RUN', { name: 'post', run: 2 })
  const [later, own] = (await call('ann', 'GET_JOB', { name: 'post' })).runs
  assert.equal([own.id, own.submitter, own.state], [next_id, 'ann', 'stopped'])
  assert.is(later.reason, 'stopped by ann')
  await w.stop()
})

test("a teammate's submissions do not push her runs off the list", async () => {
  const { w, call, submit } = await team()
  for (const login of ['ann', 'bob', 'bob'])
    await submit(login, 'fit', { command: 'true', keep: 1 })
  const listed = async () =>
    (await call('ann', 'GET_JOB', { name: 'fit' })).runs.map(({ number }: RunState) => number)
  await w.until(async () => (await listed()).length < 3)
  assert.equal(await listed(), [3, 1])
  await w.stop()
})

test("each member is warned when she replaces the other's document", async () => {
  const { w, apply } = await team()
  const warningsOf = async (login: string, command: string) =>
    String((await apply(login, { fit: { command } })).changes[0].warnings ?? '')
  assert.is(await warningsOf('ann', 'a'), '')
  assert.match(await warningsOf('bob', 'b'), 'belongs to ann')
  assert.is(await warningsOf('bob', 'c'), '')
  assert.match(await warningsOf('ann', 'd'), 'belongs to bob')
  await w.stop()
})

test('with member_users, a member runs tasks as her own account, and as no other member', async () => {
  const { w, call, apply, submit, ended } = await team({
    member_users: true,
    users: ['bob', 'web'],
  })
  const codeAs = async (user: string, login = 'ann') =>
    (await apply(login, { probe: { command: 'true', user } })).code
  for (const user of ['bob', 'team-lab', 'root', 'nobody', '1000', 'ann:bob'])
    assert.is(await codeAs(user), 'DENIED', user)
  assert.is(await codeAs('root', 'root'), 'DENIED')
  assert.equal([await codeAs('ann'), await codeAs('web')], [undefined, undefined])

  await submit('ann', 'fit', { command: 'exit 1', retries: 0 })
  assert.is((await call('ann', 'GET_JOB', { name: 'fit' })).document.user, 'ann')
  await ended('fit', 'ann')
  assert.is((await call('bob', 'START_JOB', { name: 'fit' })).code, 'DENIED')
  await apply('bob', { fit: { command: 'true' } })
  assert.is((await call('bob', 'RETRY_RUN', { name: 'fit', run: 1 })).code, 'DENIED')
  assert.is((await call('ann', 'RETRY_RUN', { name: 'fit', run: 1 })).run.state, 'waiting')
  await w.removeJobs()
  await w.stop()
})

test('what runs as a former member is named, and starts no further task', async () => {
  const { w, admin, call, apply, submit, ended } = await team({ member_users: true })
  const nightly = { command: 'true', schedule: '0 3 1 1 *', retries: 0 }
  await apply('ann', { nightly })
  await call('ann', 'APPLY_WORK', { work: { service: { web: { command: 'sleep 9', count: 0 } } } })
  await admin('REMOVE_MEMBER', { team: 'lab', name: 'ann' })
  await w.world.advance(5000)
  const client = { subjects: {}, scheduler: { send: (each: WorkCall) => w.call(each) } } as never
  const [warning = ''] = await formerMemberWarnings(client, 'lab', 'ann')
  assert.match(warning, /have the user ann.*\n {2}service lab\/web\n {2}job lab\/nightly$/)
  await call(undefined, 'START_JOB', { name: 'lab/nightly' })
  assert.match((await ended('nightly', 'bob')).reason, 'ann is not in the team lab')
  await submit('bob', 'fit', { command: 'true' })
  assert.not.match((await ended('fit', 'bob')).reason ?? '', 'is not in the team')
  await w.removeJobs()
  await w.stop()
})

test('a job at rest is named if it has storage with the files of a former member', async () => {
  const { w, apply } = await team({ member_users: true })
  const fit = { command: 'true', storage: { data: { name: 'results', size: 10 } } }
  await apply('ann', { fit, plain: { command: 'true' } })
  const client = { subjects: {}, scheduler: { send: (each: WorkCall) => w.call(each) } } as never
  const [warning = ''] = await formerMemberWarnings(client, 'lab', 'ann')
  assert.equal(warning.split('\n  ').slice(1), ['job lab/fit, with the storage lab/results'])
  assert.equal(await formerMemberWarnings(client, 'lab', 'bob'), [])
  await w.removeJobs()
  await w.stop()
})

test('no refusal advises opening the account of a member to her team', async () => {
  const { w, apply } = await team()
  const refusal = async (user: string) =>
    (await apply('ann', { probe: { command: 'true', user } })).message
  assert.match(await refusal('ann'), '"meseta team set lab --member-users"')
  assert.not.match(await refusal('bob'), 'team set')
  await w.stop()
})

test('stopped tasks of an array do not start again, even after a failover, until it is retried', async () => {
  const { w, call, submit, ended } = await team()
  await submit(undefined, 'fit', { command: 'sleep 30', count: 4, parallelism: 2 })
  await w.until(async () => w.running().length === 2)
  const stop = (indexes: number[]) => call(undefined, 'STOP_RUN', { name: 'fit', run: 1, indexes })
  assert.match((await stop([1, 4])).message, 'has the tasks 0 to 3, not 4')
  await stop([1, 3])
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_JOBS' })) !== undefined)
  const { state, progress, failures } = await ended('fit', undefined)
  assert.equal([state, failures], ['stopped', 0])
  assert.equal(progress, { count: 4, finished: 2, failed: 0, running: 0, waiting: 0, stopped: 2 })
  const { tasks } = await call(undefined, 'GET_RUN_TASKS', { name: 'fit', run: 1 })
  assert.equal(
    tasks.map(({ index, state }: RunTask) => `${index} ${state}`),
    ['0 finished', '1 stopped', '2 finished'],
  )
  await call(undefined, 'RETRY_RUN', { name: 'fit', run: 1 })
  assert.is((await ended('fit', undefined)).state, 'finished')
  await w.stop()
})

test('one-off jobs expire after their end, and all others stay', async () => {
  const { w, call, apply, submit } = await team({ job_ttl: 60 })
  const names = async () => (await call('ann', 'GET_JOBS')).jobs.map(({ name }: JobState) => name)
  const quick = { command: 'true', retries: 0 }
  for (const name of ['done', 'reapplied', 'parent']) await submit('ann', name, quick)
  await submit('ann', 'waits', { ...quick, cpus: 100 })
  await apply('ann', { reapplied: quick, manual: quick, child: { ...quick, after: ['parent'] } })
  await call('ann', 'START_JOB', { name: 'manual' })
  await w.world.advance(50_000)
  assert.ok((await names()).includes('lab/done'))
  await w.world.advance(60_000)
  assert.equal(await names(), [
    'lab/child',
    'lab/manual',
    'lab/parent',
    'lab/reapplied',
    'lab/waits',
  ])
  await w.stop()
})

test('a member cannot hand storage over, and hears whose files it has', async () => {
  const { w, call } = await team({ member_users: true })
  const web = { command: 'sleep 9', count: 0, storage: { data: { name: 'media', size: 10 } } }
  await call('ann', 'APPLY_WORK', { work: { service: { web } } })
  const { warnings } = await call('bob', 'APPLY_WORK', { work: { service: { other: web } } })
  assert.match(JSON.stringify(warnings), 'meseta storage chown lab/media bob')
  const chown = { user: 'bob', services: ['lab/web'], storage: ['lab/media'], others: [] }
  const refusal = await call('bob', 'START_TRANSFER', {
    name: 'other',
    index: 0,
    kind: 'chown',
    chown,
  })
  assert.is(refusal.code, 'DENIED')
  await w.stop()
})

test('a backup does not stop the service of a former member, but an operator may', async () => {
  const { w, admin, call } = await team({ member_users: true, memory_limit: false, processes: 0 })
  const member = { team: 'lab', name: 'nobody' }
  await admin('ADD_MEMBER', member)
  await w.world.advance(2000)
  const command = 'sleep infinity'
  const service = {
    own: { command, storage: 10 },
    named: { command, storage: { data: { name: 'media', size: 10 } } },
  }
  await call('nobody', 'APPLY_WORK', { work: { service } })
  for (const name of ['lab/own', 'lab/named']) await w.reaches(name, 'running')
  await admin('REMOVE_MEMBER', member)
  await w.world.advance(5000)
  const save = (name: string, more: object) =>
    call(undefined, 'START_TRANSFER', { name, index: 0, kind: 'save', ...more })
  for (const name of ['lab/own', 'lab/named'])
    assert.match((await save(name, { unattended: true })).message, `service chown ${name} USER`)
  assert.ok((await save('lab/own', { unattended: true, kind: 'save_running' })).transfer)
  assert.ok((await save('lab/named', {})).transfer)
  await w.stop()
})

test.run()
