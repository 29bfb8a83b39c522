/** The scheduler of a Spark application, between a scripted driver and a scripted master. */
import type { InverseOffer, Offer } from '../../../../protocol/v1/offer.ts'
import type { TaskStatus } from '../../../../protocol/v1/status.ts'
import { virtualClock } from '../../../../src/adapters/memory/virtual-clock.ts'
import type { ToDriver } from '../../../../src/engines/spark/channel.ts'
import { Executors } from '../../../../src/engines/spark/executors.ts'
import { shareOut } from '../../../../src/engines/spark/locality.ts'
import type { Need } from '../../../../src/framework/index.ts'
import { template } from '../../../support/spark.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('Spark executors')
const MINUTE = 60_000

function application() {
  const clock = virtualClock()
  const seen = {
    /** What the master may offer now. */
    needs: [] as string[],
    launched: [] as string[],
    declined: [] as string[],
    killed: [] as string[],
    askAgainSeconds: [] as unknown[],
    sent: [] as ToDriver[],
    notes: [] as string[],
    failures: [] as string[],
  }
  let needs: readonly Need[] = []
  const idOf = (taskId: string) => taskId.replace('spark-app-', '')
  const executors = new Executors(
    {
      frameworkId: 'app',
      request: (given) => {
        needs = given
      },
      revive: () => {
        seen.needs = needs.map(({ count, on }) => `${count} on ${on?.host ?? 'any'}`)
      },
      suppress: () => {
        seen.needs = []
      },
      launch: ([offer], tasks) =>
        seen.launched.push(
          ...tasks.map((task) => `${idOf(task.task_id.value)} ${offer?.hostname}`),
        ),
      decline: ([offer], filters) =>
        seen.declined.push(`${offer?.hostname} ${filters?.refuse_seconds} s`),
      kill: (taskId) => seen.killed.push(idOf(taskId)),
      acceptInverse: (_, filters) => seen.askAgainSeconds.push(filters?.refuse_seconds),
    },
    {
      template,
      attributes: [],
      localityWaitMs: 3000,
      clock,
      addresses: () => ({ a: '10.0.0.1', b: '10.0.0.2', 'c.example': '10.0.0.3' }),
      send: (message) => seen.sent.push(message),
      note: (line) => seen.notes.push(line),
      startFailed: (host, _, isHopeless) => seen.failures.push(isHopeless ? 'give up' : host),
      changed: () => {},
    },
  )
  const ids = (host: string) => ({
    id: { value: 'offer' },
    framework_id: { value: 'app' },
    agent_id: { value: host },
  })
  const startsIn = (ms: number) => ({ start: { nanoseconds: (clock.now() + ms) * 1e6 } })
  return {
    executors,
    seen,
    clock,
    startsIn,
    want: (count: number, localTasks = {}) =>
      executors.fromDriver({ type: 'want', count, localTasks }),
    offer(hostname: string, cpus: number, more: Partial<Offer> = {}) {
      const resources = Object.entries({ cpus, mem: 100_000 }).map(
        ([name, value]) => ({ name, type: 'SCALAR', scalar: { value } }) as const,
      )
      executors.offers([{ ...ids(hostname), hostname, resources, ...more }])
    },
    ready: (id: string) => executors.fromDriver({ type: 'ready', id }),
    end: (id: string, state: TaskStatus['state'], more: Partial<TaskStatus> = {}) =>
      executors.update({ task_id: { value: `spark-app-${id}` }, state, ...more }),
    askBack: (host: string, inMs: number, more: Partial<InverseOffer> = {}) =>
      executors.inverseOffers([{ ...ids(host), unavailability: startsIn(inMs), ...more }]),
    /** What the driver was told, in short. */
    told: () =>
      seen.sent.map((message) =>
        message.type === 'ended'
          ? `${message.id} ${message.isFailure ? 'failed' : 'ended'}`
          : `${'id' in message && message.id} ${message.type}`,
      ),
  }
}

/** With executors 1 and 2 at work on host a. */
function working() {
  const app = application()
  app.want(2)
  app.offer('a', 2)
  app.ready('1')
  app.ready('2')
  return app
}

test('it requests what is missing, launches no more than that, and then wants no offers', () => {
  const { want, offer, seen, executors } = application()
  want(3)
  assert.equal([seen.needs, executors.isWaiting], [['3 on any'], true])
  offer('a', 2)
  assert.equal([seen.needs, executors.isWaiting], [['1 on any'], false])
  offer('b', 8)
  assert.equal([seen.launched, seen.needs], [['1 a', '2 a', '3 b'], []])
})

test('a new master hears the needs again', () => {
  const { want, seen, executors } = application()
  want(2)
  seen.needs = []
  executors.subscribed()
  assert.equal(seen.needs, ['2 on any'])
})

test('an idle executor that the driver gives up is killed, and is not replaced', () => {
  const { want, executors, end, seen, told } = working()
  want(1)
  executors.fromDriver({ type: 'kill', id: '2' })
  end('2', 'TASK_KILLED')
  assert.equal([seen.killed, seen.needs, seen.notes, told()], [['2'], [], [], ['2 ended']])
})

test('a lost executor is replaced, and only a crash counts against its tasks', () => {
  const outcomes = {
    TASK_FAILED: '1 failed',
    TASK_KILLED: '1 ended',
    TASK_GONE: '1 ended',
    TASK_UNREACHABLE: '1 ended',
  } as const
  for (const [state, outcome] of Object.entries(outcomes)) {
    const { end, seen, told } = working()
    end('1', state as TaskStatus['state'])
    end('1', state as TaskStatus['state'])
    assert.equal([told(), seen.needs], [[outcome], ['1 on any']], state)
  }
})

