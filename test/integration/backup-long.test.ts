/** A cluster outlives all of its servers in one file, with real processes and the real command. */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('backup and restore')
const slow = { timeoutMs: 240_000 }
const directory = temporaryDirectory('backup')
const file = join(directory, 'cluster.backup')
const passphrase = ['--passphrase-file', join(directory, 'passphrase')]
const nodes = new Map<string, Running>()

async function stop(name: string): Promise<void> {
  nodes.get(name)?.child.kill('SIGKILL')
  await nodes.get(name)?.ended
  nodes.delete(name)
}

test.after(() => Promise.all([...nodes.keys()].map(stop)))
const cluster = clusterFor(test)

const env = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const attempt = (...args: string[]) => meseta(args, env())

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await attempt(...args)
  assert.is(code, 0, `${args.join(' ')}\n${stderr}`)
  return stdout
}

async function start(name: string, module: string): Promise<void> {
  const args = ['start', '--name', name, module, '--work-dir', join(directory, name)]
  // Leaders must not lose their leases on a busy machine.
  const lease = module === 'state' ? [] : ['--lease-ms', '10000']
  nodes.set(name, new Running([...args, ...lease], env()))
  await nodes.get(name)?.says(/is up/)
}

const says = (pattern: RegExp, ...args: string[]) =>
  until(async () => pattern.test(await run(...args)), {
    what: `${pattern} from ${args.join(' ')}`,
    intervalMs: 200,
    timeoutMs: 60_000,
  })

async function apply(name: string, text: string): Promise<void> {
  writeFileSync(join(directory, `${name}.toml`), text)
  await until(() => run('apply', join(directory, `${name}.toml`)), { what: name })
}

const service = (name: string) => `[service.${name}]
command = "echo out $MESETA_INDEX; echo err $MESETA_INDEX >&2; exec sleep 1000"
count = 2
cpus = 0.1
storage = "10MB"
update = { healthy_after = "0s" }
`

async function setSecret(name: string, value: string): Promise<void> {
  const { ended } = new Running(['secret', 'set', name], env(), Buffer.from(value))
  const { code, stderr } = await ended
  assert.is(code, 0, stderr)
}

const runningTasks = async () => (await run('task', 'ls', '-o', 'name')).split('\n').sort()

test('one file holds the registry, the scheduler and a state', slow, async () => {
  await Promise.all([start('s1', 'scheduler'), start('k1', 'state')])
  await apply('db', service('db'))
  await run('job', 'run', 'report', '--', 'echo', 'total=42')
  await run('quota', 'set', 'web', '--limit', 'cpus:2')
  await run('store', 'set', 'offset', '17')
  await setSecret('password', 'sesame\n')
  await says(/finished/, 'job', 'info', 'report')
  await says(/2\/2/, 'service', 'ls')
  // As Notepad writes it.
  writeFileSync(passphrase[1], '\ufeffexample\r\n')
  assert.match((await attempt('backup', 'save', file)).stderr, 'keys in its part secret-keys')
  const saved = await run('backup', 'save', file, ...passphrase)
  assert.match(
    saved,
    /state:state +1 variable\nscheduler +1 service, 1 job\nsecret-keys +1 key.*\nregistry +1 agent, 1 quota, . days? of usage/,
  )
  assert.is(statSync(file).mode & 0o777, 0o600)
  writeFileSync(passphrase[1], 'example')
  assert.match(await run('backup', 'show', file, ...passphrase), /encrypted +yes/)
})

test('usage lists jobs and services as a table, CSV and JSON', slow, async () => {
  const table = await run('usage')
  // The job takes an offer for either default role of the scheduler, which decides the order.
  for (const row of [/^ROLE +OWNER +KIND +JOB +TASKS +CPU-H /, / db +2 /, / report +1 /])
    assert.match(table, row, table)
  const csv = await run('usage', '--by', 'job', '--job', 'report', '-o', 'csv')
  assert.match(
    csv,
    /^kind,job,tasks,cpu_hours,cpu_used_hours,mem_gb_hours,gpu_hours\njob,report,1,[\d.,]+\n$/,
  )
  assert.equal(JSON.parse(await run('usage', '--until', '2020', '-o', 'json')), [])
  assert.match(
    (await attempt('usage', '--since', '2026-02-30')).stderr,
    '--since: "2026-02-30" is not',
  )
  assert.match((await attempt('usage', '--by', 'team')).stderr, 'cannot sum by "team"')
})

