/** A cluster under least permissions, set up by hand as "meseta security" says. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, credsAuthenticator, headers } from 'nats'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { connectScheduler } from '../../src/framework/index.ts'
import type { ConnectionStatus } from '../../src/runtime/ports.ts'
import { encodeFrame } from '../../src/runtime/remote/wire.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { type Ended, meseta, Running } from '../support/meseta.ts'
import { isRunning } from '../support/process.ts'
import { exchange } from '../support/raw-http.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('security')
const directory = temporaryDirectory('security')
const authority = join(directory, 'authority')
const greeter = join(import.meta.dirname, '../../examples/greeter.mjs')
const file = (name: string) => join(authority, 'credentials', `${name}.creds`)
/** A loopback address of this process alone, so that the port can be the usual one. */
const host = `127.${1 + ((process.pid >> 14) % 250)}.${(process.pid >> 7) & 127}.${1 + (process.pid & 127)}`
const servers = [`tls://${host}:4222`]

/** Runs a command with the configuration of a name. */
const as = (name: string, ...args: string[]): Promise<Ended> =>
  meseta(args, { MESETA_CONFIG: join(authority, 'credentials', `${name}.toml`) })

async function succeeds(args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args)
  assert.is(code, 0, `meseta ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

const security = (...args: string[]) => succeeds(['security', ...args, '--dir', authority])

/** Shells, each the leader of the group of what it has started. */
const shells: ChildProcess[] = []

/** Types a line into a shell, in which `meseta` is this command. */
async function type(line: string): Promise<string> {
  const shell = spawn('sh', ['-c', line], {
    cwd: directory,
    detached: true,
    env: {
      ...userEnvironment(),
      PATH: `${directory}:${process.env.PATH}`,
      MESETA_MASTER_LEASE_MS: '5000',
      MESETA_AGENT_RESOURCES: 'cpus:4;mem:1024;disk:1024',
      MESETA_AGENT_KILL_TASKS_ON_STOP: 'true',
    },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  shells.unshift(shell)
  let said = ''
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    said += text
  })
  const [code] = await once(shell, 'close')
  assert.is(code, 0, line)
  return said
}

/** Sends a signal to all that a shell has started and that still runs. */
function signal(shell: ChildProcess, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-shell.pid!, name)
  } catch {
    return false
  }
}

const logOf = (name: string) => readFileSync(join(directory, `${name}.log`), 'utf8')
const masterLogs = () => ['m1', 'm2', 'm3'].map(logOf).join('')
const brokerLog = () => logOf(host.replaceAll('.', '-'))

/** The process of a node or broker, by the file that it was started with. */
function processOf(file: string): number {
  const { stdout } = spawnSync('ps', ['-eo', 'pid=,args='], { encoding: 'utf8' })
  const line = stdout.split('\n').find((each) => each.includes(join(authority, file)))
  return Number.parseInt(line ?? '', 10)
}

test.before(() => {
  // Tasks of other users must get to their sandboxes.
  chmodSync(directory, 0o755)
  // The loader of the sources is found only by its path: the shell is elsewhere.
  const words = mesetaCommand().map((word) => (word === 'tsx' ? import.meta.resolve('tsx') : word))
  const program = [process.execPath, ...words].map((word) => `'${word}'`).join(' ')
  writeFileSync(join(directory, 'meseta'), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 })
  process.once('exit', () => {
    for (const shell of shells) signal(shell, 'SIGKILL')
  })
})

test.after(async () => {
  for (const shell of shells) {
    signal(shell, 'SIGTERM')
    await until(() => !signal(shell, 0), { what: 'the processes of a shell to end' })
  }
})

test('five commands lead from nothing to three masters and two agents, and each prints the next', async () => {
  const init = `meseta security init --dir ${authority} --brokers ${host}`
  const said = await type(`${init} --masters m1,m2,m3 --agents a1,a2`)
  const lines = said.split('\n').filter((line) => line.startsWith('   '))
  assert.is(lines.length, 4, said)
  const outputs: string[] = []
  for (const line of lines) outputs.push(await type(line))
  assert.match(outputs.at(-1), /agents +2 active/)
  await security('issue', 'framework', 'shop')
  await security('issue', 'operator', 'ops')
})

const framework = (id: string, info: { readonly principal?: string } = {}) =>
  connectScheduler({
    servers,
    credentialsFile: file('shop'),
    framework: { name: 'shop', user: 'root', id: { value: id }, ...info },
    callbacks: { offers: (_, driver) => driver.teardown() },
  })

/** The first leader, which a test ends. */
let endedMaster = ''

test('operators, frameworks and a new leader need no more than the permissions of their roles', async () => {
  const ran = await as('ops', 'run', '--', 'sh', '-c', 'echo $((6 * 7))')
  assert.is(ran.code, 0, ran.stderr)
  assert.match(ran.stdout, '42')
  await (await framework('shop')).ended
  const leader = JSON.parse((await as('ops', 'leader', '-o', 'json')).stdout)
  const [, name = ''] = /@(\w+)/.exec(leader.master_info.pid) ?? []
  const former = processOf(`credentials/${name}.toml`)
  endedMaster = name
  process.kill(former, 'SIGTERM')
  await until(() => !isRunning(former), { what: 'the leader to end' })
  const status = new RegExp(`: the master ${name} does not answer\n.*\nagents +2 active`)
  await until(async () => status.test((await as('ops', 'status')).stdout), {
    what: 'another leader',
    timeoutMs: 60_000,
  })
  const saved = join(directory, 'registry.json')
  assert.is((await as('admin', 'registry', 'save', saved)).code, 0)
  assert.is(JSON.parse(readFileSync(saved, 'utf8')).registry.admitted.length, 2)
  assert.equal(brokerLog().match(/.*Violation.*/g), null)
})

test('a framework cannot speak for another one', async () => {
  const error = await (await framework('other')).ended.catch((reason) => reason)
  assert.is(error.code, 'DENIED')
  // The broker tells the client before it writes its log.
  await until(() => /Publish Violation.*meseta\.framework\.other\.call/.test(brokerLog()), {
    what: 'the broker to log the violation',
  })
})

test('a principal that differs from the login is refused, also in a header', async () => {
  const error = await (await framework('shop', { principal: 'boss' })).ended.catch((why) => why)
  assert.is(error.code, 'DENIED')
  assert.match(masterLogs(), /"principal":"shop","action":"subscribe as","object":"boss"/)
  const client = await connect({
    servers,
    tls: { caFile: join(authority, 'ca.pem') },
    authenticator: credsAuthenticator(readFileSync(file('ops'))),
  })
  const forged = headers()
  forged.set('Nats-Request-Info', JSON.stringify({ name_tag: 'boss' }))
  const call = JSON.stringify({ type: 'REMOVE_WEIGHTS', remove_weights: { roles: ['eng'] } })
  await client.request('meseta.master.call', call, { headers: forged, timeout: 5000 })
  forged.append('Nats-Request-Info', JSON.stringify({ name_tag: 'boss' }))
  await client.request('meseta.master.call', call, { headers: forged, timeout: 5000 })
  await client.close()
  assert.match(masterLogs(), /"call":"REMOVE_WEIGHTS","by":"ops"/)
  assert.not.match(masterLogs(), /"by":"boss"/)
})

test('an agent can neither vote nor speak as another agent', async () => {
  const transport = natsTransport({ servers, credentialsFile: file('a1') })
  const connection = await transport.connect({ name: 'captured' })
  const denied: string[] = []
  connection.onStatus((status: ConnectionStatus) => {
    if (status.type === 'denied') denied.push(`${status.operation} ${status.subject}`)
  })
  const forbidden = [
    'pid.m1.log',
    'pid.m1.near.log',
    'pid.m1.registrar',
    'master.call',
    'pid.a2.agent',
    'pid.m1.master',
    'from.a2.m1.master',
  ]
  for (const subject of forbidden) connection.publish(`meseta.${subject}`, new Uint8Array())
  connection.subscribe('meseta.pid.a2.*', () => {})
  await until(() => denied.length === forbidden.length + 1, { what: 'all to be refused' })
  const sent = { incarnation: 'x', toIncarnation: '', stream: 1, sequence: 1, seen: 0, kind: 0 }
  const living = endedMaster === 'm1' ? 'm2' : 'm1'
  connection.publish(`meseta.from.a1.${living}.master`, encodeFrame({ node: 'a2', ...sent }, []))
  await until(() => masterLogs().includes('a1 speaks in the name of a2'), {
    what: `${living} to tell`,
  })
  await connection.close()
  for (const subject of forbidden)
    assert.ok(
      brokerLog().includes(`Publish to "meseta.${subject}"`) ||
        brokerLog().includes(`Subject "meseta.${subject}"`),
      subject,
    )
})

test('custom nodes hear the announcements of their groups', async () => {
  await security('issue', 'node', 'worker')
  const transport = natsTransport({ servers, credentialsFile: file('worker') })
  const connection = await transport.connect({ name: 'worker' })
  let isHeard = false
  connection.subscribe('meseta.group.workers', () => (isHeard = true))
  connection.publish('meseta.group.workers', new Uint8Array())
  await until(() => isHeard, { what: 'the announcement' })
  await connection.close()
})

test('brokers have no system account, which a reload of nats-server 2.10 would delete', () => {
  const path = join(authority, 'brokers', host.replaceAll('.', '-'), 'accounts.conf')
  assert.match(readFileSync(path, 'utf8'), /^no_system_account: true$/m)
})

test('a node learns that it needs the name of its login', async () => {
  const { code, stderr } = await as('worker', 'start', '--name', 'other', greeter)
  assert.is(code, 5)
  assert.match(stderr, 'its login is for worker. Add --name worker')
})

test('an executor has credentials for its own subjects, and for no others', async () => {
  const value =
    'echo $MESETA_EXECUTOR_CALL > call; cat $MESETA_NATS_CREDENTIALS > copy.new && mv copy.new copy; exec sleep 600'
  const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } } as const]
  await security('issue', 'framework', 'kiosk')
  const kiosk = await connectScheduler({
    servers,
    credentialsFile: file('kiosk'),
    framework: { name: 'kiosk', user: 'nobody', id: { value: 'kiosk' } },
    callbacks: {
      offers([offer], driver) {
        if (offer === undefined) return
        const executor = { executor_id: { value: 'own.one' }, resources, command: { value } }
        const ids = { task_id: { value: 't' }, agent_id: offer.agent_id }
        driver.launch([offer], [{ name: 't', ...ids, resources, executor }])
        driver.suppress()
      },
    },
  })
  const paths = () => readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const copy = await until(
    () => paths().find((path) => /own\.one\/runs\/[^/]+\/copy$/.test(path)),
    {
      what: 'the executor to start',
      timeoutMs: 60_000,
    },
  )
  const credentialsFile = join(directory, copy)
  const call = readFileSync(join(directory, copy, '../call'), 'utf8').trim()
  const connection = await natsTransport({ servers, credentialsFile }).connect({ name: 'executor' })
  const denied: string[] = []
  connection.onStatus((status: ConnectionStatus) => {
    if (status.type === 'denied') denied.push(status.subject)
  })
  connection.subscribe(call.replace(/call$/, 'event'), () => {})
  connection.publish(call, new Uint8Array())
  const others = ['meseta.executor.a.b.c.d.call', 'meseta.master.call', 'meseta.pid.m1.master']
  for (const subject of others) connection.publish(subject, new Uint8Array())
  connection.subscribe('meseta.executor.*.*.*.*.event', () => {})
  connection.subscribe('_INBOX.>', () => {})
  await until(() => denied.length >= others.length + 2, { what: 'all others to be refused' })
  assert.not(denied.some((subject) => subject.startsWith(call.replace(/call$/, ''))))
  await connection.close()
  kiosk.driver.teardown()
  await kiosk.ended
})

test('rules of an agent say who reads the files of tasks', async () => {
  const acls = { access_sandboxes: [{ principals: { type: 'ANY' }, users: { type: 'NONE' } }] }
  const rules = join(directory, 'acls.json')
  writeFileSync(rules, JSON.stringify(acls))
  await security('issue', 'agent', 'a3')
  const options = [
    '--acls',
    rules,
    '--work-dir',
    join(directory, 'a3'),
    '--resources',
    'cpus:1;mem:64',
  ]
  const more = ['--attributes', 'strict:yes', '--kill-tasks-on-stop']
  const agent = new Running(['start', '--log-format', 'json', 'agent', ...options, ...more], {
    MESETA_CONFIG: join(authority, 'credentials', 'a3.toml'),
  })
  const isThere = async () =>
    (await as('ops', 'agent', 'ls')).stdout.match(/ active/g)?.length === 3
  await until(isThere, { what: 'the agent', timeoutMs: 60_000 })
  const ran = await as('ops', 'run', '--attribute', 'strict:yes', '--', 'echo', 'hidden')
  assert.match(ran.stderr, /DENIED.*ops may not access_sandboxes|ops may not access_sandboxes/)
  assert.not.match(ran.stdout, 'hidden')
  assert.match(agent.stderr, /"principal":"ops","action":"access_sandboxes"/)
  agent.child.kill('SIGTERM')
  assert.is((await agent.ended).code, 0)
})

test('a master knows frameworks and operators by their logins', async () => {
  await (await framework('shop')).ended
  const { stdout } = await as('ops', 'framework', 'ls', '--all', '-o', 'json')
  const [shop] = JSON.parse(stdout)
  assert.is(shop.framework_info.principal, 'shop')
  assert.is((await as('ops', 'quota', 'set', 'web', '--limit', 'cpus:1')).code, 0)
  assert.match(masterLogs(), /"call":"UPDATE_QUOTA","by":"ops"/)
})

test('clients log in to a gateway, and masters know them by that login', async () => {
  const logins = join(directory, 'http.json')
  const token = async (...args: string[]) =>
    (await succeeds(['security', 'token', ...args, '--file', logins])).trim()
  const ops = await token('ops', '--operator')
  const screen = await token('screen', '--read-only')
  await security('issue', 'node', 'gate')
  const options = ['--listen', '127.0.0.1:0', '--http-credentials', logins]
  const gateway = new Running(['start', '--log-format', 'json', 'gateway', ...options], {
    MESETA_CONFIG: join(authority, 'credentials', 'gate.toml'),
  })
  const port = () => Number(/serving http:\/\/127\.0\.0\.1:(\d+)/.exec(gateway.stderr)?.[1])
  await until(() => port() > 0, { what: 'the gateway', timeoutMs: 60_000 })
  const ask = (line: string, body: string, headers = {}) => exchange(port(), line, body, headers)
  await until(async () => (await ask('GET /readyz', '')).status === 200, { what: 'a leader' })

  const refused = await ask('GET /state', '')
  assert.is(refused.status, 401)
  assert.match(refused.headers['www-authenticate'], /^Bearer .*Basic /)
  const authorization = (secret: string) => ({ Authorization: `Bearer ${secret}` })
  const basic = Buffer.from(`ops:${ops}`).toString('base64')
  assert.is((await ask('GET /state', '', { Authorization: `Basic ${basic}` })).status, 200)

  const quota = { quota_configs: [{ role: 'http', limits: { cpus: { value: 1 } } }] }
  const change = JSON.stringify({
    type: 'UPDATE_QUOTA',
    update_quota: quota,
    for_principal: 'boss',
  })
  const question = JSON.stringify({ type: 'GET_AGENTS' })
  assert.is((await ask('POST /api/v1', question, authorization(screen))).status, 200)
  const denied = await ask('POST /api/v1', change, authorization(screen))
  assert.is(denied.status, 403)
  assert.match(denied.body, 'screen has read-only access')
  assert.is((await ask('POST /api/v1', change, authorization(ops))).status, 200)
  assert.match(masterLogs(), /"call":"UPDATE_QUOTA","by":"ops","of":"http"/)

  const form = { 'Content-Type': 'application/x-www-form-urlencoded' }
  const key = 'k'.repeat(32)
  const signedIn = await ask('POST /ui/sign-in', `secret=${screen}&key=${key}`, form)
  assert.is(signedIn.status, 303)
  const [cookie] = (signedIn.headers['set-cookie'] ?? '').split(';')
  assert.is((await ask('GET /ui/session', '', { Cookie: cookie })).status, 401)
  const session = await ask('GET /ui/session', '', { Cookie: cookie, 'Meseta-Session-Key': key })
  assert.equal(JSON.parse(session.body), { principal: 'screen' })
  gateway.child.kill('SIGTERM')
  assert.is((await gateway.ended).code, 0)
})

test('credentials expire', async () => {
  await security('issue', 'operator', 'guest', '--ttl', '1s')
  const refused = await until(
    async () => {
      const ended = await as('guest', 'status')
      // The time may come while a command is connected, which then only loses its connection.
      // In the very second of the expiry, that happens during the login, and is not logged.
      if (!/authentication (error|expired)/i.test(brokerLog())) return false
      return /CONNECTION_FAILED: the credentials .* have expired/.test(ended.stderr) && ended
    },
    { what: 'the guest to be refused' },
  )
  assert.is.not(refused.code, 0)
})

test('a revoked agent loses its connection, others keep theirs', async () => {
  await security('revoke', 'a1', '--yes')
  process.kill(processOf(`brokers/${host.replaceAll('.', '-')}/nats.conf`), 'SIGHUP')
  const agents = async () => JSON.parse((await as('ops', 'agent', 'ls', '-o', 'json')).stdout)
  const active = async () => (await agents()).filter((agent: { active: boolean }) => agent.active)
  await until(async () => (await active()).length === 1, {
    what: 'the agent to be disconnected',
    timeoutMs: 60_000,
  })
  assert.match(await security('ls'), /a1 +agent .* revoked/)
})

test.run()
