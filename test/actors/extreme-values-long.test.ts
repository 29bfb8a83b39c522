import type { TopMessage } from '../../actors/gateway/v1/protobuf/index.ts'
import { executorCalls } from '../../protocol/agent/executor.ts'
import { agentCalls, masterCalls } from '../../protocol/operator/index.ts'
import { AcceptCall, SubscribeCall, schedulerCalls } from '../../protocol/scheduler/index.ts'
import type { Message } from '../../protocol/schemas/message.ts'
import {
  bytesOf,
  type Encoding,
  ExtremeCluster,
  encodings,
  executor_id,
  executorCommand,
  framework_id,
} from '../support/extreme-cluster.ts'
import { type Change, changed, changesOf, leastOf } from '../support/extremes.ts'
import { type Document, launch, scalar } from '../support/master-world.ts'
import { fc } from '../support/property.ts'
import { seedVariable } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('valid messages with extreme values')

/** NATS' default. With a larger one, cases only take longer. */
const maxPayload = 1024 * 1024
/** `npm run fuzz` chooses the seed, and has more time. */
const runs = {
  numRuns: seedVariable in process.env ? 25 : 4,
  endOnFailure: true,
  noDefaultPlugins: true,
  plugins: [fc.defaultReporter({ includeErrorInReport: true })],
}
const slow = { timeoutMs: 600_000 }
const encoding = fc.constantFrom(...encodings)

const task_id = { value: 'web' }
const framework_info = {
  id: framework_id,
  user: 'root',
  name: 'shop',
  roles: ['shop'],
  checkpoint: true,
  failover_timeout: 3600,
  capabilities: ['MULTI_ROLE', 'PARTITION_AWARE', 'RESERVATION_REFINEMENT'].map((type) => ({
    type,
  })),
}
const subscribe = { type: 'SUBSCRIBE', framework_id, subscribe: { framework_info } }
const resources = [scalar('cpus', 0.1), scalar('mem', 32)]
const command = { value: 'sleep 1000' }
const executor = { executor_id, command: { value: executorCommand }, resources }
const reserved = { ...scalar('disk', 8), reservations: [{ type: 'DYNAMIC', role: 'shop' }] }
const disk = { persistence: { id: 'orders' }, volume: { mode: 'RW', container_path: 'data' } }
const reserve = { type: 'RESERVE', id: { value: 'r' }, reserve: { resources: [reserved] } }

/** The operations of an ordinary ACCEPT. Changes are for the first, below `within`. */
const accepts = {
  command: { within: 'launch', of: (task: Document) => [launch({ ...task, command })] },
  executor: { within: 'launch', of: (task: Document) => [launch({ ...task, executor })] },
  group: {
    within: 'launch_group',
    of: (task: Document) => {
      const own = { executor_id, type: 'DEFAULT', resources: [...resources, scalar('disk', 8)] }
      const launch_group = { executor: own, task_group: { tasks: [{ ...task, command }] } }
      return [{ type: 'LAUNCH_GROUP', launch_group }]
    },
  },
  reservation: { within: 'reserve', of: () => [reserve] },
  operationId: { within: 'id', of: () => [reserve] },
  volume: {
    within: 'create',
    of: () => [{ type: 'CREATE', create: { volumes: [{ ...reserved, disk }] } }],
  },
}
type Kind = keyof typeof accepts

function acceptOf(kind: Kind, { id, agent_id }: Document): Document {
  const operations = accepts[kind].of({ name: 'web', task_id, agent_id, resources })
  const accept = { offer_ids: [id], operations, filters: { refuse_seconds: 0 } }
  return { type: 'ACCEPT', framework_id, accept }
}

