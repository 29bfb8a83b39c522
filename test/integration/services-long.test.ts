/** Services and jobs as an operator runs them: real processes, real commands. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { type Ended, Running, meseta as runCommand } from '../support/meseta.ts'
import { linuxProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('services and jobs of a cluster')
const directory = temporaryDirectory('scheduler')
const secrets = join(directory, 'secrets')
mkdirSync(secrets)
writeFileSync(join(secrets, 'db-password'), 'open sesame\n')
const cluster = clusterFor(test, { agents: 1, agentFlags: { 'secrets-dir': secrets } })
const slow = { timeoutMs: 180_000 }
let node: Running | undefined

function begin(...args: string[]): Running {
  return new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
}

function meseta(...args: string[]): Promise<Ended> {
  return begin(...args).ended
}

/** For commands that are repeated: they run in this process, which costs far less. */
function look(...args: string[]): Promise<Ended> {
  return runCommand(args, { MESETA_NATS_URL: cluster().natsUrl })
}

async function startScheduler(): Promise<void> {
  node = begin('start', '--name', 's1', 'scheduler', '--work-dir', directory, '--lease-ms', '1000')
  await node.says(/became the leading scheduler/)
}

test.before(startScheduler)
test.after(async () => {
  node?.child.kill('SIGTERM')
  await node?.ended
})

function file(name: string, text: string): string {
  const path = join(directory, name)
  writeFileSync(path, text)
  return path
}

interface Instance {
  readonly task_id: string
  readonly state: string
  readonly version: number
  readonly ports: { readonly http: number }
}

async function instances(service: string): Promise<Instance[]> {
  const { stdout } = await look('service', 'info', service, '-o', 'json')
  return JSON.parse(stdout).instances
}

/** What the instances answer. */
async function answers(service: string): Promise<string[]> {
  const all = await instances(service)
  const texts = all.map(async ({ ports }) => (await fetch(`http://127.0.0.1:${ports.http}`)).text())
  return (await Promise.all(texts)).sort()
}

/** Without a health check, a new instance may be available before its program listens. */
function firstAnswers(service: string): Promise<string[]> {
  return until(() => answers(service), { what: 'all instances to listen' })
}

const program = (text: string) =>
  `const { MESETA_INDEX: i, PORT } = process.env
   require('http').createServer((_, answer) => answer.end('${text} ' + i)).listen(PORT, '127.0.0.1')`

function web(text: string): string {
  const command = JSON.stringify([process.execPath, '-e', program(text)])
  const update = 'update: {healthy_after: 1s, failures: 2}'
  return file(
    'web.yaml',
    `service:\n  web: {command: ${command}, count: 2, ports: [http], ${update}}\n`,
  )
}

test('a document becomes instances that answer on their ports', slow, async () => {
  const { code, stdout, stderr } = await meseta('service', 'update', web('one'))
  assert.is(code, 0, stderr)
  assert.match(stdout, /web: running, version 1, 2 of 2 available/)
  assert.equal(await firstAnswers('web'), ['one 0', 'one 1'])
})

test(
  'a change replaces the instances; a failed change is reverted, and the command says so',
  slow,
  async () => {
    assert.is((await meseta('service', 'update', web('two'))).code, 0)
    assert.equal(await firstAnswers('web'), ['two 0', 'two 1'])
    const crashing = 'service:\n  web: {command: exit 7, ports: [http], update: {failures: 2}}\n'
    const { code, stdout } = await meseta('service', 'update', file('crashing.yaml', crashing))
    assert.is(code, 1)
    assert.match(stdout, /instance \d failed 2 times: .* 7/)
    assert.equal(await answers('web'), ['two 0', 'two 1'])
  },
)

test('the output of an instance that cannot start says why', slow, async () => {
  const broken = 'service:\n  broken: {command: "echo no disk >&2; exit 1"}\n'
  assert.is((await meseta('apply', '-f', file('broken.yaml', broken))).code, 0)
  await until(
    async () => (await look('service', 'logs', 'broken', '--stderr')).stdout === 'no disk\n',
    { what: 'its output' },
  )
  assert.is((await meseta('service', 'rm', 'broken', '--yes')).code, 0)
})

