/**
 * Every role of login against every way into a cluster, on a real broker. The rows are in
 * test/support/access-table.ts. Only the master and the agent are given the rules.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { connect, credsAuthenticator, type NatsConnection } from 'nats'
import { toUuid } from '../../actors/gateway/v1/stream-id.ts'
import { agentCalls, masterCalls } from '../../protocol/operator.ts'
import { schedulerCalls } from '../../protocol/scheduler.ts'
import { sessionCalls } from '../../protocol/sessions.ts'
import { subjects } from '../../protocol/subjects.ts'
import { workCalls } from '../../protocol/work.ts'
import { privateInbox } from '../../src/adapters/nats/inboxes.ts'
import { type NatsCluster, startNatsCluster } from '../../src/adapters/nats/nats-cluster.ts'
import { killProcessesIn } from '../../src/cli/commands/up/leftovers.ts'
import { freePort } from '../../src/cli/commands/up/occupied.ts'
import { makeSecurity } from '../../src/cli/commands/up/secure.ts'
import { actions } from '../../src/security/acl/index.ts'
import { type Role, roles } from '../../src/security/broker/roles.ts'
import * as table from '../support/access-table.ts'
import { assertRows, assertRowsOfGateway } from '../support/declared-routes.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by tests
type Answer = any

const test = suite('access')
const { confidential, loginOfRole, name, unplaceable } = table
const directory = temporaryDirectory('access')
const of = subjects('meseta')
const timeoutMs = 60_000

/**
 * The rules restrict three operators. `dev` may run tasks only as a user of its own, `auditor` may
 * only read, and `guest` may do nothing that a rule can deny. They come first in
 * each row, while its objects are still there.
 */
const restricted = ['guest', 'auditor', 'dev']
const isReading = (action: string) => /^(view|get|access)_/.test(action)
const acls = Object.fromEntries(
  [...actions].map(([action, field]) => {
    const rule = (values: string[], objects: object) => ({
      principals: { values },
      [field]: objects,
    })
    const denied = isReading(action) ? ['guest'] : ['guest', 'auditor']
    const ofDev = [rule(['dev'], { values: ['dev'] }), rule(['dev'], { type: 'NONE' })]
    return [action, [rule(denied, { type: 'NONE' }), ...(action === 'run_tasks' ? ofDev : [])]]
  }),
)

/** Logins of the broker, and their roles. */
const brokerLogins = new Map<string, Role>([
  ...restricted.map((login) => [login, 'operator'] as const),
  ...Object.entries(loginOfRole).map(([role, login]) => [login, role as Role] as const),
])
/** Logins of the gateway. `screen` is read-only, and `anonymous` sends no token. */
const httpLogins = ['anonymous', 'screen', ...restricted, 'operator']

let brokers: NatsCluster
let gateway = ''
let devConfig = ''
let target: table.Target
const nodes: Running[] = []
const connections = new Map<string, NatsConnection>()
const connectionOf = (login: string) => connections.get(login) as NatsConnection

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
  for (const [login, role] of brokerLogins) {
    const options = {
      timeout: 5000,
      servers: [...brokers.urls],
      ...((role === 'master' || role === 'agent') && { inboxPrefix: `${privateInbox}.${login}` }),
      tls: { caFile: join(authority, 'ca.pem') },
      authenticator: credsAuthenticator(readFileSync(join(credentials, `${login}.creds`))),
    }
    // The broker drops a client whose handshake takes two seconds, as it may on a busy machine.
    const connection = await until(() => connect(options), { what: `the login of ${login}` })
    connections.set(login, connection)
  }
  await http.says(/serving http:/)
  gateway = /serving (http:[^"]+)/.exec(http.stderr)?.[1] ?? ''
  const work = {
    service: { [confidential]: { command: 'exec sleep 600', ports: ['http'] } },
    job: { [confidential]: unplaceable },
  }
  const isApplied = () => asAdmin(of.workCall, 'APPLY_WORK', { work }).catch(() => undefined)
  await until(isApplied, { what: 'the scheduler', timeoutMs })
  await findTarget()
  const hasRules = async () => (await overHttp('operator', 'GET /v2/apps')) === 'shows the task'
  await until(hasRules, { what: 'the gateway and the scheduler to have the rules', timeoutMs })
  const quota_configs = table.limitedRoles.map((role) => ({ role, limits: { cpus: { value: 1 } } }))
  await asAdmin(of.masterCall, 'UPDATE_QUOTA', { quota_configs })
  // The master disconnects frameworks that nobody listens to.
  connectionOf('admin').subscribe('meseta.framework.*.event', { callback() {} })
})

test.after(async () => {
  for (const connection of connections.values()) await connection.close()
  for (const { child, ended } of nodes) {
    child.kill('SIGTERM')
    await ended
  }
  await brokers.stop()
})

