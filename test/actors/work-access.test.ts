/** The rules of the masters apply to services and jobs, in the name of the caller. */
import type { Resource } from '../../protocol/v1/index.ts'
import type { WorkCall } from '../../protocol/work/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('scheduler: access')

/** Rules that allow `dev` these objects and no others. */
const only = (field: string, ...values: string[]) => [
  { principals: { values: ['dev'] }, [field]: { values } },
  { principals: { values: ['dev'] }, [field]: { type: 'NONE' } },
]
const asWeb = { run_tasks: only('users', 'web') }

/** Only the master has the rules. The scheduler's default user is root. */
async function secured(acls: object, resources?: string) {
  const master = { authenticate: true, acls: JSON.stringify(acls) }
  const w = await WorkWorld.start({ agents: 1, master, ...(resources && { resources }) })
  await w.until(async () => (await w.request('meseta.master.call', { type: 'GET_ACLS' }))?.get_acls)
  const call = (login: string | undefined, type: string, fields: object = {}, more = {}) =>
    w.call({ type, [type.toLowerCase()]: fields, ...more } as WorkCall, login)
  const refusal = async (...args: Parameters<typeof call>) => (await call(...args)).error?.message
  const apply = (login: string | undefined, work: object) => refusal(login, 'APPLY_WORK', { work })
  return { w, master, call, refusal, apply }
}

const idle = (fields: object = {}) => ({ command: 'sleep infinity', count: 0, ...fields })

const documents: ReadonlyArray<[rules: object, fields: object, refused: string | undefined]> = [
  [{}, { user: 'root', volumes: ['/:host'], storage: 10, class: 'preferred' }, undefined],
  [asWeb, { user: 'web' }, undefined],
  [asWeb, { user: 'root' }, '.user: dev may not run_tasks root'],
  [asWeb, { user: '0' }, '.user: dev may not run_tasks 0'],
  [asWeb, {}, '.user: dev may not run_tasks meseta-task'],
  [asWeb, { image: '/app.tar' }, '.image_user: dev may not run_tasks root'],
  [asWeb, { user: 'web', volumes: ['/srv:srv:ro'] }, '.volumes: dev may not run_tasks root'],
  [
    { ...asWeb, mount_host_paths: only('paths', '/srv/%') },
    { user: 'web', volumes: ['/srv/a:a', '/srv//b/:b:ro'] },
    undefined,
  ],
  [
    { mount_host_paths: only('paths', '/srv/%') },
    { volumes: ['/srv/../etc:etc'] },
    '.volumes: dev may not mount_host_paths /etc',
  ],
  [
    { register_frameworks: only('roles', 'dev') },
    { secrets: { DB: 'password' } },
    ': dev may not register_frameworks *',
  ],
  [
    { register_frameworks: only('roles', '*') },
    { storage: 10 },
    ': dev may not register_frameworks services',
  ],
  [
    { reserve_resources: only('roles') },
    { storage: 10 },
    '.storage: dev may not reserve_resources services',
  ],
  [
    { create_volumes: only('roles') },
    { storage: 10 },
    '.storage: dev may not create_volumes services',
  ],
  [
    { teardown_frameworks: only('framework_principals', 'dev') },
    { class: 'preferred' },
    '.class: dev may not teardown_frameworks for all principals: it can end the tasks of others',
  ],
  [{ permissive: false }, { user: 'web' }, '.user: dev may not run_tasks web'],
]

test('a document gets only what the rules allow its submitter', async () => {
  for (const [rules, fields, refused] of documents) {
    const { w, apply } = await secured(rules)
    const work = { service: { shop: idle(fields) } }
    assert.is(await apply('dev', work), refused && `service.shop${refused}.`)
    assert.is((await w.service('shop'))?.owner, refused === undefined ? 'dev' : undefined)
    assert.is(await apply(undefined, work), undefined)
    await w.stop()
  }
})

test('one refused job refuses the whole file, and its plan', async () => {
  const { w, apply, refusal } = await secured(asWeb)
  const work = { service: { shop: idle({ user: 'web' }) }, job: { who: { command: 'id' } } }
  const refused = 'job.who.user: dev may not run_tasks meseta-task.'
  assert.is(await apply('dev', work), refused)
  assert.is(await refusal('dev', 'APPLY_WORK', { work, plan: true }), refused)
  assert.is(await w.service('shop'), undefined)
  await w.stop()
})

