/** Election on in-memory nodes: who leads, from when on, and until when. */
import { election } from '../../actors/election/index.ts'
import { log } from '../../actors/log/index.ts'
import { ChangeMembers, Elect, PromiseRequest } from '../../protocol/log/index.ts'
import { Elected } from '../../protocol/master/election.ts'
import { child, type Node, pid, supervisor, table } from '../../src/runtime/index.ts'
import { Crash } from '../support/actors.ts'
import { type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('election')
const LEASE_MS = 2_000
const FENCE = 'leadership'

interface Reign {
  readonly node: string
  readonly epoch: number
  readonly fromMs: number
  /** When it last did something as the leader. */
  lastMs: number
}

interface Masters {
  readonly w: World
  readonly nodes: Map<string, Node>
  /** In the order of their beginning. */
  readonly reigns: Reign[]
  /** A node that is not one of the first waits to be added. */
  start(name: string, leaseMs?: number): Promise<void>
  crash(name: string): Promise<void>
  /** Waits for the `n`th reign. */
  reign(n: number, limitMs?: number): Promise<Reign>
}

/** Nodes with a log, an election, and a leader that acts every 10 ms as long as it may. */
async function masters(size: number, seed = 1, latencyMs = () => 0): Promise<Masters> {
  const w = world({ seed, broker: { latencyMs } })
  const names = ['a', 'b', 'c'].slice(0, size)
  const nodes = new Map<string, Node>()
  const reigns: Reign[] = []
  const leader = (node: string) =>
    child({
      id: 'leader',
      args: undefined,
      restart: 'permanent',
      fence: FENCE,
      behaviour: table<undefined, readonly [typeof Elected, typeof Crash]>({
        label: 'leader',
        messages: [Elected, Crash],
        init: () => undefined,
        handlers: {
          ELECTED(_state, { epoch }, cx) {
            const reign = { node, epoch, fromMs: cx.monotonic(), lastMs: cx.monotonic() }
            reigns.push(reign)
            const act = () => {
              reign.lastMs = cx.monotonic()
              cx.after('act', 10, act)
            }
            act()
          },
          CRASH(_state, { why }) {
            throw new Error(why)
          },
        },
      }),
    })
  const m: Masters = {
    w,
    nodes,
    reigns,
    async start(name, leaseMs = LEASE_MS) {
      const members = { node: name, replicas: names, join: !names.includes(name) }
      const children = [
        log({ ...members, path: '/log', leaseMs }),
        log({ ...members, id: 'data', path: '/data' }),
        supervisor(
          'leadership',
          [
            election({
              node: name,
              leaseMs,
              leader: pid('leader', name),
              fence: FENCE,
              dataLog: 'data',
            }),
            leader(name),
          ],
          { strategy: 'one_for_all', intensity: 100, periodMs: 1_000 },
        ),
      ]
      nodes.set(name, await w.start(name, { children }))
    },
    async crash(name) {
      await w.crash(nodes.get(name) as Node)
      nodes.delete(name)
    },
    async reign(n, limitMs = 20_000) {
      await w.until(() => reigns.length >= n, limitMs)
      return reigns[n - 1] as Reign
    },
  }
  await Promise.all(names.map((name) => m.start(name)))
  return m
}

/** No two act at the same time, and whoever comes later has the higher epoch. */
function assertExclusive({ reigns }: Masters): void {
  for (const [i, reign] of reigns.entries()) {
    const next = reigns[i + 1]
    if (next === undefined) return
    assert.ok(
      reign.lastMs <= next.fromMs,
      `${reign.node} acts at ${reign.lastMs}, ${next.node} leads from ${next.fromMs} on`,
    )
    assert.ok(reign.epoch < next.epoch)
  }
}

test('one of three masters leads, and stays the leader', async () => {
  const m = await masters(3)
  await m.reign(1)
  await m.w.advance(60_000)
  assert.is(m.reigns.length, 1)
  assert.ok(m.reigns[0]!.lastMs > 60_000, 'it acts all the time')
  await m.w.stop()
})

test('a single master leads at once, also after a restart', async () => {
  const m = await masters(1)
  await m.reign(1, 300)
  await m.w.advance(1_000)
  await m.crash('a')
  const before = m.w.clock.monotonic()
  await m.start('a')
  const second = await m.reign(2)
  assert.ok(second.fromMs - before < 300, 'nobody else could hold a lease')
  await m.w.stop()
})

test('a dead leader is replaced when its lease has ended, and not before', async () => {
  for (const seed of [1, 2, 3, 4, 5]) {
    const m = await masters(3, seed)
    const first = await m.reign(1)
    await m.w.advance(5_000)
    const diedMs = m.w.clock.monotonic()
    await m.crash(first.node)
    const second = await m.reign(2)
    const after = second.fromMs - diedMs
    assert.ok(after > LEASE_MS * 0.7 && after < LEASE_MS * 1.5, `after ${after} ms`)
    assertExclusive(m)
    await m.w.stop()
  }
})

test('a follower says once that there is no leader, when a majority is gone', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  const [survivor, other] = ['a', 'b', 'c'].filter((name) => name !== first.node)
  const told = () => m.w.troubles(survivor!).filter(({ message }) => /no leader/.test(message))
  await m.crash(first.node)
  await m.crash(other!)
  await m.w.advance(5_000)
  assert.equal(told(), [], 'elections take some time')
  await m.w.advance(60_000)
  assert.is(told().length, 1)
  await m.w.stop()
})

