/** Mistakes that the compiler would find, as authors make them in JavaScript. */
import { inspect } from 'node:util'
import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { type Context, child, pid, supervisor, table } from '../../src/runtime/index.ts'
import { type World, world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('mistakes of authors')
let w: World

test.before.each(() => {
  w = world()
})
test.after.each(() => w.stop())

const Do = message('DO', 'Runs the handler.', Type.Object({}), Type.Unknown())
const address = pid('a', 'n')
const troubles = () => JSON.stringify(w.troubles('n'))

function actor(handle: (cx: Context) => void) {
  const behaviour = table({
    label: 'a',
    messages: [Do],
    init: () => ({}),
    handlers: { DO: (_state, _body, cx) => handle(cx) },
  })
  return child({ id: 'a', behaviour, args: undefined })
}

for (const error of ['no', { code: 404 }, null]) {
  test(`the refusal ${JSON.stringify(error)} reaches every asker, with a warning`, async () => {
    const node = await w.start('n', { children: [actor((cx) => cx.refuse(error as never))] })
    const local = await w.probe(node)
    const remote = await w.probe(await w.start('other'))
    assert.equal(await local.ask(address, Do, {}), { ok: false, error })
    const outcome = await remote.ask(address, Do, {})
    assert.ok(!outcome.ok)
    assert.equal([outcome.error.code, outcome.error.details], ['INVALID_REPLY', error])
    assert.match(troubles(), 'a refusal by a must be { code, message }')
  })
}

test('misspelled options of supervision get warnings, and the actors run', async () => {
  const spec = { ...actor((cx) => cx.reply(1)), restart: 'never' as never }
  const options = { strategy: 'one-for-one', period: 1 } as never
  const probe = await w.probe(await w.start('n', { children: [supervisor('s', [spec], options)] }))
  assert.equal(await probe.ask(address, Do, {}), { ok: true, value: 1 })
  assert.is(w.troubles('n').length, 3)
  assert.match(
    troubles(),
    /option 'period'.*strategy 'one-for-one'.*restart 'never': a is transient/,
  )
})

test('a child without a behaviour does not start, and the error has the spelling', async () => {
  const children = [{ id: 'a', behavior: actor(() => {}).behaviour } as never]
  assert.match(String(await w.start('n', { children }).catch(String)), 'a needs a "behaviour"')
})

test('a name in place of a message gets a warning, and its sender lives', async () => {
  const probe = await w.probe(await w.start('n', { children: [actor(() => {})] }))
  await probe.turn((cx) => cx.send(address, 'DO' as unknown as typeof Do, {}))
  assert.not.ok((await probe.ask(address, 'DO' as unknown as typeof Do, {})).ok)
  assert.match(troubles(), /cx.send must be a declaration.*cx.ask must be a declaration/)
})

test('a timer without an id throws at the call', async () => {
  const children = [actor((cx) => Reflect.apply(cx.after, cx, [10, () => {}]))]
  const probe = await w.probe(await w.start('n', { children }))
  assert.match(JSON.stringify(await probe.ask(address, Do, {})), 'cx.after(id, delayMs, run)')
})

const reasons: Array<[unknown, object]> = [
  ['shutdown', { kind: 'shutdown' }],
  ['crashed', { kind: 'crashed' }],
  [null, { kind: 'normal' }],
  [new RangeError('no'), { kind: 'crashed', detail: 'RangeError: no' }],
  ['done', { kind: 'shutdown', detail: 'done' }],
  [0, { kind: 'shutdown', detail: '0' }],
  [{ code: 7 }, { kind: 'shutdown', code: 7 }],
]

for (const [given, reason] of reasons)
  test(`links, monitors and the supervisor learn of a stop with ${inspect(given).split('\n')[0]}`, async () => {
    const spec = {
      ...actor((cx) => cx.stop(cx.self, given as never)),
      restart: 'permanent' as const,
    }
    const notices: unknown[] = []
    const hear = (_state, notice) => void notices.push(notice.reason)
    const init = (_args, cx: Context) => [cx.link(address), cx.monitor(address)]
    const behaviour = table({
      label: 'w',
      messages: [],
      handlers: {},
      init,
      exited: hear,
      down: hear,
    })
    const node = await w.start('n', { children: [spec, child({ id: 'w', behaviour })] })
    const other = await w.start('other', { children: [child({ id: 'w', behaviour })] })
    await (await w.probe(other)).send(address, Do, {})
    await w.until(() => notices.length === 4)
    assert.equal([notices, node.cell('a').restarts], [Array(4).fill(reason), 1])
  })

test('a reason without a kind ends no parent, and terminate gets it as it was written', async () => {
  const seen: unknown[] = []
  const init = (_args, cx: Context) => cx.after('end', 1, () => cx.stop(cx.self, 'done' as never))
  const terminate = (_state, reason) => void seen.push(reason)
  const behaviour = table({ label: 'b', messages: [], handlers: {}, init, terminate })
  const node = await w.start('n', { children: [actor((cx) => cx.spawn({ id: 'b', behaviour }))] })
  await (await w.probe(node)).send(address, Do, {})
  await w.advance(10)
  assert.equal([seen, node.cell('a')?.phase, node.cell('b')], [['done'], 'active', undefined])
  assert.match(troubles(), 'a reason without a kind counts as shutdown')
})

const nothing = () => {}
const vanishing: Array<[keyof Context, unknown[], string]> = [
  ['after', ['t', '5s', nothing], 'the delay of cx.after must be a number, but is a string'],
  ['after', [undefined, 5, nothing], 'the id of cx.after must be a string'],
  ['cancel', [undefined], 'the id of cx.cancel must be a string'],
  ['ask', [pid('x', 'n'), Do, {}, { timeout: 1 }, nothing], "unknown option 'timeout' of cx.ask"],
  ['ask', [pid('x', 'n'), Do, {}, 1000, nothing], 'the options of cx.ask must be { timeoutMs'],
  ['request', ['s', '', { timeoutMs: '1s' }, nothing], 'timeoutMs must be a number'],
  ['subscribe', ['s', nothing, { group: 'g' }], "unknown option 'group' of cx.subscribe"],
  ['unsubscribe', [undefined], 'the subject of cx.unsubscribe must be a string'],
  ['publish', ['s', '', 'inbox'], 'the options of cx.publish must be { reply, lane }'],
  ['demonitor', [address], 'the argument of cx.demonitor'],
  ['fence', ['f', new Date(0)], 'the time of cx.fence must be a number'],
  ['whenRefused', [nothing], 'the second argument of cx.whenRefused must be a function'],
  ['whenReconnected', [undefined], 'the argument of cx.whenReconnected must be a function'],
  ['log', ['warning', 'text'], 'the first argument of cx.log must be one of'],
  ['stop', [pid('a', 'other')], 'cx.stop has no effect on an actor of another node'],
]

for (const [call, args, warning] of vanishing)
  test(`a node warns once that ${warning}`, async () => {
    const node = await w.start('n', { children: [actor((cx) => cx[call as string](...args))] })
    const probe = await w.probe(node)
    for (let round = 0; round < 2; round++) await probe.send(address, Do, {})
    assert.equal([w.troubles('n').length, node.cell('a')?.phase], [1, 'active'])
    assert.match(troubles(), warning)
  })

test('a line without a level is logged, and so is an error in place of the fields, with its own', async () => {
  const { cx } = await escapedContext()
  const error = Object.assign(new Error('why'), { code: 'ENOENT' })
  Reflect.apply(cx.log, cx, ['hello'])
  cx.log('info', 'failed', error as never)
  assert.equal(w.ports('n').log.lines.slice(-2), [
    { level: 'info', message: 'hello', fields: { actor: 'a' } },
    { level: 'info', message: 'failed', fields: { actor: 'a', error, code: 'ENOENT' } },
  ])
})

test('fields of a child that have no effect get warnings', async () => {
  const spec = (id: string, more: object) => ({ ...actor(nothing), id, ...more })
  const children = [
    spec('a', { backOff: {}, shutdownMs: '5s' }),
    spec('b', { restart: 'permanent', backoff: 1000 }),
    spec('c', { restart: 'temporary', backoff: { minMs: 1, maxMs: 2 } }),
  ]
  await w.start('n', { children })
  assert.match(
    troubles(),
    /'backOff'.*shutdownMs must be.*of b must be \{ minMs.*of c has no effect/,
  )
})

function crashing(options: object) {
  const init = (_args, cx: Context) => cx.after('fail', 0, () => assert.unreachable('down'))
  const behaviour = table({ label: 'a', messages: [], handlers: {}, init })
  const backoff = { minMs: 100, maxMs: 1000 }
  const spec = child({ id: 'a', behaviour, restart: 'permanent', backoff })
  return { children: [{ ...supervisor('s', [spec], options), restart: 'temporary' as const }] }
}

test('a supervisor warns at its start if its limit lets no back-off grow', async () => {
  await w.start('n', crashing({}))
  assert.match(w.troubles('n')[0].message, /1 in 5000 ms ends the back-off of a.* at least 8,/)
})

test('a supervisor that ends a back-off names the lowest limit that would keep it going', async () => {
  const [low, enough] = await Promise.all(
    [7, 8].map((intensity) => w.start(`n${intensity}`, crashing({ intensity }))),
  )
  await w.advance(60_000)
  assert.equal([low.cell('s')?.phase, enough.cell('s')?.phase], [undefined, 'active'])
  assert.match(JSON.stringify(w.troubles('n7')), 'set intensity to at least 8')
  assert.not.match(JSON.stringify(w.troubles('n8')), 'set intensity')
})

async function escapedContext() {
  let kept: Context
  const keep = (cx: Context) => {
    kept = cx
    cx.reply(true)
  }
  const node = await w.start('n', { children: [actor(keep)] })
  await (await w.probe(node)).ask(address, Do, {})
  return { node, cx: kept }
}

test('calls on cx from outside a turn take effect, in their order', async () => {
  const { node, cx } = await escapedContext()
  const events = []
  cx.ask(address, Do, {}, {}, (outcome) => events.push(outcome))
  cx.after('later', 10, () => events.push('timer'))
  await w.advance(10)
  assert.equal(events, [{ ok: true, value: true }, 'timer'])
  cx.stop()
  await w.advance(0)
  assert.not.ok(node.whereis('a'))
})

test('calls on the cx of an actor that has ended get one warning', async () => {
  const { cx } = await escapedContext()
  cx.stop()
  await w.advance(0)
  for (let round = 0; round < 3; round++) cx.send(address, Do, {})
  assert.is(w.troubles('n').length, 1)
  assert.match(troubles(), 'a has ended, so calls on its cx have no effect')
})

test('what may be undefined arrives on another node as on the same', async () => {
  const maybe = Type.Union([Type.String(), Type.Undefined()])
  const shape = Type.Object({
    id: Type.String(),
    inner: Type.Object({ value: maybe }),
    list: Type.Array(maybe),
  })
  const Echo = message('ECHO', 'Is answered with its body.', shape, shape)
  const handlers = { ECHO: (_state, body, cx) => cx.reply(body) }
  const behaviour = table({ label: 'a', messages: [Echo], init: () => ({}), handlers })
  const node = await w.start('n', { children: [child({ id: 'a', behaviour })] })
  const local = await w.probe(node)
  const remote = await w.probe(await w.start('other'))
  const body = { id: 'x', inner: { value: undefined }, list: [undefined] }
  const expected = { ok: true, value: { id: 'x', inner: {}, list: [null] } }
  for (const probe of [local, remote]) assert.equal(await probe.ask(address, Echo, body), expected)
  const wrong = await remote.ask(address, Echo, { ...body, id: undefined })
  assert.is(wrong.error.code, 'INVALID_MESSAGE')
})

test('many children of one kind stop together, and the others keep their order', async () => {
  const ends = []
  const slow = (label) =>
    table({
      label,
      messages: [],
      handlers: {},
      init: () => ({}),
      stopping: (_state, cx) => cx.after('save', 20, () => cx.stop()),
      terminate: (_state, _reason, cx) => ends.push(`${label} ${cx.monotonic() - begin}`),
    })
  const parent = actor((cx) => {
    cx.spawn({ id: 'store', behaviour: slow('store') })
    for (let index = 0; index < 1000; index++)
      cx.spawn({ id: `item-${index}`, behaviour: slow(index % 2 ? 'cart' : 'order') })
    cx.spawn({ id: 'front', behaviour: slow('front') })
    cx.reply(cx.monotonic())
  })
  const node = await w.start('n', { children: [parent] })
  const { value: begin } = await (await w.probe(node)).ask(address, Do, {})
  const stopped = node.stop()
  await w.advance(100)
  await stopped
  assert.is(ends.length, 1002)
  assert.equal([...new Set(ends)], ['front 20', 'cart 40', 'order 60', 'store 80'])
})

const times = (count: number, ...kinds: string[]) => Array(count).fill(kinds).flat()
const pools = {
  'one after the other': [...times(16, 'connection'), ...times(16, 'worker')],
  'in pairs': times(16, 'connection', 'worker'),
  'with more connections later': ['connection', 'worker', 'connection'].flatMap((kind) =>
    times(16, kind),
  ),
}

for (const [how, kinds] of Object.entries(pools))
  test(`workers can use their connections while they stop, if the pools start ${how}`, async () => {
    const saved: boolean[] = []
    const worker = table({
      label: 'worker',
      messages: [],
      handlers: {},
      init: () => ({}),
      stopping: (_state, cx) =>
        cx.ask(pid(cx.id.replace('worker', 'connection'), 'n'), Do, {}, {}, ({ ok }) => {
          saved.push(ok)
          cx.stop()
        }),
    })
    const behaviours = { worker, connection: actor((cx) => cx.reply(1)).behaviour }
    const counts = { worker: 0, connection: 0 }
    const children = kinds.map((kind) =>
      child({ id: `${kind}-${counts[kind]++}`, behaviour: behaviours[kind] }),
    )
    const stopped = (await w.start('n', { children })).stop()
    await w.advance(100)
    await stopped
    assert.equal(saved, Array(16).fill(true))
  })

test('an invalid id fails only that child of a parent that handles exits', async () => {
  const reasons: string[] = []
  const behaviour = table({
    label: 'users',
    messages: [],
    handlers: {},
    init(_args, cx) {
      for (const id of ['bob', 'ann.lee']) cx.spawn({ ...actor(() => {}), id })
    },
    exited: (_state, { reason }) => void reasons.push(reason.detail),
  })
  const node = await w.start('n', { children: [child({ id: 'users', behaviour })] })
  await w.advance(1)
  assert.ok(node.cell('users') && node.cell('bob'))
  assert.match(reasons.join(), "'ann.lee' is not a valid actor id: use letters")
})

test('spawning with an invalid id throws in a parent that does not handle exits', async () => {
  const spawner = actor((cx) => cx.spawn({ ...actor(() => {}), id: 'order/17' }))
  const probe = await w.probe(await w.start('n', { children: [spawner] }))
  await probe.send(address, Do, {})
  assert.match(troubles(), "TypeError: 'order/17' is not a valid actor id: use letters")
})

test('a wrapped function of a job gets the signal', async () => {
  const given: unknown[] = []
  const waiter = actor((cx) => cx.job(async (...args) => given.push(...args)))
  const probe = await w.probe(await w.start('n', { children: [waiter] }))
  await probe.send(address, Do, {})
  assert.instance(given[0], AbortSignal)
})

test('an invalid message that expects no answer leaves a warning', async () => {
  await w.start('n', { children: [actor(() => {})] })
  const probe = await w.probe(await w.start('other'))
  await probe.send(address, Do, 7 as never)
  await w.until(() => troubles().includes('dropped a message, DO to a@n: DO: must be object'))
})

test.run()
