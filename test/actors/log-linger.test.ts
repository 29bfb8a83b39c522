/** A busy writer gathers appends, and delays the messages that none of them waits for. Nobody may notice that. */
import type { LogOptions } from '../../actors/log/index.ts'
import { Read, Resign } from '../../protocol/log/index.ts'
import { pid } from '../../src/runtime/index.ts'
import {
  append,
  appendAll,
  type Cluster,
  cluster,
  contents,
  elect,
  numbered,
  replicaOn,
  text,
} from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a busy log')
/** Far longer than an append takes, so that the tests can tell the two apart. */
const lingerMs = 500

/** Appends ten entries one by one, and finds the replica that is not in the fastest quorum. */
async function busyLog(settings: Partial<LogOptions> = { lingerMs }) {
  const c = await cluster(3)
  await c.crash('a')
  await c.start('a', settings)
  await c.untilStatus('a', 'VOTING')
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const add = async (text: string) => assert.ok((await append(probe, 'a', epoch, text)).ok)
  for (const text of numbered(10)) await add(text)
  const end = endAt(c, 'a')
  const [fast, slow] = endAt(c, 'b') === end ? ['b', 'c'] : ['c', 'b']
  return { c, probe, epoch, add, end, fast, slow }
}

/** Without a request, for which the replica would ask the writer. */
function endAt(c: Cluster, name: string): number {
  return replicaOn(c, name)!.end
}

/** The messages with entries or announcements that reach a replica from now on. */
function listen(c: Cluster, name: string): string[] {
  const heard: string[] = []
  c.nodes.get(name)!.intercept(({ type, body }) => {
    const { entries } = (body ?? {}) as { entries?: unknown[] }
    if (type === 'WRITE' || type === 'LEARNED') heard.push(`${type} ${entries!.length}`)
    else if (type === 'CHOSEN') heard.push(type)
    return 'deliver'
  })
  return heard
}

async function readAt(c: Cluster, name: string, position: number): Promise<string> {
  const probe = await c.probe(name)
  const read = await probe.ask(pid('log', name), Read, { from: position, to: position })
  return read.ok ? text(read.value.entries[0]!.data) : read.error.code
}

async function timeOf(c: Cluster, work: () => Promise<unknown>): Promise<number> {
  const beginMs = c.w.clock.monotonic()
  await work()
  return c.w.clock.monotonic() - beginMs
}

test('appends that arrive together share one write', async () => {
  const { c, probe, epoch } = await busyLog()
  const heard = listen(c, 'a')
  await appendAll(c, probe, 'a', epoch, numbered(16, 'y'))
  assert.equal(heard, ['WRITE 16', 'CHOSEN'])
  await c.w.stop()
})

test("large entries travel in messages of half a mebibyte, well below the broker's limit", async () => {
  const { c, probe, epoch, slow } = await busyLog()
  await contents(c, slow)
  const heard = c.names.map((name) => listen(c, name))
  const large = numbered(30, 'y'.repeat(100_000))
  await appendAll(c, probe, 'a', epoch, large)
  assert.equal((await contents(c, slow)).slice(10), large)
  const counts = heard.flat().map((message) => Number(message.split(' ')[1] ?? 0))
  assert.is(Math.max(...counts), 5)
  await c.w.stop()
})

test('by default only a quorum has each entry at once, and all have learned it soon after', async () => {
  const { c, add } = await busyLog({})
  const heard = ['b', 'c'].map((name) => listen(c, name))
  for (const text of numbered(100, 'y')) await add(text)
  const writes = heard.flat().filter((message) => message.startsWith('WRITE')).length
  assert.ok(writes >= 100 && writes < 150, `${writes} writes`)
  await c.w.advance(50)
  for (const name of c.names) assert.ok(replicaOn(c, name)!.learned.has(endAt(c, 'a')))
  await c.w.stop()
})