test('a leader that shuts down hands over before its lease ends', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  await m.w.advance(5_000)
  const stoppedMs = m.w.clock.monotonic()
  await m.w.run((m.nodes.get(first.node) as Node).stop())
  const second = await m.reign(2)
  assert.ok(second.fromMs - stoppedMs < LEASE_MS / 2, `after ${second.fromMs - stoppedMs} ms`)
  assertExclusive(m)
  await m.w.stop()
})

test('an isolated leader stops before another begins, and follows when it is back', async () => {
  for (const seed of [1, 2, 3, 4, 5]) {
    const m = await masters(3, seed)
    const first = await m.reign(1)
    await m.w.advance(5_000)
    const cut = m.w.broker.isolate(first.node)
    const second = await m.reign(2)
    assert.is.not(second.node, first.node)
    await m.w.advance(10_000)
    cut.remove()
    await m.w.advance(20_000)
    assert.is(m.reigns.length, 2, 'it does not disturb the one who leads')
    assertExclusive(m)
    await m.w.stop()
  }
})

test('two candidates that split the votes do not do so for ever', async () => {
  for (let seed = 1; seed <= 12; seed++) {
    let latencyMs = 3
    const m = await masters(3, seed, () => latencyMs)
    const first = await m.reign(1)
    await m.w.advance(5_000)
    m.w.broker.isolate(first.node)
    await m.reign(2)
    assertExclusive(m)
    latencyMs = 0
    await m.w.advance(10)
    await m.w.stop()
  }
})

test('a leader with an expired lease continues if the others answer in time', async () => {
  for (const seed of [1, 2, 3, 4, 5]) {
    const m = await masters(3, seed)
    const first = await m.reign(1)
    await m.w.advance(5_000)
    const cut = m.w.broker.isolate(first.node)
    await m.w.advance(LEASE_MS * 1.5)
    const pausedMs = first.lastMs
    assert.ok(m.w.clock.monotonic() - pausedMs > LEASE_MS * 0.4, 'it does nothing without a lease')
    cut.remove()
    await m.w.advance(20_000)
    assert.is(m.reigns.length, 1, 'nobody else was elected')
    assert.ok(m.w.clock.monotonic() - first.lastMs < 100, 'it acts again')
    await m.w.stop()
  }
})

test('a returning isolated follower does not disturb the leader', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  const follower = ['a', 'b', 'c'].find((name) => name !== first.node) as string
  const cut = m.w.broker.isolate(follower)
  await m.w.advance(30_000)
  cut.remove()
  await m.w.advance(30_000)
  assert.is(m.reigns.length, 1)
  await m.w.stop()
})

test("after a crash of the leader's services its node may lead again at once, with a higher epoch", async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  await m.w.advance(5_000)
  const probe = await m.w.probe(m.nodes.get(first.node) as Node)
  const crashedMs = m.w.clock.monotonic()
  await probe.send(pid('leader', first.node), Crash, { why: 'test' })
  const second = await m.reign(2)
  assert.ok(second.fromMs - crashedMs < LEASE_MS / 2)
  assertExclusive(m)
  await m.w.stop()
})

test('restarted replicas remember no lease, and wait as long as one could last', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  await m.w.advance(5_000)
  const others = ['a', 'b', 'c'].filter((name) => name !== first.node)
  // The leader hears nothing of its followers, who have forgotten what they granted.
  const cut = m.w.broker.isolate(first.node)
  for (const name of others) await m.crash(name)
  for (const name of others) await m.start(name)
  await m.reign(2)
  await m.w.advance(5_000)
  assertExclusive(m)
  cut.remove()
  await m.w.stop()
})

test('there is no leader without a quorum, and a new one when the quorum returns', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  const others = ['a', 'b', 'c'].filter((name) => name !== first.node)
  for (const name of others) await m.crash(name)
  await m.w.advance(10_000)
  const { lastMs } = m.reigns[0]!
  assert.ok(m.w.clock.monotonic() - lastMs > 5_000, 'it stopped')
  await m.start(others[0] as string)
  await m.reign(2)
  assertExclusive(m)
  await m.w.stop()
})

