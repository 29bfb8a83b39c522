/** Entities with more work than their nodes can do. The simulation's world `entities:overload` has the slow turns. */
import Type from 'typebox'
import { entity } from '../../actors/entities/index.ts'
import { DescribeHost } from '../../protocol/entities/index.ts'
import { Positions } from '../../protocol/log/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { FetchVariables, LocateState } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities under load')
const [Add, Pass, Arm] = ['ADD', 'PASS', 'ARM'].map((name) =>
  message(name, 'A step.', Type.Object({})),
)
let isBroken = false
let spend = () => {}

const Counter = entity({
  label: 'counter',
  messages: [Add, Pass, Arm],
  init: () => ({ count: 0 }),
  handlers: {
    ADD(state) {
      if (isBroken) throw new Error('on purpose')
      spend()
      state.count++
    },
    PASS: (_state, _body, cx) => cx.send({ entity: 'counter', id: 'sum' }, Add, {}),
    ARM: (_state, _body, cx) => cx.remind('add', 0, Add, {}),
  },
})

test('a node that misses questions keeps its roles for as long as it answers requests', async () => {
  const e = await entityWorld([Counter], { names: ['a', 'b', 'c'] })
  const ids = [...'abcdefghijkl']
  const nodesOf = () =>
    e.w.run(Promise.all(ids.map(async (id) => (await e.get(id).inspect()).node)))
  const epoch = async () =>
    (await e.w.run(e.askActor(pid('state-log', 'c'), Positions, {}))).promised
  const before = [await nodesOf(), await epoch()]
  const questions = [Positions, LocateState, DescribeHost].map(({ name }) => name)
  e.nodes
    .get('a')
    .turns.intercept(({ type, remote }) =>
      remote && questions.includes(type) ? 'drop' : 'deliver',
    )
  for (let round = 0; round < 50; round++) {
    await e.w.run(Promise.all(ids.map((id) => e.get(id).ask(Add, {}))))
    await e.w.advance(200)
  }
  assert.equal([await nodesOf(), await epoch()], before)
  await e.w.stop()
})

/** Each turn seems to take 200 ms, so the host rests for 10 ms after it: 100 turns a second. */
async function slowWorld() {
  const e = await entityWorld([Counter], { idleMs: 1 })
  const { clock } = e.w
  let turnAtMs = -1
  e.nodes.get('a').cell('entities').monotonic = () =>
    clock.monotonic() + (clock.monotonic() === turnAtMs ? 200 : 0)
  spend = () => {
    turnAtMs = clock.monotonic()
  }
  return e
}

test('a burst that a node can answer in time is not overtaken by later requests', async () => {
  const e = await slowWorld()
  await e.w.run(e.get('first').ask(Add, {}))
  const ask = (name: string, length: number, timeoutMs: number) =>
    Promise.allSettled(
      Array.from({ length }, (_, i) => e.get(name + i).ask(Add, {}, { timeoutMs })),
    )
  const burst = ask('burst', 400, 5_000)
  await e.w.advance(1_000)
  const [outcomes] = await e.w.run(Promise.all([burst, ask('later', 400, 30_000)]))
  spend = () => {}
  assert.is(outcomes.filter(({ status }) => status === 'fulfilled').length, 400)
  await e.w.stop()
})

test('a node that stays behind answers at its full rate, and forgets the requests that time out', async () => {
  const e = await slowWorld()
  let asked = 0
  let answered = 0
  for (let round = 0; round < 100; round++) {
    for (const _ of Array(30))
      e.get(`${asked++}`)
        .ask(Add, {}, { timeoutMs: 1_000 })
        .then(
          () => answered++,
          () => {},
        )
    await e.w.advance(100)
  }
  const { active } = await e.w.run(e.askActor(pid('entities', 'a'), DescribeHost, {}))
  spend = () => {}
  assert.ok(answered > 900, `${answered} answers`)
  assert.ok(active < 1_200, `${active} of ${asked} entities are in memory`)
  await e.w.stop()
})

test('a failed read of mail is logged and repeated', async () => {
  const e = await entityWorld([Counter])
  const isOfMail = ({ type, body }) =>
    type === FetchVariables.name && body.names[0].startsWith('@mail/')
  const restore = e.nodes.get('a').turns.intercept((each) => (isOfMail(each) ? 'drop' : 'deliver'))
  await e.ask('x', Pass)
  await e.w.until(
    () => JSON.stringify(e.w.ports('a').log.lines).includes('could not read mail'),
    60_000,
  )
  restore()
  await e.w.advance(1_500)
  assert.equal(await e.outcome(e.get('sum').state()), { count: 1 })
  await e.w.stop()
})

test('a retry asks many entities at once, and tells its progress', async () => {
  const e = await entityWorld([Counter])
  isBroken = true
  await e.w.run(Promise.all(Array.from({ length: 300 }, (_, id) => e.get(`${id}`).ask(Arm, {}))))
  await e.w.advance(5_000)
  isBroken = false
  const items = await e.stuck()
  const written = async () =>
    (await e.w.run(e.askActor(pid('state-log', 'a'), Positions, {}))).learned
  const before = await written()
  let done = 0
  await e.w.run(e.repairs.retry(items, (count) => (done += count)))
  await e.w.advance(100)
  assert.equal([items.length, done, await e.stuck()], [300, 300, []])
  assert.ok((await written()) - before < 100, 'many share a commit')
  await e.w.stop()
})

test.run()
