/** A singleton on nodes with a replicated state, where a lease keeps its copies apart. */
import { replicatedState } from '../../actors/state/index.ts'
import {
  ExpungeVariable,
  FetchVariable,
  LEASE_PREFIX,
  ListVariables,
  SnapshotVariables,
} from '../../protocol/state/index.ts'
import {
  type Context,
  child,
  type ExitReason,
  type Node,
  pid,
  singleton,
  table,
} from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { hostClock } from '../simulation/host-clock.ts'
import { hostTransport } from '../simulation/host-transport.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the lease of a singleton')
const replicas = ['a', 'b', 'c']

/** The singleton acts ten times a second. It runs on a, the oldest node. */
async function begin({ isStateLast = false } = {}) {
  const w = world()
  /** The nodes on which it has acted, in order, and when it last did. */
  const acts = { nodes: [] as string[], lastMs: 0, ends: 0, endsAtStarts: [] as number[] }
  const act = (cx: Context) => {
    if (acts.nodes.at(-1) !== cx.node) acts.nodes.push(cx.node)
    acts.lastMs = w.clock.monotonic()
    cx.after('act', 100, () => act(cx))
    return {}
  }
  const behaviour = table<object, readonly [], undefined>({
    label: 'one',
    messages: [],
    init(_args, cx) {
      acts.endsAtStarts.push(acts.ends)
      return act(cx)
    },
    handlers: {},
    stopping(_state, cx) {
      acts.ends++
      cx.stop()
    },
  })
  const nodes = new Map<string, Node>()
  const clocks = new Map(replicas.map((name) => [name, hostClock(w.clock, 0, 1)]))
  const failures: string[] = []
  for (const [name, clock] of clocks) {
    const power = { isOff: false, noticeMs: () => 0 }
    const own = w.ports(name)
    const transport = hostTransport(own.transport, w.clock, clock, power, (_, data) => data)
    const one = singleton(child({ id: 'one', behaviour, args: undefined }))
    const state = replicatedState({ replicas })
    const late = child({ id: 'late', behaviour: starting(state), args: undefined })
    const children = isStateLast ? [one, late] : [state, one]
    const onFailure = () => void failures.push(name)
    nodes.set(
      name,
      await w.start(name, { ports: { ...own, clock, transport }, children, onFailure }),
    )
    await w.advance(10)
  }
  await w.advance(10_000)
  assert.equal(acts.nodes, ['a'])
  const actsNow = () => w.clock.monotonic() - acts.lastMs <= 100
  return { w, acts, actsNow, nodes, clocks, failures }
}

/** Starts a child a moment after its own start. */
function starting(spec: Parameters<Context['spawn']>[0]) {
  return table<object, readonly [], undefined>({
    label: 'late',
    messages: [],
    init(_args, cx) {
      cx.after('start', 100, () => cx.spawn(spec))
      return {}
    },
    handlers: {},
  })
}

for (const isStateLast of [false, true]) {
  const order = isStateLast ? ', also if the state starts after it' : ''
  test(`the copy on a node that is cut off has stopped before another one acts${order}`, async () => {
    const { w, acts, actsNow, failures } = await begin({ isStateLast })
    const isolation = w.broker.isolate('a')
    await w.advance(25_000)
    assert.equal([acts.nodes, actsNow()], [['a', 'b'], true])
    isolation.remove()
    await w.advance(15_000)
    assert.equal([acts.nodes, actsNow(), failures], [['a', 'b', 'a'], true, []])
    await w.stop()
  })
}

test('a copy that was frozen takes no turn once another one has acted', async () => {
  const { w, acts, actsNow, clocks, failures } = await begin()
  clocks.get('a')!.pause()
  await w.advance(25_000)
  assert.equal(acts.nodes, ['a', 'b'])
  clocks.get('a')!.resume()
  await w.advance(15_000)
  // The oldest node starts a new copy, after the one on b has stopped in order.
  assert.equal([acts.nodes, acts.ends, actsNow(), failures], [['a', 'b', 'a'], 1, true, []])
  await w.stop()
})

