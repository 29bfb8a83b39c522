/** A run of the tests leaves no process and no mount, however it ends. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runReaped } from '../runner/reaper.ts'
import { rootProblem } from '../support/needs.ts'
import { isRunning } from '../support/process.ts'
import { programArgs } from '../support/program.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the end of a run')

/** Starts an orphan with its own session and no variables, and waits until it has written its id. */
const daemon = (prelude = ':') => `
  (env -i setsid sh -c '${prelude}; echo $$ >pid; exec sleep 1000' &) >/dev/null 2>&1
  until test -s pid; do sleep 0.01; done`

const daemonIn = (directory: string): Promise<number> =>
  until(() => Number(readFileSync(join(directory, 'pid'), 'utf8')), { what: 'the daemon' })

async function reaped(script: string, graceSeconds = 60) {
  const cwd = temporaryDirectory()
  const { signal } = new AbortController()
  const options = { cwd, env: process.env, log: join(cwd, 'log'), graceSeconds, signal }
  return { cwd, failure: await runReaped(['sh', '-c', script], options) }
}

/** Starts the runner on one file, which runs a script and then the code. */
function startRunner(script: string, code: string) {
  const directory = temporaryDirectory()
  const scratch = temporaryDirectory()
  const body = `
    require('node:child_process').execSync(${JSON.stringify(script)}, { cwd: __dirname })
    ${code}`
  writeFileSync(join(directory, 'a.test.ts'), body)
  const args = [...programArgs(join(import.meta.dirname, '../run.ts')), '--in', directory]
  const env = { ...process.env, TMPDIR: scratch }
  const runner = spawn(process.execPath, args, { env, stdio: 'ignore' })
  const leftovers = () => readdirSync(scratch).filter((name) => name.startsWith('meseta'))
  return { runner, directory, leftovers, ended: once(runner, 'exit') }
}

const forever = 'setInterval(() => {}, 1000)'

test('the result is that of the command, not of what it left', async () => {
  assert.is((await reaped(daemon())).failure, undefined)
  assert.is((await reaped(`${daemon()}; exit 3`)).failure, 'exit code 3')
  assert.is((await reaped(`${daemon()}; kill -KILL $$`)).failure, 'SIGKILL')
})

test('a daemon may clean up, even if it is stopped', async () => {
  const script = `
    setsid sh -c 'trap "touch cleaned; exit" TERM; echo $$ >pid; kill -STOP $$; sleep 1' &
    until grep -qs ') T' /proc/$(cat pid)/stat; do sleep 0.01; done`
  assert.ok(existsSync(join((await reaped(script)).cwd, 'cleaned')))
})

test('a daemon that ignores SIGTERM is killed', async () => {
  const { cwd } = await reaped(daemon('trap "" TERM'), 0)
  assert.not.ok(isRunning(await daemonIn(cwd)))
})

test('a test file that crashes leaves no daemon', async () => {
  const { directory, ended } = startRunner(daemon(), `process.kill(process.pid, 'SIGKILL')`)
  assert.equal(await ended, [1, null])
  assert.not.ok(isRunning(await daemonIn(directory)))
})

test('after Ctrl-C, the runner exits when its processes and files are gone', async () => {
  const { runner, directory, leftovers, ended } = startRunner(daemon(), forever)
  const pid = await daemonIn(directory)
  runner.kill('SIGINT')
  assert.equal(await ended, [130, null])
  assert.equal([isRunning(pid), leftovers()], [false, []])
})

test('a runner that is killed leaves no daemon', async () => {
  const { runner, directory } = startRunner(daemon(), forever)
  const pid = await daemonIn(directory)
  runner.kill('SIGKILL')
  await until(() => !isRunning(pid), { what: 'the end of the daemon' })
})

test.skipIf(rootProblem())('a forgotten mount is detached, and keeps its files', async () => {
  const script = 'mkdir "$TMPDIR/a b" && mount --bind . "$TMPDIR/a b" && touch mounted'
  const { directory, leftovers, ended } = startRunner(script, '')
  await ended
  assert.equal([existsSync(join(directory, 'mounted')), leftovers()], [true, []])
})

test.run()
