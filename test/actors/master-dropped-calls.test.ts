/** What the author of a framework learns when the master drops a call, or ignores a part of one. */
import { encode } from '../../protocol/encoding/codec.ts'
import { CallDroppedEvent } from '../../protocol/scheduler/index.ts'
import { droppedCallFacts } from '../../src/terminal/dropped-calls.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  scalar,
  type TestAgent,
  type TestFramework,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('dropped calls')
const SECRET = 'hunter2'
let m: MasterWorld
let agent: TestAgent
let framework: TestFramework

test.before.each(async () => {
  m = await masterWorld()
  agent = await m.agent('a0')
  framework = await m.framework({ id: { value: 'shop' } })
  await framework.subscribe({ report_dropped_calls: true })
})
test.after.each(() => m.stop())

const reports = (): Document[] => framework.of('CALL_DROPPED').map((each) => each.call_dropped)
const messages = () => reports().map(({ message }) => message)
const logged = () => m.world.ports('m').log.lines.filter((line) => /a call/.test(line.message))
const listed = async () =>
  (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks[0]

async function publish(type: string, payload: Document): Promise<void> {
  framework.publish(type, payload)
  await m.world.advance(10)
}

async function publishBytes(data: Uint8Array): Promise<void> {
  framework.connection.publish('meseta.framework.shop.call', data)
  await m.world.advance(10)
}

const acknowledge = (uuid: unknown) => ({
  acknowledge: { agent_id: { value: agent.id }, task_id: { value: 't' }, uuid },
})

async function running(): Promise<void> {
  const offer = await framework.offer()
  await framework.accept(offer, [launch(task('t', offer))])
  await agent.update(framework, 't', 'TASK_RUNNING')
}

test('a dropped call shows in an event, in the list, in the command and in the log', async () => {
  for (const length of [15, 16]) await publish('ACKNOWLEDGE', acknowledge(Array(length).fill(1)))
  const message =
    'acknowledge.uuid: must be bytes (binary in MessagePack, Base64 text in JSON), but is a list of 16 items'
  const { time: _, ...report } = reports()[1]
  const field = 'acknowledge.uuid'
  const code = 'INVALID_MESSAGE'
  assert.equal(report, { call: 'ACKNOWLEDGE', partial: false, code, field, message, count: 2 })
  assert.is(CallDroppedEvent.check(framework.of('CALL_DROPPED')[0]), undefined)
  const state = await listed()
  assert.equal([state.dropped_calls.count, state.dropped_calls.latest.length], [2, 1])
  assert.match(droppedCallFacts(state)[0][1], /^2 calls.*\n.*dropped ACKNOWLEDGE \(2 times\): ack/)
  assert.match(JSON.stringify(logged()), /warn.*shop.*a list of 15 items/)
})

test('only a subscription that asks gets the event, and a request gets its answer instead', async () => {
  assert.ok((await framework.call('KILL', { kill: {} })).error)
  await framework.subscribe()
  await publish('KILL', { kill: {} })
  assert.equal(
    framework.events.filter(({ type }) => type === 'CALL_DROPPED'),
    [],
  )
  assert.is((await listed()).dropped_calls.count, 2)
})

const malformed: Array<[string, Document, string | RegExp]> = [
  ['KILL', { kill: {} }, 'kill.task_id: is required, but is missing'],
  [
    'KILL',
    { kill: { task_id: SECRET } },
    'kill.task_id: must be a map, but is a string of 7 bytes',
  ],
  ['KILL', { kill: { task_id: { value: 1.5 } } }, 'value: must be a string, but is a float'],
  ['KILL', { kill: { task_id: { value: `${SECRET}/` } } }, /value: must not .* string of 8 bytes/],
  [SECRET, {}, /^type: must be one of SUBSCRIBE, .*, but is a string of 7 bytes/],
  ['REVIVE', { stream_id: '' }, 'stream_id: is empty'],
  ['REVIVE', { stream_id: SECRET }, 'stream_id: is not that of the current subscription'],
  ['REVIVE', { revive: { roles: [`'${SECRET}'`] } }, 'roles: the framework is not subscribed'],
  ['REVIVE', { framework_id: { value: SECRET } }, 'framework_id: does not match'],
  [
    'REVIVE',
    { revive: { role: SECRET } },
    /revive.role: is an unknown field, with a string .* roles/,
  ],
  ['REVIVE', { revive: { [`${SECRET} `]: 1 } }, 'revive.<name>: is an unknown field'],
  ['DECLINE', { decline: { offer_ids: { value: SECRET } } }, 'offer_ids[0].value: must be the id'],
  ['DECLINE', { decline: { filter: { refuse_seconds: 0 } } }, 'decline.filter: is an unknown'],
  ['ACCEPT', { accept: {} }, 'accept.offer_ids: must not be empty'],
  [
    'SHUTDOWN',
    { shutdown: { agent_id: { value: SECRET }, executor_id: { value: SECRET } } },
    'agent_id: no such agent',
  ],
  [
    'REQUEST',
    { request: { requests: [{ resources: [{ name: SECRET.repeat(200), type: 'SCALAR' }] }] } },
    'request.requests[0].resources[0]',
  ],
]

test('a report names the field, what was expected and what came, but no value', async () => {
  for (const [type, payload, expected] of malformed) {
    const before = reports().length
    await publish(type, payload)
    assert.is(reports().length, before + 1, String(expected))
    assert.match(messages().at(-1), expected)
    await m.world.advance(5000)
  }
  await publish('ACKNOWLEDGE', acknowledge(new Uint8Array(3)))
  await publishBytes(new TextEncoder().encode(`{"type": ${SECRET}}`))
  await publishBytes(encode(['KILL', SECRET]))
  await publishBytes(Uint8Array.of(0xd4, 1, 1))
  assert.equal(messages().slice(-4), [
    'acknowledge.uuid: must have 16 bytes, but is binary data of 3 bytes',
    'a payload of 17 bytes cannot be read as JSON',
    'a call must be a map with named fields, but is a list of 2 items',
    'a payload of 3 bytes cannot be read as MessagePack: unsupported extension type at byte 0; only plain MessagePack is accepted',
  ])
  assert.not.match(JSON.stringify([reports(), logged(), await listed()]), SECRET)
})

test('operations that have no effect are reported, and the others are carried out', async () => {
  const offer = await framework.offer()
  const { launch: tasks } = launch(task('lost', offer))
  const good = { ...task('good', offer), comand: { value: SECRET } }
  const operations = [
    { type: 'Launch', launch: tasks },
    { type: 'LAUNCH_GROUP', launch: tasks },
  ]
  assert.equal(await framework.accept(offer, [...operations, launch(good)]), {})
  assert.match(messages()[0], /\[0\].type: must be one of LAUNCH, .* string of 6 bytes, so the op/)
  assert.equal(
    reports().map(({ partial, field }) => partial && field),
    ['[0].type', '[1].launch_group', '[1].launch', '[2].launch.task_infos[0].comand'].map(
      (field) => `accept.operations${field}`,
    ),
  )
  assert.is(agent.commands.filter((name) => name === 'RUN_TASKS').length, 1)
  await framework.accept(await framework.offer(), [{ launch: tasks }])
  assert.match(messages().at(-1), /\[0\].type: .* but is missing/)
})

test('a command that is not UTF-8 is reported, unless the replacement character is meant', async () => {
  for (const value of ['echo \ufffd', 'echo ?']) {
    const offer = await framework.offer()
    const operations = [launch({ ...task(`t${value.charCodeAt(5)}`, offer), command: { value } })]
    const accept = { offer_ids: [offer.id], operations, filters: { refuse_seconds: 0 } }
    const data = Buffer.from(encode({ type: 'ACCEPT', framework_id: { value: 'shop' }, accept }))
    if (data.includes('echo ?')) data[data.indexOf('echo ?') + 5] = 0xe9
    framework.events.length = 0
    await publishBytes(data)
    assert.is(reports().length, value === 'echo ?' ? 1 : 0)
  }
  assert.match(messages()[0], 'task_infos[0].command.value: must be UTF-8')
})

test('a subscription is told of unknown capabilities, and of what it cannot change', async () => {
  framework.info = { ...framework.info, user: 'other', capabilities: [{ type: 'GPUS' as never }] }
  await framework.subscribe({ report_dropped_calls: true })
  assert.equal(
    reports().map(({ field }) => field),
    ['subscribe.framework_info.user', 'subscribe.framework_info.capabilities[0].type'],
  )
})

test('a KILL for another agent and a MESSAGE for an unknown executor are reported', async () => {
  await running()
  await publish('KILL', { kill: { task_id: { value: 't' }, agent_id: { value: 'other' } } })
  for (const value of ['t', 'none']) {
    const message = {
      agent_id: { value: agent.id },
      executor_id: { value },
      data: Uint8Array.of(1),
    }
    await publish('MESSAGE', { message })
  }
  assert.equal(
    reports().map(({ field }) => field),
    ['kill.agent_id', 'message.executor_id'],
  )
})

test('a wrong uuid is reported once the update is repeated, but a duplicate is not', async () => {
  await running()
  const uuid = (byte: number) => acknowledge(new Uint8Array(16).fill(byte))
  for (const byte of [7, 1]) await publish('ACKNOWLEDGE', uuid(byte))
  await agent.update(framework, 't', 'TASK_RUNNING')
  await publish('ACKNOWLEDGE', uuid(7))
  assert.equal(reports(), [])
  await agent.update(framework, 't', 'TASK_RUNNING')
  assert.match(messages().join(), 'must have the agent_id and uuid of the latest update')
})

test('the habits of correct frameworks are not reported', async () => {
  const offer = await framework.offer()
  const empty = { reserve: { resources: [] }, create: null, newer: { name: '' } }
  const resources = scalar('cpus', '1' as never) as never
  await framework.accept(offer, [{ ...launch(task('t', offer, resources)), ...empty }])
  await framework.accept(offer, [launch(task('late', offer))])
  await publish('DECLINE', { decline: { offer_ids: [offer.id] }, unix_user: 'ann' })
  assert.equal([reports(), (await listed()).dropped_calls], [[], undefined])
})

test('a flood is counted in full, but fills neither log nor list, and hides no other fault', async () => {
  for (let i = 0; i < 200; i++) framework.publish('KILL', { kill: {} })
  await publish('REVIVE', { stream_id: '' })
  assert.equal([reports().length, logged().length], [11, 2])
  for (const letter of 'abcdefghijklmnopqrstuvwxyz') await publish('REVIVE', { [letter]: 1 })
  const { count, latest } = (await listed()).dropped_calls
  assert.equal([count, latest.length, reports().length, logged().length], [227, 10, 20, 10])
})

test('another login cannot add to the reports of a framework', async () => {
  const other = await m.framework({ id: { value: 'other' } }, { login: 'other' })
  other.connection.publish('meseta.framework.shop.call', encode({ type: 'KILL' }))
  await m.world.advance(10)
  assert.equal([reports(), (await listed()).dropped_calls], [[], undefined])
  assert.match(JSON.stringify(logged()), 'meseta.framework.shop.call')
})

test.run()