test('an unreachable executor is killed, and stays out if it returns', () => {
  const { end, ready, seen, told } = working()
  end('1', 'TASK_UNREACHABLE')
  end('1', 'TASK_RUNNING')
  ready('1')
  assert.equal([seen.killed, told()], [['1'], ['1 ended', '1 ended']])
})

test('the driver does not wait long for the reason of a disconnection', async () => {
  const { executors, clock, seen, told } = working()
  executors.fromDriver({ type: 'disconnected', id: '1' })
  assert.equal(told(), [])
  await clock.advance(11_000)
  assert.equal([told(), seen.killed, seen.needs], [['1 failed'], ['1'], ['1 on any']])
})

test('a preemption retires just the named executor, whose end is no failure', () => {
  const { askBack, end, seen, told } = working()
  askBack('a', 30_000, { preemption: { role: 'prod', task_ids: [{ value: 'spark-app-2' }] } })
  assert.equal([told(), seen.killed, seen.needs], [['2 decommission'], [], ['1 on any']])
  end('2', 'TASK_FAILED')
  assert.equal(told(), ['2 decommission', '2 ended'])
})

test('an executor that is still leaving long after a preemption was called off is killed', async () => {
  const { askBack, clock, seen } = working()
  askBack('a', 30_000, { preemption: { role: 'prod', task_ids: [{ value: 'spark-app-2' }] } })
  await clock.advance(MINUTE)
  assert.equal(seen.killed, [])
  await clock.advance(MINUTE)
  assert.equal(seen.killed, ['2'])
})

test('executors leave five minutes before maintenance, and are killed at its start', async () => {
  const { askBack, clock, end, seen, told } = working()
  askBack('a', 15 * MINUTE)
  assert.equal([told(), Math.round(Number(seen.askAgainSeconds[0]))], [[], 600])
  askBack('a', 4 * MINUTE)
  assert.equal(told(), ['1 decommission', '2 decommission'])
  end('1', 'TASK_FINISHED')
  await clock.advance(4 * MINUTE + 10)
  assert.equal(seen.killed, ['2'])
})

test('no executor starts where maintenance is due, unless that is over', () => {
  const { want, offer, startsIn, seen } = application()
  want(2)
  offer('a', 1, { unavailability: startsIn(MINUTE) })
  offer('b', 1, { unavailability: startsIn(60 * MINUTE) })
  offer('a', 1, { unavailability: { ...startsIn(-MINUTE), duration: { nanoseconds: 1e9 } } })
  assert.equal(seen.launched, ['1 b', '2 a'])
  assert.equal(seen.notes, ['no executor starts on a, because its maintenance is due'])
})

test('executors wait for the hosts with the data, but not for long', async () => {
  const { want, offer, clock, seen } = application()
  want(3, { '10.0.0.1': 20, '10.0.0.3': 10, '10.9.9.9': 50 })
  assert.equal(seen.needs, ['2 on a', '1 on c\\.example'])
  offer('b', 8)
  offer('c.example', 8)
  assert.equal([seen.launched, seen.needs], [['1 c.example'], ['2 on a']])
  await clock.advance(3010)
  assert.equal(seen.needs, ['2 on any'])
  want(3, { '10.0.0.2': 1 })
  assert.equal(seen.needs, ['1 on b', '1 on any'])
})

test('hosts get executors in proportion to their data, counting those that they have', () => {
  const hosts = [
    { address: 'a', tasks: 60, executors: 2 },
    { address: 'b', tasks: 30, executors: 0 },
    { address: 'c', tasks: 2, executors: 1 },
  ]
  assert.equal(Object.fromEntries(shareOut(hosts, 4, 2)), { a: 2, b: 2 })
  assert.equal(Object.fromEntries(shareOut(hosts, 1000, 2)), { a: 28, b: 15 })
})

test('an agent where executors do not start is avoided, and the third failure ends it all', async () => {
  const { want, offer, end, clock, seen } = application()
  want(2)
  for (const [round, pauseMs] of [2000, 4000, 8000].entries()) {
    offer('a', 2)
    end(`${2 * round + 1}`, 'TASK_FAILED')
    if (round === 2) break
    end(`${2 * round + 2}`, 'TASK_FAILED')
    offer('a', 2)
    await clock.advance(pauseMs)
  }
  assert.equal(seen.declined, ['a 2 s', 'a 4 s'])
  assert.equal(seen.failures, ['a', 'a', 'give up'])
})

test('a broken agent does not end an application that has a chance on another', async () => {
  const { want, offer, end, ready, clock, seen } = application()
  want(2)
  offer('b', 1)
  const failOn = async (id: string) => {
    offer('a', 1)
    end(id, 'TASK_FAILED')
    await clock.advance(5 * MINUTE)
  }
  for (const id of ['2', '3', '4']) await failOn(id)
  ready('1')
  end('1', 'TASK_KILLED')
  await failOn('5')
  assert.equal(seen.failures, ['a', 'a', 'a', 'a'])
})

test('a task that the master refuses ends the application at once', () => {
  const { want, offer, end, seen } = application()
  want(1)
  offer('a', 1)
  end('1', 'TASK_ERROR', { reason: 'REASON_TASK_UNAUTHORIZED' })
  assert.equal(seen.failures, ['give up'])
})

test('at the end it kills the executors that Spark does not know yet, and starts no more', () => {
  const { want, offer, end, executors, seen } = working()
  want(4)
  offer('b', 1)
  executors.fromDriver({ type: 'stop' })
  want(4)
  end('1', 'TASK_FINISHED')
  assert.equal([seen.killed, seen.needs, seen.notes], [['3'], [], []])
})

test.run()
