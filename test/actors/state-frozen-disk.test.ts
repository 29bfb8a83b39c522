/** A replicated state while disks take no writes, or take them slowly. */
import { replicatedState } from '../../actors/state/index.ts'
import { Positions } from '../../protocol/log/index.ts'
import { FetchVariable, LocateState, StoreVariable } from '../../protocol/state/index.ts'
import { type Node, type Pid, pid } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a replicated state on a frozen disk')
const replicas = ['a', 'b', 'c']
const patiently = { timeoutMs: 50_000 }

async function cluster() {
  let latencyMs = 0
  const w = world({ broker: { latencyMs: () => latencyMs } })
  const client = await w.probe(await w.start('client'))
  /** By node: what each commit waits for. */
  const delays = new Map<string, () => Promise<void>>()
  const thaws = new Map<string, () => void>()
  for (const name of replicas) {
    const { storage } = w.ports(name)
    const open = storage.open.bind(storage)
    storage.open = async (path) => {
      const store = await open(path)
      const commit = store.commit.bind(store)
      store.commit = async (operations) => {
        await delays.get(name)?.()
        return commit(operations)
      }
      return store
    }
  }
  const nodes = new Map<string, Node>()
  for (const name of replicas)
    nodes.set(name, await w.start(name, { children: [replicatedState({ replicas })] }))
  const stateOf = (name: string) => nodes.get(name)!.cell('state-server')!.snapshot.context.state
  const phaseOf = (node: Node) => node.cell('state')?.snapshot.value
  await w.until(() => nodes.values().every((node) => phaseOf(node) !== 'waiting'))
  await w.advance(2000)
  /** The answer, and how long it took. */
  const ask = async (message, body, to = pid('state', 'c')) => {
    const beginMs = w.clock.monotonic()
    const outcome = await client.ask(to, message, body, patiently)
    assert.ok(outcome.ok, JSON.stringify(outcome))
    return { ...outcome.value, tookMs: w.clock.monotonic() - beginMs }
  }
  const write = (name: string, to?: Pid) =>
    ask(StoreVariable, { name, version: '', value: Buffer.from(name) }, to)
  const pause = (ms: number) => new Promise<void>((resolve) => w.clock.setTimeout(resolve, ms))
  let written = 0
  return {
    w,
    ask,
    client,
    stateOf,
    write,
    pause,
    elections: () => replicas.map((name) => stateOf(name).elections),
    freeze(names = ['a']) {
      for (const name of names) {
        const thawed = Promise.withResolvers<void>()
        thaws.set(name, thawed.resolve)
        delays.set(name, () => thawed.promise)
      }
    },
    thaw(names = replicas) {
      for (const name of names) {
        delays.delete(name)
        thaws.get(name)?.()
      }
    },
    setLatency(ms: number) {
      latencyMs = ms
    },
    slowDown: (name: string, ms: number) => delays.set(name, () => pause(ms)),
    /** Writes through each node in turn, and returns the longest request. */
    async keepWriting(ms: number) {
      let longestMs = 0
      for (const endMs = w.clock.monotonic() + ms; w.clock.monotonic() < endMs; written++) {
        const { tookMs } = await write(`${written}`, pid('state', replicas[written % 3]!))
        longestMs = Math.max(longestMs, tookMs)
        await w.advance(500)
      }
      return longestMs
    },
  }
}

test('the writer keeps its role, and reads old values from the other replicas', async () => {
  const { w, ask, write, stateOf, freeze, thaw } = await cluster()
  await write('before')
  freeze()
  assert.ok((await write('during')).tookMs < 500)
  await w.advance(3000)
  for (const name of ['before', 'during']) {
    stateOf('a').catalog.values.clear()
    const { value, tookMs } = await ask(FetchVariable, { name })
    assert.is(Buffer.from(value).toString(), name)
    assert.ok(tookMs < 500, `${tookMs} ms`)
  }
  assert.is((await ask(LocateState, { confirms_server: true })).server, 'a')
  thaw()
  await w.stop()
})

