/** Clients of the v1 APIs on a running master, agent and gateway, in JSON and in protobuf. */

import { OwnCluster } from '../../actors/gateway/cluster/client.ts'
import { Mirror } from '../../actors/gateway/mirror/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { subjects } from '../../protocol/subjects.ts'
import { gatewayWorld, realAgent } from '../support/gateway-world.ts'
import { type Document, launch, masterWorld, scalar, task } from '../support/master-world.ts'
import {
  anyField,
  type Format,
  formats,
  mesosType,
  readEvents,
  understood,
  written,
} from '../support/mesos-api.ts'
import { fc } from '../support/property.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('gateway, clients')
const protobuf = 'application/x-protobuf'

interface Stream {
  readonly events: Document[]
  readonly headers: Headers
  isOpen: boolean
  /** Waits for the next event of this type, and returns its payload. */
  next(type: string): Promise<Document>
}

async function scene(format: Format) {
  const m = await masterWorld()
  const { world: w } = m
  const agent = await realAgent(m)
  await gatewayWorld(m)
  const paths: Record<string, string> = {
    master: '/api/v1',
    scheduler: '/api/v1/scheduler',
    agent: `/agents/${agent}/api/v1`,
    executor: `/agents/${agent}/api/v1/executor`,
  }
  const post = (api: string, call: Document, more = {}) => {
    const headers = { 'content-type': format, accept: format, ...more }
    const init = { method: 'POST', headers, body: written(`${api}.Call`, format, call) }
    return w.run(w.ports('g').http.fetch(new Request(`http://127.0.0.1:5050${paths[api]}`, init)))
  }
  /** Each call's type, status and answer. */
  const answers: Document[] = []
  const streams: Stream[] = []
  const readings: Promise<void>[] = []

  async function call(api: string, type: string, payload?: Document, more = {}, headers = {}) {
    const document = { type, ...more, ...(payload && { [type.toLowerCase()]: payload }) }
    const response = await post(api, document, headers)
    const body = new Uint8Array(await w.run(response.arrayBuffer()))
    assert.ok(response.ok, `${api} ${type}: ${response.status} ${Buffer.from(body)}`)
    const answer = body.length === 0 ? {} : understood(`${api}.Response`, format, body)
    answers.push([type, response.status, answer])
    await w.settle()
    return answer[type.toLowerCase()]
  }

  async function subscribe(api: string, more = {}): Promise<Stream> {
    const response = await post(api, { type: 'SUBSCRIBE', ...more })
    const seen = new Set<Document>()
    const stream: Stream = {
      events: [],
      headers: response.headers,
      isOpen: true,
      async next(type) {
        const find = () => stream.events.find((each) => each.type === type && !seen.has(each))
        await w.until(() => find() !== undefined)
        const event = find()
        seen.add(event)
        return event[type.toLowerCase()]
      },
    }
    streams.push(stream)
    const reading = readEvents(response, `${api}.Event`, stream.events)
    readings.push(reading.finally(() => (stream.isOpen = false)))
    await w.settle()
    return stream
  }

  async function scheduler(more = {}) {
    const framework_info = { user: 'root', name: 'käse 🧀', roles: ['*'], ...more }
    const capabilities = [{ type: 'MULTI_ROLE' }]
    const stream = await subscribe('scheduler', {
      subscribe: { framework_info: { ...framework_info, capabilities } },
    })
    const { framework_id } = await stream.next('SUBSCRIBED')
    const headers = { 'mesos-stream-id': stream.headers.get('mesos-stream-id') }
    const send = (type: string, payload?: Document) =>
      call('scheduler', type, payload, { framework_id }, headers)
    return { stream, framework_id, framework_info, capabilities, send }
  }

  async function stop() {
    await m.stop()
    await Promise.all(readings)
  }
  return { m, w, agent_id: { value: agent }, answers, streams, call, subscribe, scheduler, stop }
}

/** Asks for every document that an operator can read. */
async function readAll({ call }: Awaited<ReturnType<typeof scene>>): Promise<void> {
  for (const api of ['master', 'agent']) {
    const { field, fields } = mesosType(`${api}.Call`)
    // Only a node in its own process has a log level.
    const reads = field.type!.enum!.values.filter(({ name }) => /^GET_(?!LOGGING)/.test(name))
    for (const { name } of reads)
      await call(
        api,
        name,
        fields.some((each) => each.name === name.toLowerCase()) ? {} : undefined,
      )
  }
}

