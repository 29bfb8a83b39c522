import { createColors } from 'picocolors'
import {
  type Listing,
  renderFacts,
  renderJson,
  renderListing,
} from '../../../src/terminal/listing.ts'
import { plainTextTerminal, printable } from '../../../src/terminal/plain-text.ts'
import { systemTerminal } from '../../../src/terminal/terminal.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('output')

interface Row {
  readonly id: string
  readonly count: number
  readonly data: Uint8Array
}

const rows: readonly Row[] = [
  { id: 'a', count: 5, data: new Uint8Array([1, 2]) },
  { id: 'bcd', count: 120, data: new Uint8Array() },
]
const listing: Listing<Row> = {
  empty: 'There is nothing.',
  name: ({ id }) => id,
  document: ({ id, data }) => ({ id, data }),
  columns: [
    { title: 'ID', value: ({ id }) => id },
    { title: 'COUNT', value: ({ count }) => String(count), right: true },
    { title: 'BYTES', value: ({ data }) => String(data.length), wide: true },
  ],
}
const plain = { color: createColors(false) }

test('a table is aligned text without borders, colours or trailing blanks', () => {
  const text = renderListing(listing, rows, 'table', plain)
  assert.equal(text.split('\n'), ['ID   COUNT', 'a        5', 'bcd    120', ''])
})

test('the wide table has all columns', () => {
  assert.match(renderListing(listing, rows, 'wide', plain), /^ID +COUNT +BYTES\na +5 +2\n/)
})

test('a row is one line, and a hundred thousand rows print quickly', () => {
  const many = Array.from({ length: 100_000 }, (_, count) => ({ ...rows[0]!, id: 'a\n b', count }))
  const lines = renderListing(listing, many, 'table', plain).split('\n')
  assert.is(lines.length, many.length + 2)
  assert.is(lines[1], 'a b      0')
})

test('names are printed one a line', () => {
  assert.is(renderListing(listing, rows, 'name', plain), 'a\nbcd\n')
})

test('JSON holds the documents, with bytes as Base64, and an empty list if there are none', () => {
  const documents = JSON.parse(renderListing(listing, rows, 'json', plain))
  assert.equal(documents, [
    { id: 'a', data: 'AQI=' },
    { id: 'bcd', data: '' },
  ])
  assert.equal(JSON.parse(renderListing(listing, [], 'json', plain)), [])
})

test('an empty table prints a sentence; an empty list of names prints nothing', () => {
  assert.is(renderListing(listing, [], 'table', plain), 'There is nothing.\n')
  assert.is(renderListing(listing, [], 'name', plain), '')
})

test('colours do not affect the alignment', () => {
  const { color } = plainTextTerminal({ ...systemTerminal(), color: createColors(true) })
  const painted: Listing<Row> = {
    ...listing,
    columns: [{ ...listing.columns[0]!, paint: color.green }, listing.columns[1]!],
  }
  const colored = printable(renderListing(painted, rows, 'table', { color }))
  assert.match(colored, '\u001b[32ma\u001b[39m')
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the escape that begins a colour
  const stripped = colored.replaceAll(/\u001b\[\d+m/g, '')
  assert.is(stripped, renderListing(listing, rows, 'table', plain))
})

test('facts are aligned, with further lines below the first', () => {
  const text = renderFacts(
    [
      ['id', 'x'],
      ['history', 'one\ntwo'],
    ],
    plain,
  )
  assert.is(text, 'id       x\nhistory  one\n         two\n')
})

test('values that JSON lacks still give valid JSON', () => {
  assert.equal(JSON.parse(renderJson({ limit: Number.POSITIVE_INFINITY })), { limit: 'Infinity' })
})

test.run()
