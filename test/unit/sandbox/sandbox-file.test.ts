import { type FollowCall, offsetOfLast, readParts } from '../../../src/sandbox/sandbox-file.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('files of sandboxes, as clients read them')

/** An agent that gives at most `bytesMax` at a time, of a file that the test changes. */
function agent(bytesMax: number) {
  const file = { text: '', ended: false, calls: 0, waiting: 0, waitingMost: 0 }
  const call: FollowCall = async ({ offset, length = bytesMax }) => {
    file.calls++
    file.waitingMost = Math.max(file.waitingMost, ++file.waiting)
    await new Promise((resolve) => setImmediate(resolve))
    file.waiting--
    const data = Buffer.from(file.text).subarray(offset, offset + Math.min(length, bytesMax))
    return { size: file.text.length, offset, data, ended: data.length === 0 && file.ended }
  }
  return { file, call }
}

test('a large file is read in order, several parts at a time, whatever sizes the agent returns', async () => {
  for (const bytesMax of [1000, 1_000_000]) {
    const { file, call } = agent(bytesMax)
    file.text = Array.from({ length: 5000 }, (_, line) => `line ${line}\n`).join('')
    if (bytesMax > 1000) file.text = file.text.repeat(120)
    let text = ''
    for await (const data of readParts(call, { path: 'p' })) text += Buffer.from(data)
    assert.ok(text === file.text)
    assert.is(file.waitingMost, 4)
  }
})

test('a reader that consumes nothing causes no reads', async () => {
  const { file, call } = agent(1_000_000)
  file.text = 'x'.repeat(20 * 1_000_000)
  const parts = readParts(call, { path: 'p' })
  await parts.next()
  await parts.next()
  const { calls } = file
  await new Promise((resolve) => setTimeout(resolve, 20))
  assert.is(file.calls, calls)
  assert.ok(calls < 10)
  await parts.return()
})

test('a following reader gets new output until the task ends, even if the file is truncated', async () => {
  const { file, call } = agent(100)
  file.text = 'one '
  const seen: string[] = []
  for await (const data of readParts(call, { path: 'p', follows: () => true })) {
    seen.push(Buffer.from(data).toString())
    if (seen.length === 1) file.text += 'two '
    if (seen.length === 2) file.text = 'new'
    if (seen.length === 3) file.ended = true
  }
  assert.equal(seen, ['one ', 'two ', 'new'])
})

test('the last lines begin at the right place', async () => {
  const cases: ReadonlyArray<[text: string, lines: number, last: string]> = [
    ['a\nb\nc\n', 1, 'c\n'],
    ['a\nb\nc\n', 2, 'b\nc\n'],
    ['a\nb\nc\n', 9, 'a\nb\nc\n'],
    ['a\nb\nc', 1, 'c'],
    ['a\n\n\n', 2, '\n\n'],
    ['\n', 1, '\n'],
    ['a\nb\n', 0, ''],
    ['', 3, ''],
  ]
  for (const bytesMax of [1, 3, 1000]) {
    const { file, call } = agent(bytesMax)
    for (const [text, lines, last] of cases) {
      file.text = text
      const offset = await offsetOfLast(call, 'p', lines)
      assert.is(text.slice(offset), last, `${JSON.stringify(text)} ${lines}, ${bytesMax} at a time`)
    }
  }
})

test.run()
