/** Teams share a whole cluster in memory, each in a role of its own. */
import { createHash } from 'node:crypto'
import { gatewayWorld } from '../support/gateway-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('teams')

const acls = JSON.stringify({ teams: { red: ['ann', 'amy'], blue: ['bob'] } })

async function cluster(options = {}) {
  const guarded = { authenticate: true, acls }
  const w = await WorkWorld.start({
    master: { ...guarded, weights: ['red=1', 'blue=3'] },
    agent: guarded,
    ...options,
  })
  const send =
    (subject: string) =>
    (login: string | undefined, type: string, fields: object = {}) =>
      w.request(`meseta.${subject}.call`, { type, [type.toLowerCase()]: fields }, login)
  const work = send('work')
  const master = send('master')
  await w.until(async () => (await master(undefined, 'GET_ACLS'))?.get_acls)
  const apply = async (login: string | undefined, documents: object) =>
    (await work(login, 'APPLY_WORK', { work: documents })).error?.message
  const names = async (login?: string) =>
    (await work(login, 'GET_SERVICES')).get_services.services.map(({ name }) => name)
  const tasks = async (login?: string) => (await master(login, 'GET_TASKS')).get_tasks.tasks
  return { w, send, work, master, apply, names, tasks }
}

const db = { command: 'sleep infinity', user: 'nobody' }

/** Both teams and the default role have a running `db`. */
async function withDatabases() {
  const made = await cluster({ agents: 1 })
  for (const login of ['ann', 'bob', undefined])
    assert.is(await made.apply(login, { service: { db } }), undefined)
  await made.w.until(async () => made.w.running().length === 3)
  return made
}

test("a team sees what a framework uses in the team's role, and no more", async () => {
  const { w, master } = await withDatabases()
  const used = async (login?: string) =>
    (await master(login, 'GET_FRAMEWORKS')).get_frameworks.frameworks[0].allocated_resources.find(
      ({ name }) => name === 'mem',
    ).scalar.value
  assert.is(3 * (await used('ann')), await used(undefined))
  await w.stop()
})

for (const [how, agents, cpus, red, blue] of [
  ['on one agent', 1, 16, { seconds: 10, cpus: 1 }, { seconds: 10, cpus: 1 }],
  ['with tasks of different lengths', 4, 4, { seconds: 23, cpus: 1 }, { seconds: 7, cpus: 1 }],
  ['with tasks of different sizes', 2, 12, { seconds: 17, cpus: 2 }, { seconds: 11, cpus: 1 }],
] as const) {
  test(`teams with weights 1 and 3 and endless work hold 25 % and 75 %, ${how}`, async () => {
    const { w, work, apply } = await cluster({ agents, resources: `cpus:${cpus};mem:4096` })
    for (const [login, { seconds, cpus }] of [
      ['ann', red],
      ['bob', blue],
    ] as const) {
      await apply(login, {
        job: {
          endless: {
            command: `sleep ${seconds}.0${login === 'ann' ? 1 : 2}`,
            cpus,
            count: 5000,
            user: 'nobody',
          },
        },
      })
      await work(login, 'START_JOB', { name: 'endless' })
      await w.world.advance(3000)
    }
    await w.world.advance(25_000)
    const held = { red: 0, blue: 0 }
    const samples = 120
    for (let sample = 0; sample < samples; sample++) {
      await w.world.advance(500)
      for (const command of w.running()) {
        if (command.endsWith('.01')) held.red += red.cpus
        else held.blue += blue.cpus
      }
    }
    const all = held.red + held.blue
    assert.ok(Math.abs(held.red / all - 0.25) <= 0.05, `red has ${held.red / all}`)
    assert.ok(all / samples >= 0.85 * agents * cpus, `${all / samples} cpus are in use`)
    await w.removeJobs()
    await w.stop()
  })
}

