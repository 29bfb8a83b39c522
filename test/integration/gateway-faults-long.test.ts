/** A gateway when its cluster or its clients fail: who is concerned subscribes again, others do not notice. */
import type { Leader } from '../../protocol/master/leader.ts'
import { parsePid } from '../../src/runtime/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { gatewayFor } from '../support/gateway.ts'
import { parseAnswer, RawConnection, rawRequest } from '../support/raw-http.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

/** What a body says; the tests look whether it is so. */
type Json = ReturnType<typeof JSON.parse>

const test = suite('gateway, faults')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test, { masters: 3, masterFlags: { 'lease-ms': 8000 } })
const gateway = gatewayFor(test, cluster)

const subscriptions = 100

/** A scheduler's stream as text. */
class Stream {
  readonly connection = new RawConnection(gateway().port)

  readonly name: string

  constructor(name: string, id?: string) {
    this.name = name
    const own = id === undefined ? {} : { id: { value: id } }
    const framework_info = { user: 'root', name, failover_timeout: 60, ...own }
    const call = { type: 'SUBSCRIBE', framework_id: own.id, subscribe: { framework_info } }
    this.connection.send(rawRequest('POST /api/v1/scheduler', JSON.stringify(call)))
  }

  /** All events of a type so far. */
  events(type: string): Json[] {
    const lines = this.connection.received.split('\n')
    return lines
      .filter((line) => line.startsWith(`{"type":"${type}"`))
      .map((line) => JSON.parse(line))
  }

  async event(type: string): Promise<Json> {
    await until(() => this.events(type).length > 0, { what: type, timeoutMs: 60_000 })
    return this.events(type)[0]
  }

  get framework(): string {
    return this.events('SUBSCRIBED')[0]?.subscribed.framework_id.value
  }

  get hasEnded(): boolean {
    return this.connection.received.endsWith('\r\n0\r\n\r\n')
  }

  async call(type: string, body: object): Promise<void> {
    const document = { type, framework_id: { value: this.framework }, [type.toLowerCase()]: body }
    const id = parseAnswer(this.connection.received).headers['mesos-stream-id']
    const headers = { 'Mesos-Stream-Id': id }
    const answer = await gateway().call(document, '/api/v1/scheduler', headers)
    assert.ok([200, 202].includes(answer.status), `${type}: ${answer.status} ${answer.body}`)
  }
}

/** As clients do it: 503 means that the next attempt may succeed. */
async function returned(name: string, id: string): Promise<Stream> {
  const stream = new Stream(name, id)
  const answered = () => parseAnswer(stream.connection.received).status
  await until(() => answered() > 0, { what: `an answer to ${name}`, timeoutMs: 60_000 })
  if (answered() === 503) return returned(name, id)
  await stream.event('SUBSCRIBED')
  return stream
}

/** The value of a series of the gateway. */
async function metric(name: string): Promise<number> {
  const { body } = await gateway().get('/metrics')
  return Number(
    body
      .split('\n')
      .find((line) => line.startsWith(`${name} `))
      ?.slice(name.length),
  )
}

test('all streams end with the leader, and no task is lost', slow, async () => {
  const streams = Array.from({ length: subscriptions }, (_, index) => new Stream(`f${index}`))
  const all = (what: string, done: (stream: Stream) => boolean) =>
    until(() => streams.every(done), { what, timeoutMs: 60_000 })
  await all('all to subscribe', (stream) => stream.framework !== undefined)
  await until(() => streams.some((stream) => stream.events('OFFERS').length > 0), {
    what: 'an offer',
    timeoutMs: 60_000,
  })
  const busy = streams.find((stream) => stream.events('OFFERS').length > 0)!
  const [offer] = busy.events('OFFERS')[0].offers.offers
  const task = {
    name: 'sleeper',
    task_id: { value: 'sleeper' },
    agent_id: offer.agent_id,
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } }],
    command: { value: 'sleep 1000' },
  }
  const operations = [{ type: 'LAUNCH', launch: { task_infos: [task] } }]
  await busy.call('ACCEPT', { offer_ids: [offer.id], operations })
  await busy.event('UPDATE')

  const { client } = cluster()
  const leader = (await client.request(client.subjects.leader, {})) as Leader
  await cluster().kill(parsePid(leader.pid).node)
  await all('all streams to end', (stream) => stream.hasEnded)

  const again = await Promise.all(streams.map(({ name, framework }) => returned(name, framework)))
  const back = again[streams.indexOf(busy)]!
  await cluster().agentsActive(1)
  await back.call('RECONCILE', { tasks: [{ task_id: task.task_id }] })
  const told = () =>
    back.events('UPDATE').find(({ update }) => update.status.reason === 'REASON_RECONCILIATION')
  await until(() => told() !== undefined, { what: 'word of the task', timeoutMs: 60_000 })
  // It runs, but TASK_STARTING was not acknowledged.
  assert.is(told().update.status.state, 'TASK_STARTING')
  await back.call('KILL', { task_id: task.task_id })
  for (const { connection } of [...streams, ...again]) connection.end()
})

test('a client that does not read loses its stream, and others do not notice', slow, async () => {
  const subscribe = () => {
    const connection = new RawConnection(gateway().port)
    return connection.send(rawRequest('POST /api/v1', '{"type":"SUBSCRIBE"}'))
  }
  const lazy = subscribe()
  const reader = subscribe()
  for (const each of [lazy, reader])
    await each.has('the state', (text) => text.includes('HEARTBEAT'))
  lazy.socket.pause()

  const scheduler = new Stream('talkative')
  await scheduler.event('SUBSCRIBED')
  const cut = 'meseta_http_streams_cut_total{api="operator"}'
  let updates = 0
  const updated = () => reader.received.split('"type":"FRAMEWORK_UPDATED"').length - 1
  while ((await metric(cut)) === 0) {
    const value = `${updates++}`.padEnd(500_000, 'x')
    const framework_info = { user: 'root', name: 'talkative', failover_timeout: 60 }
    const labels = { labels: [{ key: 'long', value }] }
    const info = { ...framework_info, id: { value: scheduler.framework }, labels }
    await scheduler.call('UPDATE_FRAMEWORK', { framework_info: info })
    assert.ok(updates < 100, 'the stream was not cut')
  }
  await until(() => updated() >= updates, { what: 'the other to hear all', timeoutMs: 60_000 })
  for (const { socket } of [lazy, reader, scheduler.connection]) socket.destroy()
})

test(
  'incomplete bodies and a thousand idle connections do not affect other clients',
  slow,
  async () => {
    const { port } = gateway()
    const half = new RawConnection(port)
    half.send(rawRequest('POST /api/v1', '{"type":', { 'Content-Length': '21' }))
    const idle = Array.from({ length: 1000 }, () => new RawConnection(port))
    const open = async () => (await metric('meseta_http_connections')) > idle.length
    await until(open, { what: 'all connections', timeoutMs: 60_000 })
    assert.is((await gateway().call({ type: 'GET_HEALTH' })).status, 200)
    idle[0]?.send(rawRequest('GET /livez'))
    await idle[0]?.has('an answer', (received) => received.endsWith('ok\n'))
    half.send('"GET_HEALTH"}')
    await half.has('an answer', (received) => received.includes('"healthy":true'))
    for (const connection of [half, ...idle]) connection.end()
  },
)

test.run()
