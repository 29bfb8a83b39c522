import {
  joinFound,
  OutputReader,
  type ReadPiece,
  searchBack,
} from '../../../src/ui/output-reader.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('reading and searching output in the web pages')

/** A file that is read as through the gateway. */
function fileWith(text: string) {
  const file = { data: Buffer.from(text) }
  const read: ReadPiece = async (wanted, length) => {
    const size = file.data.length
    const offset = wanted < 0 ? Math.max(0, size + wanted) : wanted
    return { data: file.data.subarray(offset, offset + length), offset, size, download: '' }
  }
  const append = (more: string) => {
    file.data = Buffer.concat([file.data, Buffer.from(more)])
  }
  return { file, read, append }
}

const numbers = (count: number) => Array.from({ length: count }, (_, index) => `${index + 1}`)
const textsOf = ({ lines }: OutputReader) => lines.map(({ text }) => text)

for (const [kind, width] of Object.entries({ short: 0, long: 300 })) {
  test(`steps in both directions reach every ${kind} line, and skip none`, async () => {
    const all = numbers(12_000).map((line) => line.padEnd(width, '.'))
    const reader = new OutputReader(fileWith(`${all.join('\n')}\n`).read)
    await reader.follow()
    for (const step of ['earlier', 'later'] as const) {
      const seen = new Set(textsOf(reader))
      for (let steps = 0; steps < 16; steps++) {
        await reader[step]()
        assert.ok(reader.lines.length <= 5000)
        for (const text of textsOf(reader)) seen.add(text)
      }
      assert.ok(all.every((line) => seen.has(line)))
      assert.is(seen.size, all.length, 'no line is shown in part')
    }
  })
}

test('new output drops no line while the user reads, and is there when she follows', async () => {
  const { read, append } = fileWith('first\nsec')
  const reader = new OutputReader(read)
  await reader.follow()
  append(`ond\n${numbers(9000).join('\n')}\n`)
  await reader.refresh()
  assert.equal(textsOf(reader).slice(0, 3), ['first', 'second', '1'])
  await reader.follow()
  assert.is(textsOf(reader).at(-1), '9000')
})

test('a file that has started anew is read again', async () => {
  const { file, read } = fileWith('a long first life\n')
  const reader = new OutputReader(read)
  await reader.follow()
  file.data = Buffer.from('again\n')
  await reader.follow()
  assert.equal(textsOf(reader), ['again'])
})

test('a search finds text across colours, in any case, and within a very long line', async () => {
  const text = `\u001b[31mNee\u001b[0mdle\n${'x'.repeat(1000)}needle${'x'.repeat(512 * 1024 - 3)}`
  const { hits } = await searchBack(fileWith(text).read, 'NEEDLE', { from: 0, to: text.length })
  assert.equal(hits, [0, text.indexOf('\n') + 1])
})

test('a search says where it has stopped, and goes on from there', async () => {
  const text = `${'hit'.padEnd(99)}\n`.repeat(15_000)
  const { read } = fileWith(text)
  const later = await searchBack(read, 'hit', { from: 0, to: text.length })
  assert.is(later.hits[0], later.from)
  assert.ok(later.from > 0)
  const all = joinFound(await searchBack(read, 'hit', { from: 0, to: later.from }), later)
  assert.equal([all.from, new Set(all.hits).size, all.hits.length], [0, 15_000, 15_000])
})

test('a search of new output finds a text that began in the old output', async () => {
  const { read, append } = fileWith('needle\nnee')
  const old = await searchBack(read, 'needle', { from: 0, to: 10 })
  append('dle\n')
  const added = await searchBack(read, 'needle', { from: old.lastLine, to: 14 })
  assert.equal(joinFound(old, added).hits, [0, 7])
})

test.run()