test('a login cannot start tasks of a user that it may not use, but may end them', async () => {
  const { w, apply, refusal } = await secured(asWeb)
  const name = 'backup'
  await apply('ops', {
    service: { backup: idle({ count: 1 }) },
    job: { backup: { command: 'id' } },
  })
  const starts: ReadonlyArray<[string, object]> = [
    ['START_JOB', { name, env: { PATH: '/tmp' } }],
    ['PAUSE_JOB', { name, paused: false }],
    ['SCALE_SERVICE', { name, count: 2 }],
    ['RESTART_SERVICE', { name }],
    ['APPLY_WORK', { work: { service: { backup: idle({ user: 'web' }) } } }],
  ]
  for (const [type, fields] of starts)
    assert.match(await refusal('dev', type, fields), 'dev may not run_tasks meseta-task', type)
  assert.is(await refusal('dev', 'PAUSE_JOB', { name, paused: true }), undefined)
  assert.is(await refusal('dev', 'SCALE_SERVICE', { name, count: 0 }), undefined)
  await w.stop()
})

test('a revert needs the permissions of the version that it returns to', async () => {
  const { w, apply, refusal } = await secured({ run_tasks: only('users', 'nobody') })
  for (const [index, user] of ['nobody', 'root', 'nobody'].entries()) {
    await apply('ops', { service: { shop: idle({ user, mem: 40 + index, count: 1 }) } })
    // A revert returns only to a version that has worked.
    await w.reaches('shop', 'running')
  }
  for (const fields of [{}, { version: 2 }]) {
    const refused = await refusal('dev', 'REVERT_SERVICE', { name: 'shop', ...fields })
    assert.is(refused, 'service.shop.user: dev may not run_tasks root.')
  }
  assert.is(await refusal('dev', 'REVERT_SERVICE', { name: 'shop', version: 1 }), undefined)
  await w.stop()
})

test('a service belongs to its creator, also after a change by another login and a restart', async () => {
  const { w, apply, refusal } = await secured({ teardown_frameworks: only('framework_principals') })
  await apply('dev', { service: { mine: idle() } })
  await apply('ops', { service: { mine: idle({ cpus: 1 }), theirs: idle() } })
  // It has no owner, like one that was stored before there were logins.
  await apply(undefined, { service: { old: idle({ count: 1 }) } })
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  const removal = (name: string) => refusal('dev', 'REMOVE_SERVICE', { name })
  assert.is(await removal('theirs'), 'service.theirs: dev may not teardown_frameworks ops.')
  assert.is(
    await removal('old'),
    'service.old: dev may not teardown_frameworks for all principals: it has no owner.',
  )
  assert.is(await removal('mine'), undefined)
  await w.reaches('old', 'running')
  await w.stop()
})

test('a login sees the services, versions and jobs whose tasks it may see', async () => {
  const { w, apply, call, refusal } = await secured({ view_tasks: only('users', 'web') })
  await apply('ops', { service: { shop: idle(), db: idle() }, job: { dump: { command: 'id' } } })
  await apply('ops', { service: { shop: idle({ user: 'web' }) } })
  const { services } = (await call('dev', 'GET_SERVICES')).get_services
  assert.equal(
    services.map(({ name }: { name: string }) => name),
    ['shop'],
  )
  assert.equal((await call('dev', 'GET_JOBS')).get_jobs.jobs, [])
  const { versions } = (await call('dev', 'GET_VERSIONS', { name: 'shop' })).get_versions
  assert.equal(
    versions.map(({ number }: { number: number }) => number),
    [2],
  )
  for (const type of ['GET_SERVICE', 'GET_VERSIONS', 'GET_INSTANCES', 'GET_STORAGE', 'GET_JOB']) {
    const name = type === 'GET_JOB' ? 'dump' : 'db'
    const hidden = await refusal('dev', type, { name })
    const absent = await refusal('dev', type, { name: 'x' })
    assert.is(hidden, absent.replace(/\bx\b/, name), type)
  }
  assert.is(await apply('dev', { service: { db: idle() } }), 'dev may not change the service db.')
  await w.stop()
})

