/** The SDK's scheduler against a master that does as it is told. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import {
  type CallError,
  type Driver,
  operations,
  type SchedulerOptions,
  scheduler,
  TaskRun,
} from '../../src/framework/index.ts'
import type { Connection } from '../../src/runtime/index.ts'
import { type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('scheduler')
const names = subjects('meseta')
const ID = 'f1'

// biome-ignore lint/suspicious/noExplicitAny: documents as a plain master sees them
type Document = any

/** A master by hand, on a connection of its own. */
class FakeMaster {
  readonly calls: Document[] = []
  readonly #connection: Connection
  readonly #world: World
  streams = 0
  /** The one whose first event is lost. */
  lossyStream = 0
  epoch = 1
  refusal: { code: string; message: string } | undefined
  /** To calls that are requests. */
  answer: Document = {}

  constructor(w: World, connection: Connection) {
    this.#world = w
    this.#connection = connection
  }

  /** Begins to listen, as a leader does. */
  async lead(): Promise<void> {
    this.#connection.subscribe(names.frameworkCalls, ({ data, reply }) => {
      const decoded = decode(data)
      const call: Document = decoded.ok ? decoded.value.value : {}
      this.calls.push(call)
      if (reply === undefined) return
      if (call.type !== 'SUBSCRIBE') {
        this.#connection.publish(reply, encode(this.answer))
        return
      }
      if (this.refusal) this.#connection.publish(reply, encode({ error: this.refusal }))
      else this.#admit(reply)
    })
    await this.#connection.flush()
    await this.#world.settle()
  }

  #admit(reply: string): void {
    this.streams++
    const framework_id = { value: ID }
    const subscribed = { framework_id, heartbeat_interval_seconds: 15 }
    // The event first: it must not be lost for coming before the answer.
    if (this.streams !== this.lossyStream) this.publish({ type: 'SUBSCRIBED', subscribed })
    const answer = {
      type: 'SUBSCRIBED',
      framework_id,
      stream_id: this.streamId,
      call_subject: names.frameworkCall(ID),
      event_subject: names.frameworkEvent(ID),
    }
    this.#connection.publish(reply, encode(answer))
  }

  get streamId(): string {
    return `s${this.streams}`
  }

  publish(event: Document): void {
    const whole = { epoch: this.epoch, stream_id: this.streamId, ...event }
    this.#connection.publish(names.frameworkEvent(ID), encode(whole))
  }

  /** Whether the broker finds anybody who listens to the framework's events. */
  async isHeard(): Promise<boolean> {
    let heard = true
    const inbox = this.#connection.subscribe('heard', ({ noResponders }) => {
      if (noResponders) heard = false
    })
    this.#connection.publish(names.frameworkEvent(ID), new Uint8Array(0), 'heard')
    await this.#world.settle()
    inbox.close()
    return heard
  }

  async say(event: Document): Promise<void> {
    this.publish(event)
    await this.#world.settle()
  }

  async announceLeader(epoch: number): Promise<void> {
    this.epoch = epoch
    const event = { type: 'LEADER_ELECTED', epoch }
    this.#connection.publish(names.event('leader', 'm2'), encode(event, 'json'))
    await this.#world.settle()
  }

  of(type: string): Document[] {
    return this.calls.filter((call) => call.type === type)
  }

  /** The answer of a master to RECONCILE: no uuid, so not to be acknowledged. */
  reconciled(id: string, state: string): Promise<void> {
    const status = { task_id: { value: id }, state, reason: 'REASON_RECONCILIATION' }
    return this.say({ type: 'UPDATE', update: { status: { ...status, source: 'SOURCE_MASTER' } } })
  }

  update(id: string, state: string, uuid = 1): Promise<void> {
    const status = {
      task_id: { value: id },
      agent_id: { value: 'a1' },
      state,
      uuid: new Uint8Array(16).fill(uuid),
    }
    return this.say({ type: 'UPDATE', update: { status } })
  }
}