test('endless gangs leave what they do not need to a team with a smaller share', async () => {
  const { w, work, apply, tasks } = await cluster({ agents: 2 })
  const task = { user: 'nobody', cpus: 1 }
  await apply('ann', {
    job: { j: { ...task, command: 'sleep 12', count: 5, together: true, concurrency: 3 } },
  })
  await apply('bob', { job: { j: { ...task, command: 'sleep 7', count: 1000 } } })
  for (let runs = 0; runs < 10; runs++) await work('ann', 'START_JOB', { name: 'j' })
  await work('bob', 'START_JOB', { name: 'j' })
  await w.world.advance(20_000)
  const started = { ann: new Set(), bob: new Set() }
  for (let looks = 0; looks < 12; looks++) {
    await w.world.advance(5000)
    for (const [login, ids] of Object.entries(started))
      for (const { task_id } of await tasks(login)) ids.add(task_id.value)
  }
  assert.ok(started.ann.size >= 15, `the gangs had ${started.ann.size} tasks`)
  assert.ok(started.bob.size >= 15, `the array had ${started.bob.size} tasks`)
  await w.removeJobs()
  await w.stop()
})

test('each role has its own names, and a name without a role stays in the default one', async () => {
  const { w, work, apply, names, tasks } = await withDatabases()
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await work(undefined, 'GET_SERVICES')) !== undefined)
  assert.equal(await names(), ['blue/db', 'db', 'red/db'])
  assert.equal(
    (await tasks())
      .map(({ name, resources }) => `${name} ${resources[0].allocation_info.role}`)
      .sort(),
    ['blue/db blue', 'db *', 'red/db red'],
  )
  await work(undefined, 'REMOVE_SERVICE', { name: 'db' })
  await work('amy', 'SCALE_SERVICE', { name: 'db', count: 2 })
  await w.until(
    async () =>
      (await tasks())
        .map(({ name }) => name)
        .sort()
        .join() === 'blue/db,red/db,red/db',
  )

  const web = { ...db, after: 'db' }
  await apply(undefined, {
    role: 'red',
    service: { web, '*/old': db, api: { ...web, role: 'blue' } },
  })
  assert.equal(await names(), ['blue/api', 'blue/db', 'old', 'red/db', 'red/web'])
  assert.equal((await work('ann', 'GET_SERVICE', { name: 'web' })).get_service.document.after, [
    'red/db',
  ])
  for (const [service, problem] of [
    [{ x: { ...db, after: 'red/db' } }, 'service.x.after names red/db, which is in another role'],
    [{ 'red/x': { ...db, role: 'blue' } }, 'service.red/x.role differs from the role in the name'],
    [{ x: db, '*/x': db }, 'service.x is given twice'],
    [{ x: { ...db, role: 'a b' } }, 'service.x.role must be a role'],
  ] as const)
    assert.match(await apply(undefined, { service }), problem)
  await w.stop()
})

test('the quota of a role limits its jobs, the queue says so, and storage is reserved for the role', async () => {
  const { w, work, master, apply, tasks } = await cluster()
  await master(undefined, 'UPDATE_QUOTA', {
    quota_configs: [{ role: 'red', limits: { cpus: { value: 3 } } }],
  })
  await apply('ann', {
    service: { db: { ...db, cpus: 1, storage: 10 } },
    job: { big: { ...db, cpus: 1, count: 5 } },
  })
  await w.until(async () => w.running().length === 1)
  await work('ann', 'START_JOB', { name: 'big' })
  await w.world.advance(10_000)
  assert.is(w.running().length, 3)
  const [{ name, owner, waiting, running, reason }] = (await work('amy', 'GET_QUEUE')).get_queue
    .queue
  assert.equal(
    [name, owner, waiting, running, reason],
    ['red/big', 'ann', 3, 2, 'the quota of red limits it to 3 cpus (wants 1, 0 free)'],
  )
  assert.equal((await work('bob', 'GET_QUEUE')).get_queue.queue, [])
  const volume = (await tasks()).flatMap(({ resources }) => resources).find(({ disk }) => disk)
  assert.is(volume.reservations[0].role, 'red')
  assert.is((await work('amy', 'GET_STORAGE', { name: 'db' })).get_storage.role, 'red')
  await w.stop()
})

