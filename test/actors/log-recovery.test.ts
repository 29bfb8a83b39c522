import { log } from '../../actors/log/index.ts'
import { recordKey } from '../../actors/log/replica/records.ts'
import { CatchUp, Initialize, Positions, PromiseRequest, Read } from '../../protocol/log/index.ts'
import { stream } from '../../src/adapters/index.ts'
import type { MemoryStorage } from '../../src/adapters/memory/memory-store.ts'
import { hasQuorum, logsAmong } from '../../src/backup/replicas.ts'
import { CommandError } from '../../src/base/command-error.ts'
import type { Ask } from '../../src/framework/asking.ts'
import { type Ports, pid, type StoreOperation } from '../../src/runtime/index.ts'
import {
  append,
  appendAll,
  changeMembers,
  cluster,
  contents,
  elect,
  generationOf,
  numbered,
  PATH,
} from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('log: recovery')

test('a replica that lost its disk does not vote until it has caught up', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const items = numbered(40)
  await appendAll(c, probe, 'a', epoch, items)
  await c.wipe('c')
  const cut = c.w.broker.isolate('c')
  await c.start('c')
  assert.is((await c.positions('c')).status, 'EMPTY')
  const alone = await c.probe('c')
  const ignored = await alone.ask(pid('log', 'c'), PromiseRequest, { proposal: 1_000 })
  assert.equal(ignored, { ok: true, value: { type: 'IGNORED' } })
  cut.remove()
  await c.untilStatus('c', 'VOTING')
  assert.ok((await c.positions('c')).learned >= items.length - 1)
  // It counts again: with one of the others away it makes the quorum.
  await c.crash('b')
  const next = await elect(c, probe, 'a')
  assert.ok((await append(probe, 'a', next, 'with c')).ok)
  assert.equal(await contents(c, 'c'), [...items, 'with c'])
  await c.w.stop()
})

test('a replica with a new disk learns its former promises', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await append(probe, 'a', epoch, 'x')
  const before = generationOf(c, 'c')
  await c.wipe('c')
  await c.start('c')
  await c.untilStatus('c', 'VOTING')
  const lower = await probe.ask(pid('log', 'c'), PromiseRequest, { proposal: epoch })
  assert.is(lower.ok && lower.value.type, 'REJECT')
  const higher = await probe.ask(pid('log', 'b'), PromiseRequest, { proposal: epoch + 10 })
  // Voters tell about the loss with every answer, so that what `c` said before does not count.
  assert.ok(higher.ok && higher.value.type === 'ACCEPT')
  assert.ok((higher.value.generations.c ?? 0) > before)
  await c.w.stop()
})

const damages: Array<[string, (stored: Map<string, Uint8Array>) => StoreOperation[]]> = [
  [
    'a changed byte',
    (stored) => {
      const value = stored.get(recordKey(3)) as Uint8Array
      value[value.length - 1] = (value[value.length - 1] as number) ^ 1
      return [{ type: 'put', key: recordKey(3), value }]
    },
  ],
  [
    'a record cut short',
    (stored) => [
      {
        type: 'put',
        key: recordKey(3),
        value: (stored.get(recordKey(3)) as Uint8Array).slice(0, 6),
      },
    ],
  ],
  [
    'two records swapped',
    (stored) => [
      { type: 'put', key: recordKey(3), value: stored.get(recordKey(4)) as Uint8Array },
      { type: 'put', key: recordKey(4), value: stored.get(recordKey(3)) as Uint8Array },
    ],
  ],
  ['a lost record', () => [{ type: 'delete', key: recordKey(3) }]],
  ['lost metadata', () => [{ type: 'delete', key: 'metadata' }]],
]

