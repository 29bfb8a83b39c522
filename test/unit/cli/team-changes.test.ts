/** `team set` and `quota set` change only what they name. */
import { changedList } from '../../../src/cli/commands/team/lists.ts'
import { changedAmounts } from '../../../src/cli/options/quota.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('changes of teams and quotas')

const present = { cpus: { value: 2 }, mem: { value: 100 } }
const limits = (given: string | undefined) => changedAmounts(present, given, '--limit')
const users = (given: string) => changedList(['postgres', 'root'], given, '--users')

test('a limit leaves the others as they are', () => {
  assert.equal(limits('disk:7'), { ...present, disk: { value: 7 } })
  assert.equal(limits('cpus:0'), { ...present, cpus: { value: 0 } })
  assert.equal(limits(undefined), present)
})

test('"none" lifts one limit, or all', () => {
  assert.equal(limits('mem:none'), { cpus: present.cpus })
  assert.equal(limits('mem:none,cpus:3'), { cpus: { value: 3 } })
  assert.equal(limits('cpus:3; mem:none; disk:7'), { cpus: { value: 3 }, disk: { value: 7 } })
  assert.equal(limits('cpus:none,mem:none'), {})
  assert.equal(limits('none'), {})
  assert.throws(() => limits('cpus:none,cpus:1'), /duplicate cpus/)
})

test('a list gains and loses only the entries that are named', () => {
  assert.equal(users('+redis'), ['postgres', 'root', 'redis'])
  assert.equal(users('-root,+redis'), ['postgres', 'redis'])
  assert.equal(users('root,postgres,redis'), ['postgres', 'root', 'redis'])
  assert.equal(users('none,redis'), ['redis'])
  assert.equal(users('none'), [])
})

test('a list that leaves out an entry is refused, and so is the removal of an unknown one', () => {
  assert.throws(() => users('redis'), /does not say what becomes of postgres, root/)
  assert.throws(() => users('postgres'), /does not say what becomes of root/)
  assert.throws(() => users('-rot'), /has no rot/)
  assert.throws(() => users('-postgres,-rot'), /has no rot/)
  assert.throws(() => users(''), /give names/)
})

test.run()
