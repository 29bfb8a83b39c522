/** What the members of a team can take: reservations, the scheduler's store, and host names. */
import { createHash } from 'node:crypto'
import { parseResources } from '../../src/resources/index.ts'
import { gatewayWorld } from '../support/gateway-world.ts'
import { masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { cluster, reserved, routed, sleeper } from '../support/two-teams.ts'
import type { WorkWorld } from '../support/work-world.ts'

const test = suite('limits of teams')
const MIB = 1024 * 1024

const mem = (value: number) => ({ mem: { value } })

test('a member reserves up to the limit, which also counts tasks, storage and the roles below', async () => {
  const { w, setQuota, reserve, apply } = await cluster()
  await setQuota('lab', { limits: mem(2000) })
  const service = { web: { ...sleeper, mem: 100 }, db: { ...sleeper, mem: 200, storage: '10MB' } }
  assert.is(await apply('bob', { service }), undefined)
  await w.until(async () => w.running().length === 2)

  assert.is(await reserve('bob', 'mem:1200', 'lab/ci'), undefined)
  assert.is(
    await reserve('bob', 'mem:501', 'lab/other'),
    'The limit of the role lab leaves mem:500, but this needs mem:501.',
  )
  assert.is(await reserve('bob', 'mem:500'), undefined)
  assert.match(await reserve('bob', 'mem:1'), 'leaves mem:0')
  assert.is(await reserve(undefined, 'mem:500'), undefined, 'an administrator may pass it')
  await w.stop()
})

test('storage beyond the limit waits, and reserves nothing', async () => {
  const { w, master, setQuota, apply } = await cluster()
  await setQuota('lab', { limits: { disk: { value: 100 } } })
  await apply('bob', { service: { db: { ...sleeper, count: 2, storage: '60MB' } } })
  await w.world.advance(20_000)
  assert.is(w.running().length, 1)
  const [{ consumed }] = (await master('bob', 'GET_QUOTA')).get_quota.status.configs
  assert.is(consumed.disk.value, 60)
  await w.stop()
})

for (const owner of ['bob', undefined]) {
  test(`the storage of ${owner ? 'a member who has left' : 'an admin'} belongs to its team, and to no other`, async () => {
    const { w, work, master, apply } = await cluster(undefined, 2)
    const storage = { data: '10MB', media: { name: 'media', size: '20MB' } }
    await apply(owner, { service: { 'lab/db': { ...sleeper, storage } } })
    await w.reaches('lab/db', 'running')
    await master(undefined, 'ADD_MEMBER', { team: 'lab', name: 'cy' })
    await master(undefined, 'ADD_MEMBER', { team: 'shop', name: 'bob' })
    await master(undefined, 'REMOVE_MEMBER', { team: 'lab', name: 'bob' })
    await w.world.advance(2000)
    const held = async () =>
      (await master(undefined, 'GET_AGENTS')).get_agents.agents.flatMap((agent) => {
        const resources = agent.total_resources.filter(({ reservations }) => reservations?.length)
        const volumes = resources.filter(({ disk }) => disk?.persistence)
        return resources.length > 0 ? { agent_id: agent.agent_info.id, resources, volumes } : []
      })
    const isOnlyForCy = async (send: typeof work, type: string, fields: object) => {
      for (const login of ['ann', 'bob'])
        assert.is((await send(login, type, fields)).error?.code, 'DENIED', type)
      const answer = await send('cy', type, fields)
      assert.is(answer.error?.message, undefined)
      await w.world.advance(15_000)
      return answer
    }

    const name = 'lab/db'
    const move = await isOnlyForCy(work, 'START_TRANSFER', { name, index: 0, kind: 'move' })
    const { id } = move.start_transfer.transfer
    const { transfer } = (await work('cy', 'CONTINUE_TRANSFER', { name, id })).continue_transfer
    // It has reserved the second copy, which is as far as agents in memory get.
    assert.match(transfer.failure.message, 'this agent cannot copy volumes')
    await isOnlyForCy(work, 'REMOVE_SERVICE', { name })
    await isOnlyForCy(work, 'FORGET_STORAGE', { name })
    await isOnlyForCy(work, 'FORGET_NAMED_STORAGE', { name: 'lab/media' })
    const [{ agent_id, volumes }] = await held()
    await isOnlyForCy(master, 'DESTROY_VOLUMES', { agent_id, volumes })
    for (const each of (await held())[0].resources)
      await isOnlyForCy(master, 'UNRESERVE_RESOURCES', { agent_id, resources: [each] })
    assert.equal(await held(), [])
    await w.stop()
  })
}

test('a member cannot remove the reservation of a role above her team', async () => {
  const { w, master, setTeam, reservation } = await cluster()
  await setTeam('lab/ci')
  await master(undefined, 'ADD_MEMBER', { team: 'lab/ci', name: 'cy' })
  const { agent_id, resources } = reservation('mem:100', 'lab/ci')
  const [above] = reserved('mem:100', 'lab', { principal: 'bob' })
  const source = [{ ...above, reservations: [...above.reservations, ...resources[0].reservations] }]
  const { error } = await master('cy', 'RESERVE_RESOURCES', { agent_id, source, resources })
  assert.match(error.message, 'cy may not unreserve_resources bob')
  await w.stop()
})

test('a service names the idle volumes that count in its limit', async () => {
  const { w, work, setQuota, apply } = await cluster()
  await setQuota('lab', { limits: { disk: { value: 100 } } })
  await apply('bob', { service: { old: { ...sleeper, storage: '60MB' } } })
  await w.world.advance(10_000)
  await work('bob', 'REMOVE_SERVICE', { name: 'old' })
  await apply('bob', { service: { db: { ...sleeper, storage: '60MB' } } })
  await w.world.advance(90_000)
  const { reason } = (await work('bob', 'GET_QUEUE')).get_queue.queue[0]
  assert.match(reason, '100 MB of disk, including all its volumes, used or not')
  await w.stop()
})

test('a job names the limit that its storage exceeds, or that idle reservations use up', async () => {
  const { w, work, setQuota, reserve, apply } = await cluster()
  await setQuota('lab', { limits: { disk: { value: 100 } } })
  await reserve('bob', 'disk:50', 'lab/ci')
  const storage = { data: { name: 'big', size: '60MB' } }
  await apply('bob', { job: { fill: { ...sleeper, storage } } })
  await work('bob', 'START_JOB', { name: 'fill' })
  const reason = 'the quota of lab limits it to 100 MB of disk (wants 60 MB, 50 MB free)'
  for (const waitMs of [5000, 90_000]) {
    await w.world.advance(waitMs)
    assert.match(JSON.stringify(await work('bob', 'GET_JOB', { name: 'fill' })), reason)
  }
  assert.is((await work('bob', 'GET_QUEUE')).get_queue.queue[0].reason, reason)
  await setQuota('shop', { limits: { cpus: { value: 1 } } })
  await reserve('ann', 'cpus:1', 'shop/ci')
  await apply('ann', { job: { j: sleeper } })
  await work('ann', 'START_JOB', { name: 'j' })
  await w.world.advance(5000)
  assert.match(JSON.stringify(await work('ann', 'GET_QUEUE')), '1 cpus, including its idle')
  await w.stop()
})

test('she cannot take what the guarantees of others need, but has her own', async () => {
  const { w, setQuota, reserve } = await cluster()
  await setQuota('shop', { guarantees: mem(2500) })
  await setQuota('lab', { guarantees: mem(400) })
  assert.is(
    await reserve('bob', 'mem:501'),
    'The guarantees of other roles leave mem:500, but this needs mem:501.',
  )
  assert.is(await reserve('bob', 'mem:500'), undefined)
  assert.is(await reserve('ann', 'mem:2500', 'shop'), undefined)
  await w.stop()
})

test('of what no limit names, a team may reserve an equal part', async () => {
  const { w, setQuota, reserve } = await cluster()
  await setQuota('lab', { limits: mem(128) })
  assert.match(await reserve('bob', 'ports:[31000-31089]'), 'may reserve ports:30, its part')
  assert.match(await reserve('bob', 'cpus:6'), 'give it a limit for cpus')
  assert.is(await reserve('bob', 'disk:200;ports:[31000-31029]', 'lab/ci'), undefined)
  assert.match(await reserve('bob', 'disk:101'), 'That leaves disk:100, but this needs disk:101')
  assert.match(await reserve('ann', 'mem:1001', 'shop'), 'The team shop may reserve mem:1000')
  await w.stop()
})

test('many calls at once get no more than one after another, also over HTTP', async () => {
  const { w, master, setQuota, reservation } = await cluster()
  await setQuota('lab', { limits: mem(250) })
  const credentials = [{ principal: 'bob', secret: 'bob' }]
  await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  const post = (text: string) =>
    w.world.ports('g').http.fetch(
      new Request('http://127.0.0.1:5050/api/v1', {
        method: 'POST',
        headers: { authorization: 'Bearer bob', 'content-type': 'application/json' },
        body: JSON.stringify({
          type: 'RESERVE_RESOURCES',
          reserve_resources: reservation(text, 'lab'),
        }),
      }),
    )
  const calls = ['mem:100', 'disk:100'].flatMap((text) => Array(6).fill(text).map(post))
  await w.world.run(Promise.all(calls))
  const [lab] = (await master('bob', 'GET_ROLES')).get_roles.roles
  assert.equal(lab.reserved, { mem: { value: 200 }, disk: { value: 300 } })
  await w.stop()
})

test('offers do not count as taken, and a framework of a member has the same part', async () => {
  const acls = JSON.stringify({ teams: { lab: ['bob'] } })
  const m = await masterWorld({ authenticate: true, acls })
  const parsed = parseResources('cpus:4;mem:1000')
  const agent = await m.agent('a', parsed.ok ? parsed.value : [])
  const quota_configs = [{ role: 'lab', limits: mem(300) }]
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  const framework = await m.framework({
    roles: ['lab'],
    capabilities: [{ type: 'MULTI_ROLE' }],
    principal: 'bob',
  })
  const reservedInLab = async () =>
    (await m.operate({ type: 'GET_ROLES' })).get_roles.roles.find(({ name }) => name === 'lab')
      .reserved
  for (const text of ['cpus:3', 'cpus:2']) {
    const offer = await framework.offer()
    const resources = reserved(text, 'lab', { principal: 'bob' })
    await framework.accept(offer, [{ type: 'RESERVE', reserve: { resources } }], 0)
  }
  await framework.offer()
  assert.equal(await reservedInLab(), { cpus: { value: 2 } })

  const reserve_resources = { agent_id: { value: agent.id }, resources: reserved('mem:300', 'lab') }
  const answer = await m.operateAs('bob', { type: 'RESERVE_RESOURCES', reserve_resources })
  assert.is(answer.error, undefined)
  await m.world.stop()
})

test('a team has its part of the stored files, which an administrator can change', async () => {
  const { w, work, setTeam } = await cluster()
  let files = 0
  /** The first call announces the size of the file. */
  const send = async (login: string | undefined, mib: number, name = 'job') => {
    const sha256 = createHash('sha256').update(`${files++}`).digest('hex')
    const file = { name, sha256, size: mib * MIB, offset: 1, data: Buffer.from('a') }
    return (await work(login, 'SEND_FILE', file)).error?.message
  }
  assert.is(await send('bob', 60), undefined)
  assert.match(
    await send('bob', 30, 'lab/ci/job'),
    'The team lab may store 85.3 MiB of files. That leaves 25.3 MiB, but this needs 30 MiB.',
  )
  assert.is(await send('ann', 60), undefined)
  assert.is(await send(undefined, 60), undefined)

  await w.world.advance(61_000)
  assert.is(await send('bob', 60), undefined, 'files that nothing needs are removed')
  await setTeam('lab', { files_mib: 200 })
  assert.is(await send('bob', 60), undefined)
  assert.match(await send('ann', 30), 'The team shop may store 28 MiB')
  await w.stop()
})

test('and its part of the secrets and of the documents', async () => {
  const { w, work, master, apply } = await cluster()
  for (let index = 0; index < 253; index++)
    await master(undefined, 'ADD_TEAM', { name: `t${index}`, settings: {} })
  await w.world.advance(2000)
  const set = async (login: string, name: string) =>
    (await work(login, 'SET_SECRET', { name, value: Buffer.alloc(100 * 1024), plan: name === 'c' }))
      .error?.message
  for (const name of ['a', 'b']) assert.is(await set('bob', name), undefined)
  assert.match(await set('bob', 'c'), 'The team lab may store 256 KiB of secrets')
  assert.is(await set('bob', 'a'), undefined, 'a new value needs no more room')
  assert.is(await set('ann', 'c'), undefined)

  const large = { ...sleeper, count: 0, files: { text: { content: 'x'.repeat(400 * 1024) } } }
  assert.is(await apply('bob', { service: { a: large, b: large } }), undefined)
  assert.match(await apply('bob', { service: { c: large } }), 'may store 1 MiB of documents')
  assert.is(await apply('bob', { service: { a: large } }), undefined)
  assert.is(await apply('ann', { service: { c: large } }), undefined)
  await w.stop()
})

test('wildcards and routes for all hosts need a grant, and granted names belong to their team', async () => {
  const { w, work, setTeam, apply } = await cluster()
  await setTeam('shop', { hosts: ['pay.example', '*.shop.example'] })
  await apply(undefined, { service: { apps: routed('*.apps.example') } })
  await apply('ann', { service: { blog: routed('blog.example') } })
  const plan = async (login: string, route: unknown) =>
    (await work(login, 'APPLY_WORK', { work: { service: { web: routed(route) } }, plan: true }))
      .error?.message ?? 'allowed'
  for (const [login, route, expected] of [
    ['bob', 'lab.example', 'allowed'],
    ['bob', 'shop.example', 'allowed'],
    ['bob', 9000, 'allowed'],
    ['bob', '*.com', `ask an administrator for "meseta team set lab --hosts '+*.com'"`],
    ['bob', '*.example', 'ask an administrator'],
    ['bob', { path: '/api' }, 'may not route /api for all hosts'],
    ['bob', 80, 'may not route the port 80, which proxies share'],
    ['bob', { kind: 'tcp', listen: 443 }, 'may not route the port 443'],
    ['bob', { kind: 'tcp', listen: 4323 }, 'the port 4323, which the hosts need'],
    ['bob', { listen: 5050 }, 'the port 5050, which the hosts need'],
    ['bob', 'PAY.Example', 'pay.example, which belongs to another team'],
    ['bob', 'pay.example.', 'a host name'],
    ['bob', { host: 'a.b.shop.example', tls: 'own' }, 'belongs to another team'],
    ['bob', '*.b.shop.example', 'belongs to another team'],
    ['bob', { host: 'blog.example', path: '/admin' }, 'a service of another role uses'],
    ['bob', 'x.apps.example', 'a service of another role uses'],
    ['ann', 'pay.example', 'allowed'],
    ['ann', '*.shop.example', 'allowed'],
    ['ann', '*.eu.shop.example', 'allowed'],
    ['ann', '*.example', 'ask an administrator'],
  ] as const)
    assert.match(await plan(login, route), expected, `${login}: ${JSON.stringify(route)}`)
  const asRoot = { service: { web: { ...routed(80), user: 'root' } } }
  assert.match(await apply('bob', asRoot), /may not route the port 80.*\n.*root/)

  await setTeam('lab', { hosts: ['*'] })
  for (const route of ['*.example', { path: '/api' }, 80])
    assert.is(await plan('bob', route), 'allowed')
  assert.match(await plan('bob', 'a.shop.example'), 'belongs to another team')
  assert.is(await plan('ann', 'other.example'), 'allowed')

  const routes = Array.from({ length: 101 }, (_, index) => ({ listen: 9000 + index }))
  const many = { ...sleeper, ports: ['http'], routes }
  assert.match(await apply('bob', { service: { many } }), 'more than 100 ports')
  await w.stop()
})

test("a name below another team's wildcard is routed whole, unless both were granted it", async () => {
  const { w, setTeam, apply } = await cluster()
  await setTeam('shop', { hosts: ['*.shop.example'] })
  await setTeam('lab', { hosts: ['pay.shop.example'] })
  const api = routed({ host: 'pay.shop.example', path: '/api' })
  const refusal = 'may not route only some paths of pay.shop.example'
  assert.match(await apply('bob', { service: { api } }), refusal)
  assert.is(await apply('bob', { service: { api, rest: routed('pay.shop.example') } }), undefined)
  const moved = { service: { rest: routed('lab.example') } }
  assert.match(await apply('bob', moved), refusal)
  await setTeam('shop', { hosts: ['*.shop.example', 'pay.shop.example'] })
  assert.is(await apply('bob', moved), undefined)
  await w.stop()
})

test('a host name stays taken while a failed update could bring it back', async () => {
  const { w, apply } = await cluster()
  const web = (host, more) => ({ service: { web: { ...routed(host), count: 1, ...more } } })
  await apply('ann', web('old.example', {}))
  await w.world.advance(30_000)
  await apply('ann', web('new.example', { env: { NEW: 'yes' } }))
  const taking = { service: { app: routed({ host: 'old.example', path: '/app' }) } }
  assert.match(await apply('bob', taking), 'a service of another role uses')
  await w.world.advance(60_000)
  assert.is(await apply('bob', taking), undefined)
  await w.stop()
})

for (const [user, count, whose] of [
  ['bob', 6, 'another'],
  ['ann', 3, 'its own'],
] as const) {
  test(`an array of ${whose} team passes a gang if the storage of a stopped service has the limit that the gang needs`, async () => {
    const { w, work, apply, setQuota } = await cluster('cpus:8;mem:3000;disk:900')
    await setQuota('shop', { limits: { cpus: { value: 5 } } })
    const db = { ...sleeper, cpus: 2, storage: '10MB' }
    await apply('ann', { service: { db } })
    await w.reaches('shop/db', 'running')
    await apply('ann', { service: { db: { ...db, count: 0 } } })
    await w.until(async () => w.running().length === 0)
    await apply('ann', { job: { gang: { ...sleeper, cpus: 2, count: 2, together: true } } })
    await work('ann', 'START_JOB', { name: 'gang' })
    await w.world.advance(5000)

    await apply(user, { job: { array: { ...sleeper, cpus: 1, count } } })
    await work(user, 'START_JOB', { name: 'array' })
    await w.world.advance(10_000)
    assert.is(w.running().length, count)
    const [{ reason }] = (await work('ann', 'GET_QUEUE')).get_queue.queue
    assert.match(reason, 'limits it to 5 cpus, including its idle reservations')
    await w.stop()
  })
}

test('a full host is not blamed on a quota that has room, and a guarantee that keeps it free is named', async () => {
  const { w, work, apply, setQuota } = await cluster()
  const reason = async () => {
    await w.world.advance(25_000)
    return (await work('ann', 'GET_QUEUE')).get_queue.queue[0].reason
  }
  await setQuota('shop', { limits: mem(2500) })
  await apply('bob', { service: { db: { ...sleeper, mem: 2000 } } })
  await w.reaches('lab/db', 'running')
  await apply('ann', { service: { db: { ...sleeper, mem: 2000 } } })
  assert.match(await reason(), /^no agent fits now; a1: lacks mem \(wants 2000 MB, \d+ MB free\)$/)

  await setQuota('lab', { guarantees: mem(2000) })
  await work('bob', 'REMOVE_SERVICE', { name: 'db' })
  assert.match(await reason(), /lacks mem .*: the rest is kept for the guarantees of other roles/)
  await setQuota('shop', { limits: mem(1500) })
  assert.is(
    await reason(),
    'fits nowhere: exceeds the quota of the role shop: wants 2000 MB of mem, and the limit is 1500 MB of mem',
  )
  await w.stop()
})

test('a team is refused if DNS cannot tell it from another', async () => {
  const { w, master, setTeam } = await cluster()
  for (const name of ['a.b/c', 'shop/dev', 'a_b/d']) await setTeam(name)
  for (const name of ['Shop', 'LAB/ci', 'shop/Dev', 'a_b/c', 'a_b']) {
    const { error } = await master(undefined, 'ADD_TEAM', { name, settings: {} })
    assert.match(error.message, `the team ${name} would share DNS names`)
  }
  await w.stop()
})

test('the ports that a proxy shares need a grant, whatever their numbers', async () => {
  const { w, apply, setTeam } = await cluster()
  const proxy = { node: 'edge', unserved: [], shared_ports: [8888, 8889] }
  await w.call({ type: 'GET_ROUTES', proxy })
  for (const port of proxy.shared_ports)
    assert.match(await apply('bob', { service: { web: routed(port) } }), 'which proxies share')
  await setTeam('lab', { hosts: ['*'] })
  assert.is(await apply('bob', { service: { web: routed(8888) } }), undefined)
  await w.stop()
})

test('the ports that agents offer are not for new routes of members', async () => {
  const { w, work, master, apply, reservation } = await cluster()
  const refusal = 'because agents give the ports 31000-31089 to tasks'
  const udp = { ...routed({ kind: 'udp', listen: 31050 }), ports: { dns: { protocol: 'udp' } } }
  for (const web of [routed(31000), routed({ kind: 'tcp', listen: 31089 }), udp])
    assert.match(await apply('bob', { service: { web } }), refusal)

  assert.is(await apply(undefined, { service: { 'lab/web': routed(31050) } }), undefined)
  assert.is(await apply('bob', { service: { web: { ...routed(31050), mem: 64 } } }), undefined)
  assert.is(await apply('bob', { service: { web: { ...routed(32001), mem: 96 } } }), undefined)
  const { agent_id } = reservation('mem:1', 'lab')
  assert.is((await master(undefined, 'DEACTIVATE_AGENT', { agent_id })).error, undefined)
  const { error } = await work('bob', 'REVERT_SERVICE', { name: 'web', version: 2 })
  assert.match(error.message, refusal)
  await w.stop()
})

test('the default ports of agents are not for members, even while no agent offers them', async () => {
  const { w, apply } = await cluster()
  assert.match(await apply('bob', { service: { web: routed(31500) } }), 'ports 31000-32000')
  await w.stop()
})

test('tasks keep off the ports that routes listen on', async () => {
  const { w, work, apply } = await cluster('cpus:4;mem:4096;disk:100;ports:[9000-9019]')
  const routes = Array.from({ length: 18 }, (_, at) => [
    `lab/r${at}`,
    { ...routed(9001 + at), count: 0 },
  ])
  assert.is(await apply(undefined, { service: Object.fromEntries(routes) }), undefined)
  await apply('ann', { service: { web: { ...sleeper, ports: ['a', 'b'] } } })
  await w.reaches('shop/web', 'running')
  const [{ ports }] = (await work('ann', 'GET_INSTANCES', { name: 'web' })).get_instances.instances
  assert.equal(Object.values(ports).sort(), [9000, 9019])
  await w.stop()
})

test('a limit of memory waits for an agent that can enforce it, in any role', async () => {
  const { w, apply } = await cluster()
  await apply('bob', { service: { db: { ...sleeper, limits: { mem: 200 } } } })
  await w.until(async () => /does not support .*memory/.test((await w.service('lab/db')).reason))
  await w.stop()
})

test('a wildcard without a grant keeps working, blocks nobody, and does not come back', async () => {
  const { w, work, apply } = await cluster()
  assert.is(await apply(undefined, { service: { 'lab/web': routed('*.com') } }), undefined)
  assert.is(await apply('ann', { service: { web: routed('shop.com') } }), undefined)
  assert.is(await apply('bob', { service: { web: { ...routed('*.com'), mem: 64 } } }), undefined)
  assert.is(await apply('bob', { service: { web: { ...routed('lab.com'), mem: 96 } } }), undefined)
  const { error } = await work('bob', 'REVERT_SERVICE', { name: 'web', version: 2 })
  assert.match(error.message, 'bob may not route *.com')
  await w.stop()
})

async function pageOf(w: WorkWorld, login: string, at: string) {
  const headers = { authorization: `Bearer ${login}` }
  const request = new Request(`http://127.0.0.1:5050/ui/live?at=${at}`, { headers })
  const reader = (await w.world.run(w.world.ports('g').http.fetch(request))).body!.getReader()
  const { value } = await w.world.run(reader.read())
  await reader.cancel()
  return JSON.parse(new TextDecoder().decode(value).slice('data: '.length))
}

test('the pages of a member count her failures, and offer only what she may do', async () => {
  const { w, work, apply } = await cluster()
  const credentials = [
    ...['ann', 'bob', 'ops'].map((principal) => ({ principal, secret: principal })),
    { principal: 'screen', secret: 'screen', read_only: true },
  ]
  await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  await apply('bob', { job: { broken: { ...sleeper, command: 'exit 1', retries: 0 } } })
  await work('bob', 'START_JOB', { name: 'broken' })
  await w.world.advance(12_000)
  const page = (login: string, at: string) => pageOf(w, login, at)
  const failures = async (login: string) => {
    const { view, frame } = await page(login, '/events')
    const listed = view.rows.filter(({ state }) => state === 'TASK_FAILED')
    return [listed.length, frame.ended.TASK_FAILED ?? 0]
  }
  assert.equal(await failures('ops'), [1, 1])
  assert.equal(await failures('bob'), [1, 1])
  assert.equal(await failures('ann'), [0, 0])

  const { denied, view } = await page('bob', '/')
  for (const action of ['drain_agents', 'mark_agents_gone', 'view_metrics', 'view_actors'])
    assert.ok(denied.includes(action), action)
  assert.equal(view.series, [])
  assert.is((await page('bob', '/metrics')).view.title, 'You may not see this page')
  assert.ok((await page('bob', '/roles')).view.rows.every(({ locked }) => locked))
  assert.equal((await page('ops', '/')).denied, [])
  assert.equal((await page('screen', '/')).denied, ['change'])
  await w.world.advance(5000)
  await w.stop()
})

test('the page of the log shows what the leader sees, and a member only who leads', async () => {
  const { w } = await cluster()
  const credentials = ['bob', 'ops'].map((principal) => ({ principal, secret: principal }))
  await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  const view = async (login: string) => (await pageOf(w, login, '/log')).view
  const { leader, replicas } = await view('ops')
  const [{ node, status, learned }] = replicas
  assert.equal([leader, status, learned > 0], [node, 'VOTING', true])
  assert.equal(await view('bob'), { page: 'log', leader, replicas: [{ node, status: 'hidden' }] })
  await w.crash(node)
  await w.world.advance(15_000)
  assert.equal(await view('ops'), { page: 'log', replicas: [{ node, status: 'no answer' }] })
  await w.world.advance(5000)
  await w.stop()
})

test.run()