for (const [damage, of] of damages) {
  test(`${damage}: the replica reports it, does not vote, and is refilled by the others`, async () => {
    const c = await cluster(3)
    const probe = await c.probe('a')
    const epoch = await elect(c, probe, 'a')
    const items = numbered(10)
    await appendAll(c, probe, 'a', epoch, items)
    await c.w.advance(1_000)
    await c.crash('c')
    const store = await c.w.ports('c').storage.open(PATH)
    const stored = new Map(await store.range(recordKey(0), recordKey(100)))
    await store.close()
    await c.tamper('c', of(stored))
    const cut = c.w.broker.isolate('c')
    await c.start('c')
    assert.is((await c.positions('c')).status, 'CORRUPT')
    assert.ok(c.w.troubles('c').some(({ message }) => message.includes('corrupt')))
    cut.remove()
    await c.untilStatus('c', 'VOTING')
    assert.equal(await contents(c, 'c'), items)
    await c.w.stop()
  })
}

for (const size of [1, 3]) {
  test(`a reader sees entries acknowledged just before ${size} of ${size} nodes were killed`, async () => {
    const c = await cluster(size)
    const probe = await c.probe('a')
    const epoch = await elect(c, probe, 'a')
    const items = numbered(5)
    await appendAll(c, probe, 'a', epoch, items)
    for (const name of c.names) await c.crash(name)
    for (const name of c.names) await c.start(name)
    for (const name of c.names) assert.equal(await contents(c, name), items)
    await c.w.stop()
  })
}

test('a partly lost store is set aside, and the other replicas fill a new one', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const items = numbered(10)
  await appendAll(c, probe, 'a', epoch, items)
  await c.crash('c')
  const { storage } = c.w.ports('c')
  storage.damage(PATH)
  await c.start('c')
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), items)
  const [said, ...others] = c.w.troubles('c')
  assert.match(said?.message ?? '', 'moved the corrupt log aside')
  assert.equal(others, [])
  assert.ok(storage.contents(String(said?.fields.aside)).size > items.length)
  await c.w.stop()
})

for (const [damage, of] of Object.entries({
  'a part is gone': (storage: MemoryStorage) => storage.damage(PATH),
  'a byte has changed': (storage: MemoryStorage) => storage.flipBit(PATH, stream(1, 'flip')),
})) {
  test(`the node of a log's only replica ends where ${damage}, and leaves the disk as it is`, async () => {
    const c = await cluster(1)
    const probe = await c.probe('a')
    await append(probe, 'a', await elect(c, probe, 'a'), 'precious')
    await c.crash('a')
    const { storage } = c.w.ports('a')
    of(storage)
    const changes = storage.changes(PATH)
    for (let starts = 0; starts < 2; starts++) {
      await c.start('a')
      await c.w.advance(1_000)
      assert.is(c.nodes.get('a')?.whereis('root'), undefined)
      assert.match(c.w.troubles('a').at(-1)?.message ?? '', /is damaged and has no other replica/)
      await c.crash('a')
    }
    assert.is(storage.changes(PATH), changes)
    await c.w.stop()
  })
}

test('a replica with an older copy of its disk reports it, and is refilled', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const items = numbered(10)
  await appendAll(c, probe, 'a', epoch, items.slice(0, 5))
  const copy = c.w.ports('c').storage.backup()
  await appendAll(c, probe, 'a', epoch, items.slice(5))
  await c.w.advance(2_000)
  // Even those that were started again since remember what they heard of its votes.
  for (const name of c.names) await c.crash(name)
  copy.restore()
  for (const name of c.names) await c.start(name)
  await c.untilStatus('c', 'VOTING')
  const [said] = c.w.troubles('c')
  assert.match(
    String(said?.fields.reason),
    /the disk is an outdated copy: .* and the end 5, .* and 10/,
  )
  assert.is(generationOf(c, 'c'), 1, 'it votes as one with a new disk')
  assert.equal(await contents(c, 'c'), items)
  await c.w.stop()
})

