/** A member gets a login for her team's framework, and with it no right that she lacks herself. */
import { principalOfTask, taskOfPrincipal } from '../../protocol/access/task-logins.ts'
import { operations } from '../../src/framework/index.ts'
import { roleNameError } from '../../src/resources/index.ts'
import { publicKeyFrom } from '../../src/security/broker/keys.ts'
import { claimsOf } from '../../src/security/broker/tokens.ts'
import { type Document, masterWorld, scalar } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { cluster, sleeper } from '../support/two-teams.ts'

const test = suite('frameworks of members')
const reserving = principalOfTask({ role: 'shop', user: 'nobody', reserves: true })

test('the name of a login says whether it may reserve, and that mark is no role', () => {
  assert.equal(taskOfPrincipal(reserving), { role: 'shop', user: 'nobody', reserves: true })
  assert.ok(roleNameError(reserving.split(':')[1] ?? ''))
})

async function teams() {
  const made = await cluster(undefined, 1, { scheduler: { task_logins: true } })
  const { w, work } = made
  const server = { logins: [] as Document[], loaded: undefined }
  const load = async () => {
    const issuer = publicKeyFrom('A', new Uint8Array(32))
    const get_task_logins = { server: 'one', issuer, certificate: '', loaded: server.loaded }
    const answer = await w.request('meseta.work.logins', {
      type: 'GET_TASK_LOGINS',
      get_task_logins,
    })
    Object.assign(server, { loaded: answer?.revision, logins: answer?.logins ?? server.logins })
  }
  await load()
  const lease = async (login: string, name: string, framework: object = {}, renew = false) => {
    const answer = await work(login, 'LEASE_LOGIN', { name, framework, renew })
    await load()
    return answer
  }
  return { ...made, server, load, lease }
}

test("she gets her team's role and user, and the same id again", async () => {
  const { w, server, lease } = await teams()
  const { variables, credentials } = (await lease('ann', 'db')).lease_login
  const { MESETA_FRAMEWORK_ID: id, ...others } = variables
  assert.equal(others, {
    MESETA_LOGIN: 'framework',
    MESETA_CLUSTER: 'meseta',
    MESETA_CONFIG: '/dev/null',
    MESETA_FRAMEWORK_ROLE: 'shop',
    MESETA_FRAMEWORK_USER: 'team-shop',
    MESETA_FRAMEWORK_PRINCIPAL: 'task:shop:team-shop',
    MESETA_FRAMEWORK_OWNER: 'ann',
  })
  assert.is(claimsOf(credentials).name, 'task:shop:team-shop')
  assert.equal(
    server.logins.map(({ role, actors, framework }) => [role, actors, framework]),
    [['shop', false, id]],
  )
  await w.world.advance(60_000)
  assert.is((await lease('ann', 'db')).lease_login.variables.MESETA_FRAMEWORK_ID, id)
  assert.is.not((await lease('bob', 'db')).lease_login.variables.MESETA_FRAMEWORK_ID, id)
  await w.stop()
})

test('other roles and users are refused, as is a name that would widen its subjects', async () => {
  const { w, lease } = await teams()
  for (const [name, framework, code] of [
    ['lab/db', {}, 'DENIED'],
    ['*/db', {}, 'DENIED'],
    ['db', { user: 'root' }, 'DENIED'],
    ['db', { user: 'team-lab' }, 'DENIED'],
    ['db.>', {}, 'INVALID_MESSAGE'],
    ['shop/-reservations/db', {}, 'INVALID_MESSAGE'],
  ] as const)
    assert.is((await lease('ann', name, framework)).error?.code, code, name)
  await w.stop()
})

test('a rule against her reservations holds for her frameworks, and her login ends with her', async () => {
  const { w, master, apply, lease, load, server } = await teams()
  const login = ['reservations']
  const leased = (await lease('ann', 'db', { login })).lease_login
  assert.is(claimsOf(leased.credentials).name, 'task:shop/-reservations:team-shop')
  const acls = { create_volumes: [{ principals: { values: ['ann'] }, roles: { type: 'NONE' } }] }
  assert.is((await master(undefined, 'SET_ACLS', { acls })).error, undefined)
  await w.world.advance(1000)
  assert.match((await lease('ann', 'db', { login }, true)).error.message, 'create_volumes')
  const service = { db: { ...sleeper, count: 0, login } }
  assert.match(await apply('ann', { service }), 'service.shop/db.login: ann may not create_volumes')
  assert.is(await apply('bob', { service }), undefined)

  assert.ok((await lease('ann', 'db')).lease_login)
  await master(undefined, 'REMOVE_MEMBER', { team: 'shop', name: 'ann' })
  await w.world.advance(1000)
  assert.is((await lease('ann', 'shop/db', {}, true)).error.code, 'DENIED')
  await w.world.advance(30_000)
  await load()
  assert.equal(server.logins, [])
  await w.stop()
})

/** The master's refusal of a reservation by a framework of the team shop. */
async function refusalOf(login: string, megabytes: number, role = 'shop') {
  const acls = JSON.stringify({ teams: { shop: ['ann'], lab: ['bob'] } })
  const m = await masterWorld({ authenticate: true, acls })
  await m.agent('a1', [scalar('cpus', 4), scalar('mem', 1024), scalar('disk', 900)])
  const capabilities = [{ type: 'RESERVATION_REFINEMENT' as const }]
  const framework = await m.framework({ role: 'shop', capabilities }, { login })
  const space = operations.reserved('disk', megabytes, role, login)
  await framework.accept(await framework.offer(), [operations.reserve([space], 'reserve')])
  await m.world.settle()
  const statuses = framework
    .of('UPDATE_OPERATION_STATUS')
    .map((each) => each.update_operation_status.status)
  await m.stop()
  return statuses.find(({ state }) => state === 'OPERATION_ERROR')?.message
}

test("only a login with reservations reserves, in its role and within its team's part", async () => {
  assert.is(await refusalOf(reserving, 300), undefined)
  assert.match(await refusalOf(reserving, 301), 'The team shop may reserve disk:300')
  assert.ok(await refusalOf(reserving, 1, 'lab'))
  assert.match(await refusalOf('task:shop:nobody', 1), 'that needs the login "reservations"')
})

test.run()
