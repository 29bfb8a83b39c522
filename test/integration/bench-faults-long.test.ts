/** `meseta bench framework --faults`: both SDKs pass, and each check finds its mistakes. */
import type { CheckResult } from '../../src/cli/commands/bench/faults.ts'
import { Running } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { python, pythonCommand } from '../support/python.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('meseta bench framework --faults')
const withPython = test.skipIf(programProblem(python))
const slow = { timeoutMs: 400_000 }
const mistaken = [process.execPath, 'test/support/mistaken-framework.mjs']

async function check(options: string, program: readonly string[], exitCode: number) {
  const line = `bench framework --faults --agents 3 -o json ${options} --`
  const { code, stdout, stderr } = await new Running([...line.split(' '), ...program]).ended
  assert.is(code, exitCode, stdout + stderr)
  return JSON.parse(stdout).checks as CheckResult[]
}

async function passesAll(program: readonly string[]): Promise<void> {
  const checks = await check('--timeout 2m', program, 0)
  assert.is(checks.filter(({ passed }) => passed).length, 6)
}

/** @param timeout short where the check waits in vain */
function finds(name: string, mistake: string, did: RegExp, timeout = '2s'): void {
  test(`${name} fails a framework that ${mistake}`, slow, async () => {
    const checks = await check(`--only ${name} --timeout ${timeout}`, [...mistaken, mistake], 1)
    assert.is(checks.length, 1)
    assert.match(checks[0]!.did, did)
  })
}

withPython('a framework in Python passes', slow, () =>
  passesAll([...pythonCommand(), 'examples/hello-framework.py']),
)

finds('failover', 'takes a new id', /with another id/, '2m')
finds('broker-restart', 'subscribes only once', /did not subscribe again/)
finds('lost-accept', 'names no tasks', /never asked about 3 tasks/)
finds('lost-agent', 'never revives', /lost 3 tasks, and neither launched/)
finds('rescinded-offers', 'keeps rescinded offers', /on an offer that had been rescinded/, '2m')
finds('repeated-updates', 'acknowledges once', /did not acknowledge/)

test.leaveRestToRelease()

test("the SDK's example passes", slow, () =>
  passesAll([process.execPath, '--import', 'tsx', 'examples/hello-framework.mts']),
)

test('a framework that uses HTTP passes', slow, () =>
  passesAll([process.execPath, 'test/support/http-framework.mjs']),
)

test('the framework without a mistake passes', slow, () => passesAll([...mistaken, 'none']))

finds('failover', 'ignores new leaders', /did not subscribe again/)
finds('failover', 'never reconciles', /but did not reconcile/, '10s')
finds('failover', 'keeps its stream id', /with its former stream_id/, '10s')
finds('rescinded-offers', 'replaces nothing', /did not launch the dropped tasks again/)
finds('repeated-updates', 'sends a list as the uuid', /malformed call: .*uuid/, '5s')
finds('repeated-updates', 'replaces after every end', /launched further tasks/, '2m')
finds('repeated-updates', 'counts every end', /tore down while tasks still ran/, '2m')

test('a program that never subscribes ends the checks', slow, async () => {
  const checks = await check('--timeout 2m', ['sh', '-c', 'exit 3'], 1)
  assert.is(checks.length, 1)
  assert.match(checks[0]!.did, /did not subscribe .* exited with code 3\.$/)
})

test.run()