test('a role that the masters refuse does not keep other work from running', async () => {
  const register_frameworks = [{ principals: { type: 'NONE' }, roles: { values: ['red'] } }]
  const w = await WorkWorld.start({ master: { acls: JSON.stringify({ register_frameworks }) } })
  await w.apply({ service: { 'red/db': db, 'blue/db': db } })
  await w.reaches('blue/db', 'running')
  assert.match((await w.service('red/db')).reason, 'the masters refuse its role')
  await w.stop()
})

test("a team can neither read nor change another team's work at the scheduler", async () => {
  const { w, work, apply, names } = await withDatabases()
  await apply('bob', {
    service: { shop: { ...db, count: 0, ports: ['http'], route: 'shop.test' } },
    job: { db },
  })
  assert.equal(await names('ann'), ['red/db'])
  assert.equal((await work('ann', 'GET_JOBS')).get_jobs.jobs, [])
  assert.equal((await work('ann', 'GET_ROUTES')).get_routes.routes, [])
  const fields = { count: 0, run: 1, paused: true, shares: {} }
  for (const name of ['blue/db', 'blue/missing', '*/db']) {
    for (const type of [
      ...[
        'GET_SERVICE',
        'GET_VERSIONS',
        'GET_INSTANCES',
        'GET_STORAGE',
        'SCALE_SERVICE',
        'RESTART_SERVICE',
      ],
      ...['REVERT_SERVICE', 'REMOVE_SERVICE', 'SHARE_TRAFFIC', 'FORGET_STORAGE'],
      ...['GET_JOB', 'GET_RUN', 'START_JOB', 'PAUSE_JOB', 'STOP_RUN', 'REMOVE_JOB'],
    ])
      assert.is(
        (await work('ann', type, { name, ...fields })).error?.code,
        'DENIED',
        `${type} ${name}`,
      )
    assert.match(await apply('ann', { service: { [name]: db } }), 'ann may not use the role')
  }
  for (const [more, refusal] of [
    [{ user: 'root' }, 'may not run tasks as root'],
    [{ volumes: ['/var:var'] }, 'may not mount /var of a host'],
    [
      { ports: ['http'], route: { hosts: ['SHOP.test'], path: '/pay' } },
      'a service of another role uses',
    ],
  ] as const)
    assert.match(await apply('ann', { service: { web: { ...db, ...more } } }), refusal)
  assert.is(
    await apply('amy', { service: { 'red/ci/web': db, db: { ...db, class: 'preferred' } } }),
    undefined,
  )
  await w.stop()
})

test('nor use the files that were sent for it, even with their digest', async () => {
  const { w, work, apply } = await cluster({ agents: 1 })
  const data = Buffer.from('a\n')
  const sha256 = createHash('sha256').update(data).digest('hex')
  const file = { name: 'fit', sha256, size: data.length, offset: 0, data }
  const address = `meseta:${sha256}/list.txt`
  await work('bob', 'SEND_FILE', file)
  assert.is(await apply('bob', { job: { fit: { ...db, each: address } } }), undefined)
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await work('ann', 'GET_JOBS'))?.get_jobs)

  assert.is(await apply('ann', { job: { fit: db } }), undefined)
  for (const document of [
    { ...db, each: address },
    { ...db, fetch: address },
  ]) {
    assert.match(await apply('ann', { job: { fit: document } }), 'does not have in its role')
    const { error } = await work('ann', 'START_JOB', { name: 'fit', document })
    assert.match(error.message, 'does not have in its role')
  }
  const chunkFor = async (role: string) => {
    const call = { type: 'GET_SENT_FILE', get_sent_file: { role, sha256, chunk: 0 } }
    return (await w.request('meseta.work.file', call)).error?.code
  }
  assert.equal(
    [await chunkFor('blue'), await chunkFor('red'), await chunkFor('*')],
    [undefined, 'NOT_FOUND', 'NOT_FOUND'],
  )
  assert.is((await work('ann', 'SEND_FILE', { ...file, offset: 1 })).send_file.received, 0)
  await work('ann', 'SEND_FILE', file)
  assert.is(await apply('ann', { job: { fit: { ...db, each: address } } }), undefined)
  await w.stop()
})

