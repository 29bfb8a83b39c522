/** What frameworks and operators may do. */
import { encode } from '../../protocol/encoding/codec.ts'
import type { FrameworkInfo } from '../../protocol/v1/index.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  scalar,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: access')

const any = { type: 'ANY' }
const none = { type: 'NONE' }
const named = (...values: string[]) => ({ values })

const secured = (acls: object = {}) =>
  masterWorld({ authenticate: true, acls: JSON.stringify(acls) })

const shop = (info: Partial<FrameworkInfo> = {}) => ({ id: { value: 'shop' }, ...info })

/** The outcome of launching a task of each of these users, by user. */
async function launched(m: MasterWorld, login: string, id: string, users: readonly string[]) {
  const framework = await m.framework({ id: { value: id }, user: 'web' }, { login })
  const offer = await framework.offer()
  const tasks = users.map((user) => {
    const one = task(`as-${user}`, offer, [scalar('cpus', 0.1)])
    return { ...one, command: { value: 'true', user } }
  })
  await framework.accept(offer, [launch(...tasks)])
  await m.world.settle()
  const errors = framework.updates.filter(({ state }: Document) => state === 'TASK_ERROR')
  return new Map(errors.map((status: Document) => [status.task_id.value, status]))
}

test('with logins, a framework gets only its own roles, and may not run tasks as root', async () => {
  const m = await secured()
  const denied = await m.framework(shop({ role: 'ads' }), { login: 'shop' })
  assert.is(denied.answer.error.code, 'DENIED')
  assert.equal(denied.answer.error.details, {
    principal: 'shop',
    action: 'register_frameworks ads',
    object: 'ads',
  })
  await m.agent('a')
  const errors = await launched(m, 'shop', 'shop', ['web', 'root'])
  assert.equal([...errors.keys()], ['as-root'])
  assert.is(errors.get('as-root')?.reason, 'REASON_TASK_UNAUTHORIZED')
  assert.match(errors.get('as-root')?.message, 'shop may not run_tasks root')
  await m.stop()
})

test("a refusal of the framework's user says that a second SUBSCRIBE does not change it", async () => {
  const m = await secured()
  await m.agent('a')
  await m.framework(shop({ user: 'root' }), { login: 'shop' })
  const errors = await launched(m, 'shop', 'shop', [''])
  assert.match(errors.get('as-')?.message, /run_tasks root.*keeps the user of its first SUBSCRIBE/)
  await m.stop()
})

/** The framework's user, the command's, and the user that the master then refuses. */
const asRoot: ReadonlyArray<[string, string | undefined, string | undefined]> = [
  ['web', undefined, undefined],
  ['web', '', undefined],
  ['root', 'web', undefined],
  ['root', undefined, 'root'],
  ['root', '', 'root'],
  ['', undefined, ''],
  ['', '', ''],
  ['0', undefined, '0'],
  ['web', '0', '0'],
  ['web', '+0', '+0'],
]

test('a framework cannot become root with an empty user or a number', async () => {
  const m = await secured()
  await m.agent('a')
  for (const [index, [user, own, refused]] of asRoot.entries()) {
    const login = `shop-${index}`
    const framework = await m.framework({ id: { value: login }, user }, { login })
    const offer = await framework.offer()
    const one = task('t', offer, [scalar('cpus', 0.1)])
    const command = { value: 'true', ...(own !== undefined && { user: own }) }
    await framework.accept(offer, [launch({ ...one, command })])
    await m.world.settle()
    const [status] = framework.updates
    const what = `framework '${user}', command '${own}'`
    assert.is(status?.state, refused === undefined ? undefined : 'TASK_ERROR', what)
    if (refused !== undefined) assert.match(status.message, `run_tasks ${refused}`, what)
    await framework.call('TEARDOWN')
  }
  await m.stop()
})

test("an executor's own command needs permission, too", async () => {
  const m = await secured()
  await m.agent('a')
  const framework = await m.framework(shop({ user: 'root' }), { login: 'shop' })
  const offer = await framework.offer()
  const { command, ...one } = task('t', offer, [scalar('cpus', 0.1)])
  const executor = { executor_id: { value: 'e' }, command: { value: 'true' } }
  const web = { ...command, user: 'web' }
  await framework.accept(offer, [
    {
      type: 'LAUNCH_GROUP',
      launch_group: { executor, task_group: { tasks: [{ ...one, command: web }] } },
    },
  ])
  await m.world.settle()
  assert.equal(framework.fates, ['TASK_ERROR/REASON_TASK_GROUP_UNAUTHORIZED'])
  await m.stop()
})