test('a node that cannot store its own election leaves the state to another, until the thaw', async () => {
  const { w, ask, write, stateOf, freeze, thaw } = await cluster()
  assert.is(stateOf('a').phase, 'idle')
  freeze()
  const { tookMs } = await ask(FetchVariable, { name: 'first' })
  assert.ok(tookMs < 3000, `${tookMs} ms`)
  await write('first')
  assert.is(stateOf('b').phase, 'open')
  thaw()
  await w.advance(15_000)
  const { value } = await ask(FetchVariable, { name: 'first' })
  assert.is(Buffer.from(value).toString(), 'first')
  assert.is(stateOf('a').phase, 'open')
  await w.stop()
})

test('in a long freeze, the writer hands over, and its replica catches up afterwards', async () => {
  const { w, ask, write, stateOf, freeze, thaw } = await cluster()
  const positionsOf = (name: string) => ask(Positions, {}, pid('state-log', name))
  await write('before')
  freeze()
  for (let second = 0; second < 20; second++) {
    const { tookMs } = await write(`after ${second} s`)
    assert.ok(tookMs < 500, `${tookMs} ms after ${second} s`)
    await w.advance(1000)
  }
  assert.is(stateOf('b').phase, 'open')
  assert.ok((await positionsOf('a')).learned < (await positionsOf('b')).learned - 5)
  thaw()
  await w.advance(15_000)
  const { value } = await ask(FetchVariable, { name: 'after 19 s' })
  assert.is(Buffer.from(value).toString(), 'after 19 s')
  assert.is(stateOf('a').phase, 'open')
  await w.stop()
})

test('a node whose disk hangs starts no election, which would split the vote on a write', async () => {
  const { w, client, write, keepWriting, stateOf, freeze, thaw, setLatency } = await cluster()
  await write('before')
  freeze()
  await keepWriting(8000)
  assert.equal([stateOf('a').phase, stateOf('b').phase], ['idle', 'open'])
  setLatency(2)
  // As from a node that has not switched yet. A request for promises would reach c before the write, and b after it.
  await client.turn((cx) =>
    cx.ask(pid('state-server', 'a'), FetchVariable, { name: 'before' }, {}, () => {}),
  )
  await w.advance(1)
  const { tookMs } = await write('after', pid('state', 'b'))
  assert.ok(tookMs < 100, `${tookMs} ms`)
  assert.is(stateOf('b').elections, 1)
  setLatency(0)
  thaw()
  await w.advance(100)
  await w.stop()
})

test('a node takes its role back only when its disk has worked for 10 s', async () => {
  const { w, write, keepWriting, elections, freeze, thaw, slowDown } = await cluster()
  await write('before')
  freeze()
  await keepWriting(8000)
  thaw()
  slowDown('a', 2500)
  assert.ok((await keepWriting(15_000)) < 100)
  thaw()
  await keepWriting(8000)
  assert.equal(elections(), [1, 1, 0])
  await keepWriting(6000)
  assert.equal(elections(), [2, 1, 0])
  await w.stop()
})

test('a writer whose disk is only slow keeps its role', async () => {
  const { w, write, keepWriting, elections, thaw, slowDown } = await cluster()
  await write('before')
  slowDown('a', 2500)
  assert.ok((await keepWriting(15_000)) < 100)
  assert.equal(elections(), [1, 0, 0])
  thaw()
  await w.advance(2500)
  await w.stop()
})

for (const frozenMs of [3000, 8000])
  test(`when all disks hang for ${frozenMs} ms, the writer goes on at the thaw`, async () => {
    const { w, write, keepWriting, pause, elections, freeze, thaw } = await cluster()
    await write('before')
    freeze(replicas)
    void pause(frozenMs).then(() => thaw())
    assert.ok((await write('during')).tookMs < frozenMs + 100)
    assert.ok((await keepWriting(12_000)) < 100)
    assert.equal(elections(), [1, 0, 0])
    await w.stop()
  })

test("when all disks hang and only the writer's stays so, another node takes over", async () => {
  const { w, write, keepWriting, pause, elections, freeze, thaw } = await cluster()
  await write('before')
  freeze(replicas)
  void pause(3000).then(() => thaw(['b', 'c']))
  await write('during')
  assert.ok((await keepWriting(5000)) < 500)
  assert.equal(elections(), [1, 1, 0])
  thaw()
  await w.stop()
})

test.run()
