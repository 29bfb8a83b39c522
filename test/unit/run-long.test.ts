import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { budgetSeconds } from '../runner/tiers.ts'
import { readTimes } from '../runner/times.ts'
import { isRunning } from '../support/process.ts'
import { programArgs } from '../support/program.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('test runner')
const support = join(import.meta.dirname, '../support')
const harness = pathToFileURL(join(support, 'suite.ts')).href
const temp = pathToFileURL(join(support, 'temp.ts')).href

/** Runs the runner on these files (name to body) and returns its exit code and its output. */
async function run(files: Readonly<Record<string, string>>, ...options: string[]) {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'package.json'), '{"type":"module"}')
  for (const [name, body] of Object.entries(files)) {
    const path = join(directory, name)
    const imports = name.endsWith('.ts') ? `import { suite, assert } from '${harness}'\n` : ''
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, `${imports}${body}\n`)
  }
  const runner = join(import.meta.dirname, '../run.ts')
  const child = spawn(
    process.execPath,
    [...programArgs(runner), '--in', directory, '--jobs', '2', ...options],
    { env: { ...process.env, CI: '' }, stdio: ['ignore', 'pipe', 'pipe'] },
  )
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk
    })
  }
  const code = await new Promise((resolve) => child.once('close', resolve))
  return { code, directory, output, last: output.trimEnd().split('\n').at(-1) }
}

const passing = (name: string) => `
  const test = suite('${name}')
  test('one', () => {})
  test('two', () => {})
  test.run()`

test('tests are counted, not files, and the exit code is 0 only when all passed', async () => {
  const result = await run({
    'a.test.ts': passing('a'),
    'deep/b.test.ts': passing('b'),
    'helper.ts': 'throw new Error("is no test file")',
  })
  assert.is(result.last, '4 passed, 0 failed, 0 skipped')
  assert.is(result.code, 0)
})

test('a failed test is named, and its file shown, while the rest count', async () => {
  const result = await run({
    'a.test.ts': passing('a'),
    'b.test.ts': `
      const test = suite('b')
      test('the sum is right', () => assert.is(1 + 1, 3))
      test('fine', () => {})
      test.run()`,
  })
  assert.is(result.last, '3 passed, 1 failed, 0 skipped')
  assert.is(result.code, 1)
  assert.match(result.output, 'b: the sum is right')
  assert.match(result.output, 'Expected')
})

test('crashed, empty and silent files fail', async () => {
  const result = await run({
    'empty.test.ts': '',
    'load.test.ts': 'throw new Error("at load")',
    'dies.test.ts': `
      const test = suite('dies')
      test('at once', () => process.kill(process.pid, 'SIGKILL'))
      test.run()`,
  })
  assert.is(result.code, 1)
  assert.match(result.output, 'at load')
  assert.match(result.output, 'dies: at once: never ended')
  assert.match(result.output, /^failed: .*empty.test.ts/m)
  assert.match(result.last ?? '', /^0 passed, [3-9] failed, 0 skipped$/)
})

test('a file that hangs is killed with everything it started', async () => {
  const result = await run(
    {
      'hangs.test.ts': `
        import { spawn } from 'node:child_process'
        import { temporaryDirectory } from '${temp}'
        const test = suite('hangs')
        test('fine', () => {})
        test('for ever', () => {
          const child = spawn('sleep', ['1000'])
          console.log('child=' + child.pid + ' directory=' + temporaryDirectory())
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
        })
        test.run()`,
    },
    '--timeout',
    // Long enough for it to be loaded on a busy machine.
    '4',
  )
  const [, pid, directory] = /child=(\d+) directory=(\S+)/.exec(result.output) ?? []
  assert.ok(directory && !existsSync(directory), 'its temporary directory is gone')
  await until(() => !isRunning(Number(pid)), { what: 'the end of the process that it started' })
  assert.match(result.output, 'killed after its limit of 4 s')
  assert.match(result.last ?? '', /^1 passed, [12] failed, 0 skipped$/)
  assert.is(result.code, 1)
})

test('long files run on request, and CI leaves out those listed for releases', async () => {
  const files = {
    'a.test.ts': passing('a'),
    'b-long.test.ts': passing('b'),
    'c-long.test.ts': passing('c'),
    'release/tests.txt': '# A comment\nc-long.test.ts\n',
  }
  const ran = async (...options: string[]) => {
    const { output } = await run(files, ...options)
    return output
      .match(/(?<=^✓ .*\/)\w(?=(-long)?\.test\.ts)/gm)
      ?.sort()
      .join('')
  }
  assert.is(await ran(), 'a')
  assert.is(await ran('--long'), 'bc')
  assert.is(await ran('--all'), 'abc')
  assert.is(await ran('--ci'), 'ab')
  assert.is(await ran('c-long'), 'c')
})