const callOf = (type: string, fields: object | undefined) => ({
  type,
  ...(fields && { [type.toLowerCase()]: fields }),
})

async function request(login: string, subject: string, call: object): Promise<Answer> {
  const options = { timeout: timeoutMs }
  return (await connectionOf(login).request(subject, JSON.stringify(call), options)).json()
}

function asAdmin(subject: string, type: string, fields?: object): Promise<Answer> {
  return request('admin', subject, callOf(type, fields))
}

/** Waits until the confidential service runs a task other than `ended`. */
async function findTarget(ended?: string): Promise<void> {
  const running = async () => {
    const { get_instances } = await asAdmin(of.workCall, 'GET_INSTANCES', { name: confidential })
    const [{ task_id = '', state = 'starting' } = {}] = get_instances.instances
    if (task_id === ended || state === 'starting') return undefined
    const { get_tasks } = await asAdmin(of.masterCall, 'GET_TASKS')
    return get_tasks.tasks.find((task: Answer) => task.task_id.value === task_id)
  }
  const task = await until(running, { what: 'the task of the service', timeoutMs })
  target = {
    agent: task.agent_id.value,
    framework: task.framework_id.value,
    task: task.task_id.value,
    container: task.statuses.at(-1).container_status.container_id.value,
  }
}

/** Undoes earlier changes. The service is left in an update from version 1 to 2. */
async function restoreWork(): Promise<void> {
  const { services } = (await asAdmin(of.workCall, 'GET_SERVICES')).get_services
  for (const service of services.filter((each: Answer) => each.name !== confidential))
    await asAdmin(of.workCall, 'REMOVE_SERVICE', { name: service.name })
  await asAdmin(of.workCall, 'REMOVE_JOB', { name: 'fresh' })
  const apply = (work: object) => asAdmin(of.workCall, 'APPLY_WORK', { work })
  // Whoever sets this secret changes the job.
  const job = { ...unplaceable, secrets: { KEY: name } }
  await apply({ service: { [name]: { ...unplaceable, count: 0 } }, job: { [name]: job } })
  await apply({ service: { [name]: { ...unplaceable, count: 1, mem: 48 } } })
  // Going back to this version of the group removes the next app.
  const env = { MARATHON_APP_ID: '/books/first', MARATHON_APP_VERSION: '2020-01-01T00:00:00.000Z' }
  await apply({ service: { 'books-first': { command: 'true', count: 0, env } } })
  await overHttp('operator', 'POST /v2/apps', { id: '/books/old', cmd: 'true', instances: 0 })
}

/** `unreachable`, `needs a login`, `denied`, `answered`, `shows the task`, or an unexpected error. */
type Outcome = string

const answered = (text: string): Outcome =>
  text.includes(confidential) ? 'shows the task' : 'answered'

async function overBroker(login: string, subject: string, call: object): Promise<Outcome> {
  try {
    const answer = await request(login, subject, call)
    if (answer.error === undefined) return answered(JSON.stringify(answer))
    return answer.error.code === 'DENIED' ? 'denied' : 'answered'
  } catch (error) {
    return (error as Answer).code === 'PERMISSIONS_VIOLATION' ? 'unreachable' : String(error)
  }
}

async function overHttp(login: string, line: string, body?: unknown, more = {}): Promise<Outcome> {
  const sandbox = `/frameworks/${target.framework}/executors/${target.task}/runs/latest`
  const values: Record<string, string> = { ...target, sandbox }
  const filled = (text: string) => text.replaceAll(/\{(\w+)\}/g, (_, key) => values[key] as string)
  const [method = '', path = ''] = filled(line).split(' ')
  const isJson = body !== undefined && !(body instanceof URLSearchParams)
  const left = new AbortController()
  const response = await fetch(`${gateway}${path}`, {
    method,
    redirect: 'manual',
    signal: left.signal,
    headers: {
      ...(login !== 'anonymous' && { authorization: `Bearer token-of-${login}` }),
      ...(isJson && { 'content-type': 'application/json' }),
      ...more,
    },
    ...(body !== undefined && { body: isJson ? filled(JSON.stringify(body)) : (body as Answer) }),
  })
  const text = await firstRecord(response, (body as Answer)?.type)
  left.abort()
  const { status } = response
  if (status === 401) return 'needs a login'
  if (status === 403 || text.includes('You may not see this page')) return 'denied'
  if (status >= 500 && status !== 501) return `${status} ${text}`
  return response.ok ? answered(text) : 'answered'
}