test('one command follows both streams of all instances, across restarts', slow, async () => {
  const logs = new Running(['service', 'logs', 'db', '--all', '--follow'], env())
  nodes.set('logs', logs)
  for (const index of [0, 1]) {
    await logs.says(new RegExp(`^db-${index}-\\w+ stdout \\| out ${index}$`, 'm'))
    await logs.says(new RegExp(`^db-${index}-\\w+ stderr \\| err ${index}$`, 'm'))
  }
  const [first = ''] = /db-0-\w+/.exec(logs.stdout) ?? []
  await run('task', 'kill', first)
  await logs.says(new RegExp(`^(?!${first})db-0-\\w+ stdout \\| out 0$`, 'm'))
  assert.is(logs.stdout.split(`${first} stdout`).length, 2, 'each line is printed once')
  await stop('logs')
})

test(
  'a damaged file, a missing state and newer data are refused before anything changes',
  slow,
  async () => {
    const refusal = async (...args: string[]) => {
      const { code, stderr } = await attempt('backup', ...args, ...passphrase)
      assert.is.not(code, 0)
      return stderr
    }
    const damaged = join(directory, 'damaged')
    writeFileSync(damaged, readFileSync(file).subarray(0, -100))
    assert.match(await refusal('restore', damaged), 'damaged or incomplete')
    assert.match(await refusal('restore', file), /scheduler has data.*\n.*--skip scheduler/)
    await stop('k1')
    assert.match(
      await refusal('restore', file, '--force'),
      /no place for state:state.*\n.*Nothing was changed/,
    )
    assert.match(await refusal('save', file), 'has parts that this backup lacks: state:state')
  },
)

test('new servers adopt the tasks and volumes, and leave newer work running', slow, async () => {
  await apply('newer', service('newer'))
  await says(/2\/2.*\n.*2\/2/, 'service', 'ls')
  const tasks = await runningTasks()
  const volumes = await run('volume', 'ls', '-o', 'name')
  await stop('s1')
  await cluster().kill('master')
  await Promise.all([start('m2', 'master'), start('s2', 'scheduler'), start('k2', 'state')])

  const restored = await run('backup', 'restore', file, ...passphrase)
  assert.match(restored, 'adopted 2 running tasks')
  assert.match(restored, /newer-0-\w+ .* the service newer/)
  assert.match(await run('quota', 'ls'), /web/)
  assert.match(await run('usage', '--by', 'job', '-o', 'csv'), /^job,report,1,/m)
  assert.is(await run('store', 'get', 'offset'), '17')
  assert.is(await run('job', 'logs', 'report', '1'), 'total=42\n', 'no master remembers this task')

  await apply('newer', service('newer'))
  await says(/^$/, 'backup', 'status', '-o', 'name')
  await says(/2\/2.*\n.*2\/2/, 'service', 'ls')
  assert.equal([await runningTasks(), await run('volume', 'ls', '-o', 'name')], [tasks, volumes])
  const check = ['--secret', 'P=password', 'check', '--', 'test "$P" = sesame']
  await run('job', 'run', '--wait', '--retries', '0', ...check)
})

test('the output of a replaced instance outlives the servers that knew of it', slow, async () => {
  const lines = (await run('service', 'logs', 'db', '0', '--replaced')).match(/^\S+(?= stdout)/gm)
  assert.is(lines.length, 2)
  assert.is(await run('service', 'logs', 'db', '--task', lines[0]), 'out 0\n')
})

test("the state of a service's instances does not hold up a restore", slow, async () => {
  // The node of a module has the name of its instance.
  await start('db-0', 'state')
  const later = join(directory, 'later.backup')
  await run('backup', 'save', later, ...passphrase)
  await stop('db-0')
  const restore = (...flags: string[]) =>
    attempt('backup', 'restore', later, ...passphrase, ...flags)
  const { code, stderr } = await restore('--skip', 'scheduler,secret-keys,registry')
  assert.match(stderr, /warning: state:state@db-0 is left out, because the service db keeps it/)
  assert.is(code, 0)
  assert.match((await restore('--only', 'state:state@db-0')).stderr, 'has no place for')
})

test.run()
