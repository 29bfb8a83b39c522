/** What the default user of services and jobs can do on a real host, and what it cannot. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dockerArchive } from '../support/image.ts'
import { allGone, Running, RunningUp } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the user meseta-task')
const withRoot = test.skipIf(imagesProblem())
const slow = { timeoutMs: 120_000 }

/** Closed to other users, as /root is. */
const home = join(temporaryDirectory(), 'home')
let up: RunningUp

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await up.run(...args)
  assert.is(code, 0, stderr)
  return stdout
}

/** In a process of its own, because `exec` writes to the real standard output. */
async function exec(service: string, script: string): Promise<string> {
  const args = ['service', 'exec', service, '--', 'sh', '-c', script]
  const { code, stdout, stderr } = await new Running(args, { MESETA_NATS_URL: up.file.nats }).ended
  assert.is(code, 0, stderr)
  return stdout
}

async function start(name: string, service: object): Promise<void> {
  writeFileSync(join(home, 'work.json'), JSON.stringify({ service: { [name]: service } }))
  await run('apply', '-f', join(home, 'work.json'))
  const isRunning = async () => new RegExp(`${name} +running`).test(await run('service', 'ls'))
  await until(isRunning, { what: name, timeoutMs: 90_000, intervalMs: 500 })
}

test.before(async () => {
  if (imagesProblem() !== undefined) return
  mkdirSync(home, 0o700)
  writeFileSync(join(home, 'private'), 'of root', { mode: 0o644 })
  const umask = process.umask(0o077)
  up = new RunningUp(['--http-port', '0', '--agents', '1'], join(home, 'work'))
  process.umask(umask)
  await up.ready()
})
test.after(async () => {
  if (up === undefined) return
  const { pids } = up
  up.child.kill('SIGTERM')
  await up.ended
  await allGone(pids)
})

withRoot('a plain service uses all that it was given, and nothing else', slow, async () => {
  const env = { MESETA_NATS_URL: up.file.nats }
  await new Running(['secret', 'set', 'key'], env, Buffer.from('sesame')).ended
  await start('plain', {
    command: 'touch "$HOME/a" data/b named/c shared/d && exec sleep 1000',
    storage: { data: '10MB', named: { name: 'common', size: '10MB' } },
    secrets: { 'keys/key': 'key' },
    files: { 'app.conf': { content: 'sent' } },
    init: { prepare: { command: 'touch data/ready' } },
    health: { command: 'test -w data/ready -a -w named/c -a -w app.conf', interval: '1s' },
    update: { healthy_after: 0 },
  })
  const inTask = (script: string) => exec('plain', script)
  assert.is(await inTask('whoami; id -G'), 'meseta-task\n65530\n')
  assert.is(await inTask('stat -Lc %a keys/key; cat keys/key'), '600\nsesame')
  assert.is(await inTask(`ls ${home}`), 'work\n')
  assert.match(await inTask('"$MESETA_COMMAND" --version'), /^\d+\.\d+/)
})

withRoot('a task that fails beside a folder of the host is told about user', slow, async () => {
  const folder = temporaryDirectory('of-root')
  const job = { out: { command: 'date >out/f', volumes: [`${folder}:out`], retries: 0 } }
  writeFileSync(join(home, 'job.json'), JSON.stringify({ job }))
  const { stderr } = await up.run('job', 'run', '--wait', join(home, 'job.json'))
  assert.match(stderr, `If meseta-task may not write to ${folder}, set a user, as in user = "root"`)
})

withRoot('an image runs as its USER', slow, async () => {
  const image = dockerArchive({ User: '1234:1234' })
  await start('app', { image, command: 'exec sleep 1000', update: { healthy_after: 0 } })
  assert.is(await exec('app', 'id -u'), '1234\n')
})

withRoot(
  'a sidecar with another USER does not take the storage of its main task',
  slow,
  async () => {
    const command = 'exec sleep 1000'
    await start('db', {
      image: dockerArchive({ User: '1234:1234' }),
      command,
      storage: { '/data': '10MB' },
      sidecar: { exporter: { image: dockerArchive({ User: '99:99' }), command } },
      update: { healthy_after: 0 },
    })
    assert.is(await exec('db', 'echo a > /data/rows && [ -O /data ] && cat /data/rows'), 'a\n')
  },
)

test.run()
