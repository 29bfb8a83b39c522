import { deepStrictEqual } from 'node:assert'
import { AgentAddresses } from '../../../actors/gateway/cluster/addresses.ts'
import { encodeRecord } from '../../../actors/gateway/http/recordio.ts'
import { OfferRecords } from '../../../actors/gateway/v1/offer-records.ts'
import { fromProtobuf, wires } from '../../../actors/gateway/v1/protobuf/index.ts'
import { schedulerEvent } from '../../../actors/gateway/v1/scheduler-events.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('records of offers')

const framework_id = { value: 'främework' }
const id_prefix = '66e86ba1-8f37-474b-9000-"ü"-O'
const agent = (number, more = {}) => ({
  agent_id: { value: `agent-${number}` },
  hostname: `host-${number}`,
  ...more,
})
const allocation = (value) => ({
  resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value }, own_field: 1 }],
  allocation_info: { role: 'büro/"😀"' },
})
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

/** Returns a function that sends offers, as pairs of parts, and compares their records with those of whole ones. */
function streams(addresses) {
  const all = wires.map((wire) => [wire, new OfferRecords(wire, addresses)])
  let sequence = 0
  return (pairs, { areKnown = false } = {}) => {
    const numbers = pairs.map((_, index) => index)
    const changes = pairs.map(([agent, allocation], index) => ({ index, agent, allocation }))
    const event = {
      sequence: ++sequence,
      id_prefix,
      first: 95,
      agents: numbers,
      allocations: numbers,
      ...(!areKnown && { changes }),
    }
    const offers = pairs.map(([agent, allocation], index) => ({
      id: { value: id_prefix + (95 + index) },
      framework_id,
      ...agent,
      ...allocation,
    }))
    const whole = schedulerEvent({ type: 'OFFERS', offers: { offers } }, {}, addresses)
    for (const [wire, records] of all)
      deepStrictEqual(
        read(wire, records.read(framework_id, event)),
        read(wire, encodeRecord(wire, 'scheduler.Event', whole)),
      )
  }
}

test('converted part by part, offers are the same as converted whole', () => {
  const rare = {
    executor_ids: [{ value: 'x'.repeat(20_000) }],
    attributes: [{ name: 'rack', type: 'TEXT', text: { value: 'ü\n' } }],
    unavailability: { start: { nanoseconds: 1_800_000_000_000_000_000 } },
    declared_features: ['own'],
  }
  const many = Array.from({ length: 128 }, (_, at) => [agent(at % 7), allocation(at % 3)])
  const assertSame = streams(new AgentAddresses())
  assertSame(many)
  assertSame(many, { areKnown: true })
  assertSame([[agent(1, rare), allocation(1)]])
  assertSame([[agent(1), allocation(2)]])
})

test('an offer has the current address and host name of its agent', () => {
  const addresses = new AgentAddresses()
  const assertSame = streams(addresses)
  const offers = [agent(1), agent(1, { hostname: 'renamed' })].map((one) => [one, allocation(1)])
  assertSame(offers)
  for (const ip of ['192.0.2.1', '192.0.2.2']) {
    addresses.hear(added({ id: { value: 'agent-1' }, hostname: 'host-1', ip, port: 7 }))
    assertSame(offers, { areKnown: true })
  }
  addresses.forget('agent-1')
  assertSame(offers, { areKnown: true })
})

test('a repeated event gives no record, and one after a gap or with an unknown part is refused', () => {
  const records = new OfferRecords(wires[0], new AgentAddresses())
  const known = { id_prefix, first: 0, agents: [0], allocations: [0] }
  const changes = [{ index: 0, agent: agent(1), allocation: allocation(1) }]
  assert.ok(records.read(framework_id, { ...known, sequence: 1, changes }).length > 0)
  assert.is(records.read(framework_id, { ...known, sequence: 1, changes }).length, 0)
  assert.is(records.read(framework_id, { ...known, sequence: 3 }), undefined)
  assert.is(records.read(framework_id, { ...known, sequence: 2, agents: [1] }), undefined)
})

test.run()