test('operators who run tasks themselves are not limited in this way', async () => {
  const m = await secured()
  await m.agent('a')
  assert.is((await launched(m, 'ops', 'run-1', ['root'])).size, 0)
  await m.stop()
})

test('ACLs grant and deny beyond that', async () => {
  const m = await secured({
    register_frameworks: [{ principals: named('shop'), roles: named('ads') }],
    run_tasks: [
      { principals: named('shop'), users: named('root') },
      { principals: any, users: none },
    ],
  })
  await m.agent('a')
  assert.equal([...(await launched(m, 'ops', 'run-1', ['web'])).keys()], ['as-web'])
  const framework = await m.framework(shop({ role: 'ads' }), { login: 'shop' })
  assert.is(framework.answer.error, undefined)
  await m.stop()
})

const agent_id = { value: 'A1' }
const role = 'eng'
const id = { value: 'shop' }
const machines = [{ hostname: 'h1' }]
const reserved = {
  ...scalar('cpus', 1),
  reservations: [{ type: 'DYNAMIC', role, principal: 'ops' }],
}
const volume = { ...reserved, disk: { persistence: { id: 'v', principal: 'ops' } } }

/** Calls of operators, and the action that each is to Mesos. */
const calls: Record<string, readonly [action: string, objects: string, body?: object]> = {
  GET_FLAGS: ['view_flags', 'flags'],
  TEARDOWN: ['teardown_frameworks', 'framework_principals', { framework_id: id }],
  KILL_TASK: ['teardown_frameworks', 'framework_principals', { framework_id: id, task_id: id }],
  RESCIND_OFFERS: ['teardown_frameworks', 'framework_principals', { all: true }],
  UPDATE_QUOTA: ['update_quotas', 'roles', { quota_configs: [{ role }] }],
  UPDATE_WEIGHTS: ['update_weights', 'roles', { weight_infos: [{ role, weight: 2 }] }],
  REMOVE_WEIGHTS: ['update_weights', 'roles', { roles: [role] }],
  UPDATE_OFFER_GRANT: ['update_weights', 'roles', { role, timeout_ms: 1000 }],
  REMOVE_OFFER_GRANT: ['update_weights', 'roles', { role }],
  RESERVE_RESOURCES: ['reserve_resources', 'roles', { agent_id, resources: [reserved] }],
  UNRESERVE_RESOURCES: [
    ...(['unreserve_resources', 'reserver_principals'] as const),
    { agent_id, resources: [reserved] },
  ],
  CREATE_VOLUMES: ['create_volumes', 'roles', { agent_id, volumes: [volume] }],
  DESTROY_VOLUMES: ['destroy_volumes', 'creator_principals', { agent_id, volumes: [volume] }],
  GROW_VOLUME: ['resize_volumes', 'roles', { agent_id, volume, addition: reserved }],
  SHRINK_VOLUME: ['resize_volumes', 'roles', { agent_id, volume, subtract: { value: 1 } }],
  DRAIN_AGENT: ['drain_agents', 'agents', { agent_id }],
  DEACTIVATE_AGENT: ['deactivate_agents', 'agents', { agent_id }],
  REACTIVATE_AGENT: ['reactivate_agents', 'agents', { agent_id }],
  MARK_AGENT_GONE: ['mark_agents_gone', 'agents', { agent_id }],
  GET_MAINTENANCE_SCHEDULE: ['get_maintenance_schedules', 'machines'],
  GET_MAINTENANCE_STATUS: ['get_maintenance_statuses', 'machines'],
  UPDATE_MAINTENANCE_SCHEDULE: [
    ...(['update_maintenance_schedules', 'machines'] as const),
    { schedule: { windows: [] } },
  ],
  START_MAINTENANCE: ['start_maintenances', 'machines', { machines }],
  STOP_MAINTENANCE: ['stop_maintenances', 'machines', { machines }],
}

test('each operator call needs the action that Mesos names', async () => {
  const all = [...Object.values(calls)]
  const rules = all.map(([action, objects]) => [
    action,
    [
      { principals: named('boss'), [objects]: any },
      { principals: any, [objects]: none },
    ],
  ])
  const m = await secured(Object.fromEntries(rules))
  for (const [type, [action, , body]] of Object.entries(calls)) {
    const call = { type, ...(body && { [type.toLowerCase()]: body }) }
    const refused = (await m.operateAs('ops', call)).error
    assert.is(refused?.code, 'DENIED', `${type}: ${JSON.stringify(refused)}`)
    assert.match(refused.message, `ops may not ${action}`)
    assert.is.not((await m.operateAs('boss', call)).error?.code, 'DENIED', type)
  }
  await m.stop()
})