test('a returning replica does not vote until the others have reported what they know of its votes', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await append(probe, 'a', epoch, 'x')
  const copy = c.w.ports('c').storage.backup()
  await append(probe, 'a', epoch, 'y')
  await c.w.advance(2_000)
  await c.crash('c')
  copy.restore()
  // One of the two that know of its votes is not there, and the other cannot be heard.
  await c.crash('b')
  const cut = c.w.broker.isolate('c')
  await c.start('c')
  await c.w.advance(60_000)
  assert.is((await c.positions('c')).status, 'RETURNING')
  const alone = await c.probe('c')
  const ignored = await alone.ask(pid('log', 'c'), PromiseRequest, { proposal: 1_000 })
  assert.equal(ignored, { ok: true, value: { type: 'IGNORED' } })
  cut.remove()
  await c.untilStatus('c', 'CORRUPT')
  await c.w.stop()
})

for (const when of ['at its start', 'while it runs'] as const) {
  test(`a replica that reads replaced data ${when} reports it, and is refilled`, async () => {
    for (let seed = 0; seed < 10; seed++) {
      const c = await cluster(3)
      const probe = await c.probe('a')
      const epoch = await elect(c, probe, 'a')
      const items = numbered(10)
      await appendAll(c, probe, 'a', epoch, items)
      await c.w.advance(1_000)
      const { storage } = c.w.ports('c')
      assert.ok(storage.readStale(PATH, stream(seed, 'stale')))
      if (when === 'at its start') {
        await c.crash('c')
        await c.start('c')
        assert.is(storage.staleReads, 1)
      } else {
        // It reads what it has learned, and no more.
        const found = await probe.ask(pid('log', 'c'), Read, { from: 0, to: items.length })
        assert.is(found.ok, storage.staleReads === 0)
      }
      await c.untilStatus('c', 'VOTING')
      const said = c.w.troubles('c').some(({ message }) => message.includes('corrupt'))
      assert.is(said, storage.staleReads > 0, `seed ${seed}`)
      assert.equal(await contents(c, 'c'), items)
      await c.w.stop()
    }
  })
}

test('a replica whose disk fails one read tries again, and votes', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const items = numbered(10)
  await appendAll(c, probe, 'a', epoch, items)
  const { storage } = c.w.ports('c')
  await c.crash('c')
  storage.failNextRead(PATH)
  await c.start('c')
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), items)
  storage.failNextRead(PATH)
  assert.not((await probe.ask(pid('log', 'c'), Read, { from: 1, to: 2 })).ok)
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), items)
  assert.not(c.w.troubles('c').some(({ message }) => message.includes('corrupt')))
  await c.w.stop()
})

test("a replica with another replica's disk names the owner, and leaves the disk as it is", async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const items = numbered(10)
  await appendAll(c, probe, 'a', epoch, items)
  await c.crash('b')
  await c.crash('c')
  const children = [log({ path: PATH, node: 'b', replicas: c.names })]
  const swapped = await c.w.start('b', { children, ports: c.w.ports('c') })
  await c.w.advance(5_000)
  assert.match(JSON.stringify(c.w.troubles('c')), 'holds the replica of c')
  await c.w.crash(swapped)
  c.w.ports('c').endProcess()
  await c.start('c')
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), items)
  await c.w.stop()
})

test('a replica that finds damage leaves the quorum until it is refilled', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await appendAll(c, probe, 'a', epoch, numbered(10))
  await c.w.advance(1_000)
  await c.crash('c')
  const decaying = decay(c.w.ports('c'), recordKey(3))
  const children = [log({ path: PATH, node: 'c', replicas: c.names })]
  c.nodes.set('c', await c.w.start('c', { children, ports: decaying.ports }))
  await c.untilStatus('c', 'VOTING')
  decaying.begin()
  const read = await (await c.probe('c')).ask(pid('log', 'c'), Read, { from: 1, to: 5 })
  assert.not(read.ok)
  assert.ok(c.w.troubles('c').some(({ message }) => message.includes('corrupt')))
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), numbered(10))
  await c.w.stop()
})

