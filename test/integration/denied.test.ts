/** What the permissions of a broker's user forbid is told at once, by name, wherever it comes to light. */
import { startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { meseta } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('denied by the broker')
let port = 0
const cleanups: Array<() => unknown> = []
test.before(async () => {
  const answersOnly = 'publish: "none", subscribe: "_INBOX.>"'
  const config = `authorization { users: [
    { user: stranger, password: p, permissions: { publish: "none", subscribe: "none" } }
    { user: listener, password: p, permissions: { ${answersOnly} } }
  ] }`
  const server = await startNatsServer({ config })
  cleanups.push(() => server.stop())
  port = server.port
})
test.after(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean()
})

const url = (user: string) => `nats://${user}:p@127.0.0.1:${port}`

for (const [user, args, refusal] of [
  ['listener', ['status'], 'publish on meseta.master.call'],
  ['listener', ['run', '--', 'true'], 'publish on meseta.master.call'],
  ['listener', ['actor', 'tree'], 'publish on $SRV.PING.meseta'],
  ['listener', ['events'], 'subscribe to meseta.events.>'],
  ['stranger', ['agent', 'ls'], 'subscribe to _INBOX.'],
  ['listener', ['start', '--name', 'a1', 'agent'], 'publish on meseta.node.a1.actors'],
] as const) {
  test(`meseta ${args.join(' ')} ends with exit code 5 if its user may not ${refusal}`, async () => {
    const { code, stdout, stderr } = await meseta(args, {
      MESETA_NATS_URL: url(user),
      MESETA_AGENT_WORK_DIR: temporaryDirectory('agent'),
    })
    assert.is(code, 5)
    assert.is(stdout, '')
    assert.ok(stderr.includes(`DENIED: the broker does not let this user ${refusal}`), stderr)
  })
}

test.run()
