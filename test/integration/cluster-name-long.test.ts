/** A cluster with logins whose name is not the default one, with each kind of client and proxy. */
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { connectScheduler } from '../../src/framework/index.ts'
import { certificateAuthority } from '../support/certificates.ts'
import { meseta, Running, RunningUp } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { bundleFor, fetchAt, portOf } from '../support/routes.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { startTraefik } from '../support/traefik.ts'
import { until } from '../support/wait.ts'

const test = suite('a secured cluster of another name')
const withTraefik = test.skipIf(programProblem('traefik'))
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 200 }
const cluster = 'Prod_eu-1'
let up: RunningUp
const authority = () => join(up.directory, 'security')
const login = (file: string) => join(authority(), 'credentials', file)

test.before(async () => {
  const size = ['--agents', '1', '--resources', 'cpus:2;mem:512']
  up = await new RunningUp(['--secure', '--cluster', cluster, ...size]).ready()
})

test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
})

test('an operator who has joined runs a command', async () => {
  const issued = await meseta([
    'security',
    'issue',
    'operator',
    'ops',
    '--join',
    '--dir',
    authority(),
  ])
  const host = join(up.directory, 'host')
  await meseta(['join', issued.stdout, '--dir', host])
  const ran = await meseta(['run', '--', 'echo', 'hello'], {
    MESETA_CONFIG: join(host, 'config.toml'),
  })
  assert.is(ran.stdout, 'hello\n', ran.stderr)
})

test('a framework is told how to start its program, since it may run no command', async () => {
  const issued = await meseta([
    'security',
    'issue',
    'framework',
    'shop',
    '--join',
    '--dir',
    authority(),
  ])
  const { stdout } = await meseta(['join', issued.stdout, '--dir', join(up.directory, 'shop')])
  assert.match(
    stdout,
    new RegExp(`^export MESETA_NATS_URL=.*shop.creds MESETA_CLUSTER=${cluster}$`, 'm'),
  )
  assert.not.match(stdout, 'meseta status')
})

test('doctor finds the leader with the login of an agent, but not in another cluster', async () => {
  const issued = await meseta(['security', 'issue', 'agent', 'h7', '--join', '--dir', authority()])
  const host = join(up.directory, 'h7')
  await meseta(['join', issued.stdout, '--dir', host])
  const doctor = (...args) =>
    meseta(['doctor', ...args], { MESETA_CONFIG: join(host, 'config.toml') })
  const { code, stdout } = await doctor()
  assert.is(code, 0, stdout)
  assert.match(stdout, `the leader of ${cluster} answers`)
  assert.is((await doctor('--cluster', 'other')).code, 1)
})

test('custom executors log in with credentials from their agent, or of the role executor', async () => {
  const issued = await meseta(['security', 'issue', 'executor', 'shared', '--dir', authority()])
  assert.match(issued.stderr, `MESETA_CLUSTER=${cluster} `)
  const example = join(import.meta.dirname, '../../examples/custom-executor.mts')
  const value = `exec ${process.execPath} --import ${import.meta.resolve('tsx')} ${example}`
  const variables = [{ name: 'MESETA_NATS_CREDENTIALS', value: login('shared.creds') }]
  const commands = { single: { value }, shared: { value, environment: { variables } } }
  const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } } as const]
  const states: Record<string, string> = {}
  const { driver, ended } = await connectScheduler({
    servers: [up.file.nats],
    cluster,
    credentialsFile: login('operator.creds'),
    framework: { name: 'executors', user: userInfo().username },
    callbacks: {
      offers([offer], driver) {
        if (offer === undefined || 'single' in states) return
        const tasks = Object.entries(commands).map(([name, command]) => {
          states[name] = 'TASK_STAGING'
          const executor = { executor_id: { value: name }, resources, command }
          const ids = { task_id: { value: name }, agent_id: offer.agent_id }
          return { name, ...ids, resources, executor, data: Buffer.from('1') }
        })
        driver.launch([offer], tasks)
      },
      update({ task_id, state }) {
        states[task_id.value] = state
      },
    },
  })
  try {
    const hasEnded = (name: string) => /FINISHED|FAILED|ERROR|LOST/.test(`${states[name]}`)
    await until(() => Object.keys(commands).every(hasEnded), {
      what: 'both tasks to end',
      timeoutMs: 60_000,
    })
    assert.equal(states, { single: 'TASK_FINISHED', shared: 'TASK_FINISHED' })
  } finally {
    driver.teardown()
    await ended
  }
})

