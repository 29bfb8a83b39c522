/** Promises and callbacks of entities where XState is no guide: failures, limits, and results that cannot be stored. */
import Type from 'typebox'
import { assign, createMachine, emit, fromCallback, fromPromise, sendTo, setup } from 'xstate'
import { entity } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the invocations of entities')

const messages = ['CALL', 'READ', 'LEAVE'].map((name) => message(name, 'A step.', Type.Object({})))
const [Call, Read, Leave] = messages
const inspect = (e) => e.outcome(e.get('x').inspect())
const logOf = (e) =>
  e.w
    .ports('a')
    .log.lines.map((line) => line.message)
    .join('\n')

function caller(call, { onDone, onError, ...options } = {}) {
  const machine = setup({ actors: { call: fromPromise(call) } }).createMachine({
    context: ({ input }) => ({ id: input.id }),
    initial: 'idle',
    states: {
      idle: { on: { CALL: 'calling' } },
      calling: {
        invoke: { id: 'hook', src: 'call', input: ({ context }) => context.id, onDone, onError },
        on: {
          LEAVE: 'idle',
          READ: { actions: ({ self }) => self.getSnapshot().children.hook.getSnapshot().output },
        },
      },
    },
  })
  return entity({ label: 'caller', messages, machine, ...options })
}

for (const [name, result, reason] of [
  ['cannot be stored', new URL('a:b'), /URL cannot be stored at context.result/],
  ['is too large', 'x'.repeat(2 ** 21), /its state has \d+ bytes/],
]) {
  test(`a result that ${name} reaches onDone, and cannot be read later`, async () => {
    let calls = 0
    const onDone = { actions: assign({ isSame: ({ event }) => event.output === result }) }
    const e = await entityWorld([caller(async () => ++calls && result, { onDone })])
    await e.ask('x', Call)
    await e.w.advance(5000)
    assert.equal([calls, (await inspect(e)).state.context.isSame], [1, true])
    assert.is(await e.ask('x', Read), 'ENTITY_FAILED')
    assert.match(logOf(e), 'the output of hook lasted only for its own turn')
    await e.w.stop()
  })

  test(`if the machine keeps a result that ${name}, only a new version calls again`, async () => {
    let calls = 0
    const call = async () => ++calls && result
    const onDone = { actions: assign({ result: ({ event }) => event.output }) }
    const e = await entityWorld([caller(call, { onDone })])
    await e.ask('x', Call)
    await e.w.advance(5000)
    await e.restart()
    assert.match((await inspect(e)).failing_invocations[0].error, reason)
    await e.w.advance(5000)
    assert.is(calls, 1)
    await e.restart('a', [caller(call, { onDone: 'idle', version: 2 })])
    await inspect(e)
    await e.w.until(() => calls === 2)
    await e.w.advance(1000)
    const { state, failing_invocations } = await inspect(e)
    assert.equal([state.value, failing_invocations], ['idle', undefined])
    await e.w.stop()
  })
}

test('attemptsMax counts failures through a crash, until an operator retries', async () => {
  let calls = 0
  const call = () => Promise.reject(new Error(`refusal ${++calls}`))
  const e = await entityWorld([caller(call, { invokes: { hook: { attemptsMax: 3 } } })])
  await e.ask('x', Call)
  await e.w.advance(1100)
  await e.restart()
  await e.w.advance(30_000)
  const [{ error, ...failing }] = (await inspect(e)).failing_invocations
  assert.equal([calls, failing], [3, { id: 'hook', failures: 3, is_given_up: true }])
  assert.match(error, 'refusal 3')
  await e.w.run(e.repairs.retry(await e.stuck()))
  await e.w.advance(30_000)
  assert.is(calls, 6)
  await e.w.stop()
})

test('onError gets the last failure of attemptsMax, and at once one that its guard selects', async () => {
  const calls = { declined: 0, down: 0 }
  const call = ({ input }) => Promise.reject(new Error(`${input} ${++calls[input]}`))
  const leave = { target: 'idle', actions: assign({ error: ({ event }) => event.error.message }) }
  const onError = [{ ...leave, guard: ({ event }) => /declined/.test(event.error.message) }, leave]
  const e = await entityWorld([caller(call, { onError, invokes: { call: { attemptsMax: 3 } } })])
  const errorOf = async (id) => {
    await e.ask(id, Call)
    await e.w.advance(30_000)
    const { state, failing_invocations = [] } = await e.outcome(e.get(id).inspect())
    assert.equal([state.value, failing_invocations], ['idle', []])
    return state.context.error
  }
  assert.is(await errorOf('declined'), 'declined 1')
  assert.is(await errorOf('down'), 'down 3')
  assert.is(await errorOf('down'), 'down 6')
  await e.w.stop()
})

