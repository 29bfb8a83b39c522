/** Accounts, of what the programs of several systems print. */
import { setpriv, su } from '../../../src/adapters/processes/user-command.ts'
import {
  findGroupName,
  findUser,
  ownUser,
  parseGroupName,
  parseGroups,
  parseMasterPasswd,
  parsePasswd,
} from '../../../src/adapters/system/users.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('accounts')
const eve = { name: 'eve', uid: 1000, gid: 100, home: '/home/eve', shell: '/bin/bash' }

test('names take precedence over numbers, in lines of getent and /etc/passwd', () => {
  const line = 'eve:x:1000:100:Eve,,,:/home/eve:/bin/bash\n'
  assert.equal(parsePasswd(line), eve)
  const odd = '1000:x:7:7::/:/bin/sh\n'
  assert.is(parsePasswd(line + odd, '1000')?.uid, 7)
  assert.equal(parsePasswd(line, '1000'), eve)
  assert.is(parsePasswd(line, 'tom'), undefined)
  assert.is(parsePasswd('nonsense'), undefined)
})

test('macOS has three more fields, and BusyBox has no name service', () => {
  const line = 'eve:********:1000:100::0:0:Eve:/home/eve:/bin/bash\n'
  assert.equal(parseMasterPasswd(line), eve)
  assert.is(parseMasterPasswd(''), undefined)
  assert.equal(parseGroups('100 4 27\n'), [100, 4, 27])
  assert.equal(parseGroups('id: unknown user eve'), [])
})

test('an account without home or shell gets the defaults of passwd(5)', () => {
  const { home, shell } = parsePasswd('app:x:9:9:::')!
  assert.equal([home, shell], ['/', '/bin/sh'])
})

test('root is found by name and by number; options and odd names are not users', async () => {
  assert.is((await findUser('root'))?.uid, 0)
  assert.is((await findUser('0'))?.name, 'root')
  for (const name of ['', '-h', 'a b', 'root:x', 'no-such-user'])
    assert.is(await findUser(name), undefined, name)
})

test('groups are found by number', async () => {
  const lines = 'root:x:0:\nstaff:x:50:eve,tom\n'
  assert.is(parseGroupName(lines, '50'), 'staff')
  assert.is(parseGroupName(lines, '5'), undefined)
  assert.is(parseGroupName('', '0'), undefined)
  assert.ok(['root', 'wheel'].includes((await findGroupName('0')) ?? ''))
  assert.is(await findGroupName('4242424'), undefined)
})

test('a process has a user even if its number has no account', async () => {
  const ids = { uid: 4_242_424, gid: 7, groups: [7, 8] }
  assert.equal(await ownUser(ids), { name: '4242424', ...ids, home: '/', shell: '/bin/sh' })
  assert.is((await ownUser({ uid: 0, gid: 0, groups: [0] })).name, 'root')
  assert.is((await ownUser()).uid, process.getuid?.())
})

test('setpriv or su switches to another user', () => {
  assert.equal(setpriv({ uid: 7, gid: 8, groups: [8, 9] }).slice(1), [
    '--reuid=7',
    '--regid=8',
    '--groups=8,9',
  ])
  assert.equal(su('eve'), ['su', '-s', '/bin/sh', '-c', 'exec "$@"', '--', 'eve', 'sh'])
})

test.run()
