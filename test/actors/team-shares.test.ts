/** The shares that teams have of what the scheduler bounds. test/simulation/workloads has a team that takes all it can. */

import { missingLoginOf, withinLoginLimit } from '../../actors/scheduler/logins/launching.ts'
import { allowanceOf } from '../../src/security/acl/team-shares.ts'
import { publicKeyFrom } from '../../src/security/broker/keys.ts'
import { applyWork, planWork } from '../../src/submit/applying.ts'
import { formerMemberWarnings } from '../../src/submit/former-member.ts'
import { service } from '../../src/workloads/service-spec.ts'
import { assert, suite } from '../support/suite.ts'
import { cluster, routed, sleeper } from '../support/two-teams.ts'
import type { WorkWorld } from '../support/work-world.ts'

const test = suite('shares of teams')
const twoTeams = { teamRoles: new Map(['shop', 'lab'].map((name) => [name, undefined])) }
const idle = { ...sleeper, count: 0 }
const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)

test('a team may take what the others neither hold nor have reserved', () => {
  const ofLab = (held: Record<string, number>) =>
    allowanceOf(twoTeams, 'lab', { total: 100, reserved: 30 }, Object.entries(held))
  assert.equal(ofLab({ lab: 1, 'lab/ci': 2, labs: 4 }), { limit: 80, used: 3 })
  assert.is(ofLab({ shop: 30, 'shop/dev': 20 }).limit, 40)
  assert.is(ofLab({ shop: 90, '*': 10 }).limit, 10, 'its own share stays')
})

test('beyond its limit a team keeps what it has, and what it removes becomes free', async () => {
  const { w, work, apply } = await cluster()
  const aliased = (count: number) => ({ ...idle, aliases: names('a', count) })
  assert.is(await apply('bob', { service: { 'lab/ci/one': aliased(6000) } }), undefined)
  assert.is(
    await apply('bob', { service: { two: aliased(1000) } }),
    'The team lab may have 6666 aliases. That leaves 666, but this needs 1000. Remove aliases that are no longer needed.',
  )
  assert.is(await apply('ann', { service: { one: aliased(1666) } }), undefined)

  assert.is(await apply(undefined, { service: { 'lab/two': aliased(1000) } }), undefined)
  for (const count of [1000, 900])
    assert.is(await apply('bob', { service: { two: aliased(count) } }), undefined)
  assert.match(await apply('bob', { service: { two: aliased(901) } }), 'That leaves 0')
  const revert = () => work('bob', 'REVERT_SERVICE', { name: 'two', version: 1 })
  assert.match((await revert()).error.message, 'but this needs 100')
  await work('bob', 'REMOVE_SERVICE', { name: 'lab/ci/one' })
  assert.is((await revert()).error, undefined)

  const hosts = names('h', 7000)
  assert.match(await apply('bob', { service: { web: routed({ hosts }) } }), '6666 routed host')
  await w.stop()
})

test('the only team of a cluster has no share to keep to', async () => {
  const { w, master, apply } = await cluster()
  const service = { one: { ...idle, aliases: names('a', 11_000) } }
  assert.match(await apply('bob', { service }), 'may have 6666 aliases')
  assert.is((await master(undefined, 'REMOVE_TEAM', { name: 'shop' })).error, undefined)
  await w.world.advance(2000)
  assert.is(await apply('bob', { service }), undefined)
  await w.stop()
})

test('the patterns of a table are bounded, because shared nodes compile them', async () => {
  const { w, apply } = await cluster()
  const on = (count: number, pattern: string) => {
    const place = { on: Object.fromEntries(names('a', count).map((name) => [name, pattern])) }
    return apply('bob', { service: { web: { ...idle, place } } })
  }
  assert.is(await on(100, 'r[0-9]+'), undefined)
  assert.match(await on(101, 'a'), 'has 101 entries; the limit is 100')
  assert.match(await on(3, 'x{0,990}'), 'instructions together; the limit is 5000')
  await w.stop()
})

test('scale.max, scaling by hand and runs count as tasks', async () => {
  const { w, work, apply } = await cluster()
  const scaled = { ...sleeper, cpus: 100, scale: { max: 10_000 } }
  const service = Object.fromEntries(names('s', 13).map((name) => [name, scaled]))
  const gang = { ...sleeper, cpus: 100, count: 5000, together: true }
  assert.is(await apply('bob', { service: { ...service, web: idle }, job: { gang } }), undefined)
  for (const [type, fields] of [
    ['SCALE_SERVICE', { name: 'web', count: 5000 }],
    ['START_JOB', { name: 'gang' }],
  ] as const)
    assert.match((await work('bob', type, fields)).error.message, '133333 tasks that run or wait')
  await w.stop()
})

test('the variables of runs and the former versions of a service count as documents', async () => {
  const { w, work, master, apply } = await cluster()
  for (const name of names('t', 253)) await master(undefined, 'ADD_TEAM', { name, settings: {} })
  await w.world.advance(2000)
  const env = { TEXT: 'x'.repeat(600 * 1024) }
  await apply('bob', { service: { a: { ...idle, env } }, job: { j: { ...sleeper, cpus: 100 } } })
  assert.is(await apply('bob', { service: { a: idle } }), undefined)
  const start = async () => (await work('bob', 'START_JOB', { name: 'j', env })).error?.message
  assert.match(await start(), 'may store 1 MiB of documents')
  await work('bob', 'REMOVE_SERVICE', { name: 'a' })
  assert.is(await start(), undefined)
  assert.match(await start(), 'may store 1 MiB of documents')
  await w.stop()
})

