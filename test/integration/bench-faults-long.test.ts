/** `meseta bench framework --faults`: both SDKs pass, and each check finds its mistakes. */
import { readdirSync } from 'node:fs'
import type { CheckResult } from '../../src/cli/commands/bench/faults.ts'
import { mesetaCommand } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { python, pythonCommand } from '../support/python.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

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
  assert.is(checks.filter(({ passed }) => passed).length, checks.length)
  assert.is(checks.length, 11)
}

/** @param timeout short where the check waits in vain */
function finds(name: string, mistake: string, did: RegExp, timeout = '2s'): void {
  test(`${name} fails a framework that ${mistake}`, slow, async () => {
    const checks = await check(`--only ${name} --timeout ${timeout}`, [...mistaken, mistake], 1)
    assert.is(checks.length, 1)
    assert.match(checks[0]!.did, did)
  })
}

withPython('a framework in Python passes the checks that wait for no time-out', slow, async () => {
  const only =
    'failover,broker-restart,lost-accept,lost-agent,rescinded-offers,repeated-updates,failed-task,program-restart'
  const program = [...pythonCommand(), 'examples/workers-framework.py']
  await check(`--only ${only} --timeout 2m`, program, 0)
})

finds('failover', 'takes a new id', /with another id/, '2m')

test.leaveRestToRelease()

finds('broker-restart', 'subscribes only once', /did not subscribe again/)
finds('lost-accept', 'names no tasks', /never asked about 3 tasks/)
finds('lost-agent', 'never revives', /lost 3 tasks, and neither launched/)
finds('rescinded-offers', 'keeps rescinded offers', /on an offer that had been rescinded/, '2m')
finds('repeated-updates', 'acknowledges once', /did not acknowledge/)
finds('failed-task', 'ignores failures', /saw its tasks fail, and neither launched/)
finds(
  'program-restart',
  'ignores its earlier tasks',
  /launched 3 new tasks, and left 2 earlier ones/,
  '5s',
)

const examples = readdirSync('examples').filter((name) => /-framework\.\w+$/.test(name))
/** The cluster of a check has no state. */
const withState = [
  'sh',
  '-c',
  '$2 start --name s1 state --work-dir "$(mktemp -d -p "$1")" & shift 2; exec "$@"',
]

for (const name of examples) {
  const file = `examples/${name}`
  if (name.endsWith('.py'))
    withPython(`${file} passes`, slow, () => passesAll([...pythonCommand(), file]))
  else
    test(`${file} passes`, slow, () => {
      const before = name.startsWith('state')
        ? [
            ...withState,
            'sh',
            temporaryDirectory('state'),
            [process.execPath, ...mesetaCommand()].join(' '),
          ]
        : []
      return passesAll([...before, process.execPath, '--import', 'tsx', file])
    })
}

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
finds('dead-host', 'waits for a dead host', /lost touch with 3 tasks, and neither launched/)
finds('program-restart', 'forgets its id', /another id, .* failover_timeout of 600 s/)
finds('program-restart', 'never reconciles', /did not ask about its earlier tasks/)
finds('lost-broker', 'never pings', /stayed with the dead broker/)
finds('cut-off-broker', 'never changes brokers', /stayed with the broker that reaches no master/)

test('a program that never subscribes ends the checks', slow, async () => {
  const checks = await check('--timeout 2m', ['sh', '-c', 'exit 3'], 1)
  assert.is(checks.length, 1)
  assert.match(checks[0]!.did, /did not subscribe .* exited with code 3\.$/)
})

test.run()
