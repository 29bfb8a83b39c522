import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { connectActors } from '../../src/framework/index.ts'
import {
  type Actors,
  actorsOf,
  CallError,
  child,
  GroupChanged,
  joinGroup,
  pid,
  singleton,
  table,
} from '../../src/runtime/index.ts'
import { type World, world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('asking actors from ordinary code')

const Where = message('WHERE', 'Names the node.', Type.Object({ n: Type.Integer() }), Type.String())
const Hold = message('HOLD', 'Is never answered.', Type.Object({}), Type.String())
const Refuse = message('REFUSE', 'Is refused.', Type.Object({}), Type.String())
const Crash = message('CRASH', 'Throws.', Type.Object({}))

const worker = child({
  id: 'worker',
  args: undefined,
  behaviour: table({
    label: 'worker',
    messages: [Where, Hold, Refuse, GroupChanged],
    init: (_args, cx) => joinGroup(cx, 'workers'),
    handlers: {
      WHERE: (_state, _body, cx) => cx.reply(cx.node),
      HOLD() {},
      REFUSE: (_state, _body, cx) => cx.refuse({ code: 'SOLD_OUT', message: 'no', details: [7] }),
      GROUP_CHANGED() {},
    },
  }),
})

/** An actor that hands its `Actors` to ordinary code. */
function front(started: (actors: Actors) => void) {
  const behaviour = table({
    label: 'front',
    messages: [Crash],
    init: (_args, cx) => started(actorsOf(cx)),
    handlers: {
      CRASH() {
        throw new Error('crashed')
      },
    },
  })
  return child({ id: 'front', behaviour, args: undefined })
}

const connect = (w: World) => w.run(connectActors({ ports: w.ports('program') }))
const failure = (w: World, request: Promise<unknown>) =>
  w.run(
    request.then(
      () => assert.unreachable('it was answered') as never,
      (error: CallError) => error,
    ),
  )

test('a program asks an actor, and gets its answer, its refusal or a time-out', async () => {
  const w = world()
  await w.start('a', { children: [worker] })
  const actors = await connect(w)
  const to = pid('worker', 'a')
  assert.is(await w.run(actors.ask(to, Where, { n: 1 })), 'a')
  const refusal = await failure(w, actors.ask(to, Refuse, {}))
  assert.instance(refusal, CallError)
  assert.equal([refusal.code, refusal.details], ['SOLD_OUT', [7]])
  const startMs = w.clock.monotonic()
  assert.is((await failure(w, actors.ask(to, Hold, {}, { timeoutMs: 700 }))).code, 'TIMEOUT')
  assert.is(w.clock.monotonic() - startMs, 700)
  assert.is((await failure(w, actors.ask(pid('other', 'a'), Hold, {}))).code, 'NO_ACTOR')
  assert.instance(await failure(w, actors.ask(to, Where, { n: new Date() as never })), TypeError)
  await w.run(actors.close())
  await w.stop()
})

test('a signal ends its request, and closing ends all', async () => {
  const w = world()
  await w.start('a', { children: [worker] })
  const actors = await connect(w)
  const to = pid('worker', 'a')
  const aborter = new AbortController()
  const { signal } = aborter
  const aborted = failure(w, actors.ask(to, Hold, {}, { signal }))
  aborter.abort('enough')
  assert.is(await aborted, 'enough')
  assert.is(await failure(w, actors.ask(to, Where, { n: 1 }, { signal })), 'enough')
  const pending = Promise.allSettled([to, { group: 'none' }].map((to) => actors.ask(to, Hold, {})))
  await w.run(actors.close())
  const codes = (await pending).map((each) => each.status === 'rejected' && each.reason.code)
  assert.equal(codes, ['CONNECTION_CLOSED', 'CONNECTION_CLOSED'])
  assert.is((await failure(w, actors.ask(to, Hold, {}))).code, 'CONNECTION_CLOSED')
  await w.stop()
})

test('requests to a group wait for its first member, and go to each in turn', async () => {
  const w = world()
  const actors = await connect(w)
  const ask = () => actors.ask({ group: 'workers' }, Where, { n: 1 })
  assert.is((await failure(w, ask())).message, 'the group workers has no member')
  const first = ask()
  await w.start('a', { children: [worker] })
  assert.is(await w.run(first), 'a')
  await w.start('b', { children: [worker] })
  assert.equal((await w.run(Promise.all([ask(), ask()]))).sort(), ['a', 'b'])
  await w.run(actors.close())
  await w.stop()
})

test('requests follow a singleton to the next node', async () => {
  const w = world()
  const options = { children: [singleton(worker)], host: { env: { MESETA_SERVICE: 'shop' } } }
  const a = await w.start('a', options)
  await w.advance(1)
  await w.start('b', options)
  const actors = await connect(w)
  const ask = () => actors.ask({ singleton: 'worker', service: 'shop' }, Where, { n: 1 })
  assert.is(await w.run(ask()), 'a')
  await w.run(a.stop())
  assert.is(await w.run(ask()), 'b')
  const unnamed = await failure(w, actors.ask({ singleton: 'worker' }, Where, { n: 1 }))
  assert.match(unnamed.message, 'If it belongs to another service, name that')
  await w.run(actors.close())
  await w.stop()
})

test('code beside an actor asks through its node, until the actor ends', async () => {
  const w = world()
  const to = pid('worker', 'a')
  let actors!: Actors
  let early!: Promise<string>
  const started = (given: Actors) => {
    actors = given
    early = actors.ask(to, Where, { n: 1 })
  }
  await w.start('a', { children: [worker, front(started)] })
  assert.is(await w.run(early), 'a')
  const invalid = await failure(w, actors.ask(to, Where, { n: 'one' as never }))
  assert.equal([invalid.code, invalid.message], ['INVALID_MESSAGE', 'WHERE.n: must be integer'])
  const held = actors.ask(to, Hold, {})
  actors.ask(pid('front', 'a'), Crash, {}).catch(() => {})
  assert.is((await failure(w, held)).code, 'CONNECTION_CLOSED')
  await w.stop()
})

test.run()
