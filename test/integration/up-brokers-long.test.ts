/** `meseta up` with a cluster of brokers. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { meseta, RunningUp } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('up with three brokers')
const scratch = temporaryDirectory('scratch')
const slow = { timeoutMs: 180_000 }
const brokers = ['nats-server-1', 'nats-server-2', 'nats-server-3']
let up: RunningUp

test.before(async () => {
  const flags = ['--brokers', '3', '--agents', '2', '--resources', 'cpus:4', '--http-port', '0']
  up = await new RunningUp(flags).ready()
})
test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
})

test('every node gets the addresses of all brokers', async () => {
  assert.is(up.file.nats.split(',').length, 3)
  await until(() => 'scheduler' in up.file.pids, { what: 'the scheduler' })
  const nodes = ['agent-1', 'agent-2', 'gateway', 'master-1', ...brokers, 'scheduler']
  assert.equal(Object.keys(up.file.pids).sort(), nodes)
})

test('the web pages are not on their usual port, as was asked', () => {
  assert.ok(Number(new URL(up.webAddress).port) > 5060, up.stdout)
})

const asRoot = test.skipIf(rootProblem())

asRoot('tasks can resolve the host names of all agents', slow, async () => {
  const { stdout } = await up.run('run', '--', 'getent', 'hosts', 'agent-1', 'agent-2')
  assert.match(stdout, /^127.0.0.1 +agent-1\n127.0.0.1 +agent-2$/m)
})

test('services run on it without more ado', slow, async () => {
  const { code, stderr } = await up.run('service', 'run', 'web', '--', 'sleep', '1000')
  assert.is(code, 0, stderr)
  const isRunning = async () => /web +running/.test((await up.run('service', 'ls')).stdout)
  await until(isRunning, { what: 'the service', timeoutMs: 60_000 })
  assert.is((await up.run('service', 'rm', 'web', '--yes')).code, 0)
})

test('every task runs and ends once, whichever broker is killed', slow, async () => {
  const file = join(scratch, 'lines')
  const running = up.begin(
    ...['run', '--instances', '120', '--cpus', '0.5', '--shell', '--'],
    `echo $MESOS_TASK_ID >> ${file}; sleep 0.2`,
  )
  await running.says(/TASK_FINISHED/)
  for (const name of brokers) {
    const before = up.file.pids[name] ?? 0
    process.kill(before, 'SIGKILL')
    await until(() => ![undefined, before].includes(up.file.pids[name]), {
      what: `${name} to be started again`,
      timeoutMs: 30_000,
    })
  }
  const { stdout, code } = await running.ended
  assert.match(stdout, /: 120 TASK_FINISHED\n$/)
  assert.is(code, 0)
  const ids = readFileSync(file, 'utf8').trim().split('\n')
  assert.is(ids.length, 120)
  assert.is(new Set(ids).size, 120)
})

test('a command with several addresses needs only one that answers', slow, async () => {
  const nobody = 'nats://127.0.0.1:1'
  const last = up.file.nats.split(',').at(-1)
  const addresses = [nobody, nobody, last].join(',')
  const [leader, run] = await Promise.all([
    up.run('leader', '-o', 'name', '--nats', addresses),
    up.run('run', '--nats', addresses, '--', 'echo', 'hi'),
  ])
  assert.match(leader.stdout, /^\S+\n$/)
  assert.is(run.stdout, 'hi\n')
})

test('a work directory or port in use is reported before anything starts', slow, async () => {
  const port = new URL(up.file.nats.split(',')[0] ?? '').port
  const second = await meseta(['up', '--work-dir', up.directory, '--port', '0'])
  assert.is(second.code, 1)
  assert.is(second.stdout, '')
  assert.match(second.stderr, /^error: CONFLICT: the work directory .* is in use by .*process \d+/)
  const other = await meseta(['up', '--port', port, '--agents', '1', '--once'])
  assert.is(other.code, 0, other.stderr)
  assert.match(other.stderr, new RegExp(`^port ${port} is in use`))
})

test.run()