/** The whole body, or the beginning of a stream. */
async function firstRecord(response: Response, call: string | undefined): Promise<string> {
  if (response.ok && call === 'ATTACH_CONTAINER_OUTPUT') return ''
  const isEvents = response.headers.get('content-type') === 'text/event-stream'
  let text = ''
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString('latin1')
    // A page that takes long follows in a later event.
    text = text.replace(/^.*(currently unavailable|Loading the state).*\n\n/, '')
    const [size = ''] = /^\d+\n/.exec(text) ?? []
    const isWhole = isEvents
      ? text.includes('\n\n')
      : call === 'SUBSCRIBE' && size !== '' && text.length >= size.length + Number(size)
    if (isWhole) break
  }
  return text
}

const hasNoPrincipal = (login: string) =>
  roles[brokerLogins.get(login) as Role]?.account === 'nodes'

/** The outcomes that are right for a login that reaches the call. */
function expected(login: string, effect: string, rules: table.Rules): readonly Outcome[] {
  const isChange = effect === 'changes' || effect === 'kills'
  if (login === 'anonymous') return effect === 'free' ? ['answered'] : ['needs a login']
  if (rules === 'admin') return hasNoPrincipal(login) ? ['answered'] : ['denied']
  if (login === 'guest') return /^(nothing|hide)/.test(rules) ? ['answered'] : ['denied']
  if (isChange && (login === 'screen' || login === 'auditor')) return ['denied']
  if (rules.endsWith('user') && login === 'dev') return ['denied']
  return rules === 'hide' ? ['shows the task'] : ['answered', 'shows the task']
}

/** Collects all wrong outcomes of a test, so that one run shows them together. */
class Findings {
  readonly #wrong: string[] = []

  check(row: string, login: string, outcome: Outcome, right: readonly Outcome[]): void {
    if (!right.includes(outcome))
      this.#wrong.push(`${row} by ${login}: ${outcome}, not ${right[0]}`)
  }