test('--quick runs the cheap files, and --long what npm test leaves out', async () => {
  const files = {
    'a.test.ts': passing('a'),
    'b.test.ts': passing('b'),
    'c.test.ts': passing('c'),
    'times.txt': `1 1 a.test.ts\n1 ${budgetSeconds.quick} b.test.ts\n1 ${budgetSeconds.default} c.test.ts\n`,
  }
  const listed = async (...options: string[]) =>
    (await run(files, '--list', ...options)).output.match(/\w(?=\.test\.ts$)/gm)?.join('')
  assert.is((await run(files, '--quick')).last, '2 passed, 0 failed, 0 skipped')
  assert.is(await listed('--quick'), 'a')
  assert.is(await listed('--quick', '--with', 'c.test'), 'ac')
  assert.is(await listed(), 'ab')
  assert.is(await listed('--long'), 'c')
})

test('only CI leaves the rest of a file to releases, and only if the file is listed', async () => {
  const body = passing('a').replace("test('two'", "test.leaveRestToRelease(); test('two'")
  const files = {
    'listed-long.test.ts': body,
    'unlisted-long.test.ts': body,
    'release/tests.txt': 'listed-long.test.ts  partly\n',
  }
  const { output } = await run(files, '--ci')
  assert.match(output, '/listed-long.test.ts  1 passed')
  assert.match(output, '/unlisted-long.test.ts  2 passed')
  assert.is((await run(files, '--all')).last, '4 passed, 0 failed, 0 skipped')
})

test('unit tests share a process until one fails, and no file runs twice', async () => {
  const nthOfProcess = (count: number) => `
    globalThis.loaded = (globalThis.loaded ?? 0) + 1
    const test = suite('place')
    test('in its process', () => assert.is(globalThis.loaded, ${count}))
    test.run()`
  const { code, output, last } = await run({
    'unit/a.test.ts': `console.log('output of a'); ${nthOfProcess(1)}`,
    'unit/b.test.ts': nthOfProcess(2),
    'unit/c.test.ts': `console.log('output of c'); ${nthOfProcess(99)}`,
    'unit/d.test.ts': nthOfProcess(1),
  })
  assert.equal([code, last], [1, '3 passed, 1 failed, 0 skipped'])
  assert.match(output, /^failed: .*unit.c.test.ts: place: in its process$/m)
  assert.equal(output.match(/output of \w/g), ['output of c'])
})

test('in a shared process, each kind of failure is blamed on its own file', async () => {
  const faults = {
    crash: 'process.kill(process.pid, "SIGKILL")',
    empty: '',
    exit: 'process.exit(0)',
    idle: `${passing('a')}; suite('never run')`,
    late: `${passing('a')}; process.once('beforeExit', () => Promise.reject(new Error('late')))`,
    leak: `${passing('a')}; setInterval(() => {}, 1000)`,
    load: 'throw new Error("at load")',
  }
  const files = Object.entries(faults).flatMap(([name, body]) => [
    [`unit/${name}-before.test.ts`, passing(name)],
    [`unit/${name}.test.ts`, body],
  ])
  const { output } = await run(Object.fromEntries(files))
  assert.equal(output.match(/(?<=^✘ .*unit\/)[\w-]+/gm), Object.keys(faults))
  assert.is(output.match(/^✓ .*-before/gm)?.length, Object.keys(faults).length)
})

test('recording updates files that passed, keeps the others, and forgets deleted ones', async () => {
  const files = {
    'fails.test.ts': '',
    'passes.test.ts': passing('a'),
    'times.txt': '900 800 deleted.test.ts\n900 800 fails.test.ts\n900 800 passes.test.ts\n',
  }
  const { directory } = await run(files, '--all', '--record')
  const times = readTimes(join(directory, 'times.txt'))
  const former = { wallMs: 900_000, cpuMs: 800_000 }
  assert.equal([...times.keys()], ['fails.test.ts', 'passes.test.ts'])
  assert.equal(times.get('fails.test.ts'), former)
  assert.not.equal(times.get('passes.test.ts'), former)
})

test('skipped tests are counted in the closing line, and by their reason', async () => {
  const body = `const test = suite('a'); test('a', () => {}); test.skipIf('no moon')('b'); test.run()`
  const { code, last, output } = await run({ 'a.test.ts': body, 'b.test.ts': body })
  assert.equal([code, last], [0, '2 passed, 0 failed, 2 skipped'])
  assert.match(output, /^skipped 2: no moon$/m)
})

test('no file and no match are errors', async () => {
  assert.is((await run({})).code, 1)
  const unmatched = await run({ 'a.test.ts': passing('a') }, 'nothing-like-it')
  assert.is(unmatched.code, 2)
  assert.match(unmatched.output, '"nothing-like-it"')
})

test.run()
