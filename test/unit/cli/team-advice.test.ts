/** What the command tells the members and the administrators of teams. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loginTags } from '../../../protocol/access/teams.ts'
import { explainRefusal, explainToMember } from '../../../src/cluster/refused-login.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('advice for teams')

test('an expired login names the command that renews it', () => {
  const file = join(temporaryDirectory('expired'), 'tim.creds')
  const adviceFor = (...tags: string[]) => {
    const claims = JSON.stringify({ name: 'tim', exp: 1, nats: { tags } })
    writeFileSync(file, `a.${Buffer.from(claims).toString('base64url')}.b`)
    return explainRefusal(file, '', 2000) ?? ''
  }
  assert.match(adviceFor(loginTags.member, loginTags.team), 'meseta team member login tim')
  assert.match(adviceFor(), 'meseta security issue ROLE tim')
})

test('a member hears that a command which talks to nodes needs an administrator', () => {
  const file = join(temporaryDirectory('member'), 'ann.creds')
  const claims = JSON.stringify({ name: 'ann', nats: { tags: [loginTags.member] } })
  writeFileSync(file, `a.${Buffer.from(claims).toString('base64url')}.b`)
  const refusal = 'the broker does not let this user subscribe to meseta.pid.asker-1.*'
  assert.match(explainToMember(file, refusal, 'meseta')?.advice ?? '', 'administrator')
})

test.run()
