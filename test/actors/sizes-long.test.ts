import { abridged, clipped } from '../../protocol/sizes.ts'
import {
  type Encoding,
  ExtremeCluster,
  executor_id,
  executorCommand,
  framework_id,
} from '../support/extreme-cluster.ts'
import { type Document, launch, scalar } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('limits of size')

const MiB = 1024 * 1024
const slow = { timeoutMs: 240_000 }
const task_id = { value: 'web' }
const resources = [scalar('cpus', 0.1), scalar('mem', 32)]
const command = { value: 'sleep 1000' }
const executor = { executor_id, command: { value: executorCommand }, resources }
const ofExecutor = { framework_id, executor_id }

async function subscribed(via: Encoding, maxPayload = MiB, more: object = {}) {
  const cluster = await ExtremeCluster.start(maxPayload)
  const framework_info = { id: framework_id, user: 'root', name: 'shop', checkpoint: true, ...more }
  const subscribe = { type: 'SUBSCRIBE', framework_id, subscribe: { framework_info } }
  const refusal = await cluster.schedule(via, subscribe)
  /** Accepts the next offer with one operation, and waits for its results. */
  const accept = async (operation: (task: Document) => Document) => {
    const { id, agent_id } = await cluster.offer()
    cluster.events.length = 0
    const operations = [operation({ name: 'web', task_id, agent_id, resources })]
    const accept = { offer_ids: [id], operations, filters: { refuse_seconds: 0 } }
    assert.is(await cluster.schedule(via, { type: 'ACCEPT', framework_id, accept }), undefined)
    await cluster.world.advance(1000)
  }
  return { cluster, refusal, accept }
}

test('a task with 4.5 MB of data in JSON runs', slow, async () => {
  const { cluster, accept } = await subscribed('json', 8 * MiB)
  await accept((task) => launch({ ...task, command, data: new Uint8Array(4_500_000) }))
  assert.equal(
    (await cluster.tasks()).map(({ state }) => state !== 'TASK_STAGING'),
    [true],
  )
  await cluster.check()
})

test("a task that does not fit into its executor's encoding gets an error", slow, async () => {
  const { cluster, accept } = await subscribed('msgpack')
  await accept((task) => launch({ ...task, executor, data: new Uint8Array(900_000) }))
  await cluster.execute('json', { type: 'SUBSCRIBE', ...ofExecutor, subscribe: {} })
  await cluster.world.advance(1000)
  const [{ state, message }] = cluster.updates
  assert.is(state, 'TASK_ERROR')
  assert.match(message, /^the event LAUNCH for the executor has \d+ bytes; the limit is 1048576$/)
})

test(
  "a status that does not fit into its framework's encoding arrives shortened",
  slow,
  async () => {
    const { cluster, accept } = await subscribed('json')
    await accept((task) => launch({ ...task, executor }))
    await cluster.execute('msgpack', { type: 'SUBSCRIBE', ...ofExecutor, subscribe: {} })
    const large = { data: new Uint8Array(900_000), message: 'done', uuid: new Uint8Array(16) }
    const status = { task_id, state: 'TASK_FINISHED', source: 'SOURCE_EXECUTOR', ...large }
    await cluster.execute('msgpack', { type: 'UPDATE', ...ofExecutor, update: { status } })
    await cluster.acknowledgeAll('json')
    const [{ state, message, data }] = cluster.updates
    assert.equal([state, data], ['TASK_FINISHED', ''])
    assert.match(message, /^done \(shortened: the status has \d+ bytes; the limit is 1048576\)$/)
    assert.equal(await cluster.tasks(), [])
  },
)

test('a group whose tasks would repeat a large executor too often is refused', slow, async () => {
  const { cluster, accept } = await subscribed('msgpack')
  await accept((task) => {
    const small = { ...task, command, resources: [scalar('cpus', 0.01)] }
    const tasks = Array.from({ length: 100 }, (_, at) => ({
      ...small,
      task_id: { value: `t${at}` },
    }))
    const own = { executor_id, type: 'DEFAULT', resources: [...resources, scalar('disk', 8)] }
    const executor = { ...own, data: new Uint8Array(900_000) }
    return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }
  })
  assert.is(cluster.updates.length, 100)
  assert.match(
    cluster.updates[0].message,
    /tasks of this ACCEPT have \d+ bytes; the limit is 50331648$/,
  )
})

test(
  'an agent registers again although its tasks have more than a message holds',
  slow,
  async () => {
    const { cluster, accept } = await subscribed('msgpack', 8 * MiB)
    const labels = { labels: [{ key: 'note', value: 'x'.repeat(7.5 * MiB) }] }
    for (let index = 0; index < 9; index++)
      await accept((task) => launch({ ...task, task_id: { value: `t${index}` }, command, labels }))
    await cluster.restart()
    assert.is((await cluster.tasks()).length, 9)
  },
)

test('a reservation that would not fit into an offer is refused', slow, async () => {
  const capabilities = [{ type: 'RESERVATION_REFINEMENT' }]
  const { cluster, accept } = await subscribed('msgpack', MiB, { role: 'shop', capabilities })
  const labels = { labels: [{ key: 'note', value: '\u0001'.repeat(200_000) }] }
  const disk = { ...scalar('disk', 8), reservations: [{ type: 'DYNAMIC', role: 'shop', labels }] }
  await accept(() => ({ type: 'RESERVE', id: { value: 'r' }, reserve: { resources: [disk] } }))
  const { status } = cluster.events.find(
    (each) => each.update_operation_status,
  ).update_operation_status
  assert.match(status.message, /the agent's resources would have \d+ bytes; the limit is 524288/)
})

test('a refusal names the limit, and does not repeat all of the call', async () => {
  const { refusal = '' } = await subscribed('json', MiB, { role: 'r'.repeat(900_000) })
  assert.match(refusal, 'has 900000 bytes; the limit is 1024')
  assert.ok(refusal.length < 100_000)
})

test('an id with half of a character is refused', async () => {
  const { cluster, accept } = await subscribed('json')
  await accept((task) => launch({ ...task, command, task_id: { value: 'web\ud800' } }))
  assert.is(cluster.updates[0].message, 'task_id.value: must be valid Unicode')
})

test('a grace period beyond 64 bits of nanoseconds drains an agent like a long one', async () => {
  const cluster = await ExtremeCluster.start(MiB)
  const max_grace_period = { seconds: Number.MAX_SAFE_INTEGER }
  const drain_agent = { agent_id: cluster.agentId, max_grace_period }
  assert.is(await cluster.operate('json', { type: 'DRAIN_AGENT', drain_agent }), undefined)
  await cluster.check()
})

test('shortening keeps whole characters, the last item of a list, and the named fields', () => {
  assert.is(clipped('😀'.repeat(10), 9), '😀...😀')
  const list = Array.from({ length: 100 }, (_, index) => index)
  const shorter = abridged({ cut: list, whole: list }, () => false, ['whole'])
  assert.equal(shorter, { cut: [0, 1, 2, 99], whole: list })
})

test.run()
