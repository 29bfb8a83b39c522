/** A token has only the rights that somebody has named. */
import { join } from 'node:path'
import { Authority } from '../../../src/security/broker/authority.ts'
import { kindOf } from '../../../src/security/http/credentials.ts'
import { readTokens } from '../../../src/security/http/token-file.ts'
import { meseta } from '../../support/meseta.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('security token')

function cluster() {
  const directory = temporaryDirectory('tokens')
  const logins = [
    { role: 'member', name: 'ann' },
    { role: 'framework', name: 'shop' },
  ] as const
  Authority.create(directory, { cluster: 'c', masters: ['m1'], brokers: [] }, logins, new Date())
  return {
    token: (line: string) => meseta(['security', 'token', ...line.split(' '), '--dir', directory]),
    kinds: () =>
      readTokens(join(directory, 'http.json')).map((each) => `${each.principal}: ${kindOf(each)}`),
  }
}

test("a name that is not a member's is refused, unless an option names its rights", async () => {
  const { token, kinds } = cluster()
  const mistyped = await token('anne')
  assert.equal([mistyped.code, mistyped.stdout], [2, ''])
  assert.match(mistyped.stderr, /Did you mean ann\?.*--operator/s)
  assert.is((await token('shop')).code, 2)
  await token('ops --operator')
  await token('prometheus --metrics')
  assert.is((await token('prometheus')).code, 2)
  assert.equal(kinds(), ['ops: operator', 'prometheus: metrics'])
})

test('a member never gets more than her teams have', async () => {
  const { token, kinds } = cluster()
  assert.match((await token('ann --operator')).stderr, 'ann is a member')
  await token('spark --member')
  assert.equal(kinds(), ['ann: member', 'spark: member'])
})

test.run()