function extreme(
  [via, top]: [Encoding, TopMessage],
  { body }: Message,
  call: Document,
  changes: readonly Change[],
): Document {
  // The gateway passes calls on in MessagePack, and adds to them.
  const isHttp = via.startsWith('http')
  const sizeOf = (each: Document) =>
    Math.max(bytesOf(via, top, each).length, isHttp ? bytesOf('msgpack', top, each).length : 0)
  return changed(body, call, changes, { bytesMax: maxPayload - (isHttp ? 64 : 0), sizeOf })
}

/** A type of call among these, and changes to it. */
function callOf(calls: readonly Message[]) {
  const withFields = calls.filter(
    ({ name, body }) => name.toLowerCase() in (body as Document).properties,
  )
  const cases = withFields.map(({ name, body }) =>
    fc.record({ type: fc.constant(name), changes: changesOf(body, [name.toLowerCase()]) }),
  )
  return fc.oneof(...cases)
}

function named(calls: readonly Message[], type: string): Message {
  return calls.find(({ name }) => name === type)!
}

/** A cluster in which the framework has launched an ordinary task. */
async function withTask(via: Encoding, kind: Kind): Promise<ExtremeCluster> {
  const cluster = await ExtremeCluster.start(maxPayload)
  assert.is(await cluster.schedule(via, subscribe), undefined)
  assert.is(await cluster.schedule(via, acceptOf(kind, await cluster.offer())), undefined)
  await cluster.world.advance(1500)
  return cluster
}

const executorSubscribe = { type: 'SUBSCRIBE', framework_id, executor_id, subscribe: {} }

/** The tasks that the executor has received. It reports nothing of them, so they stay staging. */
function deliveredIds({ executorEvents }: ExtremeCluster): string[] {
  return executorEvents
    .flatMap(({ launch, launch_group }) => launch?.task ?? launch_group?.task_group.tasks ?? [])
    .map(({ task_id }) => task_id.value)
}

/** Lets the executor take its tasks, if there is one. After that no task may be staging. */
async function runTasks(cluster: ExtremeCluster, via: Encoding, ofExecutor: Encoding) {
  await cluster.world.advance(500)
  if (cluster.hasExecutor) await cluster.execute(ofExecutor, executorSubscribe)
  await cluster.acknowledgeAll(via)
  const delivered = deliveredIds(cluster)
  const staging = (await cluster.tasks()).filter(
    ({ state, task_id }) => state === 'TASK_STAGING' && !delivered.includes(task_id.value),
  )
  assert.is(staging.length, 0, 'a task stays staging')
}

test('any description of a framework is refused, or travels with its tasks', slow, async () => {
  const changes = changesOf(SubscribeCall.body, ['subscribe'])
  const kind = fc.constantFrom<Kind>('command', 'executor')
  const property = fc.property(
    encoding,
    encoding,
    kind,
    changes,
    async (via, own, kind, changes) => {
      const cluster = await ExtremeCluster.start(maxPayload)
      await cluster.schedule(
        via,
        extreme([via, 'scheduler.Call'], SubscribeCall, subscribe, changes),
      )
      const offer = await cluster.offer()
      if (offer !== undefined) await cluster.schedule(via, acceptOf(kind, offer))
      await runTasks(cluster, via, own)
      await cluster.check()
    },
  )
  await fc.assert(property, runs)
})

test(
  'any task runs or gets a status, and any reservation leaves its agent on offer',
  slow,
  async () => {
    const cases = Object.entries(accepts).map(([kind, { within }]) => ({
      weight: within.startsWith('launch') ? 4 : 1,
      arbitrary: fc.record({
        kind: fc.constant(kind as Kind),
        changes: changesOf(AcceptCall.body, ['accept', 'operations', '0', within]),
      }),
    }))
    const property = fc.property(
      encoding,
      encoding,
      fc.oneof(...cases),
      async (via, own, { kind, changes }) => {
        const cluster = await ExtremeCluster.start(maxPayload)
        await cluster.schedule(via, subscribe)
        const accept = acceptOf(kind, await cluster.offer())
        if (kind === 'volume') {
          await cluster.schedule(via, acceptOf('reservation', await cluster.offer()))
          await cluster.world.advance(2000)
          accept.accept.offer_ids = [(await cluster.offer()).id]
        }
        cluster.events.length = 0
        const refusal = await cluster.schedule(
          via,
          extreme([via, 'scheduler.Call'], AcceptCall, accept, changes),
        )
        await runTasks(cluster, via, own)
        if (refusal === undefined && accepts[kind].within.startsWith('launch')) {
          const isAnswered = cluster.updates.length > 0 || deliveredIds(cluster).length > 0
          assert.ok(isAnswered, 'the framework hears nothing of its task')
        } else if (refusal === undefined) assert.ok(await cluster.offer(), 'no more offers')
        await cluster.check()
      },
    )
    await fc.assert(property, { ...runs, numRuns: 3 * runs.numRuns })
  },
)

