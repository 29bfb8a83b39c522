/** The gateway as clients of Mesos see it: bytes on sockets, before a real broker, master and agent. */
import { clusterFor, mesetaCommand } from '../support/cluster.ts'
import { gatewayFor } from '../support/gateway.ts'
import { meseta } from '../support/meseta.ts'
import { exchange, parseAnswer, RawConnection, rawRequest } from '../support/raw-http.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

/** What a body says; the tests look whether it is so. */
type Json = ReturnType<typeof JSON.parse>

const test = suite('gateway')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test)
const gateway = gatewayFor(test, cluster, ['--allowed-origins', 'https://dash.example'])
let port = 0
test.before(() => {
  port = gateway().port
})

const get = (path: string, headers = {}) => gateway().get(path, headers)
const call = (document: object, path = '/api/v1', headers = {}) =>
  gateway().call(document, path, headers)

test('some endpoints answer without a call to the master', slow, async () => {
  assert.is((await get('/livez')).body, 'ok\n')
  const health = await get('/master/health')
  assert.is(health.status, 200)
  assert.is(health.headers['content-length'], '0')
  const redirect = await get('//redirect/')
  assert.is(redirect.status, 307)
  assert.is(redirect.headers.location, `//127.0.0.1:${port}`)
  const version = await get('/version')
  assert.is(version.headers['content-type'], 'application/json')
  const built = JSON.parse(version.body)
  assert.is(typeof built.version, 'string')
  // A cluster that runs from the sources was never built.
  const isBuilt = !mesetaCommand().includes('--import')
  const buildMs = isBuilt ? Date.parse(`${built.build_date.replace(' ', 'T')}Z`) : 0
  assert.is((built.build_time ?? 0) * 1000, buildMs)
  assert.is(buildMs > Date.UTC(2020), isBuilt)
  const state = JSON.parse((await get('/state')).body)
  assert.is(state.build_time, built.build_time ?? 0)
  const head = await exchange(port, 'HEAD /livez')
  assert.is(head.status, 200)
  assert.is(head.body, '')
})

test(
  "an unknown page is 404, and the error for an agent's page names its address",
  slow,
  async () => {
    assert.is((await get('/nothing')).status, 404)
    const containers = await get('/master/containers')
    assert.is(containers.status, 404)
    assert.match(containers.body, 'see /agents/ID/containers')
  },
)

test('pages of other origins may not call the gateway', slow, async () => {
  assert.is((await get('/livez', { Host: 'evil.example' })).status, 403)
  assert.is((await get('/livez', { Origin: 'http://evil.example' })).status, 403)
  assert.is(
    (await get('/livez', { Host: 'localhost:1', Origin: 'http://localhost:1' })).status,
    200,
  )
})

test('an allowed origin may read the answers, in a browser too', slow, async () => {
  const allowed = { Origin: 'https://dash.example' }
  const asked = await exchange(port, 'OPTIONS /api/v1', '', allowed)
  assert.is(asked.status, 204)
  assert.is(asked.headers['access-control-allow-origin'], allowed.Origin)
  assert.match(asked.headers['access-control-allow-headers'] ?? '', /content-type/)
  const { status, headers } = await exchange(port, 'OPTIONS /api/v1')
  assert.equal([status, headers['access-control-allow-origin']], [204, undefined])
})

