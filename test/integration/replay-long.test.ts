/** The benchmark `replay` as a program, with a generated log. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { generateLog } from '../../benchmarks/support/replay/generated-log.ts'
import type { Row } from '../../benchmarks/support/replay/waits.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('replay')
const root = join(import.meta.dirname, '..', '..')

function replay(...args: string[]) {
  const program = ['--import', 'tsx', 'benchmarks/replay.ts']
  return spawnSync(process.execPath, [...program, ...args], { cwd: root, encoding: 'utf8' })
}

test('the jobs of a busy log wait about as long as under the reference, and the chart shows both', {
  timeoutMs: 180_000,
}, () => {
  const directory = temporaryDirectory('replay')
  const log = join(directory, 'a&b.swf.gz')
  const chart = join(directory, 'waits.svg')
  writeFileSync(log, gzipSync(generateLog(30, 1)))
  const { status, stdout, stderr } = replay('--log', log, '--load=200', '--chart', chart, '--json')
  assert.is(status, 0, stderr)

  const waits: Row[] = JSON.parse(stdout).waits
  assert.ok(waits.some(({ what }) => what === 'mean of gangs'))
  const { meseta, reference } = waits[0] as Row
  assert.ok(reference > 10 && meseta > reference / 2 && meseta < reference * 2, stdout)
  const svg = readFileSync(chart, 'utf8')
  assert.match(svg, '30 jobs of a&amp;b.swf.gz on 4 agents of 8 CPUs')
  assert.match(svg, `>Meseta ${Math.round(meseta)} s<`)
  assert.match(svg, `>reference ${Math.round(reference)} s<`)
})

test('a log that cannot be read ends it with one line and exit code 2', {
  timeoutMs: 60_000,
}, () => {
  const { status, stderr } = replay('--log', 'README.md')
  assert.is(status, 2)
  assert.match(stderr, /^README\.md: line 1: expected the 18 fields .*\n$/)
})

test.run()
