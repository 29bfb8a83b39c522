/** The key `pull_policy` of a Compose file. */
import { convert, web } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('pull_policy in Compose files')

test('each value becomes that of the document, except the default', async () => {
  for (const [keys, expected] of Object.entries({
    'pull_policy: Always': 'always',
    'pull_policy: never': 'never',
    'pull_policy: every_12h': 'every_12h',
    'pull_policy: refresh, pull_refresh_after: 1w': 'every_1w',
    'pull_policy: if_not_present': undefined,
    'pull_policy: never, build: .': undefined,
  }))
    assert.is((await web(keys)).pull_policy, expected, keys)
})

test('a sidecar has its own, and an unknown one is an error', async () => {
  const file = (policy: string) => `services:
  web: { image: app }
  log: { image: log, network_mode: "service:web", pull_policy: ${policy} }`
  assert.equal((await convert(file('daily'))).web.pull_policy, { log: 'daily' })
  assert.match((await convert(file('often'))).errors[0], /pull_policy .*every_12h/)
})

test.run()
