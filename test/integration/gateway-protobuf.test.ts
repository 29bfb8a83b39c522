/** Clients that speak protobuf, as those in Java, C++ and Go do. */
import { clusterFor } from '../support/cluster.ts'
import { gatewayFor } from '../support/gateway.ts'
import { formats, readEvents, understood, written } from '../support/mesos-api.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

/** What a message says; the tests look whether it is so. */
type Document = ReturnType<typeof JSON.parse>

const test = suite('gateway, protobuf')
const slow = { timeoutMs: 120_000 }
const cluster = clusterFor(test)
const gateway = gatewayFor(test, cluster)
const protobuf = 'application/x-protobuf'

function send(path: string, message: string, document: object, headers = {}) {
  return fetch(`http://127.0.0.1:${gateway().port}${path}`, {
    method: 'POST',
    headers: { 'content-type': protobuf, accept: protobuf, ...headers },
    body: written(message, protobuf, document),
  })
}

async function ask(document: object): Promise<Document> {
  const answer = await send('/api/v1', 'master.Call', document)
  assert.equal([answer.status, answer.headers.get('content-type')], [200, protobuf])
  return understood('master.Response', protobuf, new Uint8Array(await answer.arrayBuffer()))
}

test('operators read every document', slow, async () => {
  const { get_agents } = await ask({ type: 'GET_AGENTS' })
  const [agent] = get_agents.agents
  assert.equal([agent.agent_info.hostname, agent.active], ['agent-1', true])
  const { get_master } = await ask({ type: 'GET_MASTER' })
  assert.is(get_master.master_info.port, gateway().port)
  assert.is(typeof get_master.elected_time, 'number')
  for (const type of [
    'GET_HEALTH',
    'GET_FLAGS',
    'GET_LOGGING_LEVEL',
    'GET_VERSION',
    'GET_STATE',
    'GET_FRAMEWORKS',
    'GET_EXECUTORS',
    'GET_OPERATIONS',
    'GET_TASKS',
    'GET_ROLES',
    'GET_WEIGHTS',
    'GET_MAINTENANCE_STATUS',
    'GET_MAINTENANCE_SCHEDULE',
    'GET_QUOTA',
  ]) {
    assert.is((await ask({ type })).type, type)
  }
  const metrics = await ask({ type: 'GET_METRICS', get_metrics: {} })
  assert.ok(metrics.get_metrics.metrics.length > 50)
  const log = await ask({ type: 'READ_FILE', read_file: { path: '/master/log', offset: 0 } })
  assert.ok(log.read_file.data.length > 0)
})

test('unreadable bodies, and messages unknown to Mesos, are refused', slow, async () => {
  const url = `http://127.0.0.1:${gateway().port}/api/v1`
  const post = async (body: string, headers: Record<string, string>) =>
    (await fetch(url, { method: 'POST', headers, body })).status
  assert.is(await post('{"type":"GET_HEALTH"}', { 'content-type': protobuf }), 400)
  const offers = '{"type":"GET_OFFERS"}'
  assert.is(await post(offers, { 'content-type': 'application/json', accept: protobuf }), 501)
})

/** An operator's stream of events. */
async function watch(accept: string) {
  const answer = await send('/api/v1', 'master.Call', { type: 'SUBSCRIBE' }, { accept })
  const events: Document[] = []
  // It lasts until the gateway stops.
  readEvents(answer, 'master.Event', events).catch((error) => events.push({ error }))
  return events
}

test('a scheduler runs a task, which operators follow in both formats', slow, async () => {
  const watchers = await Promise.all(formats.map(watch))
  const info = { user: 'root', name: 'käse 🧀', failover_timeout: 60 }
  const call = (document: object, headers = {}) =>
    send('/api/v1/scheduler', 'scheduler.Call', document, headers)
  const answer = await call({ type: 'SUBSCRIBE', subscribe: { framework_info: info } })
  assert.equal([answer.status, answer.headers.get('content-type')], [200, protobuf])
  const events: Document[] = []
  const reading = readEvents(answer, 'scheduler.Event', events)
  const event = (type: string) =>
    until(() => events.find((each) => each.type === type), { what: type })
  // On a busy machine a status comes again before it is acknowledged.
  const seen = new Set<string>()
  const nextStatus = async () => {
    const isNew = ({ update }: Document) => update && !seen.has(update.status.uuid)
    const { status } = (await until(() => events.find(isNew), { what: 'a new status' })).update
    seen.add(status.uuid)
    return status
  }
  const { framework_id, heartbeat_interval_seconds } = (await event('SUBSCRIBED')).subscribed
  assert.is(typeof heartbeat_interval_seconds, 'number')
  const stream = { 'mesos-stream-id': answer.headers.get('mesos-stream-id') }

  const [offer] = (await event('OFFERS')).offers.offers
  const task = {
    name: 'größe 🧀',
    task_id: { value: 'one' },
    agent_id: offer.agent_id,
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }],
    command: { value: 'exit 3' },
    // Mesos skips a network without a name.
    container: {
      type: 'MESOS',
      network_infos: [{ port_mappings: [{ host_port: 31_000, container_port: 8888 }] }],
    },
  }
  const launch = { type: 'LAUNCH', launch: { task_infos: [task] } }
  const accept = { offer_ids: [offer.id], operations: [launch] }
  assert.is((await call({ type: 'ACCEPT', framework_id, accept }, stream)).status, 202)
  for (const state of ['TASK_STARTING', 'TASK_RUNNING', 'TASK_FAILED']) {
    const status = await nextStatus()
    assert.is(status.state, state)
    assert.is(Buffer.from(status.uuid, 'base64').length, 16)
    const { agent_id, task_id, uuid } = status
    const acknowledge = { agent_id, task_id, uuid }
    const acknowledged = await call({ type: 'ACKNOWLEDGE', framework_id, acknowledge }, stream)
    assert.is(acknowledged.status, 202)
  }
  assert.is((await call({ type: 'TEARDOWN', framework_id }, stream)).status, 202)
  await reading

  const hasEnd = (seen: Document[]) => seen.some(({ type }) => type === 'FRAMEWORK_REMOVED')
  await until(() => watchers.every(hasEnd), { what: 'the end of the framework' })
  const [ofJson, ofProtobuf] = watchers.map((each) => each.filter(({ type }) => /^TASK/.test(type)))
  assert.equal(ofProtobuf, ofJson)
  assert.ok(seen.has(ofProtobuf?.at(-1).task_updated.status.uuid))
})

test.run()
