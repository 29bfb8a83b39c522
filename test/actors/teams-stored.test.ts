/** Teams and rules are kept in the registry, and reach every part of a cluster in memory. */
import { allCapabilities } from '../../src/containers/images/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('stored teams')

const named = (...values: string[]) => ({ values })
const none = { type: 'NONE' }
const db = { command: 'sleep infinity', user: 'nobody' }

/** @param master may be changed before a restart of the master */
async function cluster(master: { acls?: string; member_logins?: string[] } = {}, agent = {}) {
  const w = await WorkWorld.start({
    agents: 1,
    master: Object.assign(master, { authenticate: true }),
    agent: { authenticate: true, ...agent },
  })
  const send =
    (subject: () => string) =>
    (login: string | undefined, type: string, fields: object = {}) =>
      w.request(`meseta.${subject()}.call`, { type, [type.toLowerCase()]: fields }, login)
  const work = send(() => 'work')
  const toMaster = send(() => 'master')
  const hasAgent = async () => (await toMaster(undefined, 'GET_AGENTS'))?.get_agents?.agents[0]
  await w.until(hasAgent)
  const agentId = (await hasAgent()).agent_info.id.value
  const toAgent = send(() => `agent.${agentId}`)
  return {
    w,
    work,
    master: toMaster,
    agent: toAgent,
    /** Makes a change, and gives it a second to reach all parts. */
    async admin(type: string, fields: object) {
      const { error } = await toMaster(undefined, type, fields)
      await w.world.advance(1000)
      return error?.message
    },
    apply: async (login: string | undefined, documents: object) =>
      (await work(login, 'APPLY_WORK', { work: documents })).error?.message,
    /** The refusals by the master, the scheduler and the agent. */
    refusals: async (login: string) => [
      (await toMaster(login, 'GET_TASKS')).error?.message,
      (await work(login, 'GET_SERVICES')).error?.message,
      (await toAgent(login, 'GET_TASKS')).error?.message,
    ],
    async newLeader() {
      await w.crash('m')
      await w.boot('m')
      await w.until(hasAgent)
      await w.world.advance(1000)
    },
  }
}

const allowed = [undefined, undefined, undefined]
const teamless = (login: string) =>
  Array(3).fill(`${login} is not in a team, and may not use the cluster.`)

test('a member is limited to her team at once, and can do nothing when she has left it', async () => {
  const { w, admin, apply, agent, refusals, newLeader } = await cluster()
  await apply(undefined, { service: { db } })
  await w.until(async () => w.running().length === 1)
  const seen = async () => (await agent('ann', 'GET_TASKS')).get_tasks.launched_tasks.length
  assert.is(await seen(), 1)

  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  assert.equal(await refusals('ann'), allowed)
  assert.is(await seen(), 0)
  assert.match(await apply('ann', { service: { '*/db': db } }), 'ann may not use the role *')

  await admin('REMOVE_MEMBER', { team: 'shop', name: 'ann' })
  assert.equal(await refusals('ann'), teamless('ann'))
  await admin('REMOVE_TEAM', { name: 'shop' })
  await newLeader()
  assert.equal(await refusals('ann'), teamless('ann'))
  assert.equal(await refusals('ops'), allowed)

  await admin('FORGET_MEMBER', { name: 'ann' })
  assert.equal(await refusals('ann'), allowed)
  await w.stop()
})

test("work that follows a new team at once gets the team's user", async () => {
  const { w, work, master, apply } = await cluster()
  const document = { command: 'sleep infinity' }
  // The scheduler has just read the rules.
  await apply(undefined, { service: { 'eng/db': document } })
  await master(undefined, 'ADD_TEAM', { name: 'shop', settings: {} })
  await apply(undefined, { service: { 'shop/db': document } })
  await master(undefined, 'ADD_TEAM', { name: 'lab', settings: {} })
  await work(undefined, 'SUBMIT_RUN', { name: 'lab/sum', document })
  const { get_service } = await work(undefined, 'GET_SERVICE', { name: 'shop/db' })
  const { get_job } = await work(undefined, 'GET_JOB', { name: 'lab/sum' })
  assert.equal([get_service.document.user, get_job.document.user], ['team-shop', 'team-lab'])
  await w.stop()
})

test('a scheduler that cannot know the teams stores no document in a role', async () => {
  const { w, apply } = await cluster()
  await w.crash('m')
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => w.leaders().length === 1)
  assert.match(await apply(undefined, { service: { 'shop/db': db } }), /master/)
  assert.is(await apply(undefined, { service: { db } }), undefined)
  await w.stop()
})

