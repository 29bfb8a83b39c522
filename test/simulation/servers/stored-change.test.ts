/** A command stores a revocation, and ends before any server has got it. Nobody repeats it. */
import { storeChange } from '../../../src/host/files/changes.ts'
import { assert, suite } from '../../support/suite.ts'
import { Computer } from './computer.ts'
import type { Operator } from './operator.ts'
import { runServers } from './run.ts'

const test = suite('a stored change of the servers')

async function withThreeServers(story: (operator: Operator) => Promise<void>): Promise<void> {
  const { failure } = await runServers('servers:1', {}, async (operator) => {
    await operator.init(new Computer(operator.world), { agent: false })
    for (const joiner of [new Computer(operator.world), new Computer(operator.world)]) {
      await operator.addServer(joiner, { agent: false })
      await operator.awaitUp(joiner)
    }
    await operator.settle()
    await story(operator)
  })
  assert.is(failure?.reason, undefined)
}

test('an interrupted revocation holds within 20 s, although its machine never returns', () =>
  withThreeServers(async (operator) => {
    const { name, credentials } = await operator.issueLogin()
    const [lost, ...others] = operator.servers
    const admitting = () => others.filter((each) => each.program('broker')!.admits(credentials))
    await operator.world.pass(20_000)
    await lost!.run((host) =>
      storeChange(host, (draft) => draft.authority.revoke(name, host.now())),
    )
    lost!.powerOff()
    assert.is(admitting().length, 2)
    await operator.world.pass(20_000)
    assert.is(admitting().length, 0)
  }))

test('idle servers do not read the state, because each read is an election', () =>
  withThreeServers(async ({ world }) => {
    const reads = () => world.situations.get('the stored authority is read')!
    await world.pass(20_000)
    const before = reads()
    assert.ok(before >= 3, `${before} reads`)
    await world.pass(120_000)
    assert.is(reads(), before)
  }))

test.run()