test('nor at the masters and agents', async () => {
  const { w, send, master, tasks } = await withDatabases()
  const [own, ...more] = await tasks('ann')
  const [other] = await tasks('bob')
  assert.equal([own.name, more, other.name], ['red/db', [], 'blue/db'])
  const agent = send(`agent.${own.agent_id.value}`)
  for (const answer of [await master('ann', 'GET_STATE'), await agent('ann', 'GET_STATE')]) {
    assert.match(JSON.stringify(answer), own.task_id.value)
    assert.not.match(JSON.stringify(answer), other.task_id.value)
  }
  assert.is((await agent('ann', 'GET_CONTAINERS')).get_containers.containers.length, 1)

  const list = async ({ framework_id, task_id }) => {
    const path = `/frameworks/${framework_id.value}/executors/${task_id.value}/runs/latest`
    return (await agent('ann', 'LIST_FILES', { path })).error?.code
  }
  assert.equal([await list(own), await list(other)], [undefined, 'DENIED'])
  const exec = async ({ statuses }, type = 'LAUNCH_NESTED_CONTAINER', more = {}) => {
    const container_id = { value: 'shell', parent: statuses.at(-1).container_status.container_id }
    return (
      await agent('ann', type, {
        container_id,
        command: { value: 'true' },
        ...more,
      })
    ).error?.code
  }
  assert.equal([await exec(own), await exec(other)], [undefined, 'DENIED'])
  const cpus = { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }
  const resources = [{ ...cpus, allocation_info: { role: 'blue' } }]
  assert.is(await exec(own, 'LAUNCH_CONTAINER', { resources }), 'DENIED')

  for (const [type, fields] of [
    ['KILL_TASK', { task_id: other.task_id }],
    ['TEARDOWN', { framework_id: own.framework_id }],
    ['UPDATE_WEIGHTS', { weight_infos: [{ role: 'red', weight: 9 }] }],
    ['UPDATE_QUOTA', { quota_configs: [{ role: 'red' }] }],
    ['DRAIN_AGENT', { agent_id: own.agent_id }],
  ] as const)
    assert.is((await master('ann', type, fields)).error?.code, 'DENIED', type)
  assert.is((await master('ann', 'KILL_TASK', { task_id: own.task_id })).error, undefined)
  await master('bob', 'KILL_TASK', { task_id: other.task_id })

  // The agent forgets ended tasks, but their sandboxes stay.
  await w.world.advance(10_000)
  await w.crash('a1')
  await w.boot('a1')
  await w.world.advance(10_000)
  assert.equal([await list(own), await list(other)], [undefined, 'DENIED'])
  await w.stop()
})

