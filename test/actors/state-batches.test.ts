/** Requests to a state for several variables at once, their compaction, and a state that reads along. */
import { state } from '../../actors/state/index.ts'
import { Positions, Read } from '../../protocol/log/index.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import {
  CommitVariables,
  FetchVariables,
  ListVariables,
  SnapshotVariables,
  StoreVariable,
} from '../../protocol/state/index.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { type Context, pid } from '../../src/runtime/index.ts'
import { bytes, type Cluster, cluster, numbered, text } from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a state with batches')

function states(size: number, options = {}): Promise<Cluster> {
  return cluster(size, { beside: (node) => [state({ node, ...options })] })
}

async function client(c: Cluster, node = 'a') {
  const probe = await c.probe(node)
  const outcome = <M extends Message>(message: M, body: Payload<M>) =>
    probe.ask(pid('state', node), message, body, { timeoutMs: 50_000 })
  const ask = async <M extends Message>(message: M, body: Payload<M>): Promise<Reply<M>> => {
    const answered = await outcome(message, body)
    if (!answered.ok) throw new Error(answered.error.message)
    return answered.value
  }
  return {
    ask,
    async refusal<M extends Message>(message: M, body: Payload<M>) {
      const answered = await outcome(message, body)
      return answered.ok ? undefined : answered.error.code
    },
    /** By default, the value of each is its name. */
    set: (names: readonly string[], value?: Uint8Array) =>
      ask(CommitVariables, { store: names.map((name) => ({ name, value: value ?? bytes(name) })) }),
    async get(...names: string[]) {
      const { variables } = await ask(FetchVariables, { names })
      return variables.map(({ value }) => value && text(value))
    },
    /** Writes enough for several steps of compaction. */
    async churn() {
      for (let count = 0; count < 20; count++) await this.set(['hot'], new Uint8Array(mebibyte))
    },
  }
}

async function restart(c: Cluster) {
  await c.crash('a')
  await c.start('a')
  return client(c)
}

test('a commit changes all of its variables or none, and names those with another version', async () => {
  const c = await states(1)
  const a = await client(c)
  const { version } = await a.set(['x', 'y'])
  const change = { store: [{ name: 'z', value: bytes('new') }], expunge: ['x'] }
  const expecting = (versions: Record<string, string>) => ({
    expect: Object.entries(versions).map(([name, version]) => ({ name, version })),
  })
  const stale = await a.ask(CommitVariables, {
    ...expecting({ x: version, y: '', z: version }),
    ...change,
  })
  assert.equal(
    [stale.conflicts, await a.get('x', 'y', 'z')],
    [
      ['y', 'z'],
      ['x', 'y', undefined],
    ],
  )

  const { end } = await c.positions('a')
  assert.equal((await a.ask(CommitVariables, expecting({ y: version }))).conflicts, [])
  assert.is((await c.positions('a')).end, end, 'a commit without changes writes nothing')

  const made = await a.ask(CommitVariables, { ...expecting({ x: version, z: '' }), ...change })
  const { variables } = await (await restart(c)).ask(FetchVariables, { names: ['z', 'x', 'y'] })
  assert.equal(
    variables.map((each) => [each.version, each.value && text(each.value)]),
    [
      [made.version, 'new'],
      ['', undefined],
      [version, 'y'],
    ],
  )
  await c.w.stop()
})

test('of commits that expect the same version at the same time, one is made', async () => {
  const c = await states(3)
  const probe = await c.probe('a')
  const conflicts: number[] = []
  await probe.turn((cx) => {
    for (const own of numbered(5)) {
      const store = ['shared', own].map((name) => ({ name, value: bytes(own) }))
      const body = { expect: [{ name: 'shared', version: '' }], store }
      cx.ask(pid('state', 'a'), CommitVariables, body, {}, (outcome) =>
        conflicts.push(outcome.ok ? outcome.value.conflicts.length : -1),
      )
    }
  })
  await c.w.until(() => conflicts.length === 5)
  assert.equal(conflicts.sort(), [0, 1, 1, 1, 1])
  const b = await client(c, 'b')
  assert.equal((await b.ask(ListVariables, { prefix: 'x' })).names, await b.get('shared'))
  await c.w.stop()
})