async function setUp(options: Partial<SchedulerOptions> = {}, leads = true) {
  const w = world()
  const master = new FakeMaster(w, await w.broker.transport('master').connect({ name: 'master' }))
  if (leads) await master.lead()
  let driver: Driver | undefined
  const told: string[] = []
  const spec = scheduler(
    {
      framework: { name: 'test', user: 'root', id: { value: ID } },
      // This master does not answer every question (see scheduler-life.test.ts).
      oldTasksMs: 0,
      ...options,
      callbacks: {
        subscribed: () => void told.push('subscribed'),
        disconnected: (why) => void told.push(`disconnected: ${why}`),
        error: (error: CallError) => void told.push(`error: ${error.code}`),
        ...options.callbacks,
      },
    },
    (started) => {
      driver = started
    },
  )
  const node = await w.start('framework', { children: [spec] })
  const turn = async (run: (driver: Driver) => void) => {
    node.call(node.cell('scheduler')!, () => run(driver!))
    await w.settle()
  }
  return { w, master, told, turn }
}

function offer(id: string, cpus = 4): Offer {
  const scalar = (name: string, value: number) =>
    ({ name, type: 'SCALAR', scalar: { value } }) as const
  return {
    id: { value: id },
    framework_id: { value: ID },
    agent_id: { value: 'a1' },
    hostname: 'host',
    resources: [scalar('cpus', cpus), scalar('mem', 1024)],
  }
}

const offers = (...list: Offer[]) => ({ type: 'OFFERS', offers: { offers: list } })

test('a framework subscribes with its own id, and loses no event that precedes the answer', async () => {
  const { w, master, told } = await setUp()
  await w.settle()
  assert.is(master.of('SUBSCRIBE')[0].framework_id.value, ID)
  assert.equal(told, ['subscribed'])
  await w.stop()
})

const taskCalled = (value: string, command: unknown = { value: 'true' }) => {
  return { name: value, task_id: { value }, agent_id: { value: 'a1' }, resources: [], command }
}

test('a malformed task gets TASK_ERROR with the cause, and the others are launched', async () => {
  const seen: string[] = []
  const update = ({ task_id, state, message }) =>
    void seen.push(`${task_id.value} ${state}: ${message}`)
  const { w, master, turn } = await setUp({ callbacks: { update } })
  const tasks = [taskCalled('t', 'true'), taskCalled('good'), { ...taskCalled('u'), task_id: 'u' }]
  await turn((driver) => driver.launch([offer('o1')], tasks))
  await w.advance(1)
  assert.match(seen[0], /^t TASK_ERROR: task.command: must be/)
  assert.match(seen[1], /^u TASK_ERROR: task.task_id: must be/)
  assert.equal(master.of('ACCEPT')[0].accept.operations[0].launch.task_infos, [taskCalled('good')])
  await turn((driver) => assert.equal([...driver.tasks], [['good', 'TASK_STAGING']]))
  await w.stop()
})

test('a value that cannot be sent fails its task, also in an unknown field', async () => {
  const seen: string[] = []
  const update = ({ state, message }) => void seen.push(`${state}: ${message}`)
  const { w, master, turn } = await setUp({ callbacks: { update } })
  const values = [new Date(0), Symbol(), 'harmless']
  const tasks = values.map((note, at) => ({ ...taskCalled(`t${at}`), note }))
  await turn((driver) => driver.launch([offer('o1')], tasks))
  await w.advance(1)
  assert.is(seen.filter((each) => /^TASK_ERROR: .* cannot be sent/.test(each)).length, 2)
  assert.equal(master.of('ACCEPT')[0].accept.operations[0].launch.task_infos, [tasks[2]])
  await w.stop()
})

test('a call that is malformed apart from its tasks fails them, and gives its offer back', async () => {
  const seen: string[] = []
  const update = ({ state, message }) => void seen.push(`${state}: ${message}`)
  const { w, master, turn } = await setUp({ callbacks: { update } })
  master.answer = { error: { code: 'INVALID_MESSAGE', message: 'filters: must be an object' } }
  await turn((driver) => driver.launch([offer('o1')], [taskCalled('t')], 5))
  await w.advance(1)
  assert.equal(seen, ['TASK_ERROR: filters: must be an object'])
  assert.equal(master.of('DECLINE')[0].decline.offer_ids, [{ value: 'o1' }])
  await w.stop()
})