test('timeoutMs aborts an attempt, which then counts as a failure', async () => {
  const signals = []
  const call = ({ signal }) => new Promise(() => signals.push(signal))
  const onError = { target: 'idle', actions: assign({ error: ({ event }) => event.error }) }
  const invokes = { call: { attemptsMax: 2, timeoutMs: 10_000, runningMax: 1 } }
  const e = await entityWorld([caller(call, { onError, invokes })])
  const aborted = () => signals.map((signal) => signal.aborted)
  await e.ask('x', Call)
  await e.w.advance(9900)
  assert.equal(aborted(), [false])
  await e.w.advance(2000)
  assert.equal(aborted(), [true, false])
  await e.w.advance(30_000)
  const { name, code, message } = (await inspect(e)).state.context.error
  assert.equal([name, code, aborted()], ['TimeoutError', 'TIMEOUT', [true, true]])
  assert.is(message, 'call has not ended within 10000 ms')
  await e.w.stop()
})

test('an error that retryIf rejects is the last: it goes to onError, or is given up', async () => {
  for (const onError of ['idle', undefined]) {
    const errors = ['busy', 'declined']
    const call = () => Promise.reject(new Error(errors.shift()))
    const retryIf = ({ message }) => message !== 'declined'
    const invokes = { call: onError ? { retryIf, attemptsMax: 9 } : { retryIf } }
    const e = await entityWorld([caller(call, { onError, invokes })])
    await e.ask('x', Call)
    await e.w.advance(30_000)
    const { state, failing_invocations } = await inspect(e)
    const givenUp = [{ id: 'hook', failures: 2, error: 'declined', is_given_up: true }]
    assert.equal(
      [state.value, failing_invocations],
      onError ? ['idle', undefined] : ['calling', givenUp],
    )
    assert.equal(errors, [])
    await e.w.stop()
  }
})

test('a promise can reject with an object that has no text', async () => {
  const e = await entityWorld([caller(() => Promise.reject(Object.create(null)))])
  await e.ask('x', Call)
  await e.w.advance(100)
  assert.match((await inspect(e)).failing_invocations[0].error, 'null prototype')
  await e.w.stop()
})

test('promises that fail together start again at different times', async () => {
  const starts = []
  const e = await entityWorld([
    caller(() => new Promise((_, reject) => starts.push({ reject, atMs: e.w.clock.now() }))),
  ])
  for (const id of 'abcdefghij') await e.ask(id, Call)
  for (const { reject } of starts.splice(0)) reject(new Error('down'))
  await e.w.advance(1100)
  assert.is(starts.length, 10)
  assert.ok(new Set(starts.map(({ atMs }) => atMs)).size > 7)
  await e.w.stop()
})

test('runningMax holds for all entities of a node, and every kind of end frees a slot', async () => {
  const calls = new Map()
  const call = ({ input }) =>
    new Promise((resolve, reject) => calls.set(input, { resolve, reject }))
  const e = await entityWorld([caller(call, { invokes: { call: { runningMax: 2 } } })])
  for (const id of 'abcdefgh') await e.ask(id, Call)
  for (const [act, started] of [
    [() => e.ask('d', Leave), 'ab'],
    [() => calls.get('a').resolve(), 'abc'],
    [() => calls.get('b').reject(new Error('down')), 'abce'],
    [() => e.ask('c', Leave), 'abcef'],
    [() => e.outcome(e.get('e').remove()), 'abcefg'],
    [() => e.w.crash(e.nodes.get('a')), 'abcefg'],
  ]) {
    await act()
    await e.w.advance(100)
    assert.is([...calls.keys()].join(''), started)
  }
  await e.w.stop()
})

const inMemory = async (e) =>
  (await e.w.run(e.askActor(pid('entities', 'a'), DescribeHost, {}))).active

test('entities that wait for runningMax leave memory, and keep their order through a restart', async () => {
  const calls = []
  const call = ({ input }) => new Promise((resolve) => calls.push({ input, resolve }))
  const type = caller(call, { onDone: 'idle', invokes: { call: { runningMax: 1 } } })
  const e = await entityWorld([type], { activeBytes: 1 })
  for (const id of 'zmaqbc') await e.ask(id, Call)
  await e.w.advance(5_000)
  assert.is(await inMemory(e), 1)
  await e.restart()
  await e.w.advance(5_000)
  assert.is(await inMemory(e), 1)
  await e.ask('q', Leave)
  for (const _ of 'zmabc') {
    calls.at(-1).resolve()
    await e.w.advance(100)
  }
  assert.is(calls.map(({ input }) => input).join(''), 'zzmabc')
  assert.equal(await e.variables('@due/'), [])
  await e.w.stop()
})