test('the next scheduler keeps the instances of the previous one', slow, async () => {
  const ids = async () => (await instances('web')).map(({ task_id }) => task_id).sort()
  const before = await ids()
  node?.child.kill('SIGKILL')
  await node?.ended
  await startScheduler()
  await until(async () => (await look('service', 'ls')).code === 0, {
    what: 'the next scheduler',
  })
  assert.equal(await ids(), before)
})

test(
  'a job runs and shows its output, and an error in its document is reported with its line',
  slow,
  async () => {
    const started = await meseta(
      'job',
      'run',
      'hello',
      '--',
      'echo "run $MESETA_RUN of $MESETA_JOB"',
    )
    assert.is(started.code, 0, started.stderr)
    await until(async () => /finished/.test((await look('job', 'ls')).stdout), {
      what: 'the run',
    })
    assert.is((await meseta('job', 'logs', 'hello')).stdout, 'run 1 of hello\n')
    const wrong = await meseta(
      'apply',
      '-f',
      file('a.toml', '[job.a]\ncommand = "x"\nzone = "Mars"\n'),
    )
    assert.is(wrong.code, 2)
    assert.match(wrong.stderr, /a\.toml:3: job\.a\.zone is not a time zone: Mars/)
  },
)

// Agents keep secrets in the memory that Linux has there.
const withSecrets = test.skipIf(linuxProblem())
withSecrets('services and jobs get secrets of the agents', slow, async () => {
  const show = 'echo "$DB, $(cat keys/db)"'
  const given = ['--secret', 'DB=db-password', '--secret', 'keys/db=db-password']
  const job = await meseta('job', 'run', ...given, 'secretive', '--', show)
  assert.is(job.code, 0, job.stderr)
  const text = `service:
  secretive:
    command: ${JSON.stringify(`${show}; exec sleep 600`)}
    secrets: {DB: db-password, keys/db: db-password}
    update: {healthy_after: 1s}
    health: {command: 'test "$DB" = "open sesame"'}
`
  const service = await meseta('service', 'update', file('secretive.yaml', text))
  assert.is(service.code, 0, service.stderr)
  for (const kind of ['job', 'service']) {
    await until(
      async () => (await look(kind, 'logs', 'secretive')).stdout === 'open sesame, open sesame\n',
      { what: `the output of the ${kind}` },
    )
    assert.is((await meseta(kind, 'rm', 'secretive', '--yes')).code, 0)
  }
})

test(
  'variables and arguments reach the process as they were typed, even if empty',
  slow,
  async () => {
    const path = file(
      'typed.yaml',
      `job:
  typed:
    command: [sh, -c, 'printf "<%s>" "$V" "$E" "$@"; printenv E', sh, 0755, '', null, 1234567890123456789, '']
    env: {V: 1.10, E: ''}
`,
    )
    assert.is((await meseta('apply', '-f', path)).code, 0)
    assert.is((await meseta('job', 'start', 'typed')).code, 0)
    const expected = '<1.10><><0755><><null><1234567890123456789><>\n'
    await until(async () => (await look('job', 'logs', 'typed')).stdout === expected, {
      what: 'its output',
    })
    assert.is((await meseta('job', 'rm', 'typed', '--yes')).code, 0)
  },
)

test('a value is refused as a secret, because the scheduler would store it', slow, async () => {
  for (const kind of ['job', 'service']) {
    const { code, stderr } = await meseta(kind, 'run', '--secret', 'DB', 'x', '--', 'true')
    assert.is(code, 2)
    assert.match(stderr, /put the value into a file there/)
  }
  const text = 'service:\n  x:\n    command: x\n    secrets: {DB: open sesame}\n'
  const { code, stderr } = await meseta('apply', '-f', file('value.yaml', text))
  assert.is(code, 2)
  assert.match(stderr, /value\.yaml:4: service\.x\.secrets\.DB .*meseta secret set/)
})

test('removing services and jobs leaves nothing behind', slow, async () => {
  for (const [kind, name] of [
    ['service', 'web'],
    ['job', 'hello'],
  ] as const) {
    assert.is((await meseta(kind, 'rm', name)).code, 0)
  }
  await until(async () => (await look('task', 'ls', '-o', 'name')).stdout === '', {
    what: 'no task',
  })
})

test.run()