test('a running task stays known when a second one with its id is refused', async () => {
  const { w, master, turn } = await setUp()
  await turn((driver) => driver.useRawStatuses())
  await turn((driver) => driver.launch([offer('o1')], [taskCalled('t')]))
  await master.update('t', 'TASK_RUNNING')
  await turn((driver) => driver.launch([offer('o2')], [taskCalled('t')]))
  await master.update('t', 'TASK_ERROR', 2)
  await turn((driver) => assert.is(driver.liveTasks, 1))
  await master.update('t', 'TASK_FINISHED', 3)
  await turn((driver) => assert.is(driver.liveTasks, 0))
  await w.stop()
})

test('wanting what could never get an offer throws, and names the field', async () => {
  const { w, turn } = await setUp()
  await turn((driver) => {
    const wanting = (fields) => () => driver.want([{ cpus: 1, mem: 32, ...fields }])
    assert.throws(wanting({ mem: '32MB' }), /mem of a need must be a number of MB, not '32MB'/)
    assert.throws(wanting({ cpus: undefined, cpu: 1 }), /cpus of a need must be a number/)
    assert.throws(wanting({ count: Number.NaN }), /count of a need must be a whole number/)
    assert.throws(wanting({ role: 'other' }), /role of a need must be one of \*, not other/)
    assert.not.throws(wanting({ count: -1 }))
  })
  await w.stop()
})

test('it retries with growing pauses while no master listens', async () => {
  const { w, master, told } = await setUp({ retryMs: 100, retryMsMax: 1000 }, false)
  await w.advance(5000)
  assert.equal(told, [])
  await master.lead()
  await w.advance(1000)
  assert.equal(told, ['subscribed'])
  await w.stop()
})

test('it subscribes again at once when the leader changes, and after three missing heartbeats', async () => {
  const { w, master, told } = await setUp()
  await w.settle()
  await master.announceLeader(2)
  assert.is(master.of('SUBSCRIBE').length, 2)
  await w.advance(44_000)
  assert.is(master.of('SUBSCRIBE').length, 2)
  await w.advance(2000)
  assert.is(master.of('SUBSCRIBE').length, 3)
  assert.equal(told, [
    'subscribed',
    'disconnected: another master leads',
    'subscribed',
    'disconnected: the master is silent',
    'subscribed',
  ])
  await w.stop()
})

test('it subscribes again if a heartbeat shows that the event SUBSCRIBED was lost', async () => {
  const { w, master, told } = await setUp()
  await w.settle()
  master.lossyStream = 2
  await master.announceLeader(2)
  await master.say({ type: 'HEARTBEAT' })
  await master.say({ type: 'HEARTBEAT' })
  assert.equal([master.streams, told.at(-1)], [3, 'subscribed'])
  await w.stop()
})

test('it ignores a deposed master and the stream of another instance', async () => {
  const seen: string[] = []
  const { w, master } = await setUp({
    callbacks: { rescinded: (id) => void seen.push(id) },
  })
  await w.settle()
  master.epoch = 3
  await master.say({ type: 'RESCIND', rescind: { offer_id: { value: 'now' } } })
  await master.say({ type: 'RESCIND', epoch: 2, rescind: { offer_id: { value: 'old' } } })
  await master.say({ type: 'RESCIND', stream_id: 's9', rescind: { offer_id: { value: 'else' } } })
  assert.equal(seen, ['now'])
  await w.stop()
})

