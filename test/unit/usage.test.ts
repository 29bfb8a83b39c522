/** The sums of usage in the registry, periods, and CSV. */
import { unpack } from '../../protocol/encoding/codec.ts'
import type { UsageRow } from '../../protocol/master/usage.ts'
import { type Contents, commit, emptyContents } from '../../src/registry/index.ts'
import { encodeEntry, readEntry } from '../../src/registry/records.ts'
import { countUsage, restoreUsage, savedUsage } from '../../src/registry/usage.ts'
import { renderCsv } from '../../src/terminal/csv.ts'
import { parsePeriod } from '../../src/usage/period.ts'
import { DAYS_MAX, noAmounts, ROWS_MAX } from '../../src/usage/rows.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('usage')
const today = 20_000

function row(fields: Partial<UsageRow> = {}): UsageRow {
  const names = { role: 'lab', owner: 'ann', user: 'lab', kind: 'job', job: 'train' } as const
  return { ...names, ...noAmounts, cpu_secs: 1, ...fields }
}

function count(contents: Contents, sequence: number, rows: UsageRow[], day = today, origin = 'o') {
  const batches = [{ sequence, days: [{ day, rows }] }]
  const changes = countUsage(contents, [{ agent_id: 'a', batches }], day, origin)
  commit(contents, changes)
  return changes
}

const rowsIn = (contents: Contents) => savedUsage(contents).flatMap(({ rows }) => rows)
const total = (rows: UsageRow[]) => rows.reduce((sum, { cpu_secs }) => sum + cpu_secs, 0)

test('a batch counts once, also for a leader that has read it from the log', () => {
  const first = emptyContents()
  const second = emptyContents()
  const entry = encodeEntry(1, count(first, 1, [row()]))
  assert.equal((unpack(entry) as { changes: unknown }).changes, [], 'earlier masters see nothing')
  assert.ok(readEntry(second, entry, new Map()).ok)
  assert.equal(count(second, 1, [row()]), [])
  count(second, 2, [row()])
  assert.equal(rowsIn(second), [row({ cpu_secs: 2 })])
})

test('small jobs are merged, and large ones and the sums of owners stay', () => {
  const contents = emptyContents()
  for (let batch = 1; batch <= 10; batch++) {
    const jobs = Array.from({ length: 2000 }, (_, index) => row({ job: `${batch}-${index}` }))
    count(contents, batch, jobs)
  }
  count(contents, 11, [row({ owner: 'bob', cpu_secs: 50 })])
  const rows = rowsIn(contents)
  assert.is(rows.length, 501)
  assert.is(total(rows.filter(({ owner }) => owner === 'ann')), 20_000)
  assert.is(total(rows.filter(({ job }) => job === 'train')), 50)
})

test('any number of owners and roles fits into a day', () => {
  const contents = emptyContents()
  const many = Array.from({ length: 5000 }, (_, n) => row({ role: `r${n}`, owner: `o${n}` }))
  count(contents, 1, many)
  assert.is(rowsIn(contents).length, ROWS_MAX)
  assert.is(total(rowsIn(contents)), 5000)
})

test('400 days are kept, and a clock that is years ahead costs one of them', () => {
  const contents = emptyContents()
  for (let day = 1; day <= 410; day++) count(contents, day, [row()], today + day)
  count(contents, 411, [row()], today + 5000)
  const days = savedUsage(contents).map(({ day }) => day - today)
  assert.equal([days.length, Math.min(...days)], [DAYS_MAX, 12])
})

test('a restore adds to what is counted, and can be repeated', () => {
  const lost = emptyContents()
  const fresh = emptyContents()
  count(lost, 1, [row({ cpu_secs: 10 })])
  const saved = savedUsage(lost)
  count(lost, 2, [row()])
  count(fresh, 3, [row()], today, 'new')
  for (const contents of [fresh, fresh, lost]) {
    commit(contents, restoreUsage(contents, saved))
    assert.is(total(rowsIn(contents)), 11)
  }
})

test('a period is a day, a month, a year, or counts back from today', () => {
  const read = (text: string) => {
    const period = parsePeriod(text, Date.parse('2028-03-02T23:00Z'))
    return period.ok ? `${period.value.first} ${period.value.last}` : undefined
  }
  assert.is(read('2028-02'), '2028-02-01 2028-02-29')
  assert.is(read('2027'), '2027-01-01 2027-12-31')
  assert.is(read('yesterday'), '2028-03-01 2028-03-01')
  assert.is(read('3d'), '2028-02-29 2028-02-29')
  for (const text of ['2027-02-29', '2027-13', '1.3.2027', '0d', '7h', ''])
    assert.is(read(text), undefined, text)
})

test('names stay text in CSV, and numbers stay numbers', () => {
  const cells: Array<[string | number, string]> = [
    ['train-2', 'train-2'],
    ['=1+1', "'=1+1"],
    [' @SUM(A1)', "' @SUM(A1)"],
    ['a;=1', `"a;'=1"`],
    ['a\n=1', 'a =1'],
    ['say "a,b"', '"say ""a,b"""'],
    ['007', "'007"],
    ['1e5', "'1e5"],
    ['e1', 'e1'],
    ['mar-1', "'mar-1"],
    ['TRUE', "'TRUE"],
    [0.000001, '0.000001'],
  ]
  for (const [cell, text] of cells) assert.is(renderCsv(['a'], [[cell]]), `a\n${text}\n`)
  assert.is(renderCsv(['a'], [['Jörg']]), '\ufeffa\nJörg\n')
})

test.run()