test('moving a reservation needs permission for both of its roles', async () => {
  const m = await secured({
    reserve_resources: [
      { principals: named('dev'), roles: named('dev') },
      { principals: named('boss'), roles: any },
    ],
    unreserve_resources: [
      { principals: named('dev'), reserver_principals: named('dev') },
      { principals: named('boss'), reserver_principals: any },
    ],
    permissive: false,
  })
  const agent_id = { value: (await m.agent('a')).id }
  const ofRole = (role: string, principal: string, below: object[] = []) => [
    { ...scalar('cpus', 1), reservations: [...below, { type: 'DYNAMIC', role, principal }] },
  ]
  const reserve = async (login: string, resources: object[], source?: object[]) => {
    const reserve_resources = { agent_id, resources, ...(source && { source }) }
    const { error } = await m.operateAs(login, { type: 'RESERVE_RESOURCES', reserve_resources })
    return error?.details?.action
  }
  const eng = ofRole('eng', 'boss')
  assert.is(await reserve('boss', eng), undefined)
  assert.is(await reserve('dev', ofRole('dev', 'dev'), eng), 'unreserve_resources boss')
  assert.is(await reserve('boss', ofRole('dev', 'boss'), eng), undefined)
  const own = ofRole('dev', 'dev')
  assert.is(await reserve('dev', own), undefined)
  const layers = ofRole('eng', 'dev')[0]!.reservations
  assert.is(
    await reserve('dev', ofRole('eng/web', 'dev', layers), own),
    'reserve_resources eng',
    'each added reservation counts, not only the last',
  )
  await m.stop()
})

test('spaces around a role do not help to change its weight', async () => {
  const m = await secured({
    update_weights: [
      { principals: any, roles: named('eng') },
      { principals: any, roles: none },
    ],
  })
  const code = async (role: string) => {
    const update_weights = { weight_infos: [{ role, weight: 2 }] }
    return (await m.operateAs('ops', { type: 'UPDATE_WEIGHTS', update_weights })).error?.code
  }
  assert.is(await code(' eng'), undefined)
  assert.is(await code(' dev'), 'DENIED')
  await m.stop()
})

test('a login that may end its own frameworks may kill their tasks and rescind their offers', async () => {
  const m = await secured({
    register_frameworks: [{ principals: any, roles: any }],
    permissive: false,
    run_tasks: [{ principals: any, users: any }],
    teardown_frameworks: [{ principals: named('shop'), framework_principals: named('shop') }],
  })
  const code = async (type: string, body: object) =>
    (await m.operateAs('shop', { type, [type.toLowerCase()]: body })).error?.code
  await m.agent('a')
  for (const login of ['shop', 'ads']) {
    const framework = await m.framework({ id: { value: login } }, { login })
    const offer = await framework.offer()
    await framework.accept(offer, [launch(task(`of-${login}`, offer))])
    await framework.offer()
    const denied = login === 'shop' ? undefined : 'DENIED'
    const framework_id = { value: login }
    assert.is(await code('KILL_TASK', { task_id: { value: `of-${login}` } }), denied)
    assert.is(await code('RESCIND_OFFERS', { framework_id }), denied)
    await framework.call('SUPPRESS')
    // The second call finds no offers.
    for (const _ of [1, 2]) assert.is(await code('RESCIND_OFFERS', { framework_id }), denied)
  }
  assert.is(await code('RESCIND_OFFERS', { all: true }), 'DENIED')
  const kill_task = { task_id: { value: 'unknown' } }
  const { error } = await m.operateAs('shop', { type: 'KILL_TASK', kill_task })
  assert.match(error.message, /may not teardown_frameworks for all principals: .*service restart/)
  await m.stop()
})