test('calls are checked in order', slow, async () => {
  const rows: Array<[number, string, string, Record<string, string | undefined>]> = [
    [405, 'GET /api/v1', '', {}],
    [400, 'POST /api/v1', '{}', { 'Content-Type': undefined }],
    [415, 'POST /api/v1', '{}', { 'Content-Type': 'text/plain; application/json' }],
    [400, 'POST /api/v1', '{}', { 'Content-Type': 'application/x-protobuf' }],
    [400, 'POST /api/v1', '[]', {}],
    [400, 'POST /api/v1', '{"type":', {}],
    [400, 'POST /api/v1', '{"type":"NO_CALL"}', {}],
    [501, 'POST /api/v1', '{"type":"WATCH_OFFERS"}', {}],
    [400, 'POST /api/v1', '{"type":"LIST_FILES"}', {}],
    [400, 'POST /api/v1', '{"type":"SET_LOGGING_LEVEL"}', {}],
    [406, 'POST /api/v1', '{"type":"GET_HEALTH"}', { Accept: 'text/html' }],
    [413, 'POST /api/v1', '{}', { 'Content-Length': '5000000' }],
    [431, 'POST /api/v1', '{}', { Long: 'x'.repeat(70_000) }],
    [200, 'POST /api/v1', '{"type":"GET_HEALTH","get_metrics":null}', {}],
    [200, 'POST /api/v1', '{"type":"GET_HEALTH"}', { Accept: 'text/html\r\nAccept: */*' }],
    [
      200,
      'POST /api/v1',
      '{"type":"GET_HEALTH"}',
      { 'Content-Type': 'Application/JSON; charset=utf-8' },
    ],
    [200, 'POST /api/v1/', '{"type":"GET_HEALTH"}', { Accept: 'text/html, */*;q=0.1' }],
  ]
  for (const [status, line, body, headers] of rows) {
    const answer = await exchange(port, line, body, headers)
    assert.is(answer.status, status, `${line} ${body} ${JSON.stringify(headers)}: ${answer.body}`)
  }
})

test('operators read and change the cluster', slow, async () => {
  const { status, headers, body } = await call({ type: 'GET_AGENTS' }, '/master/api/v1')
  assert.is(status, 200)
  assert.is(headers['content-type'], 'application/json')
  assert.is(headers['content-length'], String(body.length))
  const [agent] = JSON.parse(body).get_agents.agents
  assert.is(agent.agent_info.hostname, 'agent-1')
  const { agent_id = agent.agent_info.id } = agent

  const deactivated = await call({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } })
  assert.equal([deactivated.status, deactivated.headers['content-length']], [200, '0'])
  const reactivate = { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } }
  assert.is((await call(reactivate)).status, 200)
  assert.is((await call(reactivate)).status, 400)
  const unknown = { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: 'nobody' } } }
  assert.is((await call(unknown)).status, 404)
})

test('the log of the leading master is a file', slow, async () => {
  const list = await call({ type: 'LIST_FILES', list_files: { path: '/master' } })
  const [file] = JSON.parse(list.body).list_files.file_infos
  assert.is(file.path, '/master/log')
  const read_file = { path: file.path, offset: 0, length: 50_000 }
  const { data, size } = JSON.parse((await call({ type: 'READ_FILE', read_file })).body).read_file
  assert.ok(size >= file.size)
  const text = Buffer.from(data, 'base64').toString()
  assert.match(text, /^\d{4}-.* INFO /)
  assert.is(
    (await gateway().get(`/files/download?path=${file.path}`)).body.slice(0, 50),
    text.slice(0, 50),
  )
  const other = { type: 'READ_FILE', read_file: { path: '/etc/passwd', offset: 0 } }
  assert.is((await call(other)).status, 404)
})

test("operators see and temporarily change the master's log level", slow, async () => {
  const level = async () => {
    const { get_logging_level } = JSON.parse((await call({ type: 'GET_LOGGING_LEVEL' })).body)
    return get_logging_level.level
  }
  assert.is(await level(), 0)
  const change = (nanoseconds: number) => {
    const set_logging_level = { level: 1, duration: { nanoseconds } }
    return call({ type: 'SET_LOGGING_LEVEL', set_logging_level })
  }
  assert.is((await change(60e9)).status, 200)
  assert.is(await level(), 1)
  assert.is((await get('/logging/toggle')).body, '1\n')
  const toggle = (query: string) => exchange(port, `POST /logging/toggle?${query}`)
  assert.is((await get('/logging/toggle?level=1&duration=1ms')).status, 405)
  assert.is((await toggle('level=0')).status, 400)
  assert.is((await toggle('level=1&duration=1ms')).status, 200)
  await until(async () => (await level()) === 0, { what: 'the usual level' })
})

