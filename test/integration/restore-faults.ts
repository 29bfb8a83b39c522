/** Restores of a dump with real processes, whose server is not ready, or whose disk runs full. */
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startCluster, type TestCluster } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('restores under faults')
const asRoot = test.skipIf(rootProblem())
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 500 }
const directory = temporaryDirectory('restore-faults')
const disk = temporaryDirectory('small')
const file = join(directory, 'backup')
let cluster: TestCluster | undefined
let scheduler: Running | undefined

const env = () => ({ MESETA_NATS_URL: cluster?.natsUrl ?? '' })
const attempt = (line: string) => meseta(line.split(' '), env())

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  assert.is(code, 0, stderr)
  return stdout + stderr
}

/** By its exit code, because `exec` writes straight to the output of this process. */
async function succeedsIn(service: string, command: string): Promise<boolean> {
  return (await attempt(`service exec ${service} -- ${command}`)).code === 0
}

test.before(async () => {
  if (rootProblem() !== undefined) return
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=100m,mode=755', 'small', disk])
  process.prependOnceListener('exit', () => execFileSync('umount', ['--lazy', disk]))
  cluster = await startCluster({ agentFlags: { 'work-dir': disk } })
  scheduler = new Running(['start', 'scheduler', '--work-dir', join(directory, 'scheduler')], env())
  await scheduler.says(/became the leading scheduler/)
})
test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
  await cluster?.stop()
})

/** Saves the rows `saved`, and leaves the rows `today`. Resolves with their path. */
async function savedService(name: string, backup: object, more: object = {}): Promise<string> {
  const service = {
    command: 'exec sleep 900',
    storage: '10MB',
    update: { healthy_after: 0 },
    backup: { dump: 'cat data/rows', ...backup },
    ...more,
  }
  writeFileSync(join(directory, 'work.json'), JSON.stringify({ service: { [name]: service } }))
  await run(`apply -f ${directory}/work.json`)
  await until(() => succeedsIn(name, 'true'), { what: 'the instance', ...patiently })
  const [{ paths }] = JSON.parse(await run(`service storage ${name} -o json`))
  const rows = join(Object.values<string>(paths)[0]!, 'rows')
  writeFileSync(rows, 'saved')
  chmodSync(rows, 0o666)
  await run(`backup save ${file} --only data:${name} --force --unencrypted`)
  writeFileSync(rows, 'today')
  return rows
}

function comesBack(name: string): Promise<unknown> {
  const look = () => succeedsIn(name, 'grep -qx today data/rows')
  return until(look, { what: 'the former data', ...patiently })
}

const needsData = { command: 'grep -q saved data/rows', interval: '1s', grace: '1s', failures: 0 }

asRoot('a health check that needs the data gets it, once', slow, async () => {
  const backup = { restore: 'cat >>data/rows', empty: true }
  const rows = await savedService('needy', backup, { health: needsData })
  await run(`backup restore-data ${file} needy --force --load-after 1s`)
  assert.is(readFileSync(rows, 'utf8'), 'saved')
})

asRoot('a load that exits with 0 before its server listens begins again', slow, async () => {
  const command = '[ -z "$MESETA_RESTORING" ] || sleep 8; touch listens; exec sleep 900'
  const restore = 'if [ -e listens ]; then cat >>data/rows; fi'
  const health = { ...needsData, command: 'test -e listens' }
  const rows = await savedService('slow', { restore, empty: true }, { command, health })
  assert.match(
    await run(`backup restore-data ${file} slow --force --load-after 1s`),
    'beginning again',
  )
  assert.is(readFileSync(rows, 'utf8'), 'saved')
})

const fills = 'cat >data/rows; head -c 150M /dev/zero >>data/journal'

asRoot('a load that fills the disk is reverted, although it exits with 0', slow, async () => {
  await savedService('quiet', { restore: `${fills} 2>/dev/null || true` })
  const { code, stderr } = await attempt(`backup restore-data ${file} quiet --force`)
  assert.match(stderr, `the disk with ${disk} on agent-1 ran full`, stderr)
  assert.is(code, 1)
  await comesBack('quiet')
})

asRoot('an agent starts on a disk that a restore keeps full, and reverts it', slow, async () => {
  const go = join(directory, 'go')
  const command = `while sleep 0.1; do [ ! -e ${go} ] || [ ! -e data/loading ] || cat /dev/zero >>data/journal; done 2>/dev/null`
  const rows = await savedService(
    'greedy',
    { restore: 'touch data/loading; sleep 900' },
    // Only root sees the file `go`.
    { command, user: 'root' },
  )
  const restoring = attempt(`backup restore-data ${file} greedy --force`)
  await until(() => existsSync(join(rows, '..', 'loading')), { what: 'the load', ...patiently })
  await cluster?.kill('agent-1')
  writeFileSync(go, '')
  await until(() => statfsSync(disk).bavail === 0, { what: 'a full disk', ...patiently })
  await cluster?.start('agent-1')
  const { code, stderr } = await restoring
  assert.match(stderr, /ran full.*keeps the data that it had/s)
  assert.is(code, 1)
  await comesBack('greedy')
})

test.run()