for (const limits of [{}, { runningMax: 5 }])
  test(`a promise with ${JSON.stringify(limits)} keeps its pauses and its count outside memory`, async () => {
    const starts = []
    const call = () => Promise.reject(new Error(`down ${starts.push(e.w.clock.now())}`))
    const type = caller(call, { invokes: { call: { ...limits, attemptsMax: 9 } } })
    const e = await entityWorld([type], { activeBytes: 1 })
    await e.ask('x', Call)
    await e.w.until(() => starts.length === 7, 100_000)
    await e.w.advance(6_000)
    assert.equal([await inMemory(e), starts.length], [0, 7])
    await e.w.advance(250_000)
    assert.is(starts.length, 9)
    for (const [index, atMs] of starts.slice(1).entries()) {
      const pauseMs = atMs - starts[index]
      const longestMs = 1_000 * 2 ** index
      assert.ok(pauseMs >= longestMs / 2 && pauseMs <= longestMs + 2_100, `${index}: ${pauseMs}`)
    }
    await e.w.run(e.repairs.retry(await e.stuck()))
    await e.w.advance(100)
    assert.is(starts.length, 10)
    await e.w.stop()
  })

for (const [limits, count, resumed] of [
  [{}, 1, 1],
  [{ runningMax: 5 }, 103, 100],
] as const)
  test(`a restart ends ${resumed} of ${count} pauses, and keeps the counts`, async () => {
    let calls = 0
    const call = () => Promise.reject(new Error(`down ${++calls}`))
    const type = caller(call, { invokes: { call: { ...limits, attemptsMax: 9 } } })
    const e = await entityWorld([type], { activeBytes: 1 })
    // The longest pauses, so that none ends by itself meanwhile.
    e.w.ports('a').random.next = () => 0
    for (let id = 0; id < count; id++) await e.ask(`e${id}`, Call)
    await e.w.advance(40_000)
    assert.is(calls, 6 * count)
    await e.restart()
    await e.w.advance(10_000)
    assert.equal([calls, await inMemory(e)], [6 * count + resumed, 0])
    await e.w.advance(250_000)
    assert.is(calls, 9 * count)
    await e.w.stop()
  })

test('a retry ends the pause of a promise, and an update can remove the limit that others wait for', async () => {
  const calls = []
  const call = ({ input }) =>
    calls.push(input) <= 6 ? Promise.reject(new Error('down')) : new Promise(() => {})
  const e = await entityWorld([caller(call, { invokes: { call: { runningMax: 1 } } })])
  await e.ask('x', Call)
  await e.w.until(() => calls.length === 6)
  await e.w.advance(100)
  await e.w.run(e.repairs.retry(await e.stuck()))
  for (const id of 'ab') await e.ask(id, Call)
  await e.w.advance(100)
  assert.equal(calls.slice(6), ['x'])
  await e.restart('a', [caller(call)])
  await e.w.advance(5_000)
  assert.equal([calls.slice(7).sort(), await e.variables('@due/!')], [['a', 'b', 'x'], []])
  await e.w.stop()
})

test('limits must name an invocation, and be whole numbers', () => {
  const typeWith = (invokes) => () => caller(async () => {}, { invokes })
  assert.throws(typeWith({ other: { runningMax: 1 } }), /invokes.other must name a promise/)
  for (const call of [{ runningMax: 0 }, { attemptsPerSecondMax: 0 }, { attempts: 3 }, 3])
    assert.throws(typeWith({ call }), /invokes.call takes attemptsMax and runningMax/)
})

test('a callback answers the sender of an event, and its cleanup cannot end the node', async () => {
  const echo = fromCallback(({ receive }) => {
    receive(({ sender }) => sender.send({ type: 'echo' }))
    return () => assert.unreachable('a faulty cleanup')
  })
  const machine = createMachine({
    initial: 'open',
    states: {
      open: {
        invoke: { id: 'echo', src: echo },
        on: {
          CALL: { actions: sendTo('echo', ({ self }) => ({ type: 'call', sender: self })) },
          echo: 'closed',
        },
      },
      closed: {},
    },
  })
  const e = await entityWorld([entity({ label: 'caller', messages, machine })])
  await e.ask('x', Call)
  await e.w.advance(100)
  assert.is((await inspect(e)).state.value, 'closed')
  assert.match(logOf(e), 'dropped the event xstate.error.actor.echo')
  await e.w.stop()
})

test('the log tells of a late event, a failed async action, a listener and an emitted function', async () => {
  const late = async ({ self }) => {
    self.getSnapshot().children.child.subscribe(() => {})
    await undefined
    self.send({ type: 'late' })
    throw new Error('on purpose')
  }
  const machine = createMachine({
    invoke: { id: 'child', src: createMachine({}) },
    on: { CALL: { actions: [late, emit({ type: 'called', late })] } },
  })
  const e = await entityWorld([entity({ label: 'caller', messages, machine })])
  assert.is(await e.ask('x', Call), undefined)
  for (const line of [
    'dropped the event late',
    'action failed: on purpose',
    'child.subscribe()',
    'emit called',
  ])
    assert.match(logOf(e), line)
  await e.w.stop()
})

