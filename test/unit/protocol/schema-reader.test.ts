import { deepStrictEqual } from 'node:assert'
import { Packr } from 'msgpackr'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { recentText } from '../../../protocol/encoding/recent-texts.ts'
import { schemaReader } from '../../../protocol/encoding/schema-reader.ts'
import {
  callProblem,
  schedulerCalls,
  schedulerEvents,
  validateCall,
  validateEvent,
} from '../../../protocol/scheduler/index.ts'
import { anyOfEachType } from '../../support/mesos-api.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('reading a message along its schema')

const readCall = schemaReader(schedulerCalls, callProblem)
const readEvent = schemaReader(schedulerEvents)

const framework_id = { value: 'f' }
const ids = { agent_id: { value: 'a'.repeat(40) }, task_id: { value: 'größe' } }
const uuid = Uint8Array.from({ length: 16 }, (_, at) => 16 * at)
const acknowledge = { type: 'ACKNOWLEDGE', framework_id, acknowledge: { ...ids, uuid } }
const task = {
  ...ids,
  name: 'x'.repeat(300),
  resources: [
    { name: 'cpus', type: 'SCALAR', scalar: { value: 0.5 } },
    { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 200, end: 70_000 }] } },
  ],
  command: { value: 'true', shell: false },
  kill_policy: { grace_period: { nanoseconds: 3e10 } },
}
const launchOf = (task_infos) => ({
  type: 'ACCEPT',
  framework_id,
  accept: { offer_ids: [{ value: 'o' }], operations: [{ type: 'LAUNCH', launch: { task_infos } }] },
})
const updateOf = (container_id) => ({
  type: 'UPDATE',
  update: { status: { ...ids, state: 'TASK_RUNNING', uuid, container_status: { container_id } } },
})

/** Returns whether the reader took the bytes. */
function agrees(bytes, read = readCall, validate = validateCall) {
  const message = read(bytes)
  if (message !== undefined) deepStrictEqual(message, validate(decode(bytes).value.value).value)
  return message !== undefined
}

test('it takes the messages of a task, with either form of maps', () => {
  const packr = new Packr({ useRecords: false })
  for (const write of [encode, (value) => packr.pack(value)]) {
    for (const call of [acknowledge, launchOf(Array(20).fill(task))])
      deepStrictEqual(readCall(write(call)), call)
    const update = updateOf({ value: 'child', parent: { value: 'parent' } })
    deepStrictEqual(readEvent(write(update)), update)
  }
})

test('a message shares no memory with the next one', () => {
  const first = readCall(encode(acknowledge))
  readCall(encode(launchOf([task])))
  deepStrictEqual(first, acknowledge)
})

for (const [name, read, validate] of [
  ['Call', readCall, validateCall],
  ['Event', readEvent, validateEvent],
]) {
  test(`it reads any ${name} of Mesos as the general decoder does, or not at all`, async () => {
    let taken = 0
    for (const [, arbitrary] of anyOfEachType(`scheduler.${name}`)) {
      for (const given of await fc.sample(arbitrary, 20))
        for (const message of [given, validate(given).value ?? {}])
          if (agrees(encode(message), read, validate)) taken++
    }
    assert.ok(taken > 50, `it took ${taken}`)
  })
}

test('a damaged message is read as the general decoder does, or not at all', async () => {
  const change = fc.tuple(fc.nat(), fc.nat(255))
  const calls = fc.constantFrom(acknowledge, launchOf([{ ...task, name: '' }]))
  await fc.assert(
    fc.property(calls, fc.array(change, { minLength: 1, maxLength: 2 }), (call, changes) => {
      const bytes = Uint8Array.from(encode(call))
      for (const [at, byte] of changes) bytes[at % bytes.length] = byte
      agrees(bytes)
    }),
    { numRuns: 10_000 },
  )
})

test('the rest of an earlier message does not complete one that is cut off', () => {
  const bytes = encode(launchOf([task]))
  assert.ok(readCall(bytes))
  for (let length = 0; length < bytes.length; length++)
    assert.is(readCall(bytes.subarray(0, length)), undefined)
  assert.is(readCall(Buffer.concat([bytes, Uint8Array.of(0)])), undefined)
})

test('it leaves undeclared fields, invalid calls and large messages to the general decoder', () => {
  for (const call of [
    { ...acknowledge, for_principal: 'ada' },
    { ...acknowledge, unix_user: 'ada' },
    { ...acknowledge, stream_id: null },
    { ...acknowledge, framework_id: { value: 'a.b' } },
    { ...acknowledge, acknowledge: ids },
    launchOf(Array(200).fill(task)),
  ])
    assert.is(readCall(encode(call)), undefined)
  const nested = (depth) => ({ value: 'c', ...(depth > 0 && { parent: nested(depth - 1) }) })
  assert.is(readEvent(encode(updateOf(nested(100)))), undefined)
})

test('a recent text is never taken for another', async () => {
  const bytes = Buffer.alloc(64)
  const view = new DataView(bytes.buffer)
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', '\0'), maxLength: 48, size: 'max' })
  for (const text of await fc.sample(texts, 10_000))
    assert.is(recentText(view, 64, 1, bytes.write(text, 1)), text)
})

test.run()
