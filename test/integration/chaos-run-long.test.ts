/** A short run of `npm run chaos`, and one that is interrupted. */
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { RunResult } from '../chaos/run.ts'
import { networkProblem } from '../support/network.ts'
import { programArgs } from '../support/program.ts'
import { testSeed } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('chaos run')
const program = fileURLToPath(new URL('../chaos/main.ts', import.meta.url))

interface Run {
  readonly child: ChildProcess
  /** All that it starts inherits this as the place of its files. */
  readonly directory: string
  readonly output: { out: string; err: string }
  readonly code: Promise<number | null>
}

function start(...args: string[]): Run {
  const directory = temporaryDirectory('chaos-run')
  const child = spawn(
    process.execPath,
    [...programArgs(program), '--seed', `${testSeed}`, ...args],
    {
      env: { ...process.env, TMPDIR: directory },
      stdio: ['ignore', 'pipe', 'pipe'],
      // A group of its own, as a terminal gives, so that Ctrl-C can be sent to all of it.
      detached: true,
    },
  )
  process.once('exit', () => {
    for (const pid of processesOf(directory)) process.kill(pid, 'SIGKILL')
  })
  const output = { out: '', err: '' }
  child.stdout?.on('data', (chunk) => {
    output.out += chunk
  })
  child.stderr?.on('data', (chunk) => {
    output.err += chunk
  })
  const code = new Promise<number | null>((resolve) => child.once('close', resolve))
  return { child, directory, output, code }
}

/** Everything that was started, directly or not, with this as the place of its files, and still runs. */
function processesOf(directory: string): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`TMPDIR=${directory}\0`)
      } catch {
        // No process, one that has just ended, or somebody else's.
        return false
      }
    })
}

/** A killed process takes a moment to go. */
const allEnded = (directory: string) =>
  until(() => processesOf(directory).length === 0, { what: 'the end of all processes' })

const withNetworks = test.skipIf(networkProblem())

withNetworks(
  'nothing is lost or done twice, whatever happens to the cluster',
  {
    timeoutMs: 400_000,
  },
  async () => {
    const kinds = 6
    const args = [
      '--seconds',
      '3600',
      '--faults',
      `${kinds}`,
      '--every',
      '1',
      '--rate',
      '20',
      '--json',
    ]
    const { directory, output, code } = start(...args)
    assert.is(await code, 0, `${output.err}${output.out}`)
    const result = JSON.parse(output.out) as RunResult
    assert.equal(result.violations, [])
    assert.is(Object.keys(result.faults).length, kinds, output.err)
    assert.is(result.recoveriesMs.length, kinds)
    // Launches that were lost with a master or a broker are honestly told as such.
    const { states } = result.tasks
    assert.ok((states.TASK_FINISHED ?? 0) > 0.7 * result.launched, JSON.stringify(states))
    assert.ok(result.epochs.epochs.length > 1)
    assert.ok(result.log.compared > 0)
    await allEnded(directory)
  },
)

test('a run that finds a violation keeps its seed and its logs', {
  timeoutMs: 180_000,
}, async () => {
  const reports = temporaryDirectory('reports')
  const options = ['--faults', '1', '--every', '1', '--rate', '20', '--report', reports]
  const { directory, output, code } = start(...options)
  await until(() => /follower|leader|broker/.test(output.out), {
    what: 'a fault',
    timeoutMs: 120_000,
  })
  const [cluster = ''] = readdirSync(directory).filter((name) => name.startsWith('meseta-cluster-'))
  appendFileSync(join(directory, cluster, 'ran.log'), 't0\n')
  assert.is(await code, 1, `${output.err}${output.out}`)
  const [folder = ''] = readdirSync(reports)
  assert.match(output.out, `the logs are in ${join(reports, folder)}`)
  const kept = (name: string) => readFileSync(join(reports, folder, name), 'utf8')
  assert.is(JSON.parse(kept('settings.json')).seed, `${testSeed}`)
  assert.match(kept('run.log'), 'the command of t0 ran more than once')
  assert.match(kept('framework.log'), '"task":"t0","state":"TASK_FINISHED"')
  assert.match(kept('master-1.log'), 'log replica')
  assert.match(kept('agent-3.log'), 'agent running')
})

test('Ctrl-C ends it early, and leaves nothing behind', { timeoutMs: 180_000 }, async () => {
  const { child, directory, output, code } = start('--every', '1', '--rate', '20')
  await until(() => /follower|leader|broker/.test(output.out), {
    what: `a fault; it said:\n${output.err}${output.out}`,
    timeoutMs: 120_000,
  })
  assert.ok(processesOf(directory).length > 10)
  process.kill(-child.pid!, 'SIGINT')
  assert.is(await code, 130, `${output.err}${output.out}`)
  await allEnded(directory)
})

test('invalid usage is reported', async () => {
  const { output, code } = start('--seconds', 'many')
  assert.is(await code, 2)
  assert.match(output.err, '--seconds must be a number above 0')
})

test.run()