test('a commit is refused if it is too large, names a variable twice, or adds to a full state', async () => {
  const c = await states(1, { variablesMax: 2 })
  const a = await client(c)
  const store = (names: string[], length = 1) =>
    names.map((name) => ({ name, value: new Uint8Array(length) }))
  const refusal = (body: Payload<typeof CommitVariables>) => a.refusal(CommitVariables, body)
  assert.is(await refusal({ store: store(['x', 'y'], 4 * mebibyte) }), 'TOO_LARGE')
  assert.is(await refusal({ store: store(['x']), expunge: ['x'] }), 'INVALID_MESSAGE')
  assert.is(await refusal({ store: store(['x', 'y', 'z']) }), 'STATE_FULL')
  assert.equal((await a.ask(ListVariables, {})).names, [])
  await a.set(['x', 'y'])
  assert.is(await refusal({ store: store(['z']), expunge: ['absent'] }), 'STATE_FULL')
  assert.is(await refusal({ store: store(['y', 'z']), expunge: ['x'] }), undefined)
  await c.w.stop()
})

test('a fetch answers with the first variables that fit into 2 MiB, and always with one', async () => {
  const c = await states(1)
  const a = await client(c)
  await a.set(numbered(3), new Uint8Array(mebibyte))
  await a.set(['large'], new Uint8Array(3 * mebibyte))
  assert.is((await a.get('x0', 'absent', 'x1', 'x2')).length, 3)
  assert.is((await a.get('large', 'x0')).length, 1)
  assert.equal(await a.get(), [])
  await c.w.stop()
})

test('a list comes in sorted pages, between two names', async () => {
  const c = await states(1)
  const a = await client(c)
  await a.set(['w', 'y', ...numbered(1_200)])
  const pages: string[][] = []
  for (let more: boolean | undefined = true; more;) {
    const after = pages.at(-1)?.at(-1) ?? ''
    const page = await a.ask(ListVariables, { prefix: 'x', after, limit: 400 })
    pages.push(page.names)
    more = page.more
  }
  assert.equal([pages.length, pages.flat()], [3, numbered(1_200).sort()])
  const between = await a.ask(ListVariables, { after: 'x997', before: 'y' })
  assert.equal(between, { names: ['x998', 'x999'] })
  await c.w.stop()
})

test('a snapshot shows one moment, while variables change and compaction goes on', async () => {
  const c = await states(1)
  const a = await client(c)
  const names = numbered(3_000)
  await a.set(names.slice(0, 2_500))
  await a.set(names.slice(2_500))
  const first = await a.ask(SnapshotVariables, {})
  assert.ok(first.variables.length < first.count)
  await a.set([...names.slice(0, 2_900), 'later'], bytes('changed'))
  await a.ask(CommitVariables, { expunge: names.slice(2_900) })
  await a.churn()
  const held = (await c.positions('a')).begin
  const next = { snapshot: first.snapshot, offset: first.variables.length }
  const seen = [...first.variables, ...(await a.ask(SnapshotVariables, next)).variables]
  assert.equal(seen.map(({ name }) => name).sort(), [...names].sort())
  assert.ok(seen.every(({ name, value }) => text(value) === name))

  await c.w.advance(1)
  assert.is(await a.refusal(SnapshotVariables, next), 'PAGE_EXPIRED')
  await a.set(['x0'])
  assert.ok((await c.positions('a')).begin > held, 'the log is truncated once it is read')
  await c.w.stop()
})

test('two snapshots are read at a time, and one that is abandoned expires', async () => {
  const c = await states(1)
  const a = await client(c)
  await a.set(numbered(3_000))
  const { snapshot } = await a.ask(SnapshotVariables, {})
  await a.ask(SnapshotVariables, {})
  assert.is(await a.refusal(SnapshotVariables, {}), 'LOG_BUSY')
  await c.w.advance(30_000)
  assert.is(await a.refusal(SnapshotVariables, { snapshot, offset: 2_048 }), 'PAGE_EXPIRED')
  assert.is((await a.ask(SnapshotVariables, {})).count, 3_000)
  await c.w.stop()
})