test('it acknowledges a status when the callback has succeeded, and not if that failed', async () => {
  const settle: Array<{ resolve: () => void; reject: (error: Error) => void }> = []
  const { w, master } = await setUp({
    callbacks: {
      update: ({ task_id }) =>
        task_id.value === 'at once'
          ? undefined
          : new Promise<void>((resolve, reject) => settle.push({ resolve, reject })),
    },
  })
  await w.settle()
  await master.update('at once', 'TASK_RUNNING')
  assert.is(master.of('ACKNOWLEDGE').length, 1)
  await master.update('later', 'TASK_RUNNING')
  await master.update('never', 'TASK_RUNNING')
  assert.is(master.of('ACKNOWLEDGE').length, 1)
  settle[0]?.resolve()
  settle[1]?.reject(new Error('disk full'))
  await w.settle()
  const acknowledged = master.of('ACKNOWLEDGE').map(({ acknowledge }) => acknowledge.task_id.value)
  assert.equal(acknowledged, ['at once', 'later'])
  await w.stop()
})

test('a status whose callback has failed is repeated, and its copies wait for the success', async () => {
  let calls = 0
  const update = () => (++calls === 1 ? Promise.reject(new Error('disk full')) : Promise.resolve())
  const { w, master } = await setUp({ callbacks: { update } })
  await master.reconciled('t', 'TASK_FINISHED')
  await master.update('t', 'TASK_FINISHED')
  assert.equal([calls, master.of('ACKNOWLEDGE').length], [1, 0])
  await w.advance(10_000)
  await master.update('t', 'TASK_FINISHED')
  assert.equal([calls, master.of('ACKNOWLEDGE').length], [2, 1])
  await w.stop()
})

test('it asks about the tasks of a lost agent, whose ends may be lost with it', async () => {
  const seen: string[] = []
  const update = ({ state }) => void seen.push(state)
  const { w, master } = await setUp({ lostAfterMs: 2000, callbacks: { update } })
  await master.update('t', 'TASK_RUNNING')
  await master.say({ type: 'FAILURE', failure: { agent_id: { value: 'a1' } } })
  await w.advance(1)
  assert.is(master.of('RECONCILE').length, 1)
  await master.reconciled('t', 'TASK_UNREACHABLE')
  await w.advance(2100)
  assert.equal([master.of('RECONCILE').length, seen], [2, ['TASK_RUNNING']])
  await master.reconciled('t', 'TASK_UNREACHABLE')
  assert.equal([master.of('KILL').length, seen], [1, ['TASK_RUNNING', 'TASK_LOST']])
  await w.stop()
})

test('it asks about a task that outlives its kill', async () => {
  const { w, master, turn } = await setUp({ silenceMs: 5000 })
  await master.update('t', 'TASK_RUNNING')
  await turn((driver) => driver.kill('t'))
  await w.advance(5000)
  await master.reconciled('t', 'TASK_RUNNING')
  assert.equal([master.of('RECONCILE').length, master.of('KILL').length], [1, 2])
  await w.stop()
})

test('it reconciles live tasks after each subscription, until each is answered', async () => {
  const { w, master } = await setUp({ tasks: [{ taskId: 'former', agentId: 'a1' }] })
  await w.settle()
  const asked = () => master.of('RECONCILE').map(({ reconcile }) => reconcile.tasks.length)
  assert.equal(asked(), [1])
  await w.advance(3100)
  // After one second, then two.
  assert.equal(asked(), [1, 1, 1])
  await master.update('former', 'TASK_RUNNING')
  await w.advance(10_000)
  assert.equal(asked(), [1, 1, 1])
  await w.stop()
})

test('it repeats a kill when a master reports the task alive, because the kill may be lost', async () => {
  const { w, master, turn } = await setUp({ tasks: [{ taskId: 'long', agentId: 'a1' }] })
  await w.settle()
  const killPolicy = { grace_period: { nanoseconds: 1e9 } }
  await turn((driver) => driver.kill('long', { killPolicy }))
  await master.update('long', 'TASK_RUNNING')
  assert.is(master.of('KILL').length, 1, 'its agent says so, and the master knows of the kill')
  await master.announceLeader(2)
  await master.reconciled('long', 'TASK_RUNNING')
  assert.equal(
    master.of('KILL').map(({ kill }) => kill.kill_policy),
    [killPolicy, killPolicy],
  )
  await master.reconciled('long', 'TASK_UNREACHABLE')
  await master.reconciled('long', 'TASK_KILLED')
  assert.is(master.of('KILL').length, 2)
  await w.stop()
})