test(
  "fields that only Meseta has are left out, and the gateway's address stands for the master",
  slow,
  async () => {
    const { get_master } = JSON.parse((await call({ type: 'GET_MASTER' })).body)
    assert.equal(Object.keys(get_master).sort(), ['elected_time', 'master_info', 'start_time'])
    const { pid, ip, address } = get_master.master_info
    assert.is(pid, `master@127.0.0.1:${port}`)
    assert.is(ip, 0x0100007f)
    assert.equal(address, { hostname: '127.0.0.1', ip: '127.0.0.1', port })
  },
)

test('pipelined requests are answered in order', slow, async () => {
  const connection = new RawConnection(port)
  const health = rawRequest('POST /api/v1', '{"type":"GET_HEALTH"}')
  connection.send(health + rawRequest('GET /livez'))
  await connection.has('both answers', (received) => received.endsWith('ok\n'))
  assert.match(
    parseAnswer(connection.received).body,
    /^\{"type":"GET_HEALTH".*\}HTTP\/1\.1 200 OK/s,
  )
  connection.end()
})

/** Each chunk must be one record. */
function eventsOf({ received }: RawConnection): Array<{ type: string } & Json> {
  const { body } = parseAnswer(received)
  const chunks = [...body.matchAll(/([\da-f]+)\r\n(\d+)\n(.*)\r\n/g)]
  return chunks.map(([, size = '', length = '', text = '']) => {
    assert.is(Number.parseInt(size, 16), `${length}\n${text}`.length)
    assert.is(text.length, Number(length))
    return JSON.parse(text)
  })
}

test('a chunked body is accepted, and its answer has a length', slow, async () => {
  const chunked = { 'Transfer-Encoding': 'chunked', 'Content-Length': undefined }
  const body = '8\r\n{"type":\r\nd\r\n"GET_HEALTH"}\r\n0\r\n\r\n'
  const { status, headers } = await exchange(port, 'POST /api/v1', body, chunked)
  assert.is(status, 200)
  assert.ok(Number(headers['content-length']) > 0)
  assert.is(headers['transfer-encoding'], undefined)
})

test('streams declare their format, and are never compressed', slow, async () => {
  const rows: Array<[Record<string, string>, string, string | undefined]> = [
    [{ 'Accept-Encoding': 'gzip' }, 'application/json', undefined],
    [{ Accept: 'application/recordio' }, 'application/recordio', 'application/json'],
    [
      { Accept: 'application/recordio', 'Message-Accept': 'application/x-protobuf' },
      ...(['application/recordio', 'application/x-protobuf'] as const),
    ],
  ]
  for (const [asked, type, inner] of rows) {
    const connection = new RawConnection(port)
    connection.send(rawRequest('POST /api/v1', '{"type":"SUBSCRIBE"}', asked))
    await connection.has('the first event', (received) => /\r\n\r\n./.test(received))
    const { headers } = parseAnswer(connection.received)
    assert.equal([headers['content-type'], headers['message-content-type']], [type, inner])
    assert.equal([headers['content-encoding'], headers['content-length']], [undefined, undefined])
    assert.equal([headers['cache-control'], headers['x-accel-buffering']], ['no-cache', 'no'])
    connection.end()
  }
})

/** A scheduler that speaks HTTP: its stream, and calls in connections of their own. */
class Scheduler {
  readonly connection = new RawConnection(port)

  constructor(framework_info: object, framework_id?: object) {
    const subscribe = { type: 'SUBSCRIBE', framework_id, subscribe: { framework_info } }
    this.connection.send(rawRequest('POST /api/v1/scheduler', JSON.stringify(subscribe)))
  }

  get events() {
    return eventsOf(this.connection)
  }