/** A framework with its own executor, while an operator watches and changes the cluster. */
async function transcript(format: Format, { labels, discovery, data }: Document) {
  const s = await scene(format)
  const { agent_id, call } = s
  const watcher = await s.subscribe('master')
  const { stream, framework_id, send, ...own } = await s.scheduler({ labels, roles: ['web'] })
  const offer = async () => (await stream.next('OFFERS')).offers[0]
  const filters = { refuse_seconds: 0 }

  const first = await offer()
  const { allocation_info } = first
  const reserve = {
    resources: [{ ...scalar('disk', 10), role: 'web', reservation: {}, allocation_info }],
  }
  const operations = [{ type: 'RESERVE', id: { value: 'one' }, reserve }]
  await send('ACCEPT', { offer_ids: [first.id], operations, filters })
  const { status: operation } = await stream.next('UPDATE_OPERATION_STATUS')
  assert.is(operation.state, 'OPERATION_FINISHED', operation.message)
  await readAll(s)
  const { operation_id, uuid } = operation
  await send('ACKNOWLEDGE_OPERATION_STATUS', { agent_id, operation_id, uuid: uuid.value })

  const executor_id = { value: 'E' }
  const task_id = { value: 'T' }
  const executor = { executor_id, command: { value: 'sleep 1000' }, data }
  const resources = [scalar('cpus', 1), scalar('mem', 32)]
  const info = { name: 'größe', task_id, agent_id, executor, resources, labels, discovery, data }
  await send('ACCEPT', { offer_ids: [(await offer()).id], operations: [launch(info)], filters })
  await s.w.until(() => s.w.ports('a').processes.running().length > 0)
  const ids = { framework_id, executor_id }
  const run = await s.subscribe('executor', { ...ids, subscribe: {} })
  assert.equal(
    (await run.next('LAUNCH')).task.labels,
    (await watcher.next('TASK_ADDED')).task.labels,
  )
  const report = async (state: string, byte: number) => {
    const uuid = Buffer.alloc(16, byte).toString('base64')
    const status = { task_id, state, uuid, source: 'SOURCE_EXECUTOR', labels, data }
    await call('executor', 'UPDATE', { status }, ids)
    await run.next('ACKNOWLEDGED')
    assert.is((await stream.next('UPDATE')).status.uuid, uuid)
    assert.is((await watcher.next('TASK_UPDATED')).status.uuid, uuid)
    await send('ACKNOWLEDGE', { agent_id, task_id, uuid })
  }
  await report('TASK_RUNNING', 255)
  await send('MESSAGE', { agent_id, executor_id, data })
  assert.is((await run.next('MESSAGE')).data, data)
  await call('executor', 'MESSAGE', { data }, ids)
  assert.is((await stream.next('MESSAGE')).data, data)

  const configs = [
    { role: 'web', limits: { cpus: { value: 3 } }, guarantees: { cpus: { value: 1 } } },
  ]
  await call('master', 'UPDATE_QUOTA', { quota_configs: configs })
  await call('master', 'UPDATE_WEIGHTS', { weight_infos: [{ role: 'web', weight: 2.5 }] })
  const [{ agent_info }] = (await call('master', 'GET_AGENTS')).agents
  const unavailability = { start: { nanoseconds: 4e18 }, duration: { nanoseconds: 6e10 } }
  const machine_ids = [{ hostname: agent_info.hostname }]
  await call('master', 'UPDATE_MAINTENANCE_SCHEDULE', {
    schedule: { windows: [{ machine_ids, unavailability }] },
  })
  await stream.next('RESCIND')
  const [inverse] = (await stream.next('INVERSE_OFFERS')).inverse_offers
  await send('ACCEPT_INVERSE_OFFERS', { inverse_offer_ids: [inverse.id] })
  const framework_info = { ...own.framework_info, capabilities: own.capabilities, id: framework_id }
  await send('UPDATE_FRAMEWORK', { framework_info: { ...framework_info, name: 'renamed' } })
  await watcher.next('FRAMEWORK_UPDATED')
  await readAll(s)
  // Its state comes from events, which have bytes in another form.
  await s.subscribe('master')

  await send('KILL', { task_id })
  await run.next('KILL')
  await report('TASK_KILLED', 254)
  await send('SHUTDOWN', { agent_id, executor_id })
  await run.next('SHUTDOWN')
  await stream.next('FAILURE')
  await send('TEARDOWN')
  await watcher.next('FRAMEWORK_REMOVED')
  await s.m.agent('other')
  await watcher.next('AGENT_ADDED')
  await call('master', 'UPDATE_MAINTENANCE_SCHEDULE', { schedule: {} })
  await call('master', 'DRAIN_AGENT', { agent_id, max_grace_period: {} })
  await readAll(s)
  await call('master', 'REACTIVATE_AGENT', { agent_id })
  const machines = [{ hostname: 'other' }]
  const windows = [{ machine_ids: machines, unavailability }]
  await call('master', 'UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows } })
  await call('master', 'START_MAINTENANCE', { machines })
  await watcher.next('AGENT_REMOVED')
  await readAll(s)
  assert.equal(s.w.troubles('g'), [])
  await s.stop()
  return { answers: s.answers, events: s.streams.map(({ events }) => events) }
}

test('the same cluster tells a client the same in both formats', {
  timeoutMs: 60_000,
}, async () => {
  const { labels, discovery, data } = mesosType('TaskInfo').field
  const any = fc.record({
    labels: anyField(labels!),
    discovery: anyField(discovery!),
    data: anyField(data!),
  })
  const property = fc.property(any, async (values) => {
    assert.equal(await transcript(formats[1], values), await transcript(formats[0], values))
  })
  await fc.assert(property, {
    numRuns: 2,
    endOnFailure: true,
    noDefaultPlugins: true,
    plugins: [fc.defaultReporter({ includeErrorInReport: true })],
  })
})

/** A scheduler and a watcher in protobuf, and a way to send the gateway what no master would. */
async function withBystander() {
  const s = await scene(protobuf)
  const bystander = await s.scheduler()
  const watcher = await s.subscribe('master')
  const probe = await s.w.probe(s.m.node)
  const publish = async (subject: string, document: object) => {
    await probe.turn((cx) => cx.publish(subject, encode(document, 'json')))
    await s.w.advance(1000)
  }
  return { ...s, bystander, watcher, publish }
}

const names = subjects('meseta')
/** A list that is not one cannot be encoded. */
const unwritable = { resources: 7 }

test('an event that cannot be written ends only the streams that need it', async () => {
  const s = await withBystander()
  const status = { task_id: { value: 'T' }, state: 'TASK_LOST', limitation: unwritable }
  const task_updated = { framework_id: { value: 'F' }, state: 'TASK_LOST', status }
  await s.publish(names.event('task', 'T'), { type: 'TASK_UPDATED', task_updated })
  assert.equal([s.watcher.isOpen, s.bystander.stream.isOpen], [false, true])
  await (await s.subscribe('master')).next('SUBSCRIBED')
  await s.stop()
})

test("a crash of one scheduler's stream leaves the others open", async () => {
  const s = await withBystander()
  const { stream, framework_id } = await s.scheduler()
  const subject = names.frameworkEvent(framework_id.value)
  const probe = await s.w.probe(s.m.node)
  let beat: Document
  await probe.turn((cx) => cx.subscribe(subject, ({ data }) => (beat ??= decode(data))))
  await s.w.until(() => beat !== undefined)
  const update = { status: { limitation: unwritable } }
  await s.publish(subject, { ...beat.value.value, type: 'UPDATE', update })
  assert.equal([stream.isOpen, s.watcher.isOpen, s.bystander.stream.isOpen], [false, true, true])
  await s.stop()
})

test('after a crash of the mirror, its readers start again, and schedulers notice nothing', async () => {
  const s = await withBystander()
  await s.publish(names.event('task', 'T'), { type: 'TASK_ADDED', task_added: {} })
  assert.equal([s.watcher.isOpen, s.bystander.stream.isOpen], [false, true])
  const watcher = await s.subscribe('master')
  const { get_state } = await watcher.next('SUBSCRIBED')
  assert.is(get_state.get_frameworks.frameworks.length, 1)
  const [offer] = (await s.bystander.stream.next('OFFERS')).offers
  const one = { ...task('one', offer), command: { value: 'exit 0' } }
  await s.bystander.send('ACCEPT', { offer_ids: [offer.id], operations: [launch(one)] })
  await watcher.next('TASK_UPDATED')
  await s.bystander.send('TEARDOWN')
  await s.w.until(() => s.w.ports('a').processes.running().length === 0)
  await s.stop()
})

test('streams of events end within 15 s if their gateway is cut off from the master', async () => {
  const s = await withBystander()
  await s.w.advance(20_000)
  assert.ok(s.watcher.isOpen)
  s.w.broker.isolate('g')
  await s.w.until(() => !s.watcher.isOpen, 15_000)
  s.w.broker.heal()
  await s.w.advance(12_000)
  await (await s.subscribe('master')).next('SUBSCRIBED')
  await s.stop()
})

test('a listener that throws is told that it has missed an event, and others get theirs', () => {
  const heard: string[] = []
  const mirror = new Mirror((error) => heard.push(String(error)))
  const broken = () => {
    throw new Error('broken')
  }
  mirror.listen(broken, () => heard.push('missed'))
  mirror.listen(({ type }) => heard.push(type))
  for (const value of ['A', 'B'])
    mirror.hear({ type: 'AGENT_REMOVED', agent_removed: { agent_id: { value } } })
  assert.equal(heard, ['Error: broken', 'missed', 'AGENT_REMOVED', 'AGENT_REMOVED'])
})

test('a step that throws fails only its own request', async () => {
  const { world: w, node, stop } = await masterWorld()
  const probe = await w.probe(node)
  const cluster = await probe.turn((cx) => new OwnCluster(cx, 5000, cx.self))
  const broken = cluster.run(() => {
    throw new Error('broken')
  })
  const other = cluster.call(names.masterCall, { type: 'GET_HEALTH' })
  const outcomes = await w.run(Promise.allSettled([broken, other]))
  assert.equal(
    outcomes.map(({ status }) => status),
    ['rejected', 'fulfilled'],
  )
  await stop()
})

test.run()