/** Ports whose store, once told to, returns another byte at one key, until that is written again. */
function decay(ports: Ports, key: string): { readonly ports: Ports; begin(): void } {
  let decayed = false
  const storage: Ports['storage'] = {
    ...ports.storage,
    async open(path) {
      const store = await ports.storage.open(path)
      return {
        get: (wanted) => store.get(wanted),
        async range(from, to, limit) {
          const found = await store.range(from, to, limit)
          for (const [at, value] of found) if (decayed && at === key) value[9] = 0xff
          return found
        },
        commit(operations) {
          if (operations.some((operation) => operation.key === key)) decayed = false
          return store.commit(operations)
        },
        close: () => store.close(),
      }
    },
  }
  return {
    ports: { ...ports, storage },
    begin() {
      decayed = true
    },
  }
}

test('a failed commit is not answered, and the replica restarts from its disk', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await append(probe, 'a', epoch, 'one')
  c.w.ports('c').storage.failNextCommit(PATH)
  const reply = await probe.ask(pid('log', 'c'), PromiseRequest, { proposal: epoch + 100 })
  assert.not(reply.ok)
  await c.untilStatus('c', 'VOTING')
  const again = await probe.ask(pid('log', 'c'), PromiseRequest, { proposal: epoch + 100 })
  assert.is(again.ok && again.value.type, 'ACCEPT')
  await c.w.stop()
})

test('a replica with a full disk says so and stays out, and catches up when there is room', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  c.w.ports('c').storage.setFull(true)
  const items = numbered(10)
  await appendAll(c, probe, 'a', epoch, items)
  await c.w.advance(30_000)
  const report = await probe.ask(pid('log', 'c'), Positions, { report_disk: true })
  assert.ok(report.ok)
  assert.is(report.value.status, 'RETURNING')
  assert.is(report.value.disk_error?.code, 'NO_SPACE')
  assert.is((await c.positions('c')).status, 'STORAGE_FAILED', 'no reader takes it for empty')
  const complaints = c.w.troubles('c').filter(({ message }) => message.includes('disk is full'))
  assert.is(complaints.length, 1)
  assert.match(await changeMembers(c, 'a', 'remove', 'b'), /c cannot use its disk/)
  assert.equal(await contents(c, 'b'), items, 'the others go on')

  const ask: Ask = async (to, message, body) => {
    const outcome = await probe.ask(to, message, body)
    if (!outcome.ok) throw new CommandError(outcome.error.code, outcome.error.message)
    return outcome.value
  }
  const replicas = ['c', 'b', 'a'].map((node) => ({ node, log: 'log' }))
  const [found] = await logsAmong({ ask }, replicas)
  assert.ok(found && hasQuorum(found) && found.best.node !== 'c', 'a backup reads another')
  assert.ok((await probe.ask(pid('log', found.best.node), CatchUp, {})).ok)
  const alone = await logsAmong({ ask }, replicas.slice(0, 1)).catch(({ message }) => message)
  assert.match(alone, /^c: /)

  c.w.ports('c').storage.setFull(false)
  await c.untilStatus('c', 'VOTING')
  assert.equal(await contents(c, 'c'), items)
  await c.w.stop()
})

test('a replica that fetches a long log writes it in parts, as fast as its disk allows', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const count = 10_000
  await appendAll(c, probe, 'a', epoch, numbered(count))
  await c.wipe('c')
  const sizes: number[] = []
  const ports = withCommits(c.w.ports('c'), (_, { length }) => sizes.push(length))
  const children = [log({ path: '/new', node: 'c', replicas: c.names })]
  c.nodes.set('c', await c.w.start('c', { children, ports }))
  await c.untilStatus('c', 'VOTING')
  assert.ok(sizes.reduce((sum, size) => sum + size) >= count)
  assert.ok(Math.max(...sizes) <= 3 * 1_024, `one commit had ${Math.max(...sizes)} operations`)
  await c.w.stop()
})