test('a writer without a lease does not replace the lease holder, on whichever node', async () => {
  const m = await masters(3)
  await m.reign(1)
  for (const [name, node] of m.nodes) {
    const probe = await m.w.probe(node)
    const outcome = await probe.ask(pid('log-writer', name), Elect, {}, { timeoutMs: 10_000 })
    assert.is(outcome.ok ? 'elected' : outcome.error.code, 'LOG_LEASED', name)
  }
  await m.w.advance(10_000)
  assert.is(m.reigns.length, 1)
  await m.w.stop()
})

const SHORT_MS = LEASE_MS / 5

async function join(m: Masters, node: string, leaseMs: number): Promise<void> {
  await m.start(node, leaseMs)
  const probe = await m.w.probe(m.nodes.get('a') as Node)
  for (let attempt = 0; attempt < 20; attempt++) {
    const outcome = await probe.ask(pid('log', 'a'), ChangeMembers, { change: 'add', node })
    if (outcome.ok && outcome.value.waiting === undefined) return
    await m.w.advance(500)
  }
  assert.unreachable(`${node} was not added`)
}

/** Cuts the leader off, and returns for how long it still acts. */
async function isolate({ w }: Masters, reign: Reign): Promise<number> {
  const cutMs = w.clock.monotonic()
  w.broker.isolate(reign.node)
  await w.advance(LEASE_MS * 2)
  return reign.lastMs - cutMs
}

test('a second master joins with a shorter lease, and the leader continues under that one', async () => {
  const m = await masters(1)
  const first = await m.reign(1)
  await join(m, 'b', SHORT_MS)
  for (let step = 0; step < 200; step++) {
    await m.w.advance(50)
    assert.ok(m.w.clock.monotonic() - first.lastMs <= 10, 'it acts without a pause')
  }
  const warnings = m.w.troubles('a').filter(({ message }) => /shorter lease/.test(message))
  assert.is(warnings.length, 1)
  assert.ok((await isolate(m, first)) < SHORT_MS)
  await m.w.stop()
})

test('two masters with different leases elect a leader, whichever of them restarts', async () => {
  const m = await masters(2)
  await m.reign(1)
  for (const name of ['b', 'a']) {
    await m.crash(name)
    await m.w.advance(10_000)
    await m.start(name, name === 'b' ? SHORT_MS : LEASE_MS)
    const reign = await m.reign(m.reigns.length + 1)
    await m.w.advance(10_000)
    assert.ok(m.w.clock.monotonic() - reign.lastMs <= 10, 'it still leads')
  }
  assertExclusive(m)
  await m.w.stop()
})

test('one short lease among three counts only while the quorum needs that master', async () => {
  for (const isNeeded of [false, true]) {
    const m = await masters(1)
    const first = await m.reign(1)
    await join(m, 'b', SHORT_MS)
    await join(m, 'c', LEASE_MS)
    const cut = isNeeded ? m.w.broker.isolate('c') : undefined
    await m.w.advance(10_000)
    assert.ok(m.w.clock.monotonic() - first.lastMs <= 10, 'it still leads')
    cut?.remove()
    assert.is((await isolate(m, first)) < SHORT_MS, isNeeded)
    await m.reign(2)
    assertExclusive(m)
    await m.w.stop()
  }
})

/** Fills the disk of a node, and lets one of its replicas find out. */
async function fill({ w, nodes }: Masters, node: string, id: string): Promise<void> {
  w.ports(node).storage.setFull(true)
  const probe = await w.probe(nodes.get(node) as Node)
  const request = { proposal: 100, position: 1_000 }
  await probe.turn((cx) => cx.ask(pid(id, node), PromiseRequest, request, {}, () => undefined))
}

for (const id of ['log', 'data']) {
  test(`a leader that cannot write "${id}" hands over at once, and leads again only with room`, async () => {
    const m = await masters(3)
    const first = await m.reign(1)
    await m.w.advance(5_000)
    await fill(m, first.node, id)
    const second = await m.reign(2, LEASE_MS)
    assert.is.not(second.node, first.node)
    await m.w.advance(30_000)
    assert.is(m.reigns.length, 2)
    m.w.ports(first.node).storage.setFull(false)
    await m.crash(second.node)
    await m.reign(3)
    assertExclusive(m)
    await m.w.stop()
  })
}

test('a leader with a full disk stays if no other could write either', async () => {
  const m = await masters(3)
  const first = await m.reign(1)
  await m.w.advance(5_000)
  await fill(m, first.node === 'a' ? 'b' : 'a', 'data')
  await fill(m, first.node, 'data')
  const filledMs = first.lastMs
  await m.w.advance(30_000)
  assert.ok(first.lastMs > filledMs + 29_000)
  await m.w.stop()
})

test('the only node leads again when its disk has room', async () => {
  const m = await masters(1)
  await m.reign(1)
  await fill(m, 'a', 'log')
  await m.w.advance(120_000)
  assert.is(m.reigns.length, 1)
  m.w.ports('a').storage.setFull(false)
  await m.reign(2)
  await m.w.stop()
})

test.run()