test('a member who leaves her default team gets another only from an admin', async () => {
  const { w, admin, work, master, newLeader } = await cluster()
  for (const team of ['shop', 'lab', 'qa']) {
    await admin('ADD_TEAM', { name: team, settings: {} })
    await admin('ADD_MEMBER', { team, name: 'ann' })
  }
  const meant = async (name = 'db') => {
    const service = { [name]: { command: 'true' } }
    const { error, apply_work } = await work('ann', 'APPLY_WORK', { work: { service }, plan: true })
    return error?.message ?? apply_work.changes[0].name
  }
  await admin('REMOVE_MEMBER', { team: 'shop', name: 'ann' })
  await newLeader()
  assert.match(await meant(), 'ann may not use the role shop')
  assert.is(await meant('lab/db'), 'lab/db')
  assert.is((await master('ann', 'GET_TEAMS')).get_teams.default_team, 'shop')
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  assert.is(await meant(), 'shop/db')
  await admin('REMOVE_TEAM', { name: 'shop' })
  assert.match(await meant(), 'ann may not use the role shop')
  await admin('ADD_MEMBER', { team: 'qa', name: 'ann', as_default: true })
  assert.is(await meant(), 'qa/db')
  for (const team of ['qa', 'lab']) await admin('REMOVE_MEMBER', { team, name: 'ann' })
  await admin('ADD_MEMBER', { team: 'lab', name: 'ann' })
  assert.is(await meant(), 'lab/db')
  await w.stop()
})

test('the advice for a missing secret names its role', async () => {
  const { w, work } = await cluster()
  const service = { 'shop/dev/db': { ...db, secrets: { A: 'pw' } } }
  const { apply_work } = await work(undefined, 'APPLY_WORK', { work: { service }, plan: true })
  assert.match(apply_work.changes[0].warnings.join(), '"meseta secret set shop/dev/pw"')
  await w.stop()
})

test('a member may not name the user of the team above hers', async () => {
  const { w, admin, apply } = await cluster()
  for (const name of ['shop', 'shop/dev']) await admin('ADD_TEAM', { name, settings: {} })
  await admin('ADD_MEMBER', { team: 'shop/dev', name: 'dan' })
  const service = { db: { ...db, user: 'team-shop' } }
  assert.match(await apply('dan', { service }), 'dan may not run tasks as team-shop')
  await w.stop()
})