test('compaction keeps the values and versions of batches, and what they have removed stays so', async () => {
  const c = await states(1)
  const a = await client(c)
  const names = numbered(3_000)
  await a.set(names.slice(0, 1_500))
  await a.set(names.slice(1_500))
  await a.ask(CommitVariables, { expunge: ['x7'] })
  const before = await a.ask(FetchVariables, { names })
  const written = (await c.positions('a')).end
  await a.churn()
  const { begin, end } = await c.positions('a')
  assert.ok(begin > written && end - begin < 50, `from ${begin} to ${end}`)
  assert.equal(await (await restart(c)).ask(FetchVariables, { names }), before)
  await c.w.stop()
})

test('the log stays in proportion to the variables while many requests overwrite a few of them', async () => {
  const c = await states(1)
  const a = await client(c)
  const value = new Uint8Array(mebibyte / 2)
  for (const name of numbered(32)) await a.set([name], value)
  const probe = await c.probe('a')
  let longest = 0
  let finished = 0
  const overwrite = (name: string, times: number, cx: Context) =>
    cx.ask(pid('state', 'a'), CommitVariables, { store: [{ name, value }] }, {}, (stored) =>
      cx.ask(pid('log', 'a'), Positions, {}, {}, (log) => {
        assert.ok(stored.ok && log.ok)
        longest = Math.max(longest, log.value.end - log.value.begin)
        if (times > 1) overwrite(name, times - 1, cx)
        else finished++
      }),
    )
  await probe.turn((cx) => numbered(12).map((name) => overwrite(name, 14, cx)))
  await c.w.until(() => finished === 12)
  assert.ok(longest < 4 * 32, `${longest} entries`)
  await c.w.stop()
})

test('a variable that compaction has moved is still served from memory', async () => {
  const c = await states(1)
  const a = await client(c)
  for (const name of numbered(5))
    await a.ask(StoreVariable, { name, value: bytes(name), version: '' })
  const written = (await c.positions('a')).end
  await a.churn()
  await c.w.advance(1_000)
  assert.ok((await c.positions('a')).begin > written)
  let reads = 0
  c.nodes.get('a')!.intercept(({ type }) => {
    if (type === Read.name) reads++
    return 'deliver'
  })
  assert.equal([await a.get(...numbered(5)), reads], [numbered(5), 0])
  await c.w.stop()
})

test('a state that follows takes over without reading the log again', async () => {
  const c = await states(3, { follows: true })
  const a = await client(c)
  for (const name of numbered(20)) await a.set([name])
  await c.w.advance(2_000)
  const { learned } = await c.positions('b')
  await a.ask(CommitVariables, { expunge: ['x0'] })
  await c.crash('a')
  const reads: number[] = []
  c.nodes.get('b')!.intercept(({ type, body }) => {
    if (type === Read.name) reads.push((body as Payload<typeof Read>).from)
    return 'deliver'
  })
  const { names } = await (await client(c, 'b')).ask(ListVariables, {})
  assert.equal(names, numbered(20).slice(1).sort())
  assert.ok(reads.length > 0 && reads.every((from) => from > learned), `${reads}, ${learned}`)
  await c.w.stop()
})

test('a follower that has missed a truncated removal does not bring the variable back', async () => {
  const c = await states(3, { follows: true })
  const a = await client(c)
  await a.set(['kept', 'removed'])
  await c.w.advance(2_000)
  const isolation = c.w.broker.isolate('b')
  await a.ask(CommitVariables, { expunge: ['removed'] })
  await a.churn()
  assert.ok((await c.positions('a')).begin > (await c.positions('b')).end)
  isolation.remove()
  await c.w.advance(15_000)
  await c.crash('a')
  assert.equal(await (await client(c, 'b')).get('kept', 'removed'), ['kept', undefined])
  await c.w.stop()
})

test.run()
