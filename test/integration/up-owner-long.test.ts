/** A plain `meseta up` belongs to its user, whose programs find it, and it keeps her data. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { attempt } from '../../src/base/attempt.ts'
import { connectOperator } from '../../src/framework/index.ts'
import { userEnvironment } from '../support/cluster.ts'
import { copiedExamples } from '../support/examples.ts'
import { meseta, Running, RunningUp } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { python, pythonCommand } from '../support/python.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the owner of "meseta up"')
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 200 }
const root = resolve(import.meta.dirname, '..', '..')
const examples = copiedExamples()
const run = promisify(execFile)

/** Stands for another user's broker on the port that `up` wants, and records what it is sent. */
const stranger = { received: '', port: 0, server: createServer() }
stranger.server.on('connection', (socket) => {
  const info = {
    version: '2.9.10',
    proto: 1,
    headers: true,
    auth_required: true,
    max_payload: 1024,
  }
  socket.on('error', () => {}).write(`INFO ${JSON.stringify(info)}\r\n`)
  socket.on('data', (data) => {
    stranger.received += data
    socket.end("-ERR 'Authorization Violation'\r\n")
  })
})

let up: RunningUp
const secret = () => up.variables.MESETA_TOKEN!
const start = (...flags: string[]) => new RunningUp(['--http-port', '0', ...flags], '').ready()

async function says(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, { MESETA_REQUEST_TIMEOUT_MS: '60000' })
  assert.is(code, 0, stderr)
  return stdout
}

const setPin = (value: string, ...flags: string[]) =>
  new Running(['secret', 'set', 'pin', ...flags], {}, Buffer.from(value)).ended

async function inService(name: string, command: string): Promise<string> {
  const exec = () => new Running(['service', 'exec', name, '--', 'sh', '-c', command]).ended
  const ran = async () => [await exec()].find(({ code }) => code === 0)
  return (await until(ran, { what: `an instance of ${name}`, ...patiently })).stdout
}

test.before(async () => {
  await once(stranger.server.listen(0, '127.0.0.1'), 'listening')
  stranger.port = (stranger.server.address() as AddressInfo).port
  up = await start('--agents', '1', '--port', String(stranger.port))
})
test.after(async () => {
  stranger.server.close()
  await up.stop()
})

test('the command and the SDK find it on another port, with no variable', slow, async () => {
  assert.not.match(up.file.nats, `:${stranger.port}`)
  assert.match(up.stdout, /^ {2}(?:npx )?meseta status$/m)
  assert.match(await says('status'), /agents +1 active/)
  const operator = await connectOperator()
  await operator.close()
})

test.skipIf(programProblem(python))('so does the Python package', slow, async () => {
  const [program = '', ...args] = [...pythonCommand(), join(root, 'examples', 'hello-framework.py')]
  assert.match((await run(program, args, { env: userEnvironment() })).stdout, 'TASK_FINISHED')
})

test('another broker never gets the secret', slow, async () => {
  const { code } = await meseta(['status', '--nats', `nats://127.0.0.1:${stranger.port}`])
  assert.is.not(code, 0)
  assert.match(stranger.received, 'CONNECT')
  assert.not.match(stranger.received, secret())
})

test("a program without the owner's files is refused", slow, async () => {
  const env = { XDG_STATE_HOME: temporaryDirectory('stranger') }
  const { stderr } = await new Running(['status', '--nats', up.file.nats], env).ended
  assert.match(stderr, /authorization violation/i)
  const answer = await fetch(`${up.webAddress}/state`)
  assert.is(answer.status, 401)
  assert.match(await answer.text(), /MESETA_TOKEN.*--open/)
  assert.match(up.stdout, /token: new URL\(process.env.MESETA_NATS_URL\).username\n.*--open/)
})

test('a further gateway requires the secret too', slow, async () => {
  const gateway = new Running(['start', '--name', 'second', 'gateway', '--listen', '127.0.0.1:0'])
  try {
    const url = /http:\/\/127\.0\.0\.1:\d+/
    await gateway.says(url)
    const address = `${url.exec(gateway.stderr + gateway.stdout)}/state`
    const headers = { authorization: `Bearer ${secret()}` }
    assert.is((await fetch(address)).status, 401)
    assert.is((await fetch(address, { headers })).status, 200)
  } finally {
    gateway.child.kill()
    await gateway.ended
  }
})

