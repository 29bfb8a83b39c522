import { loginSecretProblem, loginsFor } from '../../src/containers/images/logins.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the secret registry-login')

test('a value without a login is explained, and not quoted', () => {
  assert.match(loginSecretProblem('sesame')!, /is not JSON.* "auths"/)
  assert.not.match(loginSecretProblem('sesame')!, 'sesame')
  for (const text of ['{"credsStore":"pass"}', '{"auths":{"hub":{}}}', 'null'])
    assert.match(loginSecretProblem(text)!, /has no login.* "auths"/)
})

test('a password or an identity token counts', () => {
  for (const hub of [{ auth: 'YTpi' }, { username: 'a', password: 'b' }, { identitytoken: 't' }])
    assert.is(loginSecretProblem(JSON.stringify({ auths: { hub } })), undefined)
})

test('a secret of that name with other content leaves pulls without a login', async () => {
  const { auths, advice } = await loginsFor('images.example', '', { login: 'sesame', env: {} })
  assert.equal(auths, {})
  assert.match(advice, 'In the secret registry-login, only a name and a password')
})

test.run()