  assertNone(): void {
    assert.is(this.#wrong.join('\n'), '')
  }
}

/** Whether the broker passes on the messages of a login, by the last row for this kind of subject. */
function reaches(login: string, subject: string): boolean {
  const role = brokerLogins.get(login) as Role
  return role === 'admin' || table.subjectRows[subject]?.at(-1)?.[1].includes(role) === true
}

const namesOf = (calls: ReadonlyArray<{ readonly name: string }>) => calls.map(({ name }) => name)

test('every role, subject, call and route that the product declares has a row', () => {
  assertRows('roles', Object.keys(roles), Object.keys(loginOfRole))
  const isPattern = /^(parse|voucherIn|cluster|allOffers|events)|(Wildcard|Calls)$/
  const single = Object.keys(of).filter((key) => !isPattern.test(key))
  assertRows('subjects', single, Object.keys(table.subjectRows))
  assertRows('calls of masters', namesOf(masterCalls), Object.keys(table.masterCallRows))
  assertRows('calls of agents', namesOf(agentCalls), Object.keys(table.agentCallRows))
  assertRows('calls of the scheduler', namesOf(workCalls), Object.keys(table.workCallRows))
  assertRows('calls of frameworks', namesOf(schedulerCalls), Object.keys(table.frameworkCallRows))
  assertRowsOfGateway()
})

for (const [kind, rows, subject] of [
  ['masterCall', table.masterCallRows, () => of.masterCall],
  ['agentCall', table.agentCallRows, () => of.agentCall(target.agent)],
  ['workCall', table.workCallRows, () => of.workCall],
] as const) {
  test(`each login of the broker gets what its role and the rules allow on ${kind}`, async () => {
    const findings = new Findings()
    if (kind === 'workCall') await restoreWork()
    for (const [type, [effect, rules, fields]] of Object.entries(rows)) {
      if (kind === 'workCall' && effect === 'changes') await restoreWork()
      for (const login of brokerLogins.keys()) {
        const outcome = await overBroker(login, subject(), callOf(type, fields?.(target)))
        const right = reaches(login, kind) ? expected(login, effect, rules) : ['unreachable']
        findings.check(type, login, outcome, right)
      }
    }
    findings.assertNone()
  })
}

test('a restricted login cannot call for the framework of another, by broker or gateway', async () => {
  const findings = new Findings()
  let count = 0
  for (const [type, fields] of Object.entries(table.frameworkCallRows)) {
    const attempt = async (send: (call: Answer) => Promise<Outcome>) => {
      const framework_id = { value: `foreign-${++count}` }
      const subject = of.frameworkCall(framework_id.value)
      const subscribe = table.foreignFramework(framework_id.value)
      const call = { type: 'SUBSCRIBE', framework_id, subscribe }
      const { stream_id } = await request('admin', subject, call)
      const outcome = await send({
        ...callOf(type, fields(framework_id.value)),
        framework_id,
        stream_id,
      })
      await asAdmin(of.masterCall, 'TEARDOWN', { framework_id })
      return outcome
    }
    for (const login of brokerLogins.keys()) {
      const outcome = await attempt((call) =>
        overBroker(login, of.frameworkCall(call.framework_id.value), call),
      )
      const isReached = reaches(login, 'frameworkCall')
      const right = isReached ? expected(login, 'changes', 'user') : ['unreachable']
      findings.check(type, login, outcome, right)
    }
    for (const login of httpLogins) {
      const outcome = await attempt((call) => {
        const stream = type === 'SUBSCRIBE' ? {} : { 'mesos-stream-id': toUuid(call.stream_id) }
        return overHttp(login, 'POST /api/v1/scheduler', call, stream)
      })
      findings.check(`${type} over HTTP`, login, outcome, expected(login, 'changes', 'user'))
    }
  }
  findings.assertNone()
})

/** The calls of a family as requests to one address. */
function posted(path: string, rows: typeof table.masterCallRows): table.RouteRow[] {
  return Object.entries(rows).map(([type, [effect, rules, fields]]) => [
    `POST ${path}`,
    effect,
    rules,
    callOf(type, fields?.(target)),
  ])
}

const below = (prefix: string, rows: readonly table.RouteRow[]) =>
  rows.map(([line, ...rest]): table.RouteRow => [line.replace(' ', ` ${prefix}`), ...rest])

/** The pages send only changes this way, and get no lists back. */
const fromPages = (rows: readonly table.RouteRow[]) =>
  rows.filter(([, effect]) => effect === 'changes')

const ofSessions = Object.fromEntries(
  Object.entries(table.agentCallRows).filter(([type]) => namesOf(sessionCalls).includes(type)),
)

const routeTables: Readonly<Record<string, () => readonly table.RouteRow[]>> = {
  "the master's API": () =>
    posted('/api/v1', { ...table.masterCallRows, ...table.httpMasterCallRows }),
  "an agent's API": () =>
    posted('/agents/{agent}/api/v1', { ...table.agentCallRows, ...table.httpAgentCallRows }),
  "the master's endpoints": () => table.masterRouteRows,
  "an agent's endpoints": () => below('/agents/{agent}', table.agentRouteRows),
  'the web pages': () => [
    ...below('/ui', table.pageRouteRows),
    ...fromPages(posted('/ui/work', table.workCallRows)),
    ...fromPages(posted('/ui/shell?agent={agent}', ofSessions)),
  ],
  "Marathon's routes": () => below('/v2', table.marathonRouteRows),
}

for (const [what, rows] of Object.entries(routeTables)) {
  test(`each login of a gateway gets what the rules allow on ${what}`, async () => {
    const findings = new Findings()
    await restoreWork()
    for (const [line, effect, rules, body] of rows()) {
      if (effect === 'changes' && /\/ui\/work|\/v2\//.test(line)) await restoreWork()
      for (const login of httpLogins) {
        const { task } = target
        const outcome = await overHttp(login, line, body)
        const row = `${line} ${(body as Answer)?.type ?? ''}`
        findings.check(row, login, outcome, expected(login, effect, rules))
        if (effect === 'kills' && outcome === 'shows the task') await findTarget(task)
      }
    }
    findings.assertNone()
  })
}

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
    const connection = connectionOf(login)
    const own = connection.subscribe(of.nodeActors(login), { callback() {} })
    connection.publish(of.nodeActors(login), '', { reply: of.masterCall })
    await connection.flush()
    own.unsubscribe()
    assert.is(await overBroker(login, of.masterCall, { type: 'GET_FLAGS' }), 'unreachable')
  }
})

// Last, because the nodes receive these messages too.
test('the broker passes on only the messages that a role needs', async () => {
  const arrives = async (from: string, to: string, subject: string) => {
    const [sender, receiver] = [connectionOf(from), connectionOf(to)]
    const probe = JSON.stringify({ from, to })
    let hasArrived = false
    const subscription = receiver.subscribe(subject, {
      callback(error, message) {
        hasArrived ||= !error && message.string() === probe
      },
    })
    await receiver.flush()
    sender.publish(subject, probe)
    // The broker handles the messages of each connection in order.
    await sender.flush()
    await receiver.flush()
    subscription.unsubscribe()
    return hasArrived
  }
  const findings = new Findings()
  for (const [subject, senders, receivers] of Object.values(table.subjectRows).flat()) {
    for (const [login, role] of brokerLogins) {
      const right = (allowed: readonly Role[]) => [`${role === 'admin' || allowed.includes(role)}`]
      const sends = await arrives(login, 'admin', subject)
      findings.check(`sending to ${subject}`, login, `${sends}`, right(senders))
      const receives = await arrives('admin', login, subject)
      findings.check(`receiving from ${subject}`, login, `${receives}`, right(receivers))
    }
  }
  findings.assertNone()
})

test.run()