test('a task gets the volume of a service only with the permission to remove that service', async () => {
  const m = await secured({
    teardown_frameworks: [{ principals: named('dev'), framework_principals: none }],
  })
  const agent_id = {
    value: (await m.agent('a', [scalar('cpus', 4), scalar('mem', 1024), scalar('disk', 100)])).id,
  }
  const labels = { labels: [{ key: 'instance', value: 'db-0-0123abcd' }] }
  const disk = {
    ...scalar('disk', 10),
    reservations: [{ type: 'DYNAMIC', role: 'services', labels }],
  }
  const mount = { container_path: 'data', mode: 'RW' }
  const volume = { ...disk, disk: { persistence: { id: 'db-0-0123abcd-data' }, volume: mount } }
  await m.operateAs('ops', {
    type: 'RESERVE_RESOURCES',
    reserve_resources: { agent_id, resources: [disk] },
  })
  await m.operateAs('ops', {
    type: 'CREATE_VOLUMES',
    create_volumes: { agent_id, volumes: [volume] },
  })
  const refusal = async (login: string) => {
    const framework = await m.framework(
      { id: { value: `run-${login}` }, role: 'services' },
      { login },
    )
    const offer = await framework.offer()
    await framework.accept(offer, [launch(task('t', offer, [scalar('cpus', 0.1), volume]))])
    await m.world.settle()
    await framework.call('TEARDOWN')
    return framework.updates.find(({ state }: Document) => state === 'TASK_ERROR')?.message
  }
  assert.is(
    await refusal('dev'),
    'dev may not teardown_frameworks for all principals: the volume db-0-0123abcd-data belongs to a service.',
  )
  assert.is(await refusal('ops'), undefined)
  await m.stop()
})