  async event(type: string, count = 1) {
    const found = () => this.events.filter((event) => event.type === type)
    await this.connection.has(`${count} ${type}`, () => found().length >= count)
    return found()[count - 1]!
  }

  get streamId(): string {
    return parseAnswer(this.connection.received).headers['mesos-stream-id'] ?? ''
  }

  async call(type: string, body = {}, headers = {}) {
    const { framework_id } = (await this.event('SUBSCRIBED')).subscribed
    const document = { type, framework_id, [type.toLowerCase()]: body }
    return call(document, '/api/v1/scheduler', { 'Mesos-Stream-Id': this.streamId, ...headers })
  }
}

const info = { user: 'root', name: 'käse 🧀', failover_timeout: 60 }

test('a scheduler subscribes, launches a task and gets its updates', slow, async () => {
  const scheduler = new Scheduler(info)
  const { subscribed } = await scheduler.event('SUBSCRIBED')
  assert.is(subscribed.master_info.port, port)
  const { headers } = parseAnswer(scheduler.connection.received)
  assert.is(headers['content-type'], 'application/json')
  assert.is(headers['transfer-encoding'], 'chunked')
  assert.is(headers['content-length'], undefined)
  assert.is(scheduler.streamId.length, 36)

  const [offer] = (await scheduler.event('OFFERS')).offers.offers
  assert.is(offer.url.address.hostname, 'agent-1')
  const task = {
    name: 'größe 🧀',
    task_id: { value: 'one' },
    agent_id: offer.agent_id,
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }],
    command: { value: 'sleep 1000' },
  }
  const launch = { type: 'LAUNCH', launch: { task_infos: [task] } }
  const accepted = await scheduler.call('ACCEPT', { offer_ids: [offer.id], operations: [launch] })
  assert.equal([accepted.status, accepted.headers['content-length'], accepted.body], [202, '0', ''])

  // On a busy machine a status comes again before it is acknowledged.
  const acknowledge = async (state: string) => {
    const isIt = ({ update }: { update?: { status: { state: string } } }) =>
      update?.status.state === state
    await scheduler.connection.has(state, () => scheduler.events.some(isIt))
    const { status } = scheduler.events.find(isIt).update
    const { agent_id, task_id, uuid } = status
    const answer = await scheduler.call('ACKNOWLEDGE', { agent_id, task_id, uuid })
    assert.is(answer.status, 202)
  }
  await acknowledge('TASK_STARTING')
  await acknowledge('TASK_RUNNING')
  assert.is((await scheduler.call('KILL', { task_id: task.task_id })).status, 202)
  await acknowledge('TASK_KILLED')
  const read = (path: string) => scheduler.call('READ_TASK_FILE', { task_id: task.task_id, path })
  assert.is(JSON.parse((await read('stdout')).body).ended, true)
  assert.equal([(await read('absent')).status, (await read('..')).status], [404, 403])
  const states = scheduler.events.flatMap(({ update }) => update?.status.state ?? [])
  assert.equal([...new Set(states)], ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLED'])
  for (const event of scheduler.events) {
    for (const own of ['epoch', 'stream_id', 'timestamp']) assert.not.ok(own in event, event.type)
  }
  assert.is((await scheduler.call('TEARDOWN')).status, 202)
  await scheduler.connection.has('the end of the stream', (text) => text.endsWith('\r\n0\r\n\r\n'))
  scheduler.connection.end()
})