test('it reconciles all live tasks from time to time, since a master reports a lost agent only once', async () => {
  const { w, master } = await setUp({
    tasks: [{ taskId: 'former', agentId: 'a1' }],
    reconcileEveryMs: 5000,
  })
  await w.settle()
  await master.update('former', 'TASK_RUNNING')
  await w.advance(4900)
  const asked = () => master.of('RECONCILE').length
  assert.is(asked(), 1)
  await w.advance(300)
  assert.is(asked(), 2)
  await w.stop()
})

test('it reconciles a great many tasks in messages that a broker accepts', async () => {
  const tasks = Array.from({ length: 25_000 }, (_, index) => ({
    taskId: `task-of-a-large-framework-${index}`,
    agentId: 'b0eb51a5-5078-4d15-bccb-720c306be1ce-S1',
  }))
  const { w, master } = await setUp({ tasks })
  await w.settle()
  const asked = master.of('RECONCILE').flatMap(({ reconcile }) => reconcile.tasks)
  assert.equal(
    asked.map(({ task_id }: Document) => task_id.value),
    tasks.map(({ taskId }) => taskId),
  )
  await w.stop()
})

const operationStatus = (id: string, state: string, uuid?: number): Document => ({
  type: 'UPDATE_OPERATION_STATUS',
  update_operation_status: {
    status: {
      operation_id: { value: id },
      state,
      agent_id: { value: 'a1' },
      ...(uuid !== undefined && { uuid: { value: new Uint8Array(16).fill(uuid) } }),
    },
  },
})

test('it reports operations, acknowledges those with a uuid, and reconciles the others', async () => {
  const seen: string[] = []
  const { w, master, turn } = await setUp({
    callbacks: {
      operation: ({ operation_id, state }) => void seen.push(`${operation_id?.value} ${state}`),
    },
  })
  await w.settle()
  const cpus = operations.reserved('cpus', 1, 'eng')
  await turn((driver) =>
    driver.accept(
      [offer('o1')],
      [operations.reserve([cpus], 'r1'), operations.unreserve([cpus], 'r2')],
    ),
  )
  await master.say(operationStatus('r1', 'OPERATION_FINISHED', 7))
  const [{ acknowledge_operation_status: acknowledged }] = master.of('ACKNOWLEDGE_OPERATION_STATUS')
  assert.equal(acknowledged.operation_id, { value: 'r1' })
  assert.equal([...acknowledged.uuid], new Array(16).fill(7))
  await master.announceLeader(2)
  const asked = () =>
    master
      .of('RECONCILE_OPERATIONS')
      .map(({ reconcile_operations }) =>
        reconcile_operations.operations.map(({ operation_id }: Document) => operation_id.value),
      )
  assert.equal(asked(), [['r2']])
  await w.advance(1100)
  assert.equal(asked(), [['r2'], ['r2']])
  await master.say(operationStatus('r2', 'OPERATION_UNKNOWN'))
  await w.advance(10_000)
  assert.is(asked().length, 2)
  assert.is(master.of('ACKNOWLEDGE_OPERATION_STATUS').length, 1)
  assert.equal(seen, ['r1 OPERATION_FINISHED', 'r2 OPERATION_UNKNOWN'])
  await w.stop()
})

test('it reconciles an operation without a status: its call may have been lost', async () => {
  const { w, master, turn } = await setUp({ silenceMs: 5000 })
  await w.settle()
  const cpus = operations.reserved('cpus', 1, 'eng')
  await turn((driver) => driver.accept([offer('o1')], [operations.reserve([cpus], 'r1')]))
  await w.advance(4900)
  await master.say(operationStatus('r1', 'OPERATION_UNREACHABLE'))
  assert.is(master.of('RECONCILE_OPERATIONS').length, 0)
  await w.advance(5200)
  assert.is(master.of('RECONCILE_OPERATIONS').length, 1, 'silent since it was unreachable')
  await master.say(operationStatus('r1', 'OPERATION_FINISHED', 7))
  await w.advance(10_000)
  assert.is(master.of('RECONCILE_OPERATIONS').length, 1)
  await w.stop()
})

