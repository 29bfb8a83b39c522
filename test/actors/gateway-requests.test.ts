/** What the gateway answers to good and bad requests, without and with logins. */
import { toProtobuf } from '../../actors/gateway/v1/protobuf/index.ts'
import { gatewayWorld } from '../support/gateway-world.ts'
import { masterWorld } from '../support/master-world.ts'
import { readEvents } from '../support/mesos-api.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('gateway, requests')
const json = 'application/json'
const protobuf = 'application/x-protobuf'
const credentials = [
  { principal: 'ops', secret: 'of-ops' },
  { principal: 'viewer', secret: 'of-viewer', read_only: true },
]
const framework_id = { value: 'F' }
const framework_info = { id: framework_id, user: 'root', name: 'F' }
const acknowledge = {
  agent_id: { value: 'A' },
  task_id: { value: 'T' },
  uuid: Buffer.alloc(16).toString('base64'),
}
const acknowledgement = { type: 'ACKNOWLEDGE', framework_id, acknowledge }

/** A gateway with one subscribed scheduler. Headers that are set to undefined are left out. */
async function scene(hasLogins = false) {
  const m = await masterWorld()
  const { world: w } = m
  const http_credentials = hasLogins ? JSON.stringify({ credentials }) : ''
  await gatewayWorld(m, { http_credentials, body_bytes_max: 4096 })
  const usual: Record<string, string> = { authorization: 'Bearer of-ops', 'content-type': json }
  const ask = (method: string, path: string, more = {}, body?: string | Uint8Array) => {
    const all = Object.entries({ ...usual, ...more })
    const headers = all.filter(([, value]) => value !== undefined)
    const request = new Request(`http://127.0.0.1:5050${path}`, { method, headers, body })
    return w.run(w.ports('g').http.fetch(request))
  }
  const call = (document: object, more = {}, type = json) => {
    const body = type === json ? JSON.stringify(document) : toProtobuf('scheduler.Call', document)
    const headers = { 'content-type': type, 'content-length': String(body.length), ...more }
    return ask('POST', '/api/v1/scheduler', headers, body)
  }
  const subscribed = await call({ type: 'SUBSCRIBE', framework_id, subscribe: { framework_info } })
  usual['mesos-stream-id'] = subscribed.headers.get('mesos-stream-id')!
  const stream = { isOpen: true }
  const reading = readEvents(subscribed, 'scheduler.Event', []).finally(() => {
    stream.isOpen = false
  })
  return { w, ask, call, stream, stop: () => m.stop().then(() => reading) }
}

for (const hasLogins of [false, true]) {
  test(`a call is answered as the master decides, ${hasLogins ? 'with' : 'without'} logins`, async () => {
    const s = await scene(hasLogins)
    const invalid = { ...acknowledgement, acknowledge: { ...acknowledge, uuid: 'AAAA' } }
    const large = { type: 'KILL', framework_id, kill: { task_id: { value: 'x'.repeat(4096) } } }
    const otherStream = { 'mesos-stream-id': '00000000-0001-8000-8fff-ffffffffffff' }
    const rows: Array<[number, string | null, object, object?]> = [
      [202, null, acknowledgement],
      [202, null, { ...acknowledgement, stream_id: '9-9' }],
      [202, null, { type: 'ACCEPT', framework_id, accept: { offer_ids: [{ value: 'old' }] } }],
      [400, 'INVALID_MESSAGE', invalid],
      [400, 'UNKNOWN_FRAMEWORK', { ...acknowledgement, framework_id: { value: 'G' } }],
      [400, 'FRAMEWORK_FAILED_OVER', acknowledgement, otherStream],
      [400, null, acknowledgement, { 'mesos-stream-id': undefined }],
      [403, null, acknowledgement, { origin: 'https://other.example' }],
      [413, null, large],
      [415, null, acknowledgement, { 'content-type': 'text/plain' }],
    ]
    for (const type of [json, protobuf]) {
      for (const [status, code, document, headers] of rows) {
        const answer = await s.call(document, headers, type)
        const what = `${type} ${JSON.stringify([document, headers])}`
        assert.equal([answer.status, answer.headers.get('meseta-error')], [status, code], what)
      }
    }
    assert.equal(Object.fromEntries((await s.call(acknowledgement)).headers), {
      'content-length': '0',
      'cross-origin-resource-policy': 'same-origin',
      'x-content-type-options': 'nosniff',
      ...(hasLogins && { 'x-frame-options': 'DENY' }),
    })
    await s.stop()
  })
}

test('a call needs a login that may write, and the refusal of a read-only one is recorded', async () => {
  const s = await scene(true)
  assert.is((await s.call(acknowledgement, { authorization: undefined })).status, 401)
  assert.is((await s.call(acknowledgement, { authorization: 'Bearer of-viewer' })).status, 403)
  await s.w.advance(1000)
  const lines = s.w.ports('g').log.lines.map(({ fields }) => fields)
  const records = lines.filter((fields) => fields?.call === 'HTTP_POST')
  assert.equal(
    records.map(({ by, of, refused }) => [by, of, refused]),
    [['viewer', '/api/v1/scheduler', 'DENIED']],
  )
  await s.stop()
})

test('HEAD has the status and headers of GET, but no body', async () => {
  const s = await scene()
  const statuses = { '/ping': 200, '/ui/live': 200, '/containers': 404, '/uix': 404 }
  for (const [path, status] of Object.entries(statuses)) {
    const head = await s.ask('HEAD', path)
    const get = await s.ask('GET', path)
    assert.equal([head.status, get.status], [status, status], path)
    assert.equal([...head.headers], [...get.headers], path)
    assert.is(head.body, null)
    await get.body?.cancel()
  }
  // A stream that went on would leave its timers.
  await s.w.advance(30_000)
  await s.stop()
})

test("a scheduler's stream ends after three missed heartbeats, and not before", async () => {
  const s = await scene()
  // The last heartbeat comes at 90 s.
  await s.w.advance(100_000)
  s.w.broker.isolate('g')
  await s.w.advance(33_000)
  assert.ok(s.stream.isOpen)
  await s.w.advance(4000)
  assert.not.ok(s.stream.isOpen)
  s.w.broker.heal()
  await s.stop()
})

test.run()
