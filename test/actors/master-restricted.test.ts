/** What a framework may do with a login that is issued today. */
import { type Document, launch, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: restricted frameworks')

const allowing = (field: string, ...values: string[]) => [
  { principals: { values: ['shop'] }, [field]: { values } },
]
const as = (user: string) => ({ command: { value: 'true', user } })
const within = (fields: object) => ({ container: { type: 'MESOS', ...fields } })
const volume = { mode: 'RO', container_path: 'etc', host_path: '/etc' }
const capabilities = { capabilities: ['SETUID'] }

const wishes: Readonly<Record<string, object>> = {
  plain: {},
  container: within({}),
  postgres: as('postgres'),
  mount: within({ volumes: [volume] }),
  capability: within({ linux_info: { effective_capabilities: capabilities } }),
  group: within({ linux_info: { group_add: ['0'] } }),
  docker: { container: { type: 'DOCKER', docker: { image: 'app' } } },
}

async function secured(acls: object = {}) {
  const m = await masterWorld({ authenticate: true, acls: JSON.stringify(acls) })
  m.world.broker.tags.set('shop', ['restricted'])
  return m
}

/** The wishes that are refused, and the tasks that reach the agent. */
async function outcome(acls?: object) {
  const m = await secured(acls)
  await m.agent('a')
  const framework = await m.framework({ id: { value: 'shop' }, user: 'nobody' }, { login: 'shop' })
  const offer = await framework.offer()
  const tasks = Object.entries(wishes).map(([id, fields]) => ({
    ...task(id, offer, [scalar('cpus', 0.1)]),
    ...fields,
  }))
  await framework.accept(offer, [launch(...tasks)])
  await m.world.settle()
  const refused = framework.updates
    .filter(({ reason }: Document) => reason === 'REASON_TASK_UNAUTHORIZED')
    .map(({ task_id }: Document) => task_id.value)
  const launched = (await m.operate({ type: 'GET_TASKS' })).get_tasks.tasks
  const { container } = launched.find(({ task_id }: Document) => task_id.value === 'container')
  await m.stop()
  return { refused, usesSetuid: container.linux_info?.no_new_privileges !== true }
}

test('without a rule, its tasks run as nobody, stay nobody, and mount nothing', async () => {
  const refused = ['postgres', 'mount', 'capability', 'group', 'docker']
  assert.equal(await outcome(), { refused, usesSetuid: false })
})

test('a rule gives it what the rule names', async () => {
  const some = {
    run_tasks: allowing('users', 'postgres'),
    mount_host_paths: allowing('paths', '/etc'),
  }
  assert.equal((await outcome(some)).refused, ['capability', 'group', 'docker'])
  const root = await outcome({ run_tasks: allowing('users', 'root') })
  assert.equal(root, { refused: ['postgres', 'mount'], usesSetuid: true })
})

test('it has the role of its name, unless a team has that', async () => {
  const m = await secured()
  const subscribe = () => m.framework({ id: { value: 'shop' }, role: 'shop' }, { login: 'shop' })
  assert.is((await subscribe()).answer.error, undefined)
  await m.operate({ type: 'ADD_TEAM', add_team: { name: 'shop', settings: {} } })
  assert.is((await subscribe()).answer.error?.code, 'DENIED')
  await m.stop()
})

test('it cannot act for the subscription of an older login of its name', async () => {
  const m = await masterWorld({ authenticate: true })
  const framework = await m.framework({ id: { value: 'shop' } }, { login: 'shop' })
  m.world.broker.tags.set('shop', ['restricted'])
  assert.is((await framework.call('REVIVE')).error?.code, 'NOT_SUBSCRIBED')
  await m.stop()
})

test('it does not gain the rights of a framework from before there were logins', async () => {
  const m = await secured()
  const info = { id: { value: 'shop' }, role: 'ads' }
  await m.framework(info)
  assert.is((await m.framework(info, { login: 'shop' })).answer.error?.code, 'DENIED')
  await m.stop()
})

test.run()