test('a node that is frozen between taking the lease and starting its copy waits for its turn again', async () => {
  const { w, acts, actsNow, nodes, clocks } = await begin()
  // After these restarts, b is the oldest node.
  for (const node of ['b', 'c', 'a'].map((name) => nodes.get(name)!)) {
    node.registry.stop(node.cell('one-singleton')!, { kind: 'shutdown' })
    await w.advance(10)
  }
  // It finds the lease free while it still listens for older nodes.
  const probe = await w.probe(nodes.get('a')!)
  const name = `${LEASE_PREFIX}one`
  const { version } = (await probe.ask(pid('state', 'a'), FetchVariable, { name })).value
  await probe.ask(pid('state', 'a'), ExpungeVariable, { name, version })
  await w.advance(1_000)
  clocks.get('b')!.pause()
  await w.advance(25_000)
  assert.equal([acts.nodes, acts.ends], [['a', 'c'], 1])
  clocks.get('b')!.resume()
  await w.advance(15_000)
  assert.equal([acts.nodes, actsNow()], [['a', 'c', 'b'], true])
  assert.equal(acts.endsAtStarts, [0, 1, 2], 'each copy starts after all others have ended')
  await w.stop()
})

test('without a quorum it pauses, and the same copy goes on afterwards', async () => {
  const { w, acts, actsNow, nodes } = await begin()
  const copy = nodes.get('a')!.cell('one')
  const isolations = replicas.map((name) => w.broker.isolate(name))
  await w.advance(4_000)
  assert.not.ok(actsNow())
  for (const isolation of isolations) isolation.remove()
  await w.advance(15_000)
  assert.equal([acts.nodes, actsNow()], [['a'], true])
  assert.ok(nodes.get('a')!.cell('one') === copy)
  await w.stop()
})

test('after an orderly stop, the next node does not wait for the lease to expire', async () => {
  const { w, acts, nodes } = await begin()
  const stoppedMs = w.clock.monotonic()
  await w.run(nodes.get('a')!.stop())
  await w.until(() => acts.nodes.length > 1)
  assert.equal([acts.nodes, acts.ends], [['a', 'b'], 1])
  assert.ok(acts.lastMs - stoppedMs < 2_500, `${acts.lastMs - stoppedMs} ms`)
  await w.stop()
})

test('lists and snapshots of the state leave the lease out', async () => {
  const { w, nodes } = await begin()
  const probe = await w.probe(nodes.get('b')!)
  const list = (prefix: string) => probe.ask(pid('state', 'b'), ListVariables, { prefix })
  for (const prefix of ['', '@'])
    assert.equal(await list(prefix), { ok: true, value: { names: [] } })
  assert.equal(await list(LEASE_PREFIX), { ok: true, value: { names: [`${LEASE_PREFIX}one`] } })
  const snapshot = await probe.ask(pid('state', 'b'), SnapshotVariables, {})
  assert.equal(snapshot.ok && snapshot.value.count, 0)
  await w.stop()
})

/** Starts nodes a, b, ... with a singleton, and each with these replicas. Returns why nodes have failed, by name. */
async function failuresWith(...lists: Array<string[] | undefined>) {
  const w = world()
  const behaviour = table({ label: 'one', messages: [], init: () => ({}), handlers: {} })
  const failures: Record<string, ExitReason> = {}
  for (const [index, replicas] of lists.entries()) {
    const name = 'abc'[index]
    const children = [singleton(child({ id: 'one', behaviour })), replicatedState({ replicas })]
    await w.start(name, { children, onFailure: (reason) => (failures[name] = reason) })
    await w.advance(5000)
  }
  await w.stop()
  return failures
}

test('a node that would share a singleton, but not its state, is refused', async () => {
  const { b, ...others } = await failuresWith(undefined, undefined)
  assert.equal([others, b.lasting], [{}, true])
  assert.match(b.detail, /singleton one with the node a, but not its state.*replicas: \['a', 'b'\]/)
})

test('nodes share a singleton while their state grows or changes its members', async () => {
  assert.equal(await failuresWith(undefined, ['a', 'b'], ['b', 'c']), {})
})

test.run()
