/** `meseta service move`, interrupted while the instance stops, or unknown to a backup. Each test builds on the one before. */
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('moving storage')
const directory = temporaryDirectory('move')
const cluster = clusterFor(test, { agents: 2 })
const slow = { timeoutMs: 180_000 }
const env = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const stopping = join(directory, 'stopping')
const mayStop = join(directory, 'may-stop')
const backup = join(directory, 'cluster.backup')
let scheduler: Running
let source: string
let target: string

async function startScheduler(disk = 'first'): Promise<void> {
  scheduler = new Running(['start', 'scheduler', '--work-dir', join(directory, disk)], env())
  await scheduler.says(/became the leading scheduler/)
}

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, env())
  assert.is(code, 0, stderr)
  return stdout
}

function volumesOn(agent: string): string[] {
  const role = join(cluster().directory, agent, 'volumes/roles/services')
  return existsSync(role) ? readdirSync(role).map((name) => join(role, name)) : []
}

/** The instance has started so often, and every write before each stop is on this agent alone. */
async function runsOn(agent: string, starts: number): Promise<void> {
  const other = agent === source ? target : source
  const wanted = `${'start\nstop\n'.repeat(starts - 1)}start\n`
  const hasHistory = () => {
    assert.is(readFileSync(join(volumesOn(agent)[0] ?? '', 'history'), 'utf8'), wanted)
    return true
  }
  await until(hasHistory, { what: `start ${starts} on ${agent}`, ...slow })
  await until(() => volumesOn(other).length === 0, { what: `no volume on ${other}`, ...slow })
  const isKnown = async () => /"running": 1/.test(await run('service', 'info', 'db', '-o', 'json'))
  await until(isKnown, { what: 'the scheduler to know that it runs', intervalMs: 500, ...slow })
}

/** Resolves when the data has been copied once, and the instance has been asked to stop. */
async function beginMove(): Promise<Running> {
  for (const file of [stopping, mayStop]) rmSync(file, { force: true })
  const move = new Running(['service', 'move', 'db'], env())
  await until(() => existsSync(stopping), { what: 'the instance to be asked to stop', ...slow })
  return move
}

const letStop = () => writeFileSync(mayStop, '')

test.before(async () => {
  await startScheduler()
  chmodSync(directory, 0o777)
  const script = join(directory, 'db.sh')
  writeFileSync(
    script,
    `stop() {
      touch ${stopping}
      until [ -e ${mayStop} ]; do sleep 0.1; done
      echo stop >>data/history
      exit
    }
    trap stop TERM
    echo start >>data/history
    while :; do sleep 300 & wait; done`,
  )
  const document = `[service.db]\nstorage = "10MB"\nkill_grace = "5m"\ncommand = "exec sh ${script}"\n`
  writeFileSync(join(directory, 'db.toml'), document)
  await run('apply', '-f', join(directory, 'db.toml'))
  const agents = ['agent-1', 'agent-2']
  const hasVolume = () => agents.find((agent) => volumesOn(agent).length > 0)
  source = await until(hasVolume, { what: 'a volume', ...slow })
  target = agents.find((agent) => agent !== source) ?? ''
  await runsOn(source, 1)
})

test.after(async () => {
  letStop()
  scheduler.child.kill('SIGTERM')
  await scheduler.ended
})

test('an instance is not stopped if its agent could not record that', slow, async () => {
  symlinkSync('/dev/full', join(cluster().directory, source, 'space-check'))
  const { code, stderr } = await meseta(['service', 'move', 'db'], env())
  assert.match(stderr, `${source}: its disk is too full to record the end of a task`)
  assert.equal([code, existsSync(stopping)], [1, false])
  await runsOn(source, 1)
})

test('Ctrl-C leaves the data where it was', slow, async () => {
  const move = await beginMove()
  move.child.kill('SIGINT')
  assert.is((await move.ended).code, 130)
  letStop()
  await runsOn(source, 2)
})

test('so does the loss of the scheduler', slow, async () => {
  const move = await beginMove()
  scheduler.child.kill('SIGKILL')
  await scheduler.ended
  await startScheduler()
  assert.is.not((await move.ended).code, 0)
  letStop()
  await runsOn(source, 3)
})

test('so does the loss of the target, which deletes its copy when it returns', slow, async () => {
  const move = await beginMove()
  await cluster().kill(target)
  letStop()
  assert.match((await move.ended).stderr, 'does not answer')
  await cluster().start(target)
  await runsOn(source, 4)
})

test('a move outlives its command, and takes the last write along', slow, async () => {
  await run('backup', 'save', backup, '--only', 'scheduler')
  const move = await beginMove()
  move.child.kill('SIGKILL')
  await move.ended
  letStop()
  await runsOn(target, 5)
})

test('after a restore, a stopped instance names the volume that it got later', slow, async () => {
  scheduler.child.kill('SIGKILL')
  await scheduler.ended
  await run('task', 'kill', (await run('task', 'ls', '-o', 'name')).trim(), '--yes')
  await until(async () => (await run('task', 'ls', '-o', 'name')) === '', {
    what: 'its end',
    ...slow,
  })
  await startScheduler('second')
  await run('backup', 'restore', backup)

  const advice = async () => /"meseta (service adopt .*?)"/.exec(await run('service', 'info', 'db'))
  const [, line = ''] = await until(advice, { what: 'the advice', intervalMs: 1000, ...slow })
  const other = await meseta(['service', 'adopt', 'db', '--volume', 'db-0-00000000-data'], env())
  assert.is(other.code, 3, other.stderr)
  await run(...line.split(' '))
  await runsOn(target, 6)
})

test.run()