test('a promise that was given up stays listed under a higher version, until it starts again', async () => {
  let calls = 0
  const options = { onDone: 'idle', invokes: { call: { attemptsMax: 1 } } }
  const e = await entityWorld([caller(() => Promise.reject(new Error('refused')), options)])
  await e.ask('x', Call)
  await e.w.advance(1_000)
  await e.restart('a', [caller(async () => calls++, { ...options, version: 2 })])
  await e.w.advance(120_000)
  const items = await e.stuck()
  assert.equal(
    [calls, items.map(({ reason }) => reason)],
    [0, ['hook was given up at attempt 1: refused']],
  )
  await e.w.run(e.repairs.retry(items))
  await e.w.advance(1_000)
  assert.equal([calls, await e.stuck()], [1, []])
  await e.w.stop()
})

for (const [rate, seconds] of [
  [20, 3],
  [0.5, 60],
])
  test(`attemptsPerSecondMax: ${rate} spaces the attempts of all entities, also after a restart`, async () => {
    const times = []
    const call = async () => {
      times.push(e.w.clock.monotonic())
      throw new Error('the provider is down')
    }
    const e = await entityWorld([
      caller(call, { invokes: { call: { attemptsPerSecondMax: rate } } }),
    ])
    await e.w.run(Promise.all(Array.from({ length: 200 }, (_, id) => e.get(`${id}`).ask(Call, {}))))
    for (const _ of [1, 2]) {
      await e.w.advance(3_000)
      times.length = 0
      await e.w.advance(1_000 * seconds)
      assert.ok(Math.abs(times.length - rate * seconds) <= 1, `${times.length} attempts`)
      assert.ok(times.slice(1).every((ms, index) => ms - times[index] >= 900 / rate))
      await e.restart()
    }
    await e.w.stop()
  })

test('an entity whose attempt is next stays in memory, however little there is', async () => {
  let calls = 0
  const options = { onDone: 'idle', invokes: { call: { attemptsPerSecondMax: 2 } } }
  const e = await entityWorld([caller(async () => calls++, options)], { activeBytes: 1, idleMs: 1 })
  await e.w.run(Promise.all([...'abcdefghij'].map((id) => e.get(id).ask(Call, {}))))
  await e.w.advance(5_000)
  assert.is(calls, 10)
  await e.w.stop()
})

test('equal failures share a line of the log, with their count', async () => {
  let calls = 0
  const call = async ({ input }) => {
    calls++
    throw new Error(input === '0' ? 'another cause' : 'the provider is down')
  }
  const e = await entityWorld([caller(call, { invokes: { call: { attemptsMax: 2 } } })])
  await e.w.run(Promise.all(Array.from({ length: 50 }, (_, id) => e.get(`${id}`).ask(Call, {}))))
  await e.w.advance(60_000)
  const lines = logOf(e).split('\n')
  assert.is(calls, 100)
  assert.match(logOf(e), /^caller\/0 threw in .*: another cause$/m)
  assert.match(logOf(e), /^97 more times: caller threw in .*: the provider is down$/m)
  assert.is(lines.filter((line) => line.includes('the provider is down')).length, 2)
  assert.is(lines.filter((line) => line.includes('gave up hook')).length, 2)
  await e.w.stop()
})

test('failures whose texts differ share a line beyond the first ten from the same code', async () => {
  const call = async ({ input }) => {
    throw new Error(`request ${input} has failed`)
  }
  const e = await entityWorld([caller(call, { invokes: { call: { attemptsMax: 1 } } })])
  await e.w.run(Promise.all(Array.from({ length: 50 }, (_, id) => e.get(`${id}`).ask(Call, {}))))
  await e.w.advance(60_000)
  assert.is(logOf(e).match(/has failed/g).length, 11)
  assert.match(logOf(e), /^40 more failures from the same code. The last: caller.* has failed$/m)
  await e.w.stop()
})

test('equal messages that are given up share a line', async () => {
  const sender = entity({
    label: 'sender',
    messages: [Call],
    init: () => ({}),
    handlers: {
      CALL(_state, _body, cx) {
        for (let id = 0; id < 50; id++) cx.send({ entity: 'caller', id: `${id}` }, Leave, {})
      },
    },
  })
  const e = await entityWorld([sender, caller(async () => {})])
  await e.ask('x', Call)
  await e.w.advance(30_000)
  assert.is(logOf(e).match(/gave up a message/g).length, 2)
  assert.match(logOf(e), /^49 more times: gave up a message: caller does not accept LEAVE/m)
  await e.w.stop()
})

test.run()