for (const [disk, resources] of [
  ['an unreserved', 'cpus:4;mem:1024;disk:1000'],
  ['a statically reserved', 'cpus:4;mem:1024;disk(services):1000'],
] as const) {
  test(`the data of a service on ${disk} disk is guarded like the service`, async () => {
    const rules = { teardown_frameworks: only('framework_principals', 'dev') }
    const { w, apply, call, refusal } = await secured(rules, resources)
    const operate = async (login: string, type: string, fields: object) =>
      w.request('meseta.master.call', { type, [type.toLowerCase()]: fields }, login)
    for (const [login, name] of [
      ['boss', 'db'],
      ['dev', 'own'],
    ] as const) {
      await apply(login, { service: { [name]: idle({ count: 1, storage: 10 }) } })
      await w.reaches(name, 'running')
      await call(login, 'REMOVE_SERVICE', { name })
      await w.until(async () => w.running().length === 0)
    }
    const [agent] = (await operate('dev', 'GET_AGENTS', {})).get_agents.agents
    const agent_id = agent.agent_info.id
    const total = agent.total_resources as Resource[]
    const volumeOf = (name: string) =>
      total.find(({ disk }) => disk?.persistence?.id.startsWith(name))!
    const volume = volumeOf('db')
    const cpus = total.find(
      ({ name, reservations }) => name === 'cpus' && reservations?.[0]?.principal === 'boss',
    )
    const persistence = { id: volume.disk?.persistence?.id, principal: 'dev' }
    for (const [type, fields] of Object.entries({
      DESTROY_VOLUMES: { volumes: [{ ...volume, disk: { ...volume.disk, persistence } }] },
      SHRINK_VOLUME: { volume, subtract: { value: 1 } },
      UNRESERVE_RESOURCES: { resources: [cpus] },
    })) {
      const { error } = await operate('dev', type, { agent_id, ...fields })
      assert.match(
        error?.message,
        /dev may not teardown_frameworks boss: .* belongs to a service/,
        type,
      )
    }
    const takeOver = { service: { db: idle({ storage: 10 }) } }
    assert.match(await apply('dev', takeOver), 'may not teardown_frameworks boss')
    assert.match(await refusal('dev', 'FORGET_STORAGE', { name: 'db' }), 'teardown_frameworks boss')

    assert.is(await refusal('dev', 'FORGET_STORAGE', { name: 'own' }), undefined)
    const destroy = { agent_id, volumes: [volumeOf('own')] }
    assert.is((await operate('dev', 'DESTROY_VOLUMES', destroy)).error, undefined)
    assert.is(await apply('boss', takeOver), undefined)
    await w.stop()
  })
}

test('a node speaks for its clients, and a client for itself alone', async () => {
  const { w, call } = await secured(asWeb)
  const work = { job: { who: { command: 'id' } } }
  const code = async (login: string | undefined, for_principal: string) =>
    (await call(login, 'APPLY_WORK', { work }, { for_principal })).error?.code
  assert.is(await code(undefined, 'dev'), 'DENIED')
  assert.is(await code('dev', 'ops'), 'DENIED')
  assert.is(await code(undefined, 'ops'), undefined)
  await w.stop()
})

test('the last rules hold while no master leads, and those of the next one at once', async () => {
  const { w, master, apply } = await secured(asWeb)
  const job = (user: string) => ({ job: { who: { command: 'id', user } } })
  assert.is(await apply('dev', job('web')), undefined)
  await w.crash('m')
  await w.world.advance(1000)
  assert.match(await apply('dev', job('db')), 'may not run_tasks db')
  assert.is(await apply('dev', job('web')), undefined)
  master.acls = JSON.stringify({ run_tasks: only('users', 'db') })
  await w.boot('m')
  await w.until(async () => (await apply('dev', job('db'))) === undefined)
  assert.match(await apply('dev', job('web')), 'may not run_tasks web')
  await w.stop()
})

test('a scheduler that has never heard the rules refuses logins', async () => {
  const { w, call } = await secured(asWeb)
  await w.crash('m')
  assert.is((await call('dev', 'GET_JOBS')).error.code, 'NO_LEADER')
  assert.ok((await call(undefined, 'GET_JOBS')).get_jobs)
  await w.stop()
})

test('a login claims the route of a service only if it may change that service', async () => {
  const { w, apply } = await secured({ teardown_frameworks: only('framework_principals', 'dev') })
  const at = (route: string) => idle({ ports: ['http'], route })
  assert.is(await apply('ops', { service: { web: at('web.test') } }), undefined)
  assert.match(
    await apply('dev', { service: { api: at('WEB.test') } }),
    'service.web.route: dev may not teardown_frameworks ops',
  )
  assert.is(await apply('dev', { service: { api: at('api.test') } }), undefined)
  assert.is(await apply('ops', { service: { next: at('api.test') } }), undefined)
  await w.stop()
})

test('named storage belongs to the login that created it', async () => {
  const rules = { teardown_frameworks: only('framework_principals', 'dev') }
  const { w, apply, refusal } = await secured(rules)
  const mounting = (name: string) => ({ command: 'true', storage: { data: { name, size: 10 } } })
  assert.is(await apply('ops', { job: { owner: mounting('media') } }), undefined)
  const foreign = 'the storage media belongs to another login'
  assert.match(
    await apply('dev', { service: { web: idle({ init: { a: mounting('media') } }) } }),
    foreign,
  )
  assert.match(await refusal('dev', 'FORGET_NAMED_STORAGE', { name: 'media', keep: true }), foreign)
  const save = { name: 'media', named_storage: true, kind: 'save', index: 0 }
  assert.match(await refusal('dev', 'START_TRANSFER', save), 'dev may not')
  assert.is(await apply('dev', { job: { own: mounting('other') } }), undefined)
  await w.stop()
})

test.run()
