/** Everything that passes on the public subjects of a real cluster is as the AsyncAPI document says. */
import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { connect, type NatsConnection } from 'nats'
import Schema from 'typebox/schema'
import { parse } from 'yaml'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { toJson } from '../../protocol/encoding/json.ts'
import { clusterFor } from '../support/cluster.ts'
import { type Document, launch, scalar, task } from '../support/master-world.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('the AsyncAPI document')
const cluster = clusterFor(test, { secured: false })
const root = join(import.meta.dirname, '..', '..')
const api = parse(readFileSync(join(root, 'docs/asyncapi.yaml'), 'utf8'))

/** The document allows unknown fields, for later releases. This one must send none. */
const closed = JSON.parse(JSON.stringify(api.components), (key, value) =>
  key !== 'properties' && value?.properties ? { additionalProperties: false, ...value } : value,
)

const channels = Object.entries<Document>(api.channels)
  .filter(([, { address }]) => address !== null)
  .map(([name, { address }]) => ({
    name,
    pattern: new RegExp(`^${address.replaceAll('.', '\\.').replaceAll(/\{\w+\}/g, '[^.]+')}$`),
  }))

type Recorded = [key: string, body: Document, subject: string]

/** Records each message with its key in the document. An answer has the key of its request. */
function record(nats: NatsConnection): Recorded[] {
  const messages: Recorded[] = []
  const asked = new Map<string, string>()
  nats.subscribe('>', {
    callback(_error, { subject, reply, data }) {
      const channel = channels.find(({ pattern }) => pattern.test(subject))?.name
      if (channel === 'leader' && reply) asked.set(reply, 'leader')
      if (channel === 'leader' || data.length === 0 || !(channel || asked.has(subject))) return
      const body: Document = toJson((decode(data) as Document).value.value)
      const answer = body.error?.code ? 'ErrorReply' : `${asked.get(subject)}.reply`
      const key = channel ? `${channel}.${body.type}` : answer
      if (reply) asked.set(reply, key)
      messages.push([key, body, subject])
    },
  })
  return messages
}

function problemsOf(key: string, body: unknown): string[] {
  const payload = closed.messages[key]?.payload
  if (payload === undefined) return [`${key} is not in the document`]
  const [, errors] = Schema.Errors({ ...payload, components: { schemas: closed.schemas } }, body)
  return errors.map((each) => `${key}${each.instancePath}: ${JSON.stringify(each.params)}`)
}

