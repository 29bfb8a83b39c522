/** What the scheduler and the agents let a task do with the login "jobs". */

import { principalOfTask } from '../../protocol/access/task-logins.ts'
import { subjects } from '../../protocol/subjects.ts'
import { sandboxPath } from '../../src/sandbox/task.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the login "jobs"')
const task = principalOfTask({ role: 'lab', user: 'nobody', jobs: true })
const short = { command: 'true' }

function start(rules = {}) {
  const acls = JSON.stringify({ teams: { lab: ['ann'], web: ['bob'] }, ...rules })
  const access = { acls, authenticate: true }
  return WorkWorld.start({ agents: 1, master: access, agent: access })
}

async function ask(w, login, type, fields) {
  const field = type.toLowerCase()
  const answer = await w.call({ type, [field]: fields }, login)
  return answer?.[field] ?? answer
}

test('a task runs jobs in its role and as its user, and can do nothing else', async () => {
  const w = await start()
  await w.apply({ job: { 'web/hidden': short } })
  const { submission } = await ask(w, task, 'SUBMIT_RUN', { name: 'fit', document: short })
  const { document } = await ask(w, task, 'GET_JOB', { name: 'fit' })
  assert.equal([submission.name, document.user], ['lab/fit', 'nobody'])
  const { jobs } = (await w.call({ type: 'GET_JOBS' }, task)).get_jobs
  assert.equal(
    jobs.map(({ name }) => name),
    ['lab/fit'],
  )
  const withFields = (fields) => ['SUBMIT_RUN', { name: 'a', document: { ...short, ...fields } }]
  for (const [type, fields] of [
    ...['web/a', 'lab/below/a', '*/a'].map((name) => ['SUBMIT_RUN', { name, document: short }]),
    withFields({ role: 'web' }),
    withFields({ user: 'root' }),
    withFields({ user: 'daemon' }),
    withFields({ init: { first: { ...short, user: 'root' } } }),
    withFields({ image: 'docker://a', volumes: ['/srv:/srv'] }),
    withFields({ image: 'docker://a', image_user: true }),
    withFields({ login: 'reservations' }),
    ['START_JOB', { name: 'fit', document: { ...short, user: 'root' } }],
    ['APPLY_WORK', { work: { service: { a: short } } }],
    ['APPLY_WORK', { work: { job: { a: { ...short, schedule: 'every 5m' } } } }],
    ['GET_JOB', { name: 'web/hidden' }],
    ['SET_SECRET', { name: 'a', value: 'eA==' }],
    ['LEASE_LOGIN', { name: 'a', framework: {} }],
    ['GET_SERVICES', {}],
    ['GET_QUEUE', {}],
  ])
    assert.is((await ask(w, task, type, fields)).error?.code, 'DENIED', JSON.stringify(fields))
  const ofFramework = principalOfTask({ role: 'lab', user: 'nobody' })
  assert.is((await ask(w, ofFramework, 'GET_JOB', { name: 'fit' })).error.code, 'DENIED')
  await w.removeJobs()
  await w.stop()
})

test('outside a team, a task changes only the jobs of its own login', async () => {
  const w = await start()
  const outside = principalOfTask({ role: '*', user: 'nobody', jobs: true })
  const document = { command: 'sleep 1000', user: 'nobody' }
  await ask(w, 'carl', 'SUBMIT_RUN', { name: 'carls', document, key: 'k' })
  await ask(w, outside, 'SUBMIT_RUN', { name: 'own', document })
  assert.is((await ask(w, outside, 'STOP_RUN', { name: 'own', run: 1 })).error, undefined)
  for (const [type, fields] of [
    ['STOP_RUN', { name: 'carls', run: 1 }],
    ['RELEASE_RUNS', { name: 'any', keys: ['k'] }],
    ['SUBMIT_RUN', { name: 'carls', document: short }],
  ])
    assert.is((await ask(w, outside, type, fields)).error?.code, 'DENIED', type)
  await w.removeJobs()
  await w.stop()
})

test('only somebody who has all rights of the login can give it to a service', async () => {
  const none = [{ principals: { values: ['ann'] }, users: { type: 'NONE' } }]
  const w = await start({ access_sandboxes: none })
  const work = (login) => ({ service: { a: { ...short, user: 'nobody', count: 0, login } } })
  assert.is((await ask(w, 'bob', 'APPLY_WORK', { work: work('jobs') })).error, undefined)
  assert.is((await ask(w, 'ann', 'APPLY_WORK', { work: work('actors') })).error, undefined)
  const { error } = await ask(w, 'ann', 'APPLY_WORK', { work: work('jobs') })
  assert.match(error.message, /login: ann may not access_sandboxes/)
  await w.stop()
})

test('the login outlasts the member who gave it, within the limits of her team', async () => {
  const w = await start()
  const admin = async (type, fields) => {
    const call = { type, [type.toLowerCase()]: fields }
    assert.is((await w.request(subjects('meseta').masterCall, call))?.error, undefined)
    await w.world.advance(10_000)
  }
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'eva' })
  const task = principalOfTask({ role: 'shop', user: 'team-shop', jobs: true })
  const work = { service: { a: { ...short, count: 0, login: 'jobs' } } }
  assert.is((await ask(w, 'eva', 'APPLY_WORK', { work })).error, undefined)
  await admin('REMOVE_MEMBER', { team: 'shop', name: 'eva' })
  const refusal = async (login, fields = {}) => {
    const document = { ...short, ...fields }
    return (await ask(w, login, 'SUBMIT_RUN', { name: 'shop/fit', document })).error
  }
  assert.is((await refusal('eva')).code, 'DENIED')
  assert.is(await refusal(task), undefined)
  const { details } = await refusal(task, { cap_add: 'SYS_ADMIN', image: 'docker://a' })
  assert.is(details.refusals[0].code, 'BEYOND_TEAM')
  await w.removeJobs()
  await w.stop()
})

test('on an agent, a task reads only the sandboxes of its role and user', async () => {
  const w = await start()
  const { framework_ids } = (await w.call({ type: 'GET_SCHEDULER' }, task)).get_scheduler
  let subject = ''
  const listing = async (name, user) => {
    await ask(w, undefined, 'SUBMIT_RUN', { name, document: { ...short, user } })
    const { run } = await ask(w, undefined, 'GET_RUN', { name, run: 1, wait_ms: 20_000 })
    const [{ task_id, agent_id }] = run.tasks
    const ids = { framework_id: { value: framework_ids[0] }, task_id: { value: task_id } }
    subject = subjects('meseta').agentCall(agent_id)
    const call = { type: 'LIST_FILES', list_files: { path: sandboxPath(ids) } }
    return (await w.request(subject, call, task)).error?.code ?? 'listed'
  }
  assert.is(await listing('lab/own', 'nobody'), 'listed')
  assert.is(await listing('lab/other', 'daemon'), 'DENIED')
  assert.is(await listing('web/other', 'nobody'), 'DENIED')
  for (const type of ['GET_STATE', 'GET_AGENT', 'GET_FRAMEWORKS'])
    assert.is((await w.request(subject, { type }, task)).error?.code, 'DENIED', type)
  await w.stop()
})

test.run()