test('it ends when it is permanently refused or replaced, and makes no callbacks afterwards', async () => {
  const { w, master, told, turn } = await setUp()
  await w.settle()
  await master.say({ type: 'ERROR', error: { message: 'Framework failed over' } })
  assert.equal(told, ['subscribed', 'error: FRAMEWORK_FAILED_OVER'])
  assert.not.ok(await master.isHeard(), 'it is not connected any more')
  const before = master.calls.length
  await turn((driver) => driver.revive())
  assert.is(master.calls.length, before)
  await w.stop()
})

test('it asks for reports of dropped calls, and goes on after one', async () => {
  const plain = await setUp()
  await plain.w.settle()
  assert.is(plain.master.of('SUBSCRIBE')[0].subscribe.report_dropped_calls, true)
  await plain.w.stop()

  const reports: unknown[] = []
  const { w, master, told } = await setUp({
    callbacks: { callDropped: (dropped) => void reports.push(dropped) },
  })
  await w.settle()
  assert.is(master.of('SUBSCRIBE')[0].subscribe.report_dropped_calls, true)
  const fault = { call: 'KILL', partial: false, code: 'INVALID_MESSAGE', message: 'why' }
  const call_dropped = { ...fault, count: 1, time: { nanoseconds: 1 } }
  await master.say({ type: 'CALL_DROPPED', call_dropped })
  assert.equal([reports, told], [[call_dropped], ['subscribed']])
  await w.stop()
})

test('it subscribes again after a pause when the master had to drop its calls', async () => {
  const { w, master, told } = await setUp()
  await w.settle()
  const error = { message: '3 calls dropped: capacity(2) exceeded', code: 'RATE_LIMITED' }
  await master.say({ type: 'ERROR', error })
  await w.advance(500)
  assert.equal(told, ['subscribed', `disconnected: ${error.message}`])
  await w.advance(1500)
  assert.is(told.at(-1), 'subscribed')
  await w.stop()
})

test('sends its requests after each subscription, and reports unsatisfiable ones', async () => {
  const never: unknown[] = []
  const callbacks = { unsatisfiable: (all: unknown) => void never.push(all) }
  const { w, master, turn } = await setUp({ callbacks })
  master.answer = { unsatisfiable: [{ index: 1, reason: 'too large' }] }
  const needs = [
    { cpus: 1, mem: 64, count: 3, on: { rack: 'r7', host: 'a.*' } },
    { cpus: 64, mem: 0, ports: 2, publish: [{ container: 80 }, { host: 8080, container: 81 }] },
  ]
  await turn((driver) => driver.request(needs))
  const number = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })
  assert.equal(master.of('REQUEST')[0].request.requests, [
    {
      resources: [number('cpus', 1), number('mem', 64)],
      count: 3,
      attribute_constraints: [
        { selector: { attribute_name: 'rack' }, predicate: { text_matches: { regex: 'r7' } } },
        {
          selector: { pseudoattribute_type: 'HOSTNAME' },
          predicate: { text_matches: { regex: 'a.*' } },
        },
      ],
    },
    {
      resources: [
        number('cpus', 64),
        number('ports', 3),
        { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 8080, end: 8080 }] } },
      ],
    },
  ])
  assert.equal(never, [[{ need: needs[1], reason: 'too large' }]])
  await master.announceLeader(2)
  const [first, again] = master.of('REQUEST')
  assert.equal(again.request, first.request)
  assert.is(never.length, 2)
  await w.stop()
})

