/** As whom tasks run. */
import { runsAs } from '../../../actors/containers/index.ts'
import { memoryHost } from '../../../src/adapters/memory/memory-host.ts'
import type { User } from '../../../src/runtime/ports.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('users of tasks')

const user = (name: string, uid: number): User => ({
  name,
  uid,
  gid: uid,
  groups: [uid, 27],
  home: `/home/${name}`,
  shell: '/bin/sh',
})
const root = user('root', 0)
const eve = user('eve', 1000)
const tom = user('tom', 1001)
const hosts = {
  root: memoryHost({ users: [root, eve, tom] }),
  eve: memoryHost({ users: [eve, root, tom] }),
}

/** Agent, switch_user, the command's user, the framework's; as whom it runs, or a part of the refusal. */
const cases: ReadonlyArray<[keyof typeof hosts, boolean, string | undefined, string, string]> = [
  ['root', true, undefined, 'eve', 'eve'],
  ['root', true, 'tom', 'eve', 'tom'],
  ['root', true, '1001', 'eve', 'tom'],
  ['root', true, undefined, 'root', 'root'],
  ['root', true, undefined, '', 'root'],
  ['root', true, undefined, 'zoe', 'no user zoe'],
  ['root', true, 'zoe', 'eve', 'no user zoe'],
  ['root', false, undefined, 'eve', 'root'],
  ['root', false, 'eve', 'eve', '--no-switch-user'],
  ['root', false, 'root', 'eve', 'root'],
  ['eve', true, undefined, 'tom', 'eve'],
  ['eve', true, 'eve', 'tom', 'eve'],
  ['eve', true, '1000', 'tom', 'eve'],
  ['eve', true, 'tom', 'tom', 'cannot run a command as tom'],
  ['eve', true, 'root', 'tom', 'cannot run a command as root'],
  ['eve', false, 'tom', 'tom', 'cannot run a command as tom'],
  ['eve', true, 'root', 'root', 'cannot run a command as root'],
  ['eve', true, 'meseta-task', 'root', 'eve'],
  ['root', false, 'meseta-task', 'root', '--no-switch-user'],
]

for (const [agent, switchUser, command, framework, expected] of cases) {
  const asked = `a command of ${command ?? 'nobody in particular'}, framework of '${framework}'`
  test(`agent of ${agent}${switchUser ? '' : ' without switching'}, ${asked}: ${expected}`, async () => {
    const userRequest = {
      command: command === undefined ? {} : { user: command },
      framework: { name: 'f', user: framework },
      switchUser,
    }
    const found = await runsAs(userRequest, hosts[agent])
    if (!found.ok) {
      assert.match(found.error, expected)
      return
    }
    const { ids, variables } = found.value
    assert.is(variables.USER, expected)
    assert.is(variables.HOME, `/home/${expected}`)
    assert.equal(ids?.groups, expected === agent ? undefined : [ids?.uid, 27])
  })
}

test('an agent of root needs no account for meseta-task', async () => {
  const framework = { name: 'f', user: 'root' }
  const request = { command: { user: 'meseta-task' }, framework, switchUser: true }
  const found = await runsAs(request, hosts.root)
  assert.equal(found.ok && found.value.ids, { uid: 65_530, gid: 65_530, groups: [65_530] })
})

test("an agent that is not root runs a service that names the scheduler's user", async () => {
  const framework = { name: 'services', user: 'root' }
  const found = await runsAs({ command: { user: 'root' }, framework, switchUser: true }, hosts.eve)
  assert.is(found.ok && found.value.variables.USER, 'eve')
})

test.run()
