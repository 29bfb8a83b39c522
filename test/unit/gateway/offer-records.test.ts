import { deepStrictEqual } from 'node:assert'
import { AgentAddresses } from '../../../actors/gateway/cluster/addresses.ts'
import { encodeRecord } from '../../../actors/gateway/http/recordio.ts'
import { offersRecord } from '../../../actors/gateway/v1/offer-records.ts'
import { fromProtobuf, wires } from '../../../actors/gateway/v1/protobuf/index.ts'
import { schedulerEvent } from '../../../actors/gateway/v1/scheduler-events.ts'
import { encode } from '../../../protocol/codec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('records of offers')

const offer = (number, more = {}) => ({
  framework_id: { value: 'framework' },
  allocation_info: { role: 'büro/"😀"' },
  id: { value: `66e86ba1-8f37-474b-9000-f696bdbd4aef-O${number}` },
  agent_id: { value: `agent-${number % 7}` },
  hostname: `host-${number % 7}`,
  resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: number % 3 }, own_field: 1 }],
  ...more,
})
const eventOf = (offers) => ({ type: 'OFFERS', epoch: 3, stream_id: '3-1', offers: { offers } })
const added = (agent_info) =>
  encode({ type: 'AGENT_ADDED', agent_added: { agent: { agent_info } } })

function read(wire, record) {
  const bytes = Buffer.from(record)
  const body = bytes.subarray(bytes.indexOf('\n') + 1)
  assert.is(body.length, Number.parseInt(bytes.toString('latin1'), 10))
  return wire === wires[0]
    ? JSON.parse(body.toString())
    : fromProtobuf('scheduler.Event', body).value
}

function assertSameAsWhole(event, agents) {
  for (const wire of wires) {
    const { record, event: head } = offersRecord(wire, encode(event), agents)
    const whole = encodeRecord(wire, 'scheduler.Event', schedulerEvent(event, {}, agents))
    deepStrictEqual(read(wire, record), read(wire, whole))
    assert.equal(head, { type: 'OFFERS', epoch: 3, stream_id: '3-1' })
  }
}

test('converted field by field, offers are the same as converted whole', () => {
  const rare = {
    id: { value: 'O1' },
    executor_ids: [{ value: 'x'.repeat(20_000) }],
    attributes: [{ name: 'rack', type: 'TEXT', text: { value: 'ü\n' } }],
    unavailability: { start: { nanoseconds: 1_800_000_000_000_000_000 } },
    own_field: true,
  }
  const many = Array.from({ length: 128 }, (_, number) => offer(number))
  const agents = new AgentAddresses()
  for (const offers of [[offer(1)], many, many, [offer(1, rare), offer(2)]])
    assertSameAsWhole(eventOf(offers), agents)
})

test("an offer has only its own fields, whatever its agent's last offer and the offer before it had", () => {
  const { framework_id, id, agent_id, hostname, resources } = offer(1)
  const attributes = [{ name: 'rack', type: 'TEXT', text: { value: 'a' } }]
  const executor_ids = [{ value: 'executor' }]
  const variants = [
    offer(1),
    // The same agent with other resources of the same length.
    offer(8),
    offer(1, { attributes, allocation_info: { role: 'other' } }),
    { framework_id, id, agent_id, hostname },
    { framework_id, id, executor_ids, agent_id, hostname, attributes, resources },
    { resources, hostname, agent_id, framework_id, id },
  ]
  const agents = new AgentAddresses()
  for (const first of variants)
    for (const second of variants) assertSameAsWhole(eventOf([first, second]), agents)
})

test('an offer has the current address and host name of its agent', () => {
  const agents = new AgentAddresses()
  assertSameAsWhole(eventOf([offer(1)]), agents)
  for (const ip of ['192.0.2.1', '192.0.2.2']) {
    agents.hear(added({ id: { value: 'agent-1' }, hostname: 'host-1', ip, port: 7 }))
    assertSameAsWhole(eventOf([offer(1)]), agents)
    assertSameAsWhole(eventOf([offer(1, { hostname: 'renamed' })]), agents)
  }
  agents.forget('agent-1')
  assertSameAsWhole(eventOf([offer(1, { hostname: 'renamed' })]), agents)
})

test('other events, unusual offers and damaged bytes are left to the general conversion', () => {
  const whole = encode(eventOf([offer(1)]))
  const others = [
    encode({ type: 'HEARTBEAT' }),
    encode(eventOf([offer(1)]), 'json'),
    encode(eventOf([offer(1, { id: { value: 'a"b' } })])),
    encode(eventOf([offer(1, { id: { value: 'a', more: 1 } })])),
    encode(eventOf([offer(1, { id: undefined })])),
    encode(eventOf([offer(1, { url: { scheme: 'https' } })])),
    Buffer.concat([whole, Uint8Array.of(0)]),
    ...Array.from(whole, (_, length) => whole.subarray(0, length)),
  ]
  for (const data of others)
    assert.is(offersRecord(wires[0], data, new AgentAddresses()), undefined)
})

test.run()