test('it runs a list of tasks: packs offers, suppresses when nothing waits, relaunches dropped tasks', async () => {
  const ended: string[] = []
  const run = new TaskRun({
    tasks: [1, 2, 3].map((n) => ({ name: `t${n}`, command: 'true', cpus: 2, mem: 64 })),
    onDone: (all) => ended.push(...all.map(({ taskId, state }) => `${taskId} ${state}`)),
  })
  const { w, master } = await setUp({ callbacks: run.callbacks })
  await w.settle()
  const launched = () =>
    master
      .of('ACCEPT')
      .map(({ accept }) =>
        accept.operations[0].launch.task_infos.map((t: Document) => t.task_id.value),
      )
  await master.say(offers(offer('o1'), offer('o2', 1)))
  assert.equal(launched(), [['t1', 't2']])
  assert.equal(
    master.of('DECLINE').map(({ decline }) => decline.offer_ids),
    [[{ value: 'o2' }]],
  )
  assert.is(master.of('SUPPRESS').length, 0)
  await master.say(offers(offer('o3')))
  assert.equal(launched(), [['t1', 't2'], ['t3']])
  assert.is(master.of('SUPPRESS').length, 1)
  await master.update('t1', 'TASK_DROPPED')
  assert.is(master.of('REVIVE').length, 1)
  await master.say(offers(offer('o4')))
  assert.equal(launched().at(-1), ['t1.2'])
  await master.update('t1.2', 'TASK_FINISHED')
  await master.update('t2', 'TASK_FAILED')
  await master.update('t3', 'TASK_UNKNOWN')
  assert.equal(ended, ['t1.2 TASK_FINISHED', 't2 TASK_FAILED', 't3 TASK_LOST'])
  await w.stop()
})

test('it relaunches tasks that never reached their agent, not those lost after they had started', async () => {
  const ended: string[] = []
  const run = new TaskRun({
    tasks: [1, 2].map((n) => ({ name: `t${n}`, command: 'true', cpus: 2, mem: 64 })),
    onDone: (all) => ended.push(...all.map(({ taskId, state }) => `${taskId} ${state}`)),
  })
  const { w, master } = await setUp({ callbacks: run.callbacks })
  await w.settle()
  await master.say(offers(offer('o1')))
  await master.update('t2', 'TASK_RUNNING')
  // What a new master answers, here twice, about a task that the agent, back again, does not have.
  for (const id of ['t1', 't1', 't2']) await master.reconciled(id, 'TASK_GONE')
  await master.say(offers(offer('o2')))
  assert.equal(master.of('ACCEPT').at(-1)?.accept.operations[0].launch.task_infos[0].task_id, {
    value: 't1.2',
  })
  await master.update('t1.2', 'TASK_FINISHED')
  assert.equal(ended, ['t1.2 TASK_FINISHED', 't2 TASK_LOST'])
  await w.stop()
})

test('the command of a health check gets the variables of its task', async () => {
  const healthCheck = { type: 'COMMAND', command: { value: 'test -n "$URL"' } } as const
  const task = { name: 't', command: 'true', cpus: 1, mem: 64, env: { URL: 'x' }, healthCheck }
  const run = new TaskRun({ tasks: [task] })
  const { w, master } = await setUp({ callbacks: run.callbacks })
  await w.settle()
  await master.say(offers(offer('o1')))
  const [info] = master.of('ACCEPT')[0].accept.operations[0].launch.task_infos
  const environment = { variables: [{ name: 'URL', type: 'VALUE', value: 'x' }] }
  assert.equal(info.health_check.command, { value: 'test -n "$URL"', environment })
  await w.stop()
})