test('an operator gets the state, then events', slow, async () => {
  const connection = new RawConnection(port)
  connection.send(rawRequest('POST /api/v1', '{"type":"SUBSCRIBE"}'))
  const types = () => eventsOf(connection).map(({ type }) => type)
  await connection.has('the state', () => types().length >= 2)
  assert.equal(types(), ['SUBSCRIBED', 'HEARTBEAT'])
  const [{ subscribed }] = eventsOf(connection)
  assert.is(subscribed.get_state.get_agents.agents.length, 1)
  const { code } = await meseta(['run', '--cpus', '0.1', '--', 'true'], {
    MESETA_NATS_URL: cluster().natsUrl,
  })
  assert.is(code, 0)
  await connection.has('the end of the framework', () => types().includes('FRAMEWORK_REMOVED'))
  const ofTask = types().filter((type) => /^(FRAMEWORK_ADDED|TASK_)/.test(type))
  assert.equal(ofTask.slice(0, 3), ['FRAMEWORK_ADDED', 'TASK_ADDED', 'TASK_UPDATED'])
  const { task_updated } = eventsOf(connection).findLast(({ type }) => type === 'TASK_UPDATED')
  assert.is(task_updated.state, 'TASK_FINISHED')
  connection.end()
})

test(
  'calls must name the current stream; another instance ends the previous one',
  slow,
  async () => {
    const first = new Scheduler(info)
    const { framework_id } = (await first.event('SUBSCRIBED')).subscribed
    assert.is((await first.call('REVIVE', {}, { 'Mesos-Stream-Id': undefined })).status, 400)
    const foreign = '00000000-0000-4000-8000-000000000000'
    assert.is((await first.call('REVIVE', {}, { 'Mesos-Stream-Id': foreign })).status, 400)

    const second = new Scheduler({ ...info, id: framework_id }, framework_id)
    assert.is((await first.event('ERROR')).error.message, 'Framework failed over')
    await first.connection.has('the end of the stream', (text) => text.endsWith('\r\n0\r\n\r\n'))
    assert.is((await first.call('REVIVE')).status, 400)
    assert.is((await second.call('REVIVE')).status, 202)
    assert.is((await second.call('TEARDOWN')).status, 202)
    assert.is((await second.call('REVIVE')).status, 400)
    for (const { connection } of [first, second]) connection.end()
  },
)

test('an invalid framework is refused on the stream', slow, async () => {
  const id = { value: 'a.b' }
  for (const scheduler of [
    new Scheduler({ ...info, id }, id),
    new Scheduler({ ...info, roles: ['a', 'a'], capabilities: [{ type: 'MULTI_ROLE' }] }),
  ]) {
    await scheduler.event('ERROR')
    assert.is(parseAnswer(scheduler.connection.received).status, 200)
    scheduler.connection.end()
  }
})

test('the failover time-out of a framework starts when its connection ends', slow, async () => {
  const schedulers = [0, 600].map(
    (failover_timeout) => new Scheduler({ user: 'root', name: 'brief', failover_timeout }),
  )
  for (const scheduler of schedulers) await scheduler.event('HEARTBEAT')
  for (const { connection } of schedulers) connection.end()
  const ended = async () => {
    const { get_frameworks } = JSON.parse((await call({ type: 'GET_FRAMEWORKS' })).body)
    const named = (frameworks: Json[]) =>
      frameworks.filter(({ framework_info }) => framework_info.name === 'brief')
    const [waiting] = named(get_frameworks.frameworks)
    return named(get_frameworks.completed_frameworks).length === 1 && waiting?.connected === false
  }
  // Less than the 15 s until the next heartbeat, at which the master would notice by itself.
  await until(ended, { what: 'the end of both connections', timeoutMs: 12_000 })
  for (const headers of [{}, { 'Mesos-Stream-Id': undefined }, { 'Mesos-Stream-Id': 'other' }]) {
    assert.is((await schedulers[1]?.call('REVIVE', {}, headers))?.status, 403)
  }
})

test('streams end when another master leads', slow, async () => {
  const scheduler = new Scheduler(info)
  await scheduler.event('HEARTBEAT')
  await cluster().kill('master')
  const { status, headers } = await call({ type: 'GET_HEALTH' })
  assert.equal([status, headers['retry-after']], [503, '1'])
  await cluster().start('master')
  await scheduler.connection.has('the end of the stream', (text) => text.endsWith('\r\n0\r\n\r\n'))
  scheduler.connection.end()
})

test.run()
