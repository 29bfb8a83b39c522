/** What a login sees of the gateway's copy of the cluster. */
import { Contents } from '../../../actors/gateway/mirror/contents.ts'
import { FilteredMirror } from '../../../actors/gateway/mirror/filtered.ts'
import { Mirror } from '../../../actors/gateway/mirror/index.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { FrameworkState, Task } from '../../../protocol/v1/index.ts'
import { mayOf, parseAcls } from '../../../src/security/acl/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, what logins see')

const framework = (user: string): FrameworkState => ({
  framework_info: { user, name: user, id: { value: `F-${user}` } },
  active: true,
  connected: true,
  recovered: false,
})

const taskOf = (user: string, id = user): Task => ({
  name: id,
  task_id: { value: id },
  user,
  state: 'TASK_RUNNING',
  framework_id: { value: `F-${user}` },
  agent_id: { value: 'A' },
})

const added = (task: Task): ClusterEvent => ({ type: 'TASK_ADDED', task_added: { task } })

/** Two users have a framework with a task each; `web` may see only what runs as `web`. */
function scene() {
  const all = new Contents()
  for (const user of ['web', 'root']) {
    all.frameworks.set(`F-${user}`, framework(user))
    all.apply(added(taskOf(user)))
  }
  const whole = new Mirror()
  whole.show(all, true)
  const only = [
    { principals: { values: ['web'] }, users: { values: ['web'] } },
    { principals: { values: ['web'] }, users: { type: 'NONE' } },
  ]
  const acls = parseAcls({ view_frameworks: only, view_tasks: only, view_executors: only })
  assert.ok(acls.ok)
  const access = { acls: acls.value, authenticate: true }
  const seenBy = (principal: string) =>
    new FilteredMirror(whole, mayOf({ access }, { principal, kind: 'operator' }))
  return { whole, seenBy }
}

test('hidden frameworks and tasks appear neither in lists nor in sums', async () => {
  const { seenBy } = scene()
  const { frameworks, tasks } = await seenBy('web').read()
  assert.equal([...frameworks.keys()], ['F-web'])
  assert.equal(
    [...tasks].map(({ id }) => id),
    ['web'],
  )
  assert.equal(tasks.counts(), { TASK_RUNNING: 1 })
  assert.is((await seenBy('ops').read()).tasks.size, 2)
})

test('a taken offer names its taker only to those who see that framework', async () => {
  const { whole, seenBy } = scene()
  const offer = {
    agent_id: { value: 'A' },
    hostname: 'a',
    role: 'lab',
    resources: [],
    time: { nanoseconds: 1 },
  }
  const taken = [{ ...offer, by: { framework_id: { value: 'F-root' }, name: 'root' } }]
  const lending = { offers_lent: 0, offers_taken: 1, taken }
  whole.contents.frameworks.set('F-web', { ...framework('web'), lending })
  const takenIn = async (mirror: Mirror) =>
    (await mirror.read()).frameworks.get('F-web')?.lending?.taken
  assert.equal(await takenIn(seenBy('ops')), taken)
  assert.equal(await takenIn(seenBy('web')), [offer])
  assert.equal(await takenIn(new FilteredMirror(whole, (_, role) => role !== 'lab')), [])
})

test('reservations for hidden roles appear neither in lists nor in events', async () => {
  const all = new Contents()
  const cpus = (role: string) => ({
    name: 'cpus',
    type: 'SCALAR' as const,
    scalar: { value: 1 },
    reservations: [{ type: 'DYNAMIC' as const, role }],
  })
  const agent_info = { hostname: 'a', id: { value: 'A' } }
  const total_resources = [cpus('web'), cpus('db')]
  const agent = { agent_info, active: true, version: '1', total_resources }
  const event: ClusterEvent = { type: 'AGENT_ADDED', agent_added: { agent } }
  all.apply(event)
  const whole = new Mirror()
  whole.show(all, true)
  const seen = new FilteredMirror(whole, (_, role) => role !== 'db')
  assert.equal((await seen.read()).agents.get('A')?.total_resources, [cpus('web')])
  const heard: ClusterEvent[] = []
  const stop = seen.listen((each) => heard.push(each))
  whole.hear(event)
  const [first] = heard
  assert.ok(first?.type === 'AGENT_ADDED')
  assert.equal(first.agent_added.agent.total_resources, [cpus('web')])
  stop()
})

test('a framework of several teams has the resources of the live tasks that the login sees', async () => {
  const cpus = (value: number) => ({ name: 'cpus', type: 'SCALAR' as const, scalar: { value } })
  const all = new Contents()
  const shared = framework('root')
  const framework_info = { ...shared.framework_info, roles: ['shop', 'lab'] }
  all.frameworks.set('F-root', { ...shared, framework_info, allocated_resources: [cpus(3)] })
  for (const [at, role] of ['shop', 'shop', 'shop', 'lab'].entries()) {
    const resources = [{ ...cpus(1), allocation_info: { role } }]
    all.apply(
      added({ ...taskOf('root', `t${at}`), resources, ...(at === 0 && { state: 'TASK_FAILED' }) }),
    )
  }
  const whole = new Mirror()
  whole.show(all, true)
  const { frameworks } = await new FilteredMirror(whole, (_, role) => role !== 'lab').read()
  assert.equal(frameworks.get('F-root')?.allocated_resources, [cpus(2)])
})

test('events of hidden frameworks are filtered out', async () => {
  const { whole, seenBy } = scene()
  const web = seenBy('web')
  const heard: string[] = []
  const stop = web.listen((event) => heard.push(event.type))
  whole.hear(added(taskOf('root', 'second')))
  const status = { task_id: { value: 'root' }, state: 'TASK_FAILED', timestamp: 1 } as const
  const task_updated = { framework_id: { value: 'F-root' }, status, state: status.state }
  whole.hear({ type: 'TASK_UPDATED', task_updated })
  whole.hear({ type: 'FRAMEWORK_REMOVED', framework_removed: framework('root') })
  assert.equal(heard, [])

  whole.hear(added(taskOf('web', 'third')))
  assert.equal(heard, ['TASK_ADDED'])
  assert.is((await web.read()).tasks.size, 2)
  stop()
})

test.run()
