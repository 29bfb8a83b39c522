/** A truncation that overtakes a read never hides a gap, whoever reads. */
import { state } from '../../actors/state/index.ts'
import { isUnbroken, Positions, Read, Truncate } from '../../protocol/log/index.ts'
import { CommitVariables, FetchVariables, ListVariables } from '../../protocol/state/index.ts'
import { readVariables } from '../../src/backup/variables.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { readRange } from '../../src/framework/log-reading.ts'
import { CallError, pid } from '../../src/runtime/index.ts'
import {
  appendAll,
  bytes,
  type Cluster,
  cluster,
  elect,
  numbered,
  text,
} from '../support/log-cluster.ts'
import { holdScans, writeBehindState } from '../support/log-tampering.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a read that a truncation overtakes')
const patient = { timeoutMs: 50_000 }
let c: Cluster

test.after.each(() => c?.w.stop())

/** Restarts a node on a disk whose scans the test can hold. */
async function slowDisk(name: string) {
  await c.crash(name)
  const scans = holdScans(c.w.ports(name))
  await c.start(name)
  await c.untilStatus(name, 'VOTING')
  return scans
}

/** Asks like a program: the promise rejects with the refusal. */
async function asker(name: string) {
  const cx = await (await c.probe(name)).turn((cx) => cx)
  return (to, message, body) =>
    new Promise((resolve, reject) =>
      cx.ask(to, message, body, patient, ({ ok, value, error }) =>
        ok ? resolve(value) : reject(new CallError(error.code, error.message, '', error.details)),
      ),
    )
}

/** Starts to read 40 entries from b, and truncates up to 30 after `scansBefore` scans. */
async function overtake(scansBefore: number, read) {
  c = await cluster(3)
  const scans = await slowDisk('b')
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  await appendAll(c, probe, 'a', epoch, numbered(40))
  await c.w.advance(1_000)
  scans.after(scansBefore)
  const result = read(await asker('b')).catch((error) => error)
  await c.w.until(scans.isHolding)
  await probe.ask(pid('log-writer', 'a'), Truncate, { epoch, to: 30 })
  await c.w.advance(5_000)
  scans.release()
  return c.w.run(result)
}

const readAll = (ask) => ask(pid('log', 'b'), Read, { from: 0, to: 40 })

test('returns the run that it has read so far', async () => {
  const { entries, skipped, next } = await overtake(1, readAll)
  assert.equal([entries.map(({ data }) => text(data)), skipped, next], [numbered(3), 1, 4])
})

test('says where the log begins now if it has read nothing', async () => {
  const { code, details } = await overtake(0, readAll)
  assert.equal([code, details.begin], ['LOG_POSITION', 30])
})

async function collect(ask, positions = []) {
  for await (const part of readRange(ask, pid('log', 'b'), { from: 0, to: 40 }))
    positions.push(...part.map(({ position }) => position))
  return positions
}

test('fails for a program after the last entry before the gap', async () => {
  const positions = []
  const { code, details } = await overtake(1, (ask) => collect(ask, positions))
  assert.equal([positions, code, details.begin], [[1, 2, 3], 'LOG_POSITION', 30])
})

test('fails for a program although a replica of the previous release passes over the gap', async () => {
  const ask = async (_to, message) =>
    message === Positions ? { begin: 30 } : { entries: [{ position: 1 }], next: 30 }
  const error = await collect(ask).catch((error) => error)
  assert.equal([error.code, error.details.begin], ['LOG_POSITION', 30])
})

test('is a broken invariant for its reader if the answer has a gap', () => {
  const holds = (positions, skipped, next) =>
    isUnbroken(
      { from: 5, to: 9 },
      { entries: positions.map((position) => ({ position })), skipped, next },
    )
  assert.ok(holds([5, 7], 1, 8) && holds([], 5, 10))
  for (const broken of [
    [[5], 0, 8],
    [[7, 5], 1, 8],
    [[4], 0, 6],
    [[], 0, 5],
    [[], 6, 11],
  ])
    assert.not(holds(...broken), JSON.stringify(broken))
})

/** Three states. The log of b has `removed` long before its removal. */
async function statesWithRemoval(follows: boolean) {
  c = await cluster(3, { beside: (node) => [state({ node, follows })] })
  const scans = await slowDisk('b')
  const ask = await asker('a')
  const commit = (body) => c.w.run(ask(pid('state', 'a'), CommitVariables, body))
  const set = (name, value = bytes(name)) => commit({ store: [{ name, value }] })
  // The first scan of a read takes four positions.
  const write = async () => {
    for (const name of ['kept', 'removed', ...numbered(8)]) await set(name)
    await commit({ expunge: ['removed', ...numbered(8)] })
  }
  const truncate = async () => {
    const { end } = await c.positions('a')
    for (let count = 0; count < 20; count++) await set('hot', new Uint8Array(mebibyte))
    await c.w.advance(3_000)
    assert.ok((await c.positions('b')).begin > end)
  }
  return { scans, ask, write, truncate }
}

test('does not bring a removed variable back to a state that restarts', async () => {
  const { scans, ask, write, truncate } = await statesWithRemoval(true)
  await write()
  await c.crash('b')
  // The replica scans its store once when it starts.
  scans.after(2)
  await c.start('b')
  await c.w.until(scans.isHolding)
  await truncate()
  scans.release()
  await c.w.advance(5_000)
  const { names } = await c.w.run(ask(pid('state', 'b'), ListVariables, {}))
  assert.equal(names, ['hot', 'kept'])
  assert.equal(c.w.troubles('b'), [])
})

test('does not put a removed variable into a backup', async () => {
  const { scans, ask, write, truncate } = await statesWithRemoval(false)
  await write()
  await c.w.advance(1_000)
  scans.after(1)
  const saved = readVariables(ask, { log: 'log', node: 'b' })
  await c.w.until(scans.isHolding)
  await truncate()
  scans.release()
  assert.equal([...(await c.w.run(saved)).keys()].sort(), ['hot', 'kept'])
})

test('makes a state read its log again if something else has truncated a variable away', async () => {
  const { ask, write } = await statesWithRemoval(true)
  await write()
  const { end } = await c.positions('a')
  await c.w.run(
    ask(pid('state', 'a'), CommitVariables, { store: [{ name: 'x', value: bytes('x') }] }),
  )
  await writeBehindState(await c.probe('c'), 'log', 'c', [], end + 1)
  await c.w.advance(2_000)
  const { variables } = await c.w.run(
    ask(pid('state', 'a'), FetchVariables, { names: ['kept', 'x'] }),
  )
  assert.equal(
    variables.map(({ value }) => value && text(value)),
    [undefined, 'x'],
  )
})

test.run()
