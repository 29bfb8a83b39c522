/** The short form of `npm run bad-year`. */
import { badYear } from '../bad-year/run.ts'
import { hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a bad year')
const onHosts = test.skipIf(hostsProblem())

onHosts('no write is lost and no run starts twice', { timeoutMs: 580_000 }, async () => {
  const say = (line: string) => process.stdout.write(`${line}\n`)
  const { violations, writes, runs } = await badYear({ short: true, reports: 'reports', say })
  assert.equal(violations, [])
  assert.ok(writes > 0 && runs > 0)
})

test.run()
