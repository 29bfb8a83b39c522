/** An application brings its files and secrets along, with real processes and the real command. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { dockerArchive } from '../support/image.ts'
import { meseta, Running } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('files and secrets of applications')
const slow = { timeoutMs: 240_000 }
const project = temporaryDirectory('project')
const password = 'Tr0ub4dor&3 '
let scheduler: Running | undefined
let events = ''

test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})
const cluster = clusterFor(test, { logLevel: 'trace' })
const env = () => ({ MESETA_NATS_URL: cluster().natsUrl, MESETA_REQUEST_TIMEOUT_MS: '60000' })

test.before(async () => {
  const { directory, client } = cluster()
  client.connection.subscribe('meseta.events.>', ({ data }) => {
    events += Buffer.from(data).toString('latin1')
  })
  const flags = ['--work-dir', join(directory, 'scheduler'), '--lease-ms', '30000']
  scheduler = new Running(['start', 'scheduler', ...flags, '--log-level', 'trace'], env())
  await scheduler.says(/became the leading scheduler/)
  await until(() => run('secret', 'ls'), { what: 'the scheduler', timeoutMs: 60_000 })
  const set = new Running(['secret', 'set', 'password'], env(), Buffer.from(`${password}\n`))
  assert.is((await set.ended).stdout, 'the secret password is set\n')
})

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, env())
  assert.is(code, 0, `${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

function write(name: string, content: string | Uint8Array, mode = 0o644): string {
  const path = join(project, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content, { mode })
  return path
}

const prints = (text: string) =>
  until(async () => (await run('service', 'logs', 'web')) === text, {
    what: `the service to print ${text}`,
    intervalMs: 200,
    timeoutMs: 90_000,
  })

const runs = (version: number) =>
  until(
    async () => {
      const [{ state, version: present }] = JSON.parse(await run('service', 'ls', '-o', 'json'))
      return state === 'running' && present === version
    },
    { what: `version ${version}`, intervalMs: 200, timeoutMs: 90_000 },
  )

test(
  'files belong to the version: a plan shows their lines, and a revert restores them',
  slow,
  async () => {
    write(
      'app/bin/start',
      '#!/bin/sh\ncat app/greeting login; od -An -tx1 app/logo; exec sleep 1000\n',
      0o755,
    )
    write('run/copy', '\u0024{PASSWORD}')
    write('run/key', 'the secret takes its place')
    write('app/logo', Buffer.from('00ff0d0a', 'hex'))
    write('app/greeting', 'hello $USER\n')
    write('check', `test "$(cat private)" = "$PASSWORD" && test "$PASSWORD" = "$(cat run/key)"`)
    const document = write(
      'web.toml',
      `[service.web]
command = "sh check && cmp run/copy run/key && test \${#PASSWORD} = ${password.length} && app/bin/start"
env = { NAME = "ann" }
secrets = { PASSWORD = "password", "run/key" = "password" }
health = { command = "test -n \\"$PASSWORD\\"", interval = "1s", failures = 0 }
update = { healthy_after = "0s" }

[service.web.init.first]
command = "sh check"
secrets = { PASSWORD = "password", "run/key" = "password" }
files = { check = "check", private = { content = "\${PASSWORD}", substitute = true } }

[service.web.files]
app = "./app"
run = { source = "./run", substitute = true }
check = "check"
login = { content = "\${NAME}-\${MESETA_INDEX}\\n", substitute = true }
private = { content = "\${PASSWORD}", substitute = true }
`,
    )
    await run('apply', document)
    await prints('hello $USER\nann-0\n 00 ff 0d 0a\n')
    await runs(1)
    assert.match(await run('plan', document), /stays/)

    write('app/greeting', 'good day\n')
    assert.match(
      await run('plan', document),
      'files."app/greeting": 12 bytes -> 9 bytes  (restarts instances)\n' +
        '    @@ -1,1 +1,1 @@\n    -hello $USER\n    +good day\n',
    )
    await run('apply', document)
    await runs(2)
    await prints('good day\nann-0\n 00 ff 0d 0a\n')
    await run('service', 'revert', 'web')
    await runs(1)
    await prints('hello $USER\nann-0\n 00 ff 0d 0a\n')
  },
)

test('the value of a secret is in no file, log, event or answer', slow, async () => {
  const forms = [password, Buffer.from(password).toString('base64')]
  const holds = (text: string) => forms.some((form) => text.includes(form))
  const commands = ['secret ls', 'service info web', 'service history web', 'task ls', 'status']
  for (const command of commands)
    assert.not(holds(await run(...command.split(' '), '-o', 'json')), command)
  assert.match(events, 'web-0')
  assert.not(holds(events + scheduler?.stdout + scheduler?.stderr))
  // Regular files only: reading a task's pipe would block. Nodes remove files meanwhile.
  const contentOf = (path: string) => {
    try {
      return readFileSync(path, 'latin1')
    } catch (error) {
      if (error.code === 'ENOENT') return ''
      throw error
    }
  }
  const leaks = filesIn(cluster().directory).filter((path) => holds(contentOf(path)))
  assert.equal(leaks, [])
  await run('service', 'rm', 'web')
})

function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name)
      if (entry.isDirectory()) return filesIn(path)
      return entry.isFile() ? path : []
    })
  } catch (error) {
    if (error.code === 'ENOENT') return []
    throw error
  }
}

const withImages = test.skipIf(imagesProblem())

withImages(
  'in an image, files take the place of its own, also around each other',
  slow,
  async () => {
    const own = { 'etc/app/old': 'old\n', 'etc/motd': 'old\n', 'srv/app.conf': 'old\n' }
    write('conf/a', 'a\n')
    write('conf/b', 'replaced\n')
    const check = {
      image: dockerArchive({ WorkingDir: '/srv' }, own),
      user: 'nobody',
      command:
        'ls /etc/app; cat /etc/app/a /etc/app/b /etc/motd app.conf; test "$(cat /etc/app/key)" = "$(cat /new/key)" && echo more >>/etc/app/a',
      retries: 0,
      secrets: { '/etc/app/key': 'password', P: 'password' },
      files: {
        '/etc/app/b': { content: 'b\n' },
        '/etc/app': 'conf',
        '/etc/motd': { content: 'motd\n' },
        '/new/key': { content: '\u0024{P}', substitute: true },
        'app.conf': { content: 'conf\n' },
      },
    }
    await run('job', 'run', '--wait', write('check.json', JSON.stringify({ job: { check } })))
    assert.is(await run('job', 'logs', 'check'), 'a\nb\nkey\na\nb\nmotd\nconf\n')
  },
)

test.run()
