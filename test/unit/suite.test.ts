import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { type Report, reportVariable } from '../support/report.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('suite')
const directory = temporaryDirectory()
const harness = join(directory, 'harness.mjs')
let cases = 0

// Compiled once, because a loader of TypeScript would cost each case more than all that it does.
test.before(() =>
  build({
    entryPoints: [join(import.meta.dirname, '../support/suite.ts')],
    outfile: harness,
    bundle: true,
    format: 'esm',
    platform: 'node',
  }),
)

/** Runs a test file with the given body and returns its exit code, output and journal. */
async function run(body: string, env: NodeJS.ProcessEnv = {}) {
  const path = join(directory, `case-${++cases}.mjs`)
  const journal = `${path}.report`
  writeFileSync(
    path,
    `import { suite, assert } from '${harness}'\nconst test = suite('s')\n${body}\n`,
  )
  const child = spawn(process.execPath, [path], {
    env: { ...process.env, CI: '', ...env, [reportVariable]: journal },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk
    })
  }
  const code = await new Promise((resolve) => child.once('close', resolve))
  const lines = readFileSync(journal, 'utf8').trimEnd().split('\n')
  const reports = lines.map((line) => JSON.parse(line) as Report)
  const named = (type: Report['type']) =>
    reports.flatMap((report) => (report.type === type && 'name' in report ? [report.name] : []))
  const message = reports.flatMap((report) => (report.type === 'failed' ? [report.message] : []))
  return { code, output, passed: named('passed'), failed: named('failed'), message: message.join() }
}

test('passing tests are reported and the file ends with 0', async () => {
  const result = await run(`
    let calls = []
    test.before(() => calls.push('before'))
    test.before.each(() => calls.push('each'))
    test('a', () => assert.equal(calls, ['before', 'each']))
    test.skipIf(undefined)('b', async () => assert.equal(calls, ['before', 'each', 'each']))
    test.skipIf('no moon')('c', () => assert.unreachable())
    test.run()`)
  assert.equal([result.code, result.passed, result.failed], [0, ['s: a', 's: b'], []])
  assert.match(result.output, 'skipped: s: c: no moon')
})

test('hooks do not run if all tests are skipped', async () => {
  const result = await run(`
    test.before(() => console.log('set up'))
    test.after(() => assert.unreachable())
    test.skipIf('no moon')('a')
    test.run()`)
  assert.equal([result.code, result.failed], [0, []])
  assert.not.match(result.output, 'set up')
})

test('in CI, a skipped test fails', async () => {
  const result = await run(`test('a', () => {}); test.skipIf('no moon')('b'); test.run()`, {
    CI: 'true',
  })
  assert.equal([result.code, result.passed, result.failed], [1, ['s: a'], ['s: b']])
  assert.match(result.message, 'no test may be skipped: no moon')
})

test('a failed assertion fails its test alone, and its name is printed', async () => {
  const result = await run(`
    test('a', () => assert.is(1, 2))
    test('b', () => {})
    test.run()`)
  assert.equal([result.code, result.passed, result.failed], [1, ['s: b'], ['s: a']])
  assert.match(result.output, 'failed:\n  s: a')
})

test('a throwing before hook fails every test of the suite', async () => {
  const result = await run(`
    test.before(() => { throw new Error('no broker') })
    test('a', () => {})
    test('b', () => {})
    test.run()`)
  assert.equal([result.code, result.failed], [1, ['s: a', 's: b']])
  assert.match(result.message, 'no broker')
})

test('a throwing after hook fails the file though each test passed', async () => {
  const result = await run(`
    test.after(async () => { throw undefined })
    test('a', () => {})
    test.run()`)
  assert.equal([result.code, result.passed, result.failed], [1, ['s: a'], ['s: after']])
})

test('a throwing after.each hook fails the test', async () => {
  const result = await run(`
    test.after.each(() => { throw new Error('left open') })
    test('a', () => {})
    test.run()`)
  assert.equal([result.code, result.failed], [1, ['s: a']])
})

test('a test that does not end within its limit fails', async () => {
  const result = await run(`
    test('a', { timeoutMs: 20 }, () => new Promise(() => {}))
    test('b', () => {})
    test.run()`)
  assert.equal([result.code, result.failed, result.passed], [1, ['s: a'], ['s: b']])
  assert.match(result.message, 'its limit of 20 ms')
})

test('an unhandled rejection fails the test that was running', async () => {
  const result = await run(`
    test('a', () => { Promise.reject(new Error('nobody awaits')) })
    test('b', () => new Promise(() => setTimeout(() => { throw new Error('thrown late') })))
    test('c', () => {})
    test.run()`)
  assert.equal([result.code, result.failed, result.passed], [1, ['s: a', 's: b'], ['s: c']])
  assert.match(result.message, 'nobody awaits')
})

test('an unhandled rejection after the tests fails the file', async () => {
  const result = await run(`
    test('a', () => { process.once('beforeExit', () => Promise.reject(new Error('late'))) })
    test.run()`)
  assert.equal([result.code, result.failed], [1, ['outside of a test']])
})

test('a suite that never runs fails', async () => {
  const result = await run(`test('a', () => {})`)
  assert.equal([result.code, result.failed], [1, ['s']])
  assert.match(result.message, '.run()')
})

test('a suite without tests fails', async () => {
  const result = await run('test.run()')
  assert.equal([result.code, result.failed], [1, ['s']])
})

test('a process that exits during its tests fails, whatever its exit code', async () => {
  const result = await run(`
    test('a', () => process.exit(0))
    test('b', () => {})
    test.run()`)
  assert.equal([result.code, result.failed, result.passed], [1, ['process'], []])
})

test('whatever keeps the process alive after the last test is named', async () => {
  const result = await run(`
    test('a', () => { setInterval(() => {}, 1000) })
    test.run()`)
  assert.equal([result.code, result.failed], [1, ['process']])
  assert.match(result.message, 'Timeout')
})

test('an error with details fails its test alone', async () => {
  const result = await run(`
    test('a', () => { throw Object.assign(new Error('refused'), { details: { code: 1 } }) })
    test('b', () => {})
    test.run()`)
  assert.equal([result.failed, result.passed], [['s: a'], ['s: b']])
  assert.match(result.output, 'refused')
})

test('assert.throws refuses an expectation that any error would meet', () => {
  const fail = () => JSON.parse('')
  for (const expected of ['other words', RangeError, Error, { code: 'other' }]) {
    assert.throws(() => assert.throws(fail, expected), /would accept any error/)
  }
  assert.throws(fail, (error) => error instanceof SyntaxError)
})

test.run()
