import {
  fromProtobuf,
  messageTypes,
  toProtobuf,
} from '../../../actors/gateway/v1/protobuf/index.ts'
import { mesosDocument, toMesosJson } from '../../../actors/gateway/v1/protobuf/json.ts'
import type { FieldType, MessageType } from '../../../actors/gateway/v1/protobuf/notation.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, protobuf')

/** A document with every field set, lists of two. */
function whole(type: MessageType, depth = 0): Record<string, unknown> {
  const value = (each: FieldType): unknown => {
    if (each.kind === 'message') return whole(each.message, depth + 1)
    if (each.kind === 'enum') return [...each.values.numbers.keys()].at(-1)
    const samples = {
      bool: true,
      bytes: new Uint8Array([0, 255]),
      double: 0.1,
      int32: -2,
      int64: -(2 ** 40),
      string: 'käse 🧀',
      uint32: 2 ** 32 - 1,
      uint64: Number.MAX_SAFE_INTEGER,
    }
    return samples[each.scalar]
  }
  const fields = [...type.byNumber.values()].filter(
    // Containers have parents, which are containers.
    ({ type: own, label }) => own.kind !== 'message' || depth < 12 || label === 'required',
  )
  return Object.fromEntries(
    fields.map(({ name, type: own, label }) => {
      // The second is bare: a whole document would have millions of fields.
      if (label === 'repeated') return [name, [value(own)]]
      return [name, label === 'map' ? { a: value(own) } : value(own)]
    }),
  )
}

test('every event and call survives the round trip', () => {
  const names = ['scheduler.Event', 'executor.Event', 'executor.Call', 'master.Event'] as const
  for (const name of names) {
    const type = messageTypes().get(name)
    assert.ok(type)
    for (const field of type.byNumber.values()) {
      const only = { ...type, byNumber: new Map([[field.number, field]]) }
      const document = { ...required(type), ...whole(only, 6) }
      const back = fromProtobuf(name, toProtobuf(name, document))
      assert.equal(back, { ok: true, value: document }, `${name} ${field.name}`)
    }
  }
})

function required(type: MessageType): Record<string, unknown> {
  const fields = [...type.byNumber].filter(([, { label }]) => label === 'required')
  return whole({ ...type, byNumber: new Map(fields) }, 12)
}

test('the bytes match those of protobuf', () => {
  const call = { type: 'SUBSCRIBE', framework_id: { value: 'F' }, own: 1 }
  const bytes = toProtobuf('scheduler.Call', call)
  assert.is(Buffer.from(bytes).toString('hex'), '0a030a0146' + '1001')
})

test('a fraction in an integer field is dropped, and the document is still written', () => {
  const written = (nanoseconds: number) => {
    const kill_policy = { grace_period: { nanoseconds } }
    const event = { type: 'KILL', kill: { task_id: { value: 'T' }, kill_policy } }
    return toProtobuf('executor.Event', event)
  }
  for (const whole of [1, -1, 5e9]) assert.equal(written(whole * (1 + 1e-10)), written(whole))
  assert.not.equal(written(5e9), written(5e9 + 1))
})

test('JSON has the fields of protobuf, and no others', () => {
  const uuid = new Uint8Array([1])
  const scalar = { value: Number.POSITIVE_INFINITY, own: 1 }
  const event = {
    type: 'UPDATE',
    epoch: 1,
    update: { status: { task_id: { value: 'T' }, uuid, limitation: { resources: [{ scalar }] } } },
  }
  assert.equal(JSON.parse(toMesosJson('scheduler.Event', event)), {
    type: 'UPDATE',
    update: {
      status: {
        task_id: { value: 'T' },
        uuid: 'AQ==',
        limitation: { resources: [{ scalar: { value: 'Infinity' } }] },
      },
    },
  })
  assert.is(event.epoch, 1)
})

test('JSON has the defaults of fields that are not set, as in Mesos', () => {
  const container = {
    type: 'DOCKER',
    docker: { image: 'web' },
    network_infos: [{ ip_addresses: [{ ip_address: '10.0.0.1' }] }],
  }
  assert.equal(mesosDocument('ContainerInfo', container), {
    type: 'DOCKER',
    docker: { image: 'web', network: 'HOST', privileged: false },
    network_infos: [{ ip_addresses: [{ ip_address: '10.0.0.1', protocol: 'IPv4' }] }],
  })
  const command = { value: 'true', shell: false, uris: [{ value: 'a.tar' }] }
  assert.equal(mesosDocument('CommandInfo', command), {
    ...command,
    uris: [{ value: 'a.tar', extract: true }],
  })
  assert.equal(mesosDocument('FrameworkInfo', { user: 'web', name: 'shop' }), {
    user: 'web',
    name: 'shop',
    failover_timeout: 0,
    checkpoint: false,
  })
})

test('unknown fields and names are skipped', () => {
  // type = 99, field 25 = "x", framework_id.value = "F"
  const read = fromProtobuf('scheduler.Call', Buffer.from('1063ca0101780a030a0146', 'hex'))
  assert.equal(read, { ok: true, value: { framework_id: { value: 'F' } } })
})

test('repeated numbers are read packed and unpacked', () => {
  const inside = (tag: string, hex: string) =>
    `${tag}${Buffer.from([hex.length / 2]).toString('hex')}${hex}`
  const id = inside('0a', '0a0145')
  for (const statuses of ['20c801' + '20cc01', '2204c801cc01']) {
    const http = inside('42', inside('0a', `0850${statuses}`))
    const task = `0a0174${inside('12', '0a0174')}${inside('1a', '0a0141')}${http}`
    const call = `${id}${inside('12', '0a0146')}${inside('22', inside('0a', task))}`
    const read = fromProtobuf('executor.Call', Buffer.from(call, 'hex'))
    assert.ok(read.ok, JSON.stringify(read))
    const { subscribe } = read.value as { subscribe: { unacknowledged_tasks: [object] } }
    const [first] = subscribe.unacknowledged_tasks as [{ health_check: { http: object } }]
    assert.equal(first.health_check.http, { port: 80, statuses: [200, 204] })
  }
})

test('broken or incomplete messages are refused with their place', () => {
  const problem = (hex: string) => {
    const read = fromProtobuf('scheduler.Call', Buffer.from(hex, 'hex'))
    assert.not.ok(read.ok)
    return read.ok ? '' : read.error
  }
  assert.match(problem('0a00'), 'framework_id.value: is missing')
  assert.match(problem('0801'), 'framework_id: has the wrong type')
  assert.is(problem('0a05'), 'it is truncated')
  assert.ok(problem('ffffffffffffffffffffffff'))
})

test('a document that cannot be written leaves nothing in the next', () => {
  const broken = { type: 'UPDATE', update: { status: { limitation: { resources: 7 } } } }
  assert.throws(() => toProtobuf('scheduler.Event', broken))
  assert.equal([...toProtobuf('scheduler.Event', { type: 'HEARTBEAT' })], [8, 8])
})

test.run()