test('a name that answers begin with is refused', async () => {
  const directory = join(up.directory, 'other')
  const { code, stderr } = await meseta([
    'security',
    'init',
    '--cluster-name',
    '_INBOX',
    '--dir',
    directory,
  ])
  assert.is(code, 2)
  assert.match(stderr, '_INBOX is reserved')
})

const operator = () => ({
  MESETA_CONFIG: login('operator.toml'),
  MESETA_REQUEST_TIMEOUT_MS: '60000',
})
const setSecret = (value: string) =>
  new Running(['secret', 'set', 'cert'], operator(), Buffer.from(value)).ended

test('the proxy serves HTTPS with a secret, and only a good value renews it', slow, async () => {
  const program = `require('http').createServer((request, response) =>
    response.end(request.headers['x-forwarded-proto'])).listen(process.env.PORT)`
  const [first, second] = [1, 2].map(() => certificateAuthority(temporaryDirectory('authority')))
  const taken = await portOf(createServer())
  const routes = [{ host: 'shop.example', tls: 'cert' }, taken]
  const shop = { command: [process.execPath, '-e', program], ports: ['http'], routes }
  const path = join(up.directory, 'shop.json')
  writeFileSync(path, JSON.stringify({ service: { shop } }))
  await until(async () => (await meseta(['service', 'ls'], operator())).code === 0, {
    what: 'the scheduler',
    ...patiently,
  })
  const applied = await meseta(['apply', '-f', path], operator())
  assert.match(applied.stdout + applied.stderr, /the secret cert is not set/)
  await up.says(/^routes /m)
  await up.says(new RegExp(`warning: shop is not served on port ${taken}: .*EADDRINUSE`))
  const unserved = new RegExp(`gets no traffic at port ${taken} of \\S+: another program has`)
  const listed = async () => (await meseta(['service', 'routes'], operator())).stdout
  await until(async () => unserved.test(await listed()), { what: 'the warning', ...patiently })
  assert.match((await meseta(['service', 'info', 'shop'], operator())).stdout, unserved)
  const [, http, https] = /^routes +\S+:(\d+), \S+:(\d+)$/m.exec(up.stdout)!.map(Number)
  const serves = ({ caFile }: { caFile: string }) => {
    const options = { ca: readFileSync(caFile) }
    const ask = () => fetchAt(['127.0.0.1', https!], 'https://shop.example', options)
    return until(async () => (await ask()).text === 'https', { what: 'HTTPS', ...patiently })
  }
  await setSecret(bundleFor(first!, 'DNS:shop.example'))
  await serves(first!)
  const { headers } = await fetchAt(['127.0.0.1', http!], 'http://shop.example/a')
  assert.is(headers.location, `https://shop.example:${https}/a`)

  const wrong = await setSecret(bundleFor(second!, 'DNS:other.example'))
  assert.is.not(wrong.code, 0)
  assert.match(wrong.stderr, /certificate for other\.example, not for shop\.example/)
  await serves(first!)
  await setSecret(bundleFor(second!, 'DNS:*.example,DNS:shop.example'))
  await serves(second!)
  assert.match((await meseta(['service', 'routes'], operator())).stdout, /cert until \d{4}-/)
})

withTraefik('Traefik finds the service at the gateway', slow, async () => {
  const gateway = up.webAddress.replace('//', `//admin:${up.variables.MESETA_TOKEN}@`)
  const traefik = await startTraefik(`${gateway}/traefik`)
  const options = { rejectUnauthorized: false }
  const ask = () => fetchAt(traefik.at('websecure'), 'https://shop.example', options)
  await until(async () => (await ask()).text === 'https', {
    what: 'Traefik',
    ...patiently,
  }).finally(traefik.stop)
})

test.run()