test('it launches a group as a whole, on an agent with room for all of its tasks', async () => {
  const tasks = ['a', 'b'].map((name) => ({ name, command: 'true', cpus: 2, mem: 64 }))
  const run = new TaskRun({ tasks, group: { name: 'pod', volumes: [{ id: 'db', path: 'data' }] } })
  assert.is(run.needs[0]?.cpus, 4.01)
  const { w, master } = await setUp({ callbacks: run.callbacks })
  await w.settle()
  const disk = { name: 'disk', type: 'SCALAR', scalar: { value: 10 } } as const
  const volume = { ...disk, disk: { persistence: { id: 'db' } } }
  const withDisk = (id: string, cpus: number) => {
    const { resources = [], ...rest } = offer(id, cpus)
    return { ...rest, resources: [...resources, disk, volume] }
  }
  await master.say(offers(withDisk('small', 4), withDisk('large', 5)))
  const [accepted, ...others] = master.of('ACCEPT').map(({ accept }) => accept)
  assert.equal([accepted.offer_ids, others], [[{ value: 'large' }], []])
  const { executor, task_group } = accepted.operations[0].launch_group
  assert.equal([executor.type, executor.executor_id], ['DEFAULT', { value: 'pod' }])
  assert.is(executor.resources.at(-1).disk.volume.container_path, 'data')
  assert.equal(
    task_group.tasks.map(({ task_id }: Document) => task_id.value),
    ['a', 'b'],
  )
  await w.stop()
})

const worker = { cpus: 1, mem: 32 }

/** The calls since the last look that decide about offers, as in `REQUEST 2`. */
function callsForOffers({ calls }: FakeMaster): string[] {
  return calls.splice(0).flatMap(({ type, request, suppress, revive, subscribe }) => {
    const counts = request?.requests.map(({ count }: Document) => count)
    const details = counts ?? (suppress ?? revive)?.roles ?? subscribe?.suppressed_roles
    return details ? [type, ...details].join(' ') : []
  })
}

test('wanting nothing suppresses, wanting more revives, and wanting less keeps the filters', async () => {
  const { w, master, turn } = await setUp()
  await w.settle()
  master.calls.length = 0
  const want = async (count: number) => {
    await turn((driver) => driver.want([{ ...worker, count }]))
    return callsForOffers(master)
  }
  assert.equal(await want(2), ['REQUEST 2', 'REVIVE *'])
  assert.equal(await want(2), ['REQUEST 2'])
  assert.equal(await want(1), ['REQUEST 1'])
  assert.equal(await want(0), ['SUPPRESS *', 'REQUEST'])
  assert.equal(await want(1), ['REQUEST 1', 'REVIVE *'])
  await turn((driver) => driver.suppress())
  assert.equal(await want(1), ['SUPPRESS', 'REQUEST 1', 'REVIVE *'])
  await w.stop()
})

test('the same needs are not sent again while the master has yet to answer', async () => {
  const { w, master, turn } = await setUp()
  await w.settle()
  master.calls.length = 0
  await turn((driver) => {
    for (const count of [2, 2, 2, 1, 1]) driver.want([{ ...worker, count }])
    driver.suppress()
    driver.want([{ ...worker, count: 1 }])
  })
  const calls = ['REQUEST 2', 'REVIVE *', 'REQUEST 1', 'SUPPRESS', 'REQUEST 1', 'REVIVE *']
  assert.equal(callsForOffers(master), calls)
  await w.stop()
})

test('a role that wants nothing stays suppressed under a new leader', async () => {
  const capabilities = [{ type: 'MULTI_ROLE' as const }]
  const framework = {
    name: 'test',
    user: 'root',
    id: { value: ID },
    roles: ['a', 'b'],
    capabilities,
  }
  const { w, master, turn } = await setUp({ framework, suppressedRoles: ['a'] })
  await w.settle()
  await turn((driver) => driver.want([{ ...worker, count: 3, role: 'a' }]))
  assert.equal(callsForOffers(master), ['SUBSCRIBE a', 'SUPPRESS b', 'REQUEST 3', 'REVIVE a'])
  await master.announceLeader(2)
  assert.equal(callsForOffers(master), ['SUBSCRIBE b', 'SUPPRESS b', 'REQUEST 3', 'REVIVE a'])
  await w.stop()
})

test('a request alone does not end a suppression', async () => {
  const { w, master, turn } = await setUp()
  await w.settle()
  await turn((driver) => {
    driver.suppress()
    driver.request([{ ...worker, count: 1 }])
  })
  assert.equal(callsForOffers(master), ['SUBSCRIBE', 'SUPPRESS', 'REQUEST 1'])
  await w.stop()
})

test.run()
