/** A world's clock waits for promises that do real work. */
import { execFile } from 'node:child_process'
import { pbkdf2 } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('real work in a world')

/** What ends first: a job of an actor, or its time-out of a second. */
async function race(work: () => Promise<unknown>): Promise<string[]> {
  const w = world()
  const probe = await w.probe(await w.start('a'))
  const ends: string[] = []
  await probe.turn((cx) => {
    cx.job(work, ({ ok }) => void ends.push(ok ? 'work' : 'failure'))
    cx.after('time-out', 1000, () => void ends.push('time-out'))
  })
  await w.advance(1000)
  await w.stop()
  return ends
}

for (const [name, work] of Object.entries({
  'a real timer': () => sleep(30),
  'a file': () => readFile(import.meta.filename),
  'a hash': () => promisify(pbkdf2)('a', 'b', 100_000, 32, 'sha256'),
  'a process': () => promisify(execFile)('true'),
  'one after the other': () => sleep(10).then(() => readFile(import.meta.filename)),
})) {
  test(`a time-out does not overtake ${name}`, async () => {
    assert.equal(await race(work), ['work', 'time-out'])
  })
}

test('a time-out does not overtake requests, also on a connection that is used again', async () => {
  const server = createServer((_, response) => setTimeout(() => response.end('yes'), 20))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const get = async () => (await fetch(url)).text()
  try {
    assert.equal(await race(() => get().then(get).then(get)), ['work', 'time-out'])
  } finally {
    server.close().closeAllConnections()
  }
})

test('a promise that never settles, and a timer that was cleared, hold up nothing', async () => {
  const beginMs = performance.now()
  const hang = () => new Promise(() => clearTimeout(setTimeout(() => {}, 60_000)))
  assert.equal(await race(hang), ['time-out'])
  assert.ok(performance.now() - beginMs < 8000)
})

test("the test's own timers hold up nothing, also if one sets the next", async () => {
  let timer: NodeJS.Timeout
  const repeat = () => {
    timer = setTimeout(repeat, 2)
  }
  repeat()
  const beginMs = performance.now()
  assert.equal(await race(() => sleep(30)), ['work', 'time-out'])
  clearTimeout(timer!)
  assert.ok(performance.now() - beginMs < 8000)
})

test.run()
