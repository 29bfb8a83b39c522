/** The executor of the SDK, without processes. test/sdk/scenarios/executors.ts has the rest. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type CallOf, validateCall } from '../../../protocol/agent/executor.ts'
import { unpack } from '../../../protocol/encoding/codec.ts'
import type { Offer } from '../../../protocol/v1/offer.ts'
import { AgentLink } from '../../../src/framework/executor/agent-link.ts'
import { Executor, Room, TaskRun } from '../../../src/framework/index.ts'
import { requestsFor } from '../../../src/framework/needs.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('SDK: executor')
const root = resolve(import.meta.dirname, '..', '..', '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const executor = new Executor({ command: 'serve', mem: 100 })
const need = { cpus: 1, mem: 10, executor }

function offerOf(mem: number, ...running: Executor[]): Offer {
  const id = { value: 'id' }
  const resources = Object.entries({ cpus: 1000, mem }).map(
    ([name, value]) => ({ name, type: 'SCALAR', scalar: { value } }) as const,
  )
  const executor_ids = running.map((each) => ({ value: each.id }))
  return { id, framework_id: id, agent_id: id, hostname: 'host', resources, executor_ids }
}

function programOf(text: string, name = 'program.py'): string {
  const path = join(temporaryDirectory('executor'), name)
  writeFileSync(path, text)
  return path
}

test('a task needs room for its executor, unless that runs on the agent', () => {
  assert.equal(new Room(offerOf(109)).lacks(need), ['mem'])
  assert.equal(new Room(offerOf(10, executor)).task(need).executor, {
    executor_id: { value: executor.id },
    reuse: true,
  })
  assert.throws(
    () => new Room(offerOf(10)).task({ cpus: 1, mem: 10 }, { executor }),
    /The executor needs room too: ask fits/,
  )
})

test('the master is asked for the tasks, and for room to start their executor', () => {
  const requests = requestsFor([{ ...need, count: 5 }]).map(({ document }) => document)
  assert.equal(
    requests.map(({ resources, count }) => [resources?.at(-1)?.scalar?.value, count]),
    [
      [10, 5],
      [110, 1],
    ],
  )
})

test('a launch has only a few copies of a large program', () => {
  const large = new Executor({ program: programOf('#'.repeat(90_000)) })
  const room = new Room(offerOf(10_000))
  const tasks = Array.from({ length: 100 }, () => room.task({ ...need, executor: large }))
  assert.is(tasks.filter((task) => task.executor?.command !== undefined).length, 3)
})

test('the id changes with the program, but not with its folder', () => {
  const [one, same, other] = ['1', '1', '2'].map(
    (text) => new Executor({ program: programOf(text) }).id,
  )
  assert.match(one!, /^program-\w{12}$/)
  assert.is(one, same)
  assert.is.not(one, other)
})

test('what cannot work is refused with advice', () => {
  assert.throws(() => new Executor({}), /needs a program or a command/)
  assert.throws(() => new Executor({ program: programOf('', 'a.rb') }), /needs a command/)
  assert.throws(() => new Executor({ program: programOf('#'.repeat(100_001)) }), /with uris/)
  assert.throws(() => new Room(offerOf(500)).task(need, 'true'), /either a command or an executor/)
  const tasks = [{ ...need, name: 'a', env: {} }]
  assert.throws(() => new TaskRun({ tasks }), /so give env to that/)
})

test('after a loss it lists its tasks with the last mark, starts none meanwhile, and repeats its statuses', () => {
  let nowMs = 0
  const calls: unknown[] = []
  const send = (call: Uint8Array) => calls.push(unpack(call))
  const link = new AgentLink({
    frameworkId: 'f',
    executorId: 'e',
    now: () => nowMs,
    time: () => 1,
    send,
  })
  const taskOf = (value: string) => ({ name: value, task_id: { value }, agent_id: { value: 'a' } })
  const launch = (id: string) => link.receive({ type: 'LAUNCH', launch: { task: taskOf(id) } })
  const subscribed = () => link.receive({ type: 'SUBSCRIBED', subscribed: {} as never })
  subscribed()
  assert.is(launch('one').length, 1)
  link.update({ value: 'one' }, { state: 'TASK_RUNNING' })
  const running = calls.pop() as CallOf<'UPDATE'>
  link.receive({ type: 'HEARTBEAT', resubscribe: true, mark: 'm' })
  const call = calls.pop() as CallOf<'SUBSCRIBE'>
  assert.ok(validateCall(call).ok && validateCall(running).ok)
  assert.equal(call.subscribe, {
    unacknowledged_tasks: [{ ...taskOf('one'), name: '' }],
    mark: 'm',
  })
  assert.equal(launch('two'), [])
  subscribed()
  nowMs += 5000
  link.tick(20_000)
  assert.equal(calls.splice(0), [running, running])
  const { task_id, uuid } = running.update.status
  link.receive({ type: 'ACKNOWLEDGED', acknowledged: { task_id, uuid: uuid! } })
  nowMs += 5000
  link.tick(20_000)
  assert.equal(calls, [])
})

test('the manual shows the examples, whose executors have under 15 lines', () => {
  const page = read('docs/develop/executors.md')
  for (const name of ['executor.py', 'executor.mts', 'framework.py', 'framework.mts']) {
    const text = read(`examples/model-${name}`)
    assert.ok(page.includes(text), name)
    if (name.startsWith('executor')) assert.ok(text.split('\n').length < 15, name)
  }
})

test.run()