test('the delayed entries share one message, and one announcement covers them all', async () => {
  const { c, end, fast, slow } = await busyLog()
  const delayed = end - endAt(c, slow)
  assert.ok(delayed > 1)
  const atFast = listen(c, fast)
  const atSlow = listen(c, slow)
  await c.w.advance(lingerMs + 50)
  assert.equal(atFast, ['CHOSEN'])
  assert.equal(atSlow, [`LEARNED ${delayed}`, 'CHOSEN'])
  assert.equal(await contents(c, slow), numbered(10))
  await c.w.stop()
})

test('an append after a pause reaches all replicas at once', async () => {
  const { c, add, end } = await busyLog()
  await c.w.advance(2 * lingerMs + 50)
  await add('y')
  await c.w.advance(50)
  for (const name of c.names) assert.ok(replicaOn(c, name)!.learned.has(end + 1))
  await c.w.stop()
})

test('no more is delayed than one message can carry', async () => {
  const { c, add, end, slow } = await busyLog()
  for (const letter of 'abc') await add(letter.repeat(400_000))
  await c.w.advance(50)
  assert.ok(endAt(c, slow) >= end + 2)
  await c.w.stop()
})

test('a writer that resigns sends what it has delayed', async () => {
  const { c, probe, epoch, end } = await busyLog()
  assert.ok((await probe.ask(pid('log-writer', 'a'), Resign, { epoch })).ok)
  await c.w.advance(50)
  for (const name of c.names) assert.ok(replicaOn(c, name)!.learned.has(end))
  await c.w.stop()
})

for (const fault of ['dies', 'stops answering'])
  test(`no append waits for the delay if a replica of that quorum ${fault}`, async () => {
    const { c, add, fast } = await busyLog()
    if (fault === 'dies') await c.crash(fast)
    else c.nodes.get(fast)!.intercept(() => 'drop')
    const tookMs = await timeOf(c, async () => {
      for (const text of numbered(10, 'y')) await add(text)
    })
    assert.ok(tookMs < lingerMs / 5, `${tookMs} ms`)
    await c.w.stop()
  })

test('a reader at any replica finds each confirmed entry, without waiting for the delay', async () => {
  const { c, add, end } = await busyLog()
  const tookMs = await timeOf(c, async () => {
    for (const [i, name] of [...c.names, ...c.names].entries()) {
      await add(`y${i}`)
      if (i < 3) assert.is(await readAt(c, name, end + 1 + i), `y${i}`)
      else assert.is((await c.positions(name)).learned, end + 1 + i)
    }
  })
  assert.ok(tookMs < lingerMs / 5, `${tookMs} ms`)
  await c.w.stop()
})

test('a read beyond the end is still refused at once', async () => {
  const { c, end, slow } = await busyLog()
  const read = async () => assert.is(await readAt(c, slow, end + 1), 'LOG_POSITION')
  assert.ok((await timeOf(c, read)) < lingerMs / 5)
  await c.w.stop()
})

test('a reader finds a confirmed entry even if the writer dies before it tells of it', async () => {
  const { c, end, fast, slow } = await busyLog()
  await c.crash('a')
  assert.is(await readAt(c, slow, end), 'x9')
  assert.is(await readAt(c, fast, end), 'x9')
  await c.w.stop()
})

test('a replica that does not ask for its readers gets everything at once', async () => {
  const { c, add } = await busyLog()
  c.nodes.get('a')!.intercept(({ body }) => {
    delete (body as { value?: { asks_writer?: boolean } } | undefined)?.value?.asks_writer
    return 'deliver'
  })
  for (const text of numbered(5, 'y')) await add(text)
  await c.w.advance(50)
  for (const name of c.names) assert.ok(replicaOn(c, name)!.learned.has(endAt(c, 'a')))
  await c.w.stop()
})

test('no entry is lost if the writer dies with delayed messages', async () => {
  const { c, slow } = await busyLog()
  await c.wipe('a')
  await elect(c, await c.probe(slow), slow)
  assert.equal(await contents(c, slow), numbered(10))
  await c.w.stop()
})

test.run()