/** A framework with a command, an executor of its own and an operation, which makes every call. */
async function converse(nats: NatsConnection, messages: Recorded[]): Promise<void> {
  const framework_id = { value: 'shop' }
  const call = (type: string, payload?: object, more = {}) => {
    const body = { type, framework_id, ...more, ...(payload && { [type.toLowerCase()]: payload }) }
    return nats.request('meseta.framework.shop.call', encode(body), { timeout: 60_000 })
  }
  const operate = (type: string, payload: object) =>
    nats.request('meseta.master.call', encode({ type, [type.toLowerCase()]: payload }), {
      timeout: 60_000,
    })
  const taken = new Set<Document>()
  const next = async (type: string, is = (_payload: Document) => true) => {
    const field = type.toLowerCase()
    const find = () =>
      messages.find(
        ([, body, subject]) =>
          subject === 'meseta.framework.shop.event' &&
          body.type === type &&
          !taken.has(body) &&
          is(body[field]),
      )
    const [, event] = await until(find, { what: type, timeoutMs: 60_000 })
    taken.add(event)
    return event[field]
  }
  const reach = async (id: string, state: string) => {
    for (;;) {
      const { status } = await next('UPDATE', ({ status }) => status.task_id.value === id)
      const { agent_id, task_id, uuid } = status
      if (uuid) await call('ACKNOWLEDGE', { agent_id, task_id, uuid })
      if (status.state === state) return
    }
  }

  const framework_info = {
    id: framework_id,
    name: 'shop',
    user: userInfo().username,
    role: 'shop',
    failover_timeout: 600,
  }
  await call('SUBSCRIBE', { framework_info, report_dropped_calls: true })
  const [offer] = (await next('OFFERS')).offers
  const { agent_id } = offer
  const program = `exec ${process.execPath} --import ${join(root, 'node_modules/tsx/dist/loader.mjs')} ${join(root, 'examples/custom-executor.mts')}`
  const executor = { executor_id: { value: 'own' }, command: { value: program } }
  const { command: _, ...custom } = {
    ...task('custom', offer),
    executor,
    data: Buffer.from('600000'),
  }
  const reserve = { resources: [{ ...scalar('cpus', 1), role: 'shop', reservation: {} }] }
  const operation_id = { value: 'reserve' }
  const operations = [
    launch(task('plain', offer), custom),
    { type: 'RESERVE', id: operation_id, reserve },
    {},
  ]
  await call('ACCEPT', { offer_ids: [offer.id], operations, filters: { refuse_seconds: 0 } })
  const { uuid } = (await next('UPDATE_OPERATION_STATUS')).status
  await call('RECONCILE_OPERATIONS', {})
  await call('ACKNOWLEDGE_OPERATION_STATUS', { agent_id, operation_id, uuid: uuid.value })
  for (const id of ['plain', 'custom']) await reach(id, 'TASK_RUNNING')
  await call('READ_TASK_FILE', { task_id: { value: 'plain' }, path: 'stdout' })
  await call('LIST_TASK_FILES', { task_id: { value: 'plain' }, path: '' })
  await call('MESSAGE', { agent_id, executor_id: executor.executor_id, data: encode('hello') })
  const [, sender, subject] = messages.find(([key]) => key === 'executorCall.SUBSCRIBE')
  const { subscribe: __, ...greeting } = {
    ...sender,
    type: 'MESSAGE',
    message: { data: encode('hi') },
  }
  await nats.request(subject, encode(greeting), { timeout: 60_000 })
  await next('MESSAGE')
  await call('RECONCILE', {})
  await call('REQUEST', { requests: [{ resources: [scalar('cpus', 999)] }], dry_run: true })
  await next('OFFERS')
  await call('UPDATE_FRAMEWORK', { framework_info: { ...framework_info, name: 'store' } })
  const window = {
    machine_ids: [{ hostname: offer.hostname }],
    unavailability: { start: { nanoseconds: 4e18 } },
  }
  await operate('UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows: [window] } })
  await next('RESCIND')
  await next('INVERSE_OFFERS')
  await askEverything(nats, agent_id.value)
  await operate('UPDATE_MAINTENANCE_SCHEDULE', { schedule: {} })
  await next('RESCIND_INVERSE_OFFER')
  for (const type of [
    'DECLINE',
    'ACCEPT_INVERSE_OFFERS',
    'DECLINE_INVERSE_OFFERS',
    'SUPPRESS',
    'REVIVE',
  ])
    await call(type, {})
  await call('KILL', { task_id: { value: 'plain' } })
  await reach('plain', 'TASK_KILLED')
  await call('SHUTDOWN', { agent_id, executor_id: executor.executor_id })
  await next('FAILURE')
  await call('SUBSCRIBE', { framework_info, compact_offers: {} })
  await next('OFFERS', ({ compact }) => compact !== undefined)
  const [, { stream_id }] = messages.findLast(
    ([, , subject]) => subject === 'meseta.framework.shop.event',
  )
  await call('DISCONNECT', undefined, { stream_id })
  await call('SUBSCRIBE', { framework_info })
  await call('TEARDOWN')
  await call('REVIVE')
}

/** Makes each call of operators that needs no argument and only reads. */
async function askEverything(nats: NatsConnection, agentId: string): Promise<void> {
  const subjects = { masterCall: 'master', agentCall: `agent.${agentId}`, workCall: 'work' }
  for (const [key, { name, payload }] of Object.entries<Document>(api.components.messages)) {
    const subject = subjects[key.split('.')[0]]
    if (subject === undefined || !/^GET_\w+$/.test(name) || payload.required.length > 1) continue
    await nats.request(`meseta.${subject}.call`, encode({ type: name }, 'json'), {
      timeout: 60_000,
    })
  }
  await nats.request('meseta.leader', '', { timeout: 60_000 })
}

test('it has each message, answer and field of real conversations', {
  timeoutMs: 240_000,
}, async () => {
  const nats = await connect({ servers: cluster().natsUrl })
  const messages = record(nats)
  const env = { MESETA_NATS_URL: cluster().natsUrl }
  const scheduler = new Running(
    ['start', 'scheduler', '--work-dir', join(cluster().directory, 'scheduler')],
    env,
  )
  try {
    const isUp = () =>
      nats.request('meseta.work.call', '{"type":"GET_JOBS"}').then(
        (answer) => !answer.json<Document>().error,
        () => false,
      )
    await until(isUp, { what: 'the scheduler', timeoutMs: 60_000 })
    const run = await meseta(['job', 'run', 'once', '--', 'echo', 'hello'], env)
    assert.is(run.code, 0, run.stderr)
    await converse(nats, messages)
    await nats.flush()
  } finally {
    scheduler.child.kill()
    await scheduler.ended
    await nats.close()
  }
  assert.equal([...new Set(messages.flatMap(([key, body]) => problemsOf(key, body)))], [])
  const seen = new Set(messages.map(([key]) => key))
  const unseen = Object.keys(api.components.messages).filter((key) => !seen.has(key))
  assert.equal(
    unseen.filter((key) => /^(framework|leader|Error)/.test(key)),
    [],
  )
  for (const key of [
    'executorEvent.LAUNCH',
    'agentCall.GET_STATE.reply',
    'workCall.APPLY_WORK.reply',
  ])
    assert.ok(seen.has(key), key)
})

test('the check finds a field that the document lacks, and a wrong type', () => {
  const status = { task_id: { value: 1 }, state: 'TASK_RUNNING', colour: 'red' }
  const problems = problemsOf('frameworkEvent.UPDATE', { type: 'UPDATE', update: { status } })
  assert.match(problems.join(), /colour/)
  assert.match(problems.join(), /task_id\/value/)
})

test.run()
