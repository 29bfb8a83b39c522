/** Who may look into the tasks of an agent. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: access')

const none = { type: 'NONE' }
const named = (...values: string[]) => ({ values })

// biome-ignore lint/suspicious/noExplicitAny: answers are read as callers in other languages read them.
type Answer = any

/** An agent with a task of the user `nobody` and one of `root`. */
async function withTasks(acls: object = rules) {
  const lab = await AgentLab.start({ authenticate: true, acls: JSON.stringify(acls) })
  const { world } = lab
  const as = (user: string) => ({ command: { value: 'sleep infinity', user } })
  await lab.run([commandTask('shop', '', as('nobody')), commandTask('store', '', as('root'))])
  const call = async (login: string | undefined, type: string, fields: object = {}, more = {}) => {
    const connection = await world.run(world.broker.transport('x', login).connect({ name: 'x' }))
    let answer: Answer
    connection.subscribe('answer', ({ data }) => {
      const decoded = decode(data)
      if (decoded.ok) answer = decoded.value.value
    })
    const body = { type, [type.toLowerCase()]: fields, ...more }
    connection.publish('meseta.agent.A1.call', encode(body), 'answer')
    await world.until(() => answer !== undefined, 5000)
    await world.run(connection.close())
    return answer
  }
  return { lab, call }
}

const sandboxOf = (task: string) => ({ path: `/frameworks/F1/executors/${task}/runs/latest/` })

const rules = {
  access_sandboxes: [
    { principals: named('dev'), users: named('nobody') },
    { principals: named('dev'), users: none },
  ],
  view_tasks: [
    { principals: named('dev'), users: named('nobody') },
    { principals: named('dev'), users: none },
  ],
  run_tasks: [
    { principals: named('dev'), users: named('nobody') },
    { principals: named('dev'), users: none },
  ],
  mount_host_paths: [{ principals: named('dev'), paths: none }],
  prune_images: [{ principals: named('dev'), images: none }],
}

test('a login reads the files of the users that the rules name, and of no others', async () => {
  const { lab, call } = await withTasks()
  assert.ok((await call('dev', 'LIST_FILES', sandboxOf('shop'))).list_files)
  const { error } = await call('dev', 'LIST_FILES', sandboxOf('store'))
  assert.is(error.code, 'DENIED')
  assert.equal(error.details, { principal: 'dev', action: 'access_sandboxes root', object: 'root' })
  for (const login of ['ops', undefined])
    assert.ok((await call(login, 'LIST_FILES', sandboxOf('store'))).list_files)
  await lab.world.stop()
})

test('the rules apply to the sandbox that a path leads to', async () => {
  const { lab, call } = await withTasks()
  const path = `${sandboxOf('shop').path}../../../store/runs/latest`
  assert.is((await call('dev', 'LIST_FILES', { path })).error.details.object, 'root')
  assert.ok((await call('ops', 'LIST_FILES', { path })).list_files)
  await lab.world.stop()
})

test('containers of an operator follow the rules for its tasks', async () => {
  const { lab, call } = await withTasks()
  const refused = async (user: string, volumes: object[] = [], linux_info = {}) => {
    const launch = { container_id: { value: 'own' }, command: { value: 'true', user } }
    const container = { type: 'MESOS', volumes, linux_info }
    return (await call('dev', 'LAUNCH_CONTAINER', { ...launch, container })).error?.details.action
  }
  assert.is(await refused('root'), 'launch_standalone_containers root')
  assert.is(await refused(''), 'launch_standalone_containers root')
  const volume = { host_path: '/srv', container_path: 'srv', mode: 'RW' }
  assert.is(await refused('nobody', [volume]), 'mount_host_paths /srv')
  const devices = [{ host_path: '/dev/fuse' }]
  assert.is(await refused('nobody', [], { devices }), 'mount_host_paths /dev/fuse')
  assert.is(await refused('nobody', [], { privileged: true }), 'run_tasks root')
  await lab.world.stop()
})

test('lists omit entries that the caller may not see', async () => {
  const { lab, call } = await withTasks()
  const names = async (login: string) =>
    Object.values((await call(login, 'GET_TASKS')).get_tasks)
      .flat()
      .map(({ name }: Answer) => name)
  assert.equal(await names('dev'), ['shop'])
  assert.equal(await names('ops'), ['shop', 'store'])
  await lab.world.stop()
})

/** The ids of the containers that a login sees, by task. */
async function containersOf(call: (login: string, type: string) => Answer, login: string) {
  const { containers } = (await call(login, 'GET_CONTAINERS')).get_containers
  return Object.fromEntries(
    containers.map((each: Answer) => [each.executor_id.value, each.container_id]),
  )
}

test('the executor and the container of a hidden task are hidden, too', async () => {
  const { lab, call } = await withTasks()
  assert.equal(Object.keys(await containersOf(call, 'dev')), ['shop'])
  for (const type of ['GET_STATE', 'GET_EXECUTORS']) {
    const answer = JSON.stringify(await call('dev', type))
    assert.match(answer, 'shop', type)
    assert.not.match(answer, 'store', type)
  }
  await lab.world.stop()
})

test('calls about a container follow the rules for the tasks of its user', async () => {
  const { lab, call } = await withTasks()
  const { shop, store } = await containersOf(call, 'ops')
  for (const verb of ['wait', 'kill', 'remove']) {
    const error = async (container_id: object) =>
      (await call('dev', `${verb.toUpperCase()}_CONTAINER`, { container_id })).error
    assert.is((await error(store)).message, `dev may not ${verb}_standalone_containers root.`)
    assert.is.not((await error(shop))?.code, 'DENIED', verb)
    assert.is((await error({ value: 'absent' })).code, 'NOT_FOUND', verb)
  }
  assert.is(
    (await call('dev', 'LIST_FILES', { path: '/containers/absent' })).error.code,
    'NOT_FOUND',
  )
  await lab.world.stop()
})

test('killing the container of a task needs the permission to kill that task', async () => {
  const teardown_frameworks = [{ principals: named('dev', 'oncall'), framework_principals: none }]
  const kill_standalone_containers = [{ principals: named('oncall'), users: named('nobody') }]
  const { lab, call } = await withTasks({ teardown_frameworks, kill_standalone_containers })
  const container_id = (await containersOf(call, 'ops')).shop
  const kill = async (login: string) =>
    (await call(login, 'KILL_CONTAINER', { container_id })).error
  assert.match((await kill('dev')).message, 'may not teardown_frameworks')
  assert.is.not((await kill('oncall'))?.code, 'DENIED')
  await lab.world.stop()
})

test('the rules name who may remove images', async () => {
  const { lab, call } = await withTasks()
  assert.is((await call('dev', 'PRUNE_IMAGES')).error.code, 'DENIED')
  assert.equal(await call('ops', 'PRUNE_IMAGES'), { freed_bytes: 0 })
  await lab.world.stop()
})

test('a node speaks for its clients, and a client for itself alone', async () => {
  const { lab, call } = await withTasks()
  const code = async (login: string | undefined, for_principal: string) =>
    (await call(login, 'LIST_FILES', sandboxOf('store'), { for_principal })).error?.code
  assert.is(await code(undefined, 'dev'), 'DENIED')
  assert.is(await code(undefined, 'ops'), undefined)
  assert.is(await code('dev', 'ops'), 'DENIED')
  await lab.world.stop()
})

test.run()
