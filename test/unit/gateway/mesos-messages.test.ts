/** The gateway's tables and codec, against Mesos' definitions and a protobuf library. */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { validateContainerCall } from '../../../actors/gateway/agent/container-messages.ts'
import { answerOf } from '../../../actors/gateway/http/responses.ts'
import { fromProtobuf, type TopMessage, typeOf } from '../../../actors/gateway/v1/protobuf/index.ts'
import type { Field, MessageType } from '../../../actors/gateway/v1/protobuf/notation.ts'
import { validateCall as validateExecutorCall } from '../../../protocol/agent/executor.ts'
import { fromJson, toJson } from '../../../protocol/encoding/json.ts'
import { validateAgentCall, validateMasterCall } from '../../../protocol/operator/index.ts'
import { validateCall } from '../../../protocol/scheduler/index.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { ExecutorInfo, FrameworkInfo, TaskInfo, TaskStatus } from '../../../protocol/v1/index.ts'
import type { Document } from '../../support/master-world.ts'
import {
  anyDocument,
  anyOfEachType,
  formats,
  isRequired,
  mesosType,
  understood,
  written,
} from '../../support/mesos-api.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite("gateway, Mesos' messages")
const runs = { numRuns: 3 }
const slow = { timeoutMs: 120_000 }
const protobuf = 'application/x-protobuf'

const calls = ['scheduler.Call', 'executor.Call', 'master.Call', 'agent.Call'] as const
const answers = [
  ...(['scheduler.Event', 'executor.Event', 'master.Event', 'agent.ProcessIO'] as const),
  ...(['master.Response', 'agent.Response'] as const),
]

function ofMesos(field: DescField) {
  const { number, fieldKind, scalar } = field
  const single = isRequired(field) ? 'required' : 'optional'
  const values = field.enum?.values.map(({ name, number }) => [name, number])
  return {
    number,
    label: fieldKind === 'list' ? 'repeated' : fieldKind === 'map' ? 'map' : single,
    type: values ? Object.fromEntries(values) : scalar && ScalarType[scalar].toLowerCase(),
  }
}

function ofGateway({ number, label, type }: Field) {
  if (type.kind === 'enum') return { number, label, type: Object.fromEntries(type.values.numbers) }
  return { number, label, type: type.kind === 'scalar' ? type.scalar : undefined }
}

test('every field has the number, type and values that it has in Mesos', () => {
  const seen = new Set<MessageType>()
  const compare = (own: MessageType, theirs: DescMessage): void => {
    if (seen.has(own)) return
    seen.add(own)
    assert.equal(
      Object.fromEntries([...own.byName].map(([name, field]) => [name, ofGateway(field)])),
      Object.fromEntries(theirs.fields.map((field) => [field.name, ofMesos(field)])),
      own.name,
    )
    for (const { name, message } of theirs.fields) {
      const { type } = own.byName.get(name)!
      if (type.kind === 'message') compare(type.message, message!)
    }
  }
  for (const name of [...calls, ...answers]) compare(typeOf(name), mesosType(name))
  assert.ok(seen.size > 250)
})

function read(name: TopMessage, document: Document): Document {
  const result = fromProtobuf(name, written(name, protobuf, document))
  assert.ok(result.ok, JSON.stringify(result))
  return result.value
}

async function sent(name: TopMessage, format: (typeof formats)[number], document: Document) {
  const body = await answerOf(name, document, format).arrayBuffer()
  return understood(name, format, new Uint8Array(body))
}

for (const name of answers)
  test(`a client understands each ${name} alike in both formats`, slow, async () => {
    for (const [, any] of anyOfEachType(name)) {
      const property = fc.property(any, async (document) => {
        const meant = understood(name, protobuf, written(name, protobuf, document))
        // The cluster sends bytes as such in MessagePack, and as Base64 in JSON.
        for (const given of [read(name, document), document])
          for (const format of formats) assert.equal(await sent(name, format, given), meant)
      })
      await fc.assert(property, runs)
    }
  })

const validators = {
  'scheduler.Call': validateCall,
  'executor.Call': validateExecutorCall,
  'master.Call': validateMasterCall,
  'agent.Call': (call: Document) =>
    (/_CONTAINER(_SESSION|_OUTPUT)?$/.test(call.type) ? validateContainerCall : validateAgentCall)(
      call,
    ),
}

for (const name of calls)
  test(`each ${name} means the same in both formats`, slow, async () => {
    for (const [type, any] of anyOfEachType(name)) {
      const property = fc.property(any, (document) => {
        const ofProtobuf = read(name, document)
        assert.equal(toJson(ofProtobuf), document)
        assert.equal(validators[name](ofProtobuf), validators[name](document), type)
      })
      await fc.assert(property, runs)
    }
  })

test(
  "the schemas take every task, executor, framework and status that has Mesos' form",
  slow,
  async () => {
    for (const [name, schema] of Object.entries({
      TaskInfo,
      ExecutorInfo,
      FrameworkInfo,
      TaskStatus,
    })) {
      const check = checker(name, schema)
      const property = fc.property(anyDocument(mesosType(name)), (document) => {
        const taken = fromJson(schema, document)
        assert.is(check(taken), undefined)
        assert.equal(toJson(taken), document)
      })
      await fc.assert(property, { numRuns: 30 })
    }
  },
)

test('a call in protobuf has the same limit of values as one in JSON', () => {
  // The field `type` with the value 1, and then an unknown field.
  for (const field of [
    [0x08, 1],
    [0xf8, 0x7f, 1],
  ]) {
    const read = (count: number) =>
      fromProtobuf('master.Call', Buffer.alloc(count * field.length, Buffer.from(field)))
    assert.ok(read(262_144).ok)
    assert.equal(read(262_145), { ok: false, error: 'it holds more than 262144 values' })
  }
})

test('limits, rlimits and refusals may be endless, in both formats', () => {
  const most = '18446744073709551615'
  const task = (limit: unknown) => ({
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'A' },
    limits: { cpus: { value: 'Infinity' } },
    container: { type: 'MESOS', rlimit_info: { rlimits: [{ soft: limit, hard: limit }] } },
  })
  const accept = (limit: unknown, refuse_seconds: unknown) => ({
    type: 'ACCEPT',
    framework_id: { value: 'F' },
    accept: {
      operations: [{ type: 'LAUNCH', launch: { task_infos: [task(limit)] } }],
      filters: { refuse_seconds },
    },
  })
  const value = accept(Number.MAX_SAFE_INTEGER, Number.MAX_VALUE)
  const call = accept(most, 'Infinity')
  for (const given of [call, read('scheduler.Call', call)])
    assert.equal(validateCall(given), { ok: true, value })
})

test('the longest duration stays positive, and fits an int64 in both formats', async () => {
  const grace_period = { nanoseconds: '9223372036854775807' }
  const kill = { task_id: { value: 'T' }, kill_policy: { grace_period } }
  const event = read('executor.Event', { type: 'KILL', kill })
  for (const format of formats) {
    const { kill_policy } = (await sent('executor.Event', format, event)).kill
    assert.ok(kill_policy.grace_period.nanoseconds >= 2 ** 63 - 1024, format)
  }
})

test.run()