test('a team leaves ports of each agent to the others, unless it is the only team', async () => {
  const { w, master, apply } = await cluster()
  await apply('bob', { service: { web: { ...sleeper, count: 9, ports: names('p', 10) } } })
  await w.world.advance(15_000)
  const { running, reason } = await w.service('lab/web')
  assert.is(running, 7)
  assert.match(reason, 'a1: the last 15 free ports are kept for other teams')

  assert.is((await master(undefined, 'REMOVE_TEAM', { name: 'shop' })).error, undefined)
  await w.world.advance(2000)
  await apply('bob', { service: { other: idle } })
  await w.until(async () => w.running().length === 9)
  await w.stop()
})

test('the scheduler leaves a role that has no work any more', async () => {
  const { w, work, master, apply } = await cluster()
  await apply('bob', { service: { 'lab/old/web': sleeper } })
  await w.reaches('lab/old/web', 'running')
  await work('bob', 'REMOVE_SERVICE', { name: 'lab/old/web' })
  for (const [name, roles] of [
    ['lab/new/web', ['*', 'lab/new']],
    ['lab/old/web', ['*', 'lab/new', 'lab/old']],
  ] as const) {
    await apply('bob', { service: { [name]: sleeper } })
    await w.reaches(name, 'running')
    const [framework] = (await master(undefined, 'GET_FRAMEWORKS')).get_frameworks.frameworks
    assert.equal(framework.framework_info.roles, roles)
  }
  await w.stop()
})

test("one team's removals do not push out the answer to another's", async () => {
  const { w, apply } = await cluster()
  const remove = (login: string, name: string) => {
    const call = { type: 'REMOVE_SERVICE', remove_service: { name }, request_id: name }
    return w.request('meseta.work.call', call, login)
  }
  await apply('ann', { service: { web: idle } })
  await remove('ann', 'web')
  await apply('bob', { service: Object.fromEntries(names('s', 101).map((name) => [name, idle])) })
  for (const name of names('s', 101)) await remove('bob', name)
  assert.is((await remove('ann', 'web')).error, undefined)
  await w.stop()
})

test('the roles below a team share its logins', () => {
  const countByRole = new Map(names('lab/', 3).map((role) => [role, 1000]))
  const state = {
    logins: { mode: 'issued', issuer: {}, countByRole },
    roles: { main: '*' },
    rules: { known: twoTeams },
  } as never
  const groupOf = (name: string) =>
    ({ name, pending: [{ version: 1 }], template: () => ({ login: ['actors'] }) }) as never
  assert.is(
    missingLoginOf(state, groupOf('lab/3/web')),
    'waits for a login: the tasks of the team lab can have 3000 at once',
  )
  const launches = ['lab/3/web', 'shop/web', 'web'].map(
    (name) => ({ group: groupOf(name), pendingTask: {} }) as never,
  )
  assert.equal(withinLoginLimit(state, launches), launches.slice(1))
})

/** The connection of a command. */
function clientOf(w: WorkWorld) {
  return {
    subjects: {},
    master: ({ name }) => w.request('meseta.master.call', { type: name }),
    scheduler: { send: (call) => w.call(call) },
  } as never
}

test('the admin learns what a former member has applied, and which logins she may have copied', async () => {
  const { w, work, apply } = await cluster(undefined, 1, { scheduler: { task_logins: true } })
  await w.world.run(w.world.ports('a1').disk.makeDirectory('/dev/shm'))
  const named = async (member: string) =>
    (await formerMemberWarnings(clientOf(w), 'lab', member)).map((each) =>
      each.split('\n  ').slice(1).sort(),
    )
  assert.equal(await named('bob'), [])
  const actors = { ...sleeper, login: 'actors' }
  const job = { running: actors, unstarted: actors }
  await apply('bob', { service: { 'lab/ci/api': actors, plain: sleeper }, job })
  await work('bob', 'START_JOB', { name: 'running' })
  await apply('ann', { service: { api: actors } })
  const server = { server: 'one', issuer: publicKeyFrom('A', new Uint8Array(32)), certificate: 'C' }
  let loaded: unknown
  await w.until(async () => {
    const call = { type: 'GET_TASK_LOGINS', get_task_logins: { ...server, loaded } }
    loaded = (await w.request('meseta.work.logins', call)).revision
    return w.running().length === 4
  })
  assert.equal(await named('bob'), [
    ['job lab/running', 'service lab/ci/api', 'service lab/plain'],
    ['meseta job stop lab/running --all', 'meseta service restart lab/ci/api'],
  ])
  await w.stop()
})

test('apply warns of a count beyond the quota, as plan does', async () => {
  const { w, setQuota } = await cluster()
  await setQuota('lab', { limits: { cpus: { value: 2 } } })
  for (const count of [3, 4, undefined]) {
    const read = service.read({ ...sleeper, cpus: 1, count })
    assert.ok(read.ok)
    const documents = { service: { 'lab/web': read.value }, job: {} }
    const [planned] = await planWork(clientOf(w), documents)
    const [applied] = await applyWork(clientOf(w), documents)
    assert.match(applied.warnings[0], `exceeds the quota of the role lab: wants ${count ?? 4} cpus`)
    assert.equal(applied.warnings, planned.warnings)
  }
  await w.stop()
})

test.run()
