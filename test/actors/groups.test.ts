/** Groups of actors, and singletons on top of them. */

import type { Payload } from '../../protocol/schemas/message.ts'
import {
  type Context,
  child,
  GroupChanged,
  joinGroup,
  type Node,
  singleton,
  supervisor,
  table,
  watchGroup,
} from '../../src/runtime/index.ts'
import { type Probe, type World, world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('groups')
let w: World

test.before.each(() => {
  w = world()
})
test.after.each(() => w.stop())

async function member(name: string, begin = joinGroup, group = 'shop. *') {
  const node = await w.start(name)
  const probe = await w.probe(node)
  const speaker = await probe.turn((cx) => begin(cx, group))
  await w.advance(100)
  return { node, probe, speaker, pid: probe.pid }
}

function changes({ received }: Probe) {
  return received
    .filter(({ type }) => type === GroupChanged.name)
    .map(({ body }) => body as Payload<typeof GroupChanged>)
}

const names = (pids: readonly string[] = []) =>
  pids.map((each) => /@([^~]+)/.exec(each)?.[1]).join()
const seenBy = ({ probe }: { probe: Probe }) => names(changes(probe).at(-1)?.members)

test('members and watchers see all members, oldest first, and no other group', async () => {
  const all = [await member('c'), await member('w', watchGroup), await member('a')]
  await member('x', joinGroup, 'other')
  all.push(await member('b'), await member('late', watchGroup))
  for (const each of all) assert.is(seenBy(each), 'c,a,b')
  assert.equal(
    changes(all[1]!.probe).map(({ joined }) => names(joined)),
    ['c', 'a', 'b'],
  )
})

test('a member leaves when it says so, when it ends, and when its node is killed', async () => {
  const a = await member('a')
  const b = await member('b')
  const c = await member('c')
  const d = await member('d')
  await b.probe.turn((cx) => cx.stop(b.speaker))
  await w.until(() => seenBy(a) === 'a,c,d')
  await w.run(c.node.stop())
  await w.until(() => seenBy(a) === 'a,d')
  await w.crash(d.node)
  await w.until(() => seenBy(a) === 'a')
  await member('d')
  assert.is(seenBy(a), 'a,d')
  assert.equal(
    changes(a.probe).flatMap(({ left }) => names(left) || []),
    ['b', 'c', 'd'],
  )
})

test('the sides of a partition lose each other, and meet again', async () => {
  const a = await member('a')
  const b = await member('b')
  const cut = w.broker.isolate('b')
  await w.until(() => seenBy(a) === 'a' && seenBy(b) === 'b')
  cut.remove()
  await w.until(() => seenBy(a) === 'a,b' && seenBy(b) === 'a,b')
})

const behaviour = table({ label: 'clerk', messages: [], init: () => ({}), handlers: {} })
const children = [
  singleton(child({ id: 'clerk', behaviour, args: undefined, restart: 'permanent' })),
]
const running = (nodes: readonly Node[]) =>
  nodes.flatMap((node) => (node.cell('clerk') ? node.name : [])).join()

test('a singleton runs on the oldest node, and stays there when an earlier one returns', async () => {
  const start = async (name: string) => {
    const node = await w.start(name, { children })
    await w.advance(10)
    return node
  }
  const a = await start('a')
  const b = await start('b')
  const c = await start('c')
  await w.advance(10_000)
  assert.is(running([a, b, c]), 'a')
  await w.crash(a)
  await w.until(() => running([b, c]) === 'b')
  const again = await start('a')
  for (let step = 0; step < 100; step++) {
    await w.advance(100)
    assert.is(running([again, b, c]), 'b')
  }
  const cut = w.broker.isolate('b')
  await w.until(() => running([again, b, c]) === 'b,c')
  cut.remove()
  await w.until(() => running([again, b, c]) === 'b')
})

test('a node that reconnects starts no second singleton, and an orderly end hands it over at once', async () => {
  const starts = []
  const init = (_, cx) => starts.push(cx.node)
  const behaviour = table({ label: 'clerk', messages: [], init, handlers: {} })
  const children = [singleton(child({ id: 'clerk', behaviour, args: undefined }))]
  const a = await w.start('a', { children })
  const b = await w.start('b', { children })
  const probe = await w.probe(b)
  await probe.turn((cx) => watchGroup(cx, 'singleton//clerk'))
  await w.advance(10_000)
  for (const name of ['a', 'b']) {
    w.broker.disconnect(name)
    await w.until(() => seenBy({ probe }) === 'b')
    await w.advance(200)
    w.broker.reconnect(name)
    await w.advance(10_000)
  }
  assert.equal(starts, ['a'])
  await w.run(a.stop())
  await w.advance(100)
  assert.equal(starts, ['a', 'b'])
})

test('each service has a singleton of its own', async () => {
  const start = (name: string) =>
    w.start(name, { children, host: { env: { MESETA_SERVICE: name } } })
  const nodes = [await start('a'), await start('b')]
  await w.advance(10_000)
  assert.is(running(nodes), 'a,b')
})

function fail(): never {
  throw new Error('broken')
}

const failSoon = (_: unknown, cx: Context) => cx.after('fail', 10, fail)

/** The nodes that fail within a minute. The second has its singleton below another supervisor. */
async function failuresWith(init: typeof failSoon, options = {}): Promise<string[]> {
  const behaviour = table({ label: 'clerk', messages: [], init, handlers: {} })
  const clerk = singleton(
    child({ id: 'clerk', behaviour, args: undefined, restart: 'permanent', ...options }),
  )
  const failures: string[] = []
  for (const [name, spec] of Object.entries({ a: clerk, b: supervisor('office', [clerk]) })) {
    await w.start(name, {
      children: [spec],
      onFailure: ({ kind }) => failures.push(`${name} ${kind}`),
    })
    await w.advance(10)
  }
  await w.advance(60_000)
  return failures
}

test('a singleton that keeps crashing ends each node that runs it', async () => {
  assert.equal(await failuresWith(failSoon), ['a intensity', 'b intensity'])
})

test('a singleton that cannot start ends each node that tries', async () => {
  assert.equal(await failuresWith(fail), ['a crashed', 'b crashed'])
})

test('a singleton with a back-off keeps trying, however short that is', async () => {
  assert.equal(await failuresWith(failSoon, { backoff: { minMs: 100, maxMs: 500 } }), [])
})

test('a singleton with a back-off also keeps trying if it cannot start', async () => {
  let starts = 0
  const init = () => (++starts < 40 ? fail() : undefined)
  assert.equal(await failuresWith(init, { backoff: { minMs: 100, maxMs: 500 } }), [])
  assert.is(starts, 40)
})

test('a singleton without a kind of restart runs again after a crash', async () => {
  let starts = 0
  const init = (_: unknown, cx: Context) => (++starts < 2 ? failSoon(_, cx) : undefined)
  assert.equal(await failuresWith(init, { restart: undefined }), [])
  assert.is(starts, 2)
})

test('a significant singleton works once, and then ends its node', async () => {
  const events: string[] = []
  const init = (_: unknown, cx: Context) => {
    events.push('started')
    cx.after('done', 200, () => cx.stop())
  }
  const behaviour = table({ label: 'clerk', messages: [], init, handlers: {} })
  const clerk = singleton(child({ id: 'clerk', behaviour, args: undefined, significant: true }))
  await w.start('a', { children: [clerk], onEnd: ({ detail }) => events.push(`${detail}`) })
  await w.advance(10_000)
  assert.equal(events, ['started', 'clerk has ended'])
})

test('a significant singleton that only moves does not end its node', async () => {
  const children = [
    singleton(child({ id: 'clerk', behaviour, args: undefined, significant: true })),
  ]
  const nodes = [await w.start('a', { children }), await w.start('b', { children })]
  for (let round = 0; round < 2; round++) {
    await w.until(() => running(nodes) === 'a')
    const cut = w.broker.isolate('b')
    await w.until(() => running(nodes) === 'a,b')
    cut.remove()
  }
})

test.run()