test("the README's framework runs after the printed line", slow, async () => {
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  writeFileSync(join(examples, 'hello.mjs'), /hello\.mjs`:\s+```js\n(.*?)```/s.exec(readme)![1]!)
  const env = { ...userEnvironment(), ...up.variables }
  const child = execFile(process.execPath, ['hello.mjs'], { cwd: examples, env })
  let output = ''
  child.stdout?.on('data', (text) => {
    output += text
  })
  try {
    await until(() => /launching on agent-1.*TASK_FINISHED/s.test(output), {
      what: 'a task',
      ...patiently,
    })
  } finally {
    child.kill()
  }
  await says('framework', 'teardown', 'hello', '--yes')
})

test('only a task with a login gets the secret, and no command line has it', slow, async () => {
  const file = join(examples, 'work.json')
  const notes = { command: 'exec sleep 1000', storage: '10MB', secrets: { PIN: 'pin' } }
  const asker = { command: 'exec sleep 1000', login: 'actors' }
  writeFileSync(file, JSON.stringify({ service: { notes, asker } }))
  await until(async () => (await setPin('1234')).code === 0, { what: 'the secret', ...patiently })
  await says('apply', '-f', file)
  // Without the first digit, so that the output of the session is not a file with the secret.
  const url = await inService('asker', 'printenv MESETA_NATS_URL | cut -c9-')
  assert.match(url, `${secret().slice(1)}@`)
  assert.not.match(await inService('notes', 'env'), secret())
  const lines = readdirSync('/proc').map((pid) =>
    attempt(() => readFileSync(`/proc/${pid}/cmdline`)),
  )
  assert.not.ok(lines.some((line) => line?.includes(secret())))
})

test('a secret of a service with storage changes only with --overwrite', slow, async () => {
  const { code, stderr } = await setPin('0000')
  assert.is(code, 1)
  assert.match(stderr, /the data of notes may depend on it.*--overwrite/s)
  assert.match((await setPin('1234')).stdout, 'already has this value')
  assert.match((await setPin('0000', '--overwrite')).stdout, 'has a new value')
  await inService('notes', 'test $PIN = 0000')
})

test('only the owner can read a file with the secret', () => {
  const paths = readdirSync(process.env.XDG_STATE_HOME!, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => attempt(() => readFileSync(path).includes(secret())))
  assert.ok(paths.length > 0)
  assert.equal(
    paths.filter((path) => statSync(path).mode & 0o077),
    [],
  )
})

test('a second one on its directory is refused, even with --reset', slow, async () => {
  const { code, stderr } = await meseta(['up', '--port', '0', '--reset'])
  assert.is(code, 1)
  assert.match(stderr, `is in use by another "meseta up" (process ${up.child.pid})`)
  assert.match(await says('service', 'ls'), 'notes')
})

test(
  'the data outlasts it, and a connected program follows it to the next start',
  slow,
  async () => {
    await inService('notes', 'echo monday >data/notes')
    const { nats } = up.file
    const connection = await natsTransport({ servers: [] }).connect({ name: 'test' })
    try {
      await up.stop()
      await until(() => !connection.connected, { what: 'the end of the connection' })
      const former = secret()
      up = await start('--port', new URL(nats).port)
      assert.is.not(secret(), former)
      assert.is(await inService('notes', 'cat data/notes'), 'monday\n')
      assert.match(await says('status'), /agents +1 active/)
      await until(() => connection.connected, { what: 'the new login', ...patiently })
    } finally {
      await connection.close()
    }
  },
)

test('a program does not talk to a broker that takes over the port', slow, async () => {
  const connection = await natsTransport({ servers: [] }).connect({ name: 'test' })
  const reasons: string[] = []
  connection.onStatus((status) => status.type === 'lost' && reasons.push(status.reason))
  try {
    await up.stop()
    stranger.server.close()
    stranger.received = ''
    stranger.server.listen(Number(new URL(up.file.nats).port), '127.0.0.1')
    await until(() => reasons.some((each) => each.includes('does not belong to your')), {
      what: 'the refusal',
    })
    assert.is(stranger.received, '')
  } finally {
    await connection.close()
  }
})

test('sizes that do not fit the data are refused, with the way out', slow, async () => {
  for (const size of ['--agents=2', '--masters=3', '--resources=mem:100']) {
    const { code, stderr } = await meseta(['up', '--port', '0', '--http-port', '0', size])
    assert.is(code, 1, size)
    assert.match(stderr, 'add --reset')
  }
})

test('--temporary leaves the data alone, and --open asks for no login', slow, async () => {
  const other = await start('--temporary', '--open', '--agents', '1')
  try {
    assert.match(other.stderr, 'every user of this machine can run commands')
    assert.is((await fetch(`${other.webAddress}/state`)).status, 200)
    assert.is(await says('service', 'ls', '-o', 'name'), '')
  } finally {
    await other.stop()
  }
  assert.not.ok(existsSync(other.directory))
  assert.ok(existsSync(join(up.directory, 'agent-1')))
})

test('--reset deletes the data once it is confirmed, and no other file', slow, async () => {
  const { code, stderr } = await meseta(['up', '--port', '0', '--http-port', '0', '--reset'])
  assert.is(code, 2)
  assert.match(stderr, /the storage agent-1\S+notes.*\n +all secrets\n +Add --yes/)
  assert.ok(existsSync(join(up.directory, 'agent-1', 'volumes')))
  writeFileSync(join(up.directory, 'mine'), '')
  up = await start('--reset', '--yes', '--agents', '2')
  assert.is(await says('service', 'ls', '-o', 'name'), '')
  assert.ok(existsSync(join(up.directory, 'mine')))
})

test.run()