/** Ports whose stores tell of each commit before it is made. */
function withCommits(
  ports: Ports,
  before: (path: string, operations: readonly StoreOperation[]) => void,
): Ports {
  const storage: Ports['storage'] = {
    ...ports.storage,
    async open(path) {
      const store = await ports.storage.open(path)
      return {
        get: (key) => store.get(key),
        range: (from, to, limit) => store.range(from, to, limit),
        async commit(operations) {
          before(path, operations)
          await store.commit(operations)
        },
        close: () => store.close(),
      }
    },
  }
  return { ...ports, storage }
}

test('without automatic initialization, an operator initializes each replica', async () => {
  const c = await cluster(3, { autoInitialize: false })
  await c.w.advance(10_000)
  for (const name of c.names) assert.is((await c.positions(name)).status, 'EMPTY')
  const probe = await c.probe('a')
  for (const name of c.names) {
    const outcome = await probe.ask(pid('log', name), Initialize, {})
    assert.equal(outcome, { ok: true, value: { status: 'VOTING' } })
  }
  const epoch = await elect(c, probe, 'a')
  assert.ok((await append(probe, 'a', epoch, 'x')).ok)
  const again = await probe.ask(pid('log', 'b'), Initialize, {})
  assert.is(again.ok ? 'initialized' : again.error.code, 'NOT_ACCEPTED')
  await c.w.stop()
})

test('replicas that lost a majority stay out: no new log begins beside one that has data', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await append(probe, 'a', epoch, 'precious')
  await c.wipe('b')
  await c.wipe('c')
  await c.start('b')
  await c.start('c')
  await c.w.advance(30_000)
  assert.equal((await c.positions('b')).status, 'EMPTY')
  assert.equal((await c.positions('c')).status, 'EMPTY')
  assert.equal((await c.positions('a')).status, 'VOTING')
  await c.w.stop()
})

test('a replica with another ensemble size is refused and says so', async () => {
  const c = await cluster(3)
  const stranger = log({ path: '/other', node: 'c', replicas: ['a', 'b', 'c', 'd', 'e'] })
  await c.crash('c')
  await c.w.start('c', { children: [stranger] })
  await c.w.advance(5_000)
  const probe = await c.probe('a')
  const outcome = await probe.ask(pid('log', 'c'), Positions, {})
  assert.is(outcome.ok && outcome.value.status, 'EMPTY')
  assert.ok(c.w.troubles('c').some(({ message }) => message.includes('different settings')))
  assert.throws(
    () => log({ path: '/x', node: 'a', replicas: ['a', 'b', 'c'], quorum: 1 }),
    /majority/,
  )
  assert.throws(
    () => log({ path: '/x', node: 'z', replicas: ['a', 'b', 'c'] }),
    /is not in the list/,
  )
  await c.w.stop()
})

test('an empty replica that cannot join yet pauses between attempts to catch up', async () => {
  const c = await cluster(3)
  const probe = await c.probe('a')
  await appendAll(c, probe, 'a', await elect(c, probe, 'a'), numbered(3))
  await c.crash('b')
  await c.wipe('c')
  await c.start('c')
  let fetches = 0
  c.nodes
    .get('a')
    .intercept(({ type }) => (type === 'FETCH' && ++fetches > 100 ? 'drop' : 'deliver'))
  const outcomes = []
  await probe.turn((cx) =>
    cx.ask(pid('log', 'c'), CatchUp, {}, { timeoutMs: 60_000 }, ({ ok }) => outcomes.push(ok)),
  )
  await c.w.advance(5000)
  assert.ok(fetches > 0 && fetches < 10, `${fetches} fetches`)
  await c.start('b')
  await c.w.until(() => outcomes.length > 0)
  assert.equal(outcomes, [true])
  assert.equal(await contents(c, 'c'), numbered(3))
})

test.run()
