/** A writer that delays the messages that no append waits for. */
import { Resign } from '../../protocol/log.ts'
import { pid } from '../../src/runtime/index.ts'
import { append, cluster, contents, elect, numbered } from '../support/log-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a log with lingerMs')
const lingerMs = 500

/** Appends ten entries one by one, and finds the replica that is not in the fastest quorum. */
async function busyLog() {
  const c = await cluster(3)
  await c.crash('a')
  await c.start('a', { lingerMs })
  await c.untilStatus('a', 'VOTING')
  const probe = await c.probe('a')
  const epoch = await elect(c, probe, 'a')
  const add = async (text: string) => assert.ok((await append(probe, 'a', epoch, text)).ok)
  for (const text of numbered(10)) await add(text)
  const { end } = await c.positions('a')
  const [fast, slow] = (await c.positions('b')).end === end ? ['b', 'c'] : ['c', 'b']
  return { c, probe, epoch, add, end, fast, slow }
}

test('a quorum has each entry at once, and all have learned it after that time', async () => {
  const { c, end, fast, slow } = await busyLog()
  assert.is((await c.positions(fast)).end, end)
  assert.ok((await c.positions(slow)).end < end)
  await c.w.advance(lingerMs + 50)
  for (const name of c.names) assert.is((await c.positions(name)).learned, end)
  await c.w.stop()
})

test('the delayed entries share one message, and one announcement covers them all', async () => {
  const { c, fast, slow } = await busyLog()
  const heard = new Map([fast, slow].map((name) => [name, [] as string[]]))
  for (const [name, types] of heard)
    c.nodes.get(name)!.intercept(({ type }) => {
      if (type === 'WRITE' || type === 'CHOSEN') types.push(type)
      return 'deliver'
    })
  await c.w.advance(lingerMs + 50)
  assert.equal(heard.get(fast), ['CHOSEN'])
  assert.equal(heard.get(slow), ['WRITE', 'CHOSEN'])
  assert.equal(await contents(c, slow), numbered(10))
  await c.w.stop()
})

test('no more than a mebibyte is delayed', async () => {
  const { c, add, end, slow } = await busyLog()
  for (const letter of 'abc') await add(letter.repeat(600_000))
  await c.w.advance(50)
  assert.ok((await c.positions(slow)).end >= end + 2)
  await c.w.stop()
})

test('a writer that resigns sends what it has delayed', async () => {
  const { c, probe, epoch, end } = await busyLog()
  assert.ok((await probe.ask(pid('log-writer', 'a'), Resign, { epoch })).ok)
  await c.w.advance(50)
  for (const name of c.names) assert.is((await c.positions(name)).learned, end)
  await c.w.stop()
})

test('the failure of a replica of that quorum delays only one append', async () => {
  const { c, add, fast } = await busyLog()
  await c.crash(fast)
  const beginMs = c.w.clock.monotonic()
  for (const text of numbered(10, 'y')) await add(text)
  assert.ok(c.w.clock.monotonic() - beginMs < 2 * lingerMs)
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
