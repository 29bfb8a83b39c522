/** Mistakes that the compiler would find, as authors make them in JavaScript. */
import Type from 'typebox'
import { message } from '../../protocol/message.ts'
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
    const [local, remote] = [await w.probe(node), await w.probe(await w.start('other'))]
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
  const [local, remote] = [await w.probe(node), await w.probe(await w.start('other'))]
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
