/** A replicated state while the disk of the node that serves it takes no writes. */
import { replicatedState } from '../../actors/state/index.ts'
import { Positions } from '../../protocol/log.ts'
import { FetchVariable, LocateState, StoreVariable } from '../../protocol/state.ts'
import { type Node, pid } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a replicated state on a frozen disk')
const replicas = ['a', 'b', 'c']
const patiently = { timeoutMs: 50_000 }

async function cluster() {
  const w = world()
  const client = await w.probe(await w.start('client'))
  let thawed: PromiseWithResolvers<void> | undefined
  const { storage } = w.ports('a')
  const open = storage.open.bind(storage)
  storage.open = async (path) => {
    const store = await open(path)
    const commit = store.commit.bind(store)
    store.commit = async (operations) => {
      await thawed?.promise
      return commit(operations)
    }
    return store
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
  return {
    w,
    ask,
    stateOf,
    freeze() {
      thawed = Promise.withResolvers()
    },
    thaw: () => thawed?.resolve(),
    write: (name: string) => ask(StoreVariable, { name, version: '', value: Buffer.from(name) }),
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
  await w.advance(5000)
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
  await w.advance(5000)
  const { value } = await ask(FetchVariable, { name: 'after 19 s' })
  assert.is(Buffer.from(value).toString(), 'after 19 s')
  assert.is(stateOf('a').phase, 'open')
  await w.stop()
})

test.run()