test('lists omit entries that the caller may not see', async () => {
  const m = await secured({
    view_frameworks: [{ principals: named('ops'), users: named('web') }],
    view_roles: [{ principals: named('ops'), roles: none }],
    permissive: false,
  })
  await m.framework({ user: 'web', name: 'seen' })
  await m.framework({ user: 'db', name: 'hidden' })
  const listed = async (login: string) =>
    (await m.operateAs(login, { type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks.map(
      ({ framework_info }: Document) => framework_info.name,
    )
  assert.equal(await listed('ops'), ['seen'])
  assert.equal(await listed('guest'), [])
  assert.equal((await m.operateAs('ops', { type: 'GET_ROLES' })).get_roles.roles, [])
  // Nodes, such as a gateway, see all.
  assert.is((await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks.length, 2)
  await m.stop()
})

test('lists of agents omit what is reserved for hidden roles', async () => {
  const m = await secured({
    view_roles: [
      { principals: named('ops'), roles: named('eng') },
      { principals: named('ops'), roles: none },
    ],
  })
  const of = (role: string) => ({
    ...scalar('cpus', 1),
    reservations: [{ type: 'STATIC' as const, role }],
  })
  await m.agent('a', [scalar('cpus', 4), of('eng'), of('dev')])
  const cpus = async (login: string) => {
    const [agent] = (await m.operateAs(login, { type: 'GET_AGENTS' })).get_agents.agents
    const lists = [agent.total_resources, agent.agent_info.resources]
    return lists.map((list) => list.map(({ reservations }: Document) => reservations?.[0].role))
  }
  const [total, own] = await cpus('ops')
  assert.equal([total.includes('dev'), total.includes('eng')], [false, true])
  assert.equal(own, [undefined, 'eng'])
  assert.ok((await cpus('boss'))[0].includes('dev'))
  await m.agent('b', [scalar('cpus', 4), of('dev')])
  const counts = async (login: string) => [
    (await m.operateAs(login, { type: 'GET_AGENTS', reserved: true })).get_agents.agents.length,
    (await m.operateAs(login, { type: 'GET_SUMMARY' })).get_summary.resources[0].total,
  ]
  assert.equal(await counts('ops'), [1, 9])
  assert.equal(await counts('boss'), [2, 11])
  await m.stop()
})

test('only a gateway may call in the name of its clients', async () => {
  const m = await secured({
    update_quotas: [{ principals: named('boss'), roles: any }],
    permissive: false,
  })
  const call = { type: 'UPDATE_QUOTA', update_quota: { quota_configs: [{ role }] } }
  const code = ({ error }: Document) => error?.code
  assert.is(code(await m.operate({ ...call, for_principal: 'boss' })), undefined)
  assert.is(code(await m.operate({ ...call, for_principal: 'ops' })), 'DENIED')
  assert.is(code(await m.operateAs('ops', { ...call, for_principal: 'boss' })), 'DENIED')
  await m.stop()
})

test('a client of a gateway calls for its own frameworks only', async () => {
  const m = await secured()
  const subscribe = (for_principal: string) => {
    const framework_info = { id: { value: 'F' }, user: 'web', name: 'f', failover_timeout: 60 }
    const document = {
      type: 'SUBSCRIBE',
      framework_id: { value: 'F' },
      subscribe: { framework_info },
    }
    return m.request('meseta.framework.F.call', encode({ ...document, for_principal }))
  }
  const suppress = (for_principal: string) =>
    m.request(
      'meseta.framework.F.call',
      encode({ type: 'SUPPRESS', framework_id: { value: 'F' }, for_principal }),
    )
  assert.is((await subscribe('shop')).error, undefined)
  const { get_frameworks } = await m.operate({ type: 'GET_FRAMEWORKS' })
  assert.is(get_frameworks.frameworks[0].framework_info.principal, 'shop')
  assert.is((await subscribe('ads')).error?.code, 'INVALID_FRAMEWORK')
  assert.is((await suppress('ads')).error?.code, 'DENIED')
  assert.is((await suppress('shop')).error, undefined)
  await m.stop()
})

test("operators' changes are logged with login, objects and outcome; reads are not", async () => {
  const m = await secured({
    update_quotas: [{ principals: named('boss'), roles: any }],
    permissive: false,
  })
  const update_quota = { quota_configs: [{ role }] }
  await m.operateAs('boss', { type: 'UPDATE_QUOTA', update_quota })
  await m.operateAs('ops', { type: 'UPDATE_QUOTA', update_quota })
  await m.operateAs('ops', { type: 'GET_AGENTS' })
  const lines = m.world.ports('m').log.lines.filter(({ message }) => message === 'operator call')
  const details = 'quota_configs=[{"role":"eng"}]'
  assert.equal(
    lines.map(({ fields: { actor: _, ...fields } }) => fields),
    [
      { call: 'UPDATE_QUOTA', by: 'boss', of: 'eng', details },
      { call: 'UPDATE_QUOTA', by: 'ops', of: 'eng', details, refused: 'DENIED' },
    ],
  )
  await m.stop()
})

test('an operator does not gain the rights of a framework by calling for it', async () => {
  const m = await secured({
    run_tasks: [
      { principals: named('dev'), users: named('web') },
      { principals: named('dev'), users: none },
    ],
  })
  await m.agent('a')
  const owner = await m.framework({ id: { value: 'services' }, user: 'web' })
  const offer = await owner.offer()
  const one = {
    ...task('t', offer, [scalar('cpus', 0.1)]),
    command: { value: 'true', user: 'root' },
  }
  const connection = await m.world.run(m.world.broker.transport('x', 'dev').connect({ name: 'x' }))
  let answer: Document
  connection.subscribe('answer', ({ data }) => {
    answer = JSON.parse(Buffer.from(data).toString())
  })
  const accept = { offer_ids: [offer.id], operations: [launch(one)] }
  const call = { type: 'ACCEPT', framework_id: { value: 'services' }, accept }
  connection.publish('meseta.framework.services.call', encode(call, 'json'), 'answer')
  await m.world.until(() => answer !== undefined, 5000)
  assert.is(answer.error.message, 'dev may not run_tasks root.')
  const successor = await m.framework({ id: { value: 'services' }, user: 'root' }, { login: 'dev' })
  assert.is(successor.answer.error.code, 'DENIED')
  await m.stop()
})

test('a task mounts the host paths that the rules allow, and any if they have none for that', async () => {
  const refusals = async (acls: object) => {
    const m = await secured(acls)
    await m.agent('a')
    const framework = await m.framework(shop({ user: 'web' }), { login: 'shop' })
    const offer = await framework.offer()
    const tasks = ['/srv/shop/', '/srv/shop/../../etc'].map((host_path, index) => ({
      ...task(`t${index}`, offer, [scalar('cpus', 0.1)]),
      container: { type: 'MESOS', volumes: [{ host_path, container_path: 'in', mode: 'RO' }] },
    }))
    await framework.accept(offer, [launch(...tasks)])
    await m.world.settle()
    await m.stop()
    return framework.updates
      .filter(({ state }: Document) => state === 'TASK_ERROR')
      .map(({ message }: Document) => message)
  }
  const ofMesos = {
    permissive: false,
    register_frameworks: [{ principals: any, roles: any }],
    run_tasks: [{ principals: any, users: named('web') }],
  }
  assert.equal(await refusals(ofMesos), [])
  const mount_host_paths = [{ principals: named('shop'), paths: named('/srv/%') }]
  assert.equal(await refusals({ ...ofMesos, mount_host_paths }), [
    'shop may not mount_host_paths /etc.',
  ])
})

test.run()
