/**
 * Every role of login against every way into a cluster, on a real broker. The rows are in
 * test/support/access-table.ts. Only the master and the agent are given the rules.
 */
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { InspectImage } from '../../protocol/agent/image-inspection.ts'
import { volumeCopyCalls } from '../../protocol/agent/volume-copies.ts'
import { agentCalls, masterCalls } from '../../protocol/operator/index.ts'
import { schedulerCalls } from '../../protocol/scheduler/index.ts'
import { workCalls } from '../../protocol/work/index.ts'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { makeSecurity } from '../../src/host/up/secure.ts'
import { type Role, roles } from '../../src/security/broker/roles.ts'
import { Client, callOf, of, timeoutMs } from '../support/access/client.ts'
import { acls, brokerLogins, httpLogins, restricted, trials } from '../support/access/trials.ts'
import * as table from '../support/access-table.ts'
import { assertRows, assertRowsOfGateway } from '../support/declared-routes.ts'
import { meseta, Running } from '../support/meseta.ts'
import { type NatsCluster, startNatsCluster } from '../support/nats-cluster.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('access')
const { loginOfRole } = table
const directory = temporaryDirectory('access')

let brokers: NatsCluster
let client: Client
let devConfig = ''
const nodes: Running[] = []

test.before(async () => {
  const port = await freePort(0)
  const cluster = { cluster: 'meseta', directory, masters: ['m1'], agents: ['a1'] }
  const { credentials, config } = makeSecurity(cluster, port)
  const authority = dirname(credentials)
  devConfig = join(credentials, 'dev.toml')
  for (const login of [
    ...restricted,
    loginOfRole.executor,
    loginOfRole.member,
    loginOfRole.framework,
  ]) {
    const role = brokerLogins.get(login) as Role
    const { code, stderr } = await meseta(['security', 'issue', role, login, '--dir', authority])
    assert.is(code, 0, stderr)
  }
  brokers = await startNatsCluster({ count: 1, port, config })
  const fileWith = (file: string, content: object) => {
    writeFileSync(join(directory, file), JSON.stringify(content))
    return join(directory, file)
  }
  const rules = ['--acls', fileWith('acls.json', acls)]
  const tokens = httpLogins.map((principal) => ({
    principal,
    secret: `token-of-${principal}`,
    read_only: principal === 'screen',
  }))
  const start = (node: string, module: string, ...options: string[]) => {
    const env = { MESETA_CONFIG: join(credentials, `${node}.toml`) }
    const work = module === 'gateway' ? [] : ['--work-dir', join(directory, node)]
    nodes.unshift(new Running(['start', '--log-format', 'json', module, ...work, ...options], env))
    return nodes[0] as Running
  }
  process.once('exit', () => {
    for (const { child } of nodes) child.kill('SIGKILL')
    killProcessesIn(directory)
  })
  start('m1', 'master', ...rules, '--lease-ms', '20000', '--allocation-interval-ms', '50')
  start('a1', 'agent', ...rules, '--resources', 'cpus:4;mem:1024', '--kill-tasks-on-stop')
  start('scheduler', 'scheduler', '--lease-ms', '20000')
  const logins = ['--http-credentials', fileWith('http.json', { credentials: tokens })]
  const patience = ['--call-timeout-ms', `${timeoutMs}`]
  const http = start('gateway', 'gateway', '--listen', '127.0.0.1:0', ...logins, ...patience)
  await http.says(/serving http:/)
  client = new Client({
    brokers: brokers.urls,
    caFile: join(authority, 'ca.pem'),
    logins: [...brokerLogins].map(([name, role]) => ({
      name,
      role,
      credentials: join(credentials, `${name}.creds`),
    })),
    gateway: /serving (http:[^"]+)/.exec(http.stderr)?.[1] ?? '',
    tokens: new Map(tokens.map(({ principal, secret }) => [principal, secret])),
  })
  await client.connect()
  await client.prepare()
})

test.after(async () => {
  await client?.close()
  for (const { child, ended } of nodes) {
    child.kill('SIGTERM')
    await ended
  }
  await brokers.stop()
})

const namesOf = (calls: ReadonlyArray<{ readonly name: string }>) => calls.map(({ name }) => name)

test('every role, subject, call and route that the product declares has a row', () => {
  assertRows('roles', Object.keys(roles), Object.keys(loginOfRole))
  const isPattern = /^(parse|voucherIn|cluster|allOffers|events)|(Wildcard|Calls)$/
  const single = Object.keys(of).filter((key) => !isPattern.test(key))
  assertRows('subjects', single, Object.keys(table.subjectRows()))
  assertRows('calls of masters', namesOf(masterCalls), Object.keys(table.masterCallRows))
  assertRows('calls of agents', namesOf(agentCalls), Object.keys(table.agentCallRows))
  assertRows(
    "the scheduler's calls to agents",
    namesOf([...volumeCopyCalls, InspectImage]),
    Object.keys(table.volumeCopyCallRows),
  )
  assertRows('calls of the scheduler', namesOf(workCalls), Object.keys(table.workCallRows))
  assertRows('calls of frameworks', namesOf(schedulerCalls), Object.keys(table.frameworkCallRows))
  assertRowsOfGateway()
})

test('a restricted login hears why its run is refused, and names a user for its services and jobs', async () => {
  const asDev = (line: string) =>
    meseta(line.replace('run', `run --config ${devConfig}`).split(' '))
  const refused = await asDev('run --user root -- true')
  assert.is(refused.code, 5, refused.stderr)
  assert.match(refused.stderr, 'dev may not run_tasks root')
  for (const kind of ['service', 'job']) {
    assert.match((await asDev(`${kind} run --user db mine -- true`)).stderr, 'may not run_tasks db')
    const { code, stderr } = await asDev(`${kind} run --user dev mine -- true`)
    assert.is(code, 0, stderr)
  }
})

test('an agent or a proxy gains no subject by asking itself for an answer there', async () => {
  for (const login of [loginOfRole.agent, loginOfRole.proxy]) {
    const connection = client.connectionOf(login)
    const own = connection.subscribe(of.nodeActors(login), { callback() {} })
    connection.publish(of.nodeActors(login), '', { reply: of.masterCall })
    await connection.flush()
    own.unsubscribe()
    assert.is(await client.overBroker(login, of.masterCall, { type: 'GET_FLAGS' }), 'unreachable')
  }
})

test('a gateway passes on no call that copies volumes', async () => {
  for (const [type, [, , fields]] of Object.entries(table.volumeCopyCallRows)) {
    const call = callOf(type, fields?.(client.target))
    assert.is(await client.overHttp('operator', 'POST /agents/{agent}/api/v1', call), 'fails', type)
  }
})

for (const [title, run] of trials) test(title, { timeoutMs }, () => run(client))

test.run()
