/** What `doctor` and the checks of a host say where the network policy does not hold. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { policyProblem } from '../../../src/host/checks/network-policy.ts'
import {
  hostFindings,
  taskFindings,
  userFindings,
} from '../../../src/host/doctor/network-policy.ts'
import { namesFiles } from '../../../src/names/directory.ts'
import { newTeam } from '../../../src/registry/teams.ts'
import { aclsOfPolicy } from '../../../src/security/acl/index.ts'
import { service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('findings about the network policy')

const aclsWith = (shop = {}) =>
  aclsOfPolicy({ teams: [newTeam('lab'), { ...newTeam('shop'), ...shop }], members: [] }).value
const texts = (findings: ReadonlyArray<{ what: string }>) =>
  findings.map(({ what }) => what).join('\n')

const ids = { agent_id: { value: 'a' }, framework_id: { value: 'f' }, executor_id: { value: 'e' } }
const task = (user: string, more = {}, role = 'shop/eu') => ({
  ...ids,
  name: 'db',
  state: 'TASK_RUNNING',
  resources: [{ name: 'cpus', allocation_info: { role } }],
  user,
  ...more,
})
const inNetwork = (name: string) => ({ container: { type: 'MESOS', network_infos: [{ name }] } })

test('doctor names each running task of a team that the rules do not restrict', () => {
  const about = (given: object) => texts(taskFindings(aclsWith(), [given], []))
  for (const user of ['root', 'nobody', 'meseta-task', 'team-lab'])
    assert.match(about(task(user)), new RegExp(`^tasks of shop .*\\(db\\).* as ${user},`))
  assert.match(about(task('root', { container: { image_user: true } })), 'the user of its image')
  const [{ next }] = taskFindings(aclsWith(), [task('meseta-task')], [])
  assert.match(next, /^Apply its file again with user = "team-\w+"/)
  assert.match(about(task('team-shop', inNetwork('lan'))), 'in the network lan')
  assert.match(about(task('root', { container: { type: 'DOCKER' } })), 'of type DOCKER')
})

test("doctor passes over restricted tasks, ended ones and an operator's", () => {
  const tasks = [
    task('team-shop'),
    task('root', inNetwork('bridge')),
    task('root', inNetwork('none')),
    task('root', { state: 'TASK_FINISHED' }),
    task('root', {}, 'services'),
  ]
  assert.equal(taskFindings(aclsWith(), tasks, []), [])
  const executor = { agent_id: ids.agent_id, executor_info: { ...ids, ...inNetwork('bridge') } }
  assert.equal(taskFindings(aclsWith(), [task('root')], [executor]), [])
})

test('doctor names the settings of teams that allow such tasks, and no default', () => {
  assert.equal(userFindings(aclsWith()), [])
  assert.match(texts(userFindings(aclsWith({ users: ['root', 'www'] }))), /single team.*: root$/)
  assert.match(texts(userFindings(aclsWith({ own_user: false }))), /no user of their own.*: shop$/)
})

test('doctor names the hosts without rules, once a port is closed', () => {
  const agents = [
    { hostname: 'h1', features: [{ name: 'network_policy' }] },
    { hostname: 'h2', features: [{ name: 'network_policy', missing: 'start it with --names' }] },
  ]
  const about = (more: object) => {
    const document = service.read({ command: 'x', ports: ['sql'], ...more }).value
    return hostFindings(aclsWith(), new Map([['shop/db', document]]), agents)
  }
  assert.match(texts(about({})), 'not enforced on h2:')
  assert.match(about({})[0].next, 'start it with --names')
  assert.equal(about({ reachable_from: 'all' }), [])
})

test('a host reports a resolver that is 15 s late with a table or a task', () => {
  const files = namesFiles(temporaryDirectory('policy'))
  const after = (seconds: number, revision: string) =>
    policyProblem(
      files,
      { revision },
      { revision: 'loaded', refusals: [], addresses: [] },
      Date.now() + seconds * 1000,
    )
  writeFileSync(files.table, '')
  assert.is(after(16, 'loaded'), undefined)
  assert.is(after(0, 'newer'), undefined)
  assert.match(after(16, 'newer'), 'has not loaded the newest rules')

  const ofFormerRelease = undefined
  assert.match(policyProblem(files, { revision: '' }, ofFormerRelease, Date.now()), 'any rules')

  mkdirSync(files.tasks)
  writeFileSync(`${files.tasks}/id.pending`, '')
  assert.is(after(0, 'loaded'), undefined)
  assert.match(after(16, 'loaded'), 'a task has started before')
})

test.run()