test('any other call of a framework is answered', slow, async () => {
  const property = fc.property(encoding, callOf(schedulerCalls), async (via, { type, changes }) => {
    const cluster = await withTask(via, 'executor')
    await cluster.execute('json', executorSubscribe)
    const { id, agent_id } = await cluster.offer()
    const known = {
      framework_id,
      framework_info,
      agent_id,
      task_id,
      executor_id,
      offer_ids: [id],
    }
    const message = named(schedulerCalls, type)
    const call = { [type.toLowerCase()]: {}, ...leastOf(message.body, known) }
    await cluster.schedule(via, extreme([via, 'scheduler.Call'], message, call, changes))
    await cluster.acknowledgeAll(via)
    await cluster.check()
  })
  await fc.assert(property, runs)
})

test('any status of an executor is refused, or reaches its framework', slow, async () => {
  const updates = callOf([named(executorCalls, 'UPDATE')])
  const calls = fc.oneof(updates, callOf(executorCalls))
  const property = fc.property(encoding, encoding, calls, async (via, own, { type, changes }) => {
    const cluster = await withTask(via, 'executor')
    assert.is(await cluster.execute(own, executorSubscribe), undefined)
    const message = named(executorCalls, type)
    const known = { framework_id, executor_id, task_id, state: 'TASK_RUNNING' }
    const ordinary = leastOf(message.body, known)
    if (type === 'UPDATE')
      Object.assign(ordinary.update.status, {
        source: 'SOURCE_EXECUTOR',
        uuid: new Uint8Array(16),
      })
    const call = extreme([own, 'executor.Call'], message, ordinary, changes)
    const refusal = await cluster.execute(own, call)
    await cluster.acknowledgeAll(via)
    const { status } = call.update ?? {}
    if (refusal === undefined && status?.task_id.value === task_id.value && !status.agent_id)
      assert.equal(
        cluster.updates.map(({ state }) => state),
        [status.state],
      )
    await cluster.check()
  })
  await fc.assert(property, runs)
})

test('any call of an operator to a master or an agent is answered', slow, async () => {
  const calls = fc.oneof(
    fc.tuple(fc.constant('master.Call' as const), callOf(masterCalls)),
    fc.tuple(fc.constant('agent.Call' as const), callOf(agentCalls)),
  )
  const property = fc.property(encoding, calls, async (via, [top, { type, changes }]) => {
    const cluster = await withTask('json', 'command')
    const isForMaster = top === 'master.Call'
    const message = named(isForMaster ? masterCalls : agentCalls, type)
    const known = { framework_id, task_id, agent_id: cluster.agentId, resources: [reserved] }
    const call = extreme([via, top], message, leastOf(message.body, known), changes)
    await (isForMaster ? cluster.operate(via, call) : cluster.operateAgent(via, call))
    await cluster.world.advance(2000)
    // An operator may send the agent away.
    await cluster.check({ keepsAgent: type !== 'MARK_AGENT_GONE' && type !== 'DRAIN_AGENT' })
  })
  await fc.assert(property, { ...runs, numRuns: 2 * runs.numRuns })
})

test.run()
