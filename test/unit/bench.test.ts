/** The program that runs benchmarks, as somebody who mistypes sees it. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('bench')
const root = join(import.meta.dirname, '..', '..')

function mistype() {
  const args = ['--import', 'tsx', 'benchmarks/run.ts', '--nosuch']
  return spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
}

/** Each option of a list with each of its benchmarks, as in `--busy failover`. */
function pairs(text: string, row: RegExp): string[] {
  return [...text.matchAll(row)]
    .flatMap(([, option, names = '']) =>
      names.split(', ').map((name) => `${option} ${name.replaceAll('`', '')}`),
    )
    .sort()
}

test('an unknown option is named, together with the existing ones', {
  timeoutMs: 60_000,
}, () => {
  const { status, stderr } = mistype()
  assert.is(status, 2)
  assert.match(stderr, /^Unknown option '--nosuch'.*\n.*--quick/)
})

test('it takes the options that the manual lists, and each benchmark declares its own', {
  timeoutMs: 60_000,
}, () => {
  const page = readFileSync(join(root, 'docs/internals/benchmarks.md'), 'utf8')
  const taken = pairs(mistype().stderr, /^ {2}(--[a-z-]+) [A-Z]* +(.+)$/gm)
  assert.ok(taken.includes('--frameworks offers'))
  assert.equal(taken, pairs(page, /^\| `(--[a-z-]+)[^|]*\| ([^|]+) \|/gm))
  const undeclared = taken.filter((pair) => {
    const [option = '', name] = pair.split(' ')
    const source = readFileSync(join(root, 'benchmarks', `${name}.ts`), 'utf8')
    return !new RegExp(`\\b${option.slice(2)}'?: \\{ type:`).test(source)
  })
  assert.equal(undeclared, [])
})

test.run()