test("nor over HTTP: in Mesos' routes, in Marathon's and in the web UI", async () => {
  const { w, apply } = await cluster({ agents: 1 })
  const credentials = ['ann', 'bob', 'ops'].map((principal) => ({ principal, secret: principal }))
  const gateway = await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  const as = (login: string) => ({ authorization: `Bearer ${login}` })
  const open = (login: string, path: string, init = {}) =>
    w.world.run(
      w.world
        .ports('g')
        .http.fetch(new Request(`http://127.0.0.1:5050${path}`, { headers: as(login), ...init })),
    )
  await apply('bob', { service: { hidden: db, big: { ...db, cpus: 99 } } })
  const body = JSON.stringify({ id: '/shown', cmd: db.command, user: db.user, ports: [] })
  assert.is((await open('ann', '/v2/apps', { method: 'POST', body })).status, 201)
  await apply('ann', { service: { 'shown-too': { ...db, cpus: 99 } } })
  await w.until(async () => w.running().length === 2)

  const apps = async (login: string, query = '') =>
    (await gateway.get(`/v2/apps${query}`, as(login))).body.apps.map(({ id }) => id)
  assert.equal(await apps('ann'), ['/shown', '/shown-too'])
  assert.equal(await apps('ann', '?role=blue'), [])
  assert.equal(await apps('ops'), [])
  assert.equal(await apps('ops', '?role=blue'), ['/big', '/hidden'])
  assert.is((await open('ann', '/v2/apps/hidden', { method: 'DELETE' })).status, 404)
  assert.is((await open('ann', '/v2/apps/hidden?role=blue', { method: 'DELETE' })).status, 403)

  const page = async (at: string, login = 'ann') => {
    const reader = (await open(login, `/ui/live?at=${at}`)).body!.getReader()
    const { value } = await w.world.run(reader.read())
    await reader.cancel()
    return new TextDecoder().decode(value)
  }
  const texts = []
  for (const path of ['/state', '/tasks', '/frameworks', '/v2/tasks', '/ui/find?q=h'])
    texts.push((await gateway.get(path, as('ann'))).text)
  for (const at of ['/', '/services', '/tasks', '/events', '/queue']) texts.push(await page(at))
  for (const text of texts) {
    assert.match(text, 'shown')
    assert.not.match(text, /hidden|blue\/big/)
  }
  assert.match(await page('/services/blue%252Fhidden'), 'You may not see this page')

  await w.world.advance(6000)
  const drawnRoles = async (login: string) =>
    JSON.parse(/^data: (.*)/m.exec(await page('/roles', login))![1]!).view.shares.series.map(
      ({ name }) => name,
    )
  assert.equal(await drawnRoles('ann'), ['red'])
  assert.equal(await drawnRoles('ops'), ['blue', 'red'])
  await w.world.advance(5000)
  await w.stop()
})

test('Prometheus finds the TCP ports of the instances that its login may see', async () => {
  const { w, apply } = await cluster({ agents: 1 })
  const credentials = ['ann', 'ops'].map((principal) => ({ principal, secret: principal }))
  const gateway = await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  const get = (login: string, query = '') =>
    gateway.get(`/prometheus/targets${query}`, { authorization: `Bearer ${login}` })
  const found = async (login: string, query = '') =>
    (await get(login, query)).body.map(
      ({ labels }) => `${labels.__meta_meseta_service}:${labels.__meta_meseta_port_name}`,
    )
  const web = { ...db, ports: { http: 0, metrics: 0, log: { protocol: 'udp' } } }
  for (const login of ['ann', 'bob']) assert.is(await apply(login, { service: { web } }), undefined)
  await w.until(async () => (await found('ops')).length === 4)

  assert.equal(await found('ann'), ['red/web:http', 'red/web:metrics'])
  assert.equal(await found('ann', '?role=blue'), [])
  assert.equal(await found('ops', '?port=metrics&service=web'), [
    'blue/web:metrics',
    'red/web:metrics',
  ])
  const [{ targets, labels }] = (await get('ops', '?port=http&service=red/web')).body
  const [instance] = (await w.call({ type: 'GET_INSTANCES', get_instances: { name: 'red/web' } }))
    .get_instances.instances
  assert.match(targets[0], new RegExp(`^[\\w.-]+:${instance.ports.http}$`))
  assert.equal([labels.__meta_meseta_role, labels.__meta_meseta_task_id], ['red', instance.task_id])
  assert.is((await get('ops', '?prot=metrics')).status, 400)
  assert.is((await get('nobody')).status, 401)
  await w.stop()
})

test.run()
