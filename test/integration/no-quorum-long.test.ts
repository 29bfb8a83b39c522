/** What `meseta status` says on a server that has lost the majority. */
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('no quorum')
const one = new Server('one', await freePorts())
const two = new Server('two', await freePorts())
test.after(() => Promise.all([one.stop(), two.stop()]))

test('status names the missing server, and the next step', { timeoutMs: 600_000 }, async () => {
  const lines = await one.start('init --no-agent')
  await two.start(`${/join \S+\.server\..*/.exec(lines)?.[0]} --no-agent`)
  await two.stop()
  const explained = async () => {
    const { stderr } = await one.try('status --request-timeout-ms 10000')
    return /server two does not answer.*\n +Start its host/.test(stderr) ? stderr : undefined
  }
  const error = await until(explained, { what: 'the end of the lease', ...patiently })
  assert.match(error, /^ +no quorum .*\(no-quorum\)$/m)
})

test.run()