test("a team's documents get its user, and name another only if an admin allows that", async () => {
  const { w, admin, apply, work } = await cluster()
  for (const name of ['shop', 'lab']) await admin('ADD_TEAM', { name, settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  const idle = { command: 'true', count: 0 }
  const userOf = async (name: string) => {
    const { document } = (await work(undefined, 'GET_SERVICE', { name })).get_service
    return [document.user, document.sidecar?.log.user]
  }
  await apply('ann', { service: { web: { ...idle, sidecar: { log: { command: 'true' } } } } })
  assert.equal(await userOf('shop/web'), ['team-shop', 'team-shop'])
  await apply(undefined, { role: 'lab/night', service: { web: idle } })
  assert.equal(await userOf('lab/night/web'), ['team-lab', undefined])

  const as = (user: string) => apply('ann', { service: { web: { ...idle, user } } })
  for (const user of ['root', 'nobody', 'team-lab', '1000:1000'])
    assert.match(await as(user), 'ann may not run tasks as')
  await admin('ADD_TEAM', { name: 'shop', settings: { users: ['nobody'] } })
  assert.is(await as('nobody'), undefined)
  assert.match(await as('daemon'), 'ann may not run tasks as daemon')
  await admin('ADD_MEMBER', { team: 'lab', name: 'ann' })
  for (const user of ['nobody', 'team-shop'])
    assert.match(
      await apply('ann', { job: { 'lab/j': { ...db, user } } }),
      'ann may not run tasks as',
    )
  await admin('REMOVE_MEMBER', { team: 'lab', name: 'ann' })
  await admin('ADD_TEAM', { name: 'shop', settings: { own_user: false } })
  assert.is(await as('daemon'), undefined)
  for (const user of ['root', '00:0', 'team-lab', 'team-lab:shop'])
    assert.match(await as(user), 'ann may not run tasks as')
  await w.stop()
})

test('a document that asks for more than its team may have is refused, with the option for it', async () => {
  const { w, admin, apply } = await cluster()
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  const asking = (more: object) =>
    apply('ann', { job: { j: { command: 'true', mem: 64, ...more } } })
  assert.match(await asking({ user: 'postgres' }), 'meseta team set shop --users postgres')
  for (const mem of ['none', 65])
    assert.match(await asking({ limits: { mem } }), 'meseta team set shop --no-memory-limit')
  const raw = { image: 'busybox', cap_add: ['NET_RAW'] }
  assert.match(await asking(raw), 'meseta team set shop --capabilities NET_RAW')
  assert.is(await asking({ limits: { mem: 64, cpus: 'none' } }), undefined)
  const settings = { memory_limit: false, capabilities: ['NET_RAW'] }
  await admin('ADD_TEAM', { name: 'shop', settings })
  assert.is(await asking({ ...raw, limits: { mem: 'none' } }), undefined)
  await w.stop()
})

test("docker's options need an admin's permission, in each task of a document", async () => {
  const { w, admin, apply } = await cluster()
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  const task = { image: 'busybox', mem: 64 }
  const asking = (more: object) => apply('ann', { job: { j: { ...task, net: 'none', ...more } } })
  const cases: Array<[object, string]> = [
    [{ privileged: true }, 'meseta team set shop --users root --capabilities ALL'],
    [{ devices: '/dev/fuse' }, 'ask an administrator for a rule for mount_host_paths'],
    [{ sysctls: 'net.core.somaxconn=1' }, 'meseta team set shop --capabilities NET_ADMIN'],
    [{ group_add: 'video' }, 'meseta team set shop --capabilities SETGID'],
    [{ ulimits: { memlock: -1 } }, 'meseta team set shop --capabilities SYS_RESOURCE'],
    [{ ulimits: { RTPRIO: 1 } }, 'meseta team set shop --capabilities SYS_RESOURCE'],
    [{ tmpfs: '/a:size=1g' }, 'meseta team set shop --no-memory-limit'],
    [{ shm_size: 65 }, 'meseta team set shop --no-memory-limit'],
  ]
  for (const [option, advice] of cases) {
    const part = { a: { ...task, ...option } }
    for (const more of [option, { init: part }, { sidecar: part }])
      assert.match(await asking(more), advice)
  }
  const harmless = { read_only: true, cap_drop: 'ALL', tmpfs: '/tmp', ulimits: { nofile: 1024 } }
  assert.is(await asking({ ...harmless, shm_size: 64, init_process: true }), undefined)
  await admin('ADD_TEAM', { name: 'shop', settings: { users: ['root'] } })
  assert.match(await asking({ privileged: true }), 'meseta team set shop --capabilities ALL')
  const settings = { memory_limit: false, capabilities: allCapabilities }
  await admin('ADD_TEAM', { name: 'shop', settings })
  for (const [option] of cases) assert.is(await asking(option), undefined)
  await w.stop()
})

test('a member learns of all that her documents lack, with one command that allows it', async () => {
  const { w, admin, work } = await cluster()
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  const task = { image: 'busybox', mem: 64, net: 'none' }
  const job = {
    a: { ...task, user: 'postgres', devices: '/dev/fuse', group_add: 'video', shm_size: 65 },
    b: { ...task, user: 'redis', volumes: ['/srv/in:/in'], cap_add: ['NET_RAW'] },
  }
  const { error } = await work('ann', 'APPLY_WORK', { work: { job } })
  assert.is(error.code, 'DENIED')
  const expected = [
    /^job.shop\/a.user: ann may not run tasks as postgres\. Without a user, it runs as team-shop\.$/,
    /^job.shop\/a.devices: ann may not use the device \/dev\/fuse: .* mount_host_paths/,
    /^job.shop\/b.user: ann may not run tasks as redis/,
    /^job.shop\/b.volumes: ann may not mount \/srv\/in of a host: .* mount_host_paths/,
    /^job.shop\/a.group_add: asks for the group video, which needs the capability SETGID\.$/,
    /^job.shop\/a.shm_size: asks for a shm_size .*mem_limit/,
    /^job.shop\/b.cap_add: asks for the capability NET_RAW/,
    /^An .* "meseta team set shop --users postgres,redis --capabilities SETGID,NET_RAW --no-memory-limit"/,
  ]
  const lines = error.message.split('\n')
  assert.is(lines.length, expected.length, error.message)
  for (const [index, line] of expected.entries()) assert.match(lines[index], line, lines[index])
  await w.stop()
})

test('rules for everybody neither make a member root, nor lock her out of her team', async () => {
  const { w, admin, apply } = await cluster()
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  const as = (user: string) => apply('ann', { job: { j: { command: 'true', user } } })
  const any = { type: 'ANY' }
  await admin('SET_ACLS', {
    acls: { permissive: false, run_tasks: [{ principals: any, users: any }] },
  })
  assert.is(await as('team-shop'), undefined)
  assert.match(await as('root'), 'ann may not run tasks as root')
  await admin('SET_ACLS', { acls: { run_tasks: [{ principals: named('ann'), users: any }] } })
  assert.is(await as('root'), undefined)
  await admin('SET_ACLS', { acls: { run_tasks: [{ principals: any, users: none }] } })
  assert.match(await as('team-shop'), 'ann may not run tasks as')
  await w.stop()
})

test('the rules of a file hold under a leader without it, and a name that leaves it gains nothing', async () => {
  const options = { acls: JSON.stringify({ teams: { shop: ['ann'], lab: ['bob'] } }) }
  // The agent keeps the old file.
  const { w, admin, apply, refusals, newLeader } = await cluster(options, { ...options })
  options.acls = ''
  await newLeader()
  assert.match(await apply('bob', { service: { 'shop/db': db } }), 'bob may not use the role shop')
  assert.match(await admin('REMOVE_MEMBER', { team: 'lab', name: 'bob' }), 'the ACL document lists')

  options.acls = JSON.stringify({ teams: { shop: ['ann'] } })
  await newLeader()
  assert.equal(await refusals('bob'), teamless('bob'))
  assert.equal(await refusals('ann'), allowed)
  await w.stop()
})

test('a stored document replaces the files of all nodes, until it is removed', async () => {
  const denying = (login: string) => ({ view_flags: [{ principals: named(login), flags: none }] })
  const acls = JSON.stringify(denying('old'))
  const { w, admin, master, agent, newLeader } = await cluster({ acls }, { acls })
  const denied = async () => {
    const logins = []
    for (const send of [master, agent])
      for (const login of ['old', 'new'])
        if ((await send(login, 'GET_FLAGS')).error?.code === 'DENIED') logins.push(login)
    return logins
  }
  assert.equal(await denied(), ['old', 'old'])
  assert.match(await admin('SET_ACLS', { acls: { view_flag: [] } }), 'view_flag: is not an action')
  await admin('SET_ACLS', { acls: denying('new') })
  assert.equal(await denied(), ['new', 'new'])
  await newLeader()
  assert.equal(await denied(), ['new', 'new'])
  await admin('SET_ACLS', {})
  assert.equal(await denied(), ['old', 'old'])
  await w.stop()
})

test('members that an earlier release has issued can do nothing without a team, also before the first one', async () => {
  const { w, admin, refusals } = await cluster({ member_logins: ['eve'] })
  assert.equal(await refusals('eve'), teamless('eve'))
  await admin('ADD_TEAM', { name: 'shop', settings: {} })
  assert.equal(await refusals('eve'), teamless('eve'))
  await admin('ADD_MEMBER', { team: 'shop', name: 'eve' })
  assert.equal(await refusals('eve'), allowed)
  await w.stop()
})

test('a member sees only her own team, and neither she nor an operator changes any', async () => {
  const { w, admin, master } = await cluster()
  for (const [team, name] of Object.entries({ shop: 'ann', lab: 'bob' })) {
    await admin('ADD_TEAM', { name: team, settings: {} })
    await admin('ADD_MEMBER', { team, name })
  }
  const teams = async (login: string) =>
    (await master(login, 'GET_TEAMS')).get_teams.teams.map(({ name, members }) => [name, members])
  assert.equal(await teams('ann'), [['shop', ['ann']]])
  assert.is((await teams('ops')).length, 2)
  for (const login of ['ann', 'ops'])
    assert.is(
      (await master(login, 'ADD_MEMBER', { team: 'lab', name: login })).error.code,
      'DENIED',
    )
  assert.is((await master('ann', 'GET_METRICS')).error.code, 'DENIED')
  await w.stop()
})

test('names and settings that cannot work are refused', async () => {
  const { w, admin } = await cluster()
  const add = (name: string, settings = {}) => admin('ADD_TEAM', { name, settings })
  for (const name of ['*', 'a b', '-a', 'a/', 'x'.repeat(33)])
    assert.match(await add(name), 'is not a name for a team')
  assert.match(await add('services'), 'holds the storage of the default role')
  assert.match(await add('a', { capabilities: ['FLY'] }), '"FLY" is not a Linux capability')
  assert.match(await add('a', { hosts: ['a.*'] }), '"a.*" is not a host name')
  assert.is(await add('a/b'), undefined)
  assert.match(await add('a-b'), 'the team a/b has the Unix user that a-b would get')
  assert.match(await admin('ADD_MEMBER', { team: 'c', name: 'ann' }), 'there is no team c')
  await w.stop()
})

test.run()
