/** `npm run release-checks`, with shell commands as the checks of a small repository. */
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { Check } from '../release/check.ts'
import { releaseGroups, soakGroups } from '../release/checks.ts'
import { releaseChecks } from '../release/command.ts'
import { reasonsToLeaveOut } from '../release/left-out.ts'
import { minutesOf, withOnly } from '../release/plan.ts'
import { isEngine, isLong } from '../runner/kinds.ts'
import { findTests, project, releaseTests, selectTests } from '../runner/selection.ts'
import { isRunning } from '../support/process.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('checks of a release')
const realChecks = [...releaseGroups, ...soakGroups].flatMap(({ checks }) => checks)
const commitCommand =
  'git -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit -qm test --allow-empty'

/** @param scripts by the name of their check */
function repositoryWith(scripts: Record<string, string>, jobs = 1) {
  const repository = temporaryDirectory('release')
  const shell = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: repository, encoding: 'utf8', stdio: 'pipe' })
  writeFileSync(join(repository, '.gitignore'), 'reports\n')
  shell(`git init -q; git add .; ${commitCommand}; mkdir reports; touch reports/started`)
  const checks = Object.entries(scripts).map(
    ([name, script]): Check => ({
      name,
      minutes: 40,
      command: ['sh', '-c', `echo ${name} >>reports/started; ${script}`],
    }),
  )
  const prepare = () => void shell('touch reports/prepared')
  const release = { version: '1.0.0', commit: shell('git rev-parse HEAD').trim() }
  return {
    shell,
    checks,
    release,
    started: () => readFileSync(join(repository, 'reports', 'started'), 'utf8').match(/.+/g) ?? [],
    async run(args: string[] = [], signal = new AbortController().signal) {
      const lines: string[] = []
      const print = (text: string) => void lines.push(text)
      const code = await releaseChecks(args, {
        name: 'checks',
        groups: [{ name: 'scripts', jobs, checks }],
        repository,
        timesPath: join(repository, 'test/release/times.txt'),
        lastRelease: () => release,
        signal,
        prepare,
        print,
        note: print,
      })
      return { code, output: lines.join('\n').replaceAll(/[ │]+/g, ' '), last: lines.at(-1) }
    },
  }
}

test('a failure stops no other check, and one table has all results', async () => {
  const { run, shell, checks } = repositoryWith({
    bad: 'echo the cause >&2; exit 3',
    good: 'test "$CI" = true && echo 7 passed, 0 failed, 0 skipped',
  })
  checks.push({ name: 'missing', minutes: 1, command: ['./missing'] })
  const { code, output, last } = await run()
  assert.match(output, /bad failed [\d.]+ exit code 3/)
  assert.match(output, /good passed [\d.]+ 7 passed, 0 failed, 0 skipped/)
  assert.match(output, /missing failed [\d.]+ exit code 127/)
  assert.equal([code, last], [1, '1 passed, 2 failed, 0 not run'])
  assert.is(shell('cat reports/release/*/bad.1.log'), 'the cause\n')
  assert.match(shell('cat reports/release/*/missing.1.log'), 'cannot run ./missing')
})

test('a skipped test fails a check, unless the check allows it', async () => {
  const { run, checks } = repositoryWith({
    strict: 'echo 7 passed, 0 failed, 10 skipped',
    bench: 'echo skipped: it needs wrk',
  })
  const script = 'test -z "$CI" && echo 7 passed, 0 failed, 10 skipped'
  checks.push({ name: 'lenient', minutes: 1, maySkip: true, command: ['sh', '-c', script] })
  const { output } = await run()
  assert.match(output, /strict failed .* nothing may be skipped/)
  assert.match(output, 'bench failed')
  assert.match(output, 'lenient passed')
})

test('the checks of a group run side by side', async () => {
  const meet = (own: string, other: string) =>
    `touch reports/${own}; until test -e reports/${other}; do sleep 0.01; done`
  assert.is((await repositoryWith({ a: meet('a', 'b'), b: meet('b', 'a') }, 2).run()).code, 0)
})

test('the status has the expected, the measured and the remaining time of each group', async () => {
  const { run, shell } = repositoryWith({ one: 'true', two: 'true', three: 'true' }, 2)
  assert.match((await run(['--status'])).output, 'scripts 0 of 3 2 1 h 20 min 0 min 1 h 20 min')
  assert.not.match(shell('ls reports'), 'prepared')
  await run(['one'])
  assert.match(shell('ls reports'), 'prepared')
  assert.match((await run(['--status'])).output, 'scripts 1 of 3 2 1 h 20 min 1 min 40 min')
})

test('recording replaces the times of passed checks, and keeps the others', async () => {
  const { run, shell } = repositoryWith({ good: 'true', bad: 'false' })
  const path = 'test/release/times.txt'
  shell(
    `mkdir -p test/release; printf '~9 good\n~9 bad\n~9 gone\n' >${path}; git add .; ${commitCommand}`,
  )
  await run()
  await run(['--record'])
  assert.match(shell(`grep -v '#' ${path}`), /^ +0\.\d +good\n +~9 +bad\n$/)
})

test('a second run repeats only what failed, and says that it did', async () => {
  const { run, shell, started } = repositoryWith({ good: 'true', flaky: 'test -e reports/luck' })
  await run()
  shell('touch reports/luck')
  const { code, output } = await run()
  assert.equal(started(), ['good', 'flaky', 'flaky'])
  assert.match(output, 'flaky passed on attempt 2')
  assert.is(code, 0)
})

test('results count only for their commit', async () => {
  const { run, shell, started } = repositoryWith({ good: 'true' })
  await run()
  shell(commitCommand)
  await run()
  assert.equal(started(), ['good', 'good'])
})

test('uncommitted changes are refused', async () => {
  const { run, shell, started } = repositoryWith({ good: 'true' })
  shell('touch new.ts')
  const { code, output } = await run()
  assert.match(output, /commit or stash.*\n.*new\.ts/)
  assert.equal([code, started()], [2, []])
})

test('a check does not count if the commit changes while it runs', async () => {
  const { run, shell } = repositoryWith({ moving: commitCommand })
  assert.is((await run()).code, 2)
  shell('git reset -q HEAD~')
  assert.is((await run(['--status'])).last, '0 passed, 0 failed, 1 not run')
})

test('an interruption ends the processes of the check, and the next run resumes with it', async () => {
  const { run, shell, started } = repositoryWith({
    first: 'true',
    slow: 'test -e reports/pid || { setsid sleep 1000 & echo $! >reports/pid; wait; }',
    last: 'true',
  })
  const interruption = new AbortController()
  const running = run([], interruption.signal)
  const pid = await until(() => Number(shell('cat reports/pid')), { what: 'the slow check' })
  interruption.abort()
  const { code, last } = await running
  assert.equal([code, last], [130, '1 passed, 0 failed, 2 not run'])
  assert.not.ok(isRunning(pid))
  assert.is((await run()).code, 0)
  assert.equal(started(), ['first', 'slow', 'slow', 'last'])
})

test('a check that hangs fails', async () => {
  const { code, output } = await repositoryWith({ hangs: 'exec sleep 1000' }).run([
    '--timeout',
    '0.001',
  ])
  assert.match(output, /hangs failed [\d.]+ timed out/)
  assert.is(code, 1)
})

test('patterns choose checks, and the status shows what is left', async () => {
  const { run, started } = repositoryWith({ kafka: 'true', spark: 'true' })
  assert.is((await run(['spa'])).code, 0)
  const { code, output } = await run(['--status'])
  assert.match(output, 'kafka not run')
  assert.equal([code, started()], [1, ['spark']])
})

/** The check `kafka` watches the file of that name, and `always` watches nothing. */
function watchingRepository(script = 'true') {
  const repository = repositoryWith({ always: 'true', kafka: script })
  Object.assign(repository.checks[1]!, { watches: ['kafka'] })
  return repository
}

test('a check is left out, with its reason, until what it watches has changed', async () => {
  const { run, shell, started } = watchingRepository()
  shell(`touch other; git add .; ${commitCommand}`)
  const { code, output, last } = await run()
  assert.match(output, /Left out.*--all.*\n kafka: unchanged since 1\.0\.0: kafka/)
  assert.match(output, 'scripts 1 of 1 1 40 min')
  assert.equal([code, last], [0, '1 passed, 0 failed, 0 not run, 1 left out'])
  assert.equal(started(), ['always'])
  shell(`touch kafka; git add .; ${commitCommand}`)
  assert.is((await run()).last, '2 passed, 0 failed, 0 not run')
})

test('simulations get the time that is left: in turns, and the most changed world first', async () => {
  const names = ['little-1', 'little-2', 'much-1', 'much-2', 'much-3']
  const scripts = Object.fromEntries(['a', 'b', ...names].map((name) => [name, 'true']))
  const { run, shell, checks, started } = repositoryWith(scripts)
  for (const check of checks.slice(2))
    Object.assign(check, { hasBudget: true, watches: [check.name.split('-')[0]] })
  shell(`seq 1 >little; seq 9 >much; git add .; ${commitCommand}`)
  const { code, output } = await run()
  assert.equal([code, started()], [0, ['a', 'b', 'little-1', 'much-1', 'much-2']])
  assert.match(output, 'little-2: it does not fit in 210 minutes')
})

test('--all leaves nothing out, and a failure then counts without it too', async () => {
  const { run } = watchingRepository('false')
  assert.is((await run(['--all'])).last, '1 passed, 1 failed, 0 not run')
  const { code, last } = await run(['--status'])
  assert.equal([code, last], [1, '1 passed, 1 failed, 0 not run'])
})

test('without the commit of the last release, every check runs', async () => {
  const { run, release, started } = watchingRepository()
  release.commit = '0123abcd'
  await run()
  assert.equal(started(), ['always', 'kafka'])
})

test('bad usage is named, and runs nothing', async () => {
  const { run, started } = repositoryWith({ good: 'true' })
  for (const args of [['good', 'nosuch'], ['--nosuch'], ['--timeout', 'nosuch']]) {
    const { code, output } = await run(args)
    assert.match(output, 'nosuch')
    assert.is(code, 2)
  }
  assert.equal(started(), [])
})

test('every test file runs whole, in CI, for a release or in the soak test', () => {
  const listed = releaseTests('test')
  const inCi = selectTests('test', { suite: 'ci', patterns: [], added: [] }).filter(
    (file) => !listed.has(file),
  )
  const inChecks = realChecks.flatMap(
    ({ command }) => /^test\/(.*\.test\.ts)$/.exec(command.at(-1)!)?.[1] ?? [],
  )
  assert.equal([...inCi, ...inChecks].sort(), findTests('test'))
})

/** The real checks of a release in which so many lines have changed everywhere. */
function releaseWith(lines: number) {
  const reasons = reasonsToLeaveOut(releaseGroups, { since: '1.0.0', linesIn: () => lines })
  const groups = withOnly(releaseGroups, (check) => !reasons.has(check))
  const names = groups.flatMap(({ checks }) => checks).map(({ name }) => name)
  return { minutes: minutesOf(groups), names }
}

test('a release fits in three and a half hours, with new seeds for each simulator', () => {
  const advice = 'Make a check cheaper, or move it to npm run soak.'
  const { minutes, names } = releaseWith(1)
  assert.ok(minutes <= 210, `they take ${minutes} minutes. ${advice}`)
  assert.ok(names.includes('test/engines/storm.test.ts'))
  for (const world of ['cluster', 'offers', 'queue', 'servers', 'work', 'entities'])
    assert.ok(names.includes(`simulate ${world}`), `no time is left for ${world}. ${advice}`)
})

test('a release without changes leaves out the heavy engines and the planted bugs', () => {
  const { names } = releaseWith(0)
  assert.equal(
    names.filter((name) => /storm|kafka|planted/.test(name)),
    [],
  )
  assert.ok(names.includes('bad year'))
})

test('every watched path names files, so that a move cannot leave a check out for ever', () => {
  const paths = new Set(realChecks.flatMap(({ watches = [] }) => watches))
  const exists = (path: string) =>
    path.includes('*')
      ? readdirSync(join(project, dirname(path.replace(':(glob)', '')))).some((name) =>
          name.startsWith(basename(path).replace('*', '')),
        )
      : existsSync(join(project, path))
  assert.ok(paths.has('examples/engines/kafka*'))
  assert.equal(
    [...paths].filter((path) => !exists(path)),
    [],
  )
})

test('CI leaves out only long files and engines', () => {
  assert.equal(
    [...releaseTests('test').keys()].filter((file) => !isLong(file) && !isEngine(file)),
    [],
  )
})

test('the real checks have distinct names, and their programs exist', () => {
  assert.is(new Set(realChecks.map(({ name }) => name)).size, realChecks.length)
  for (const path of realChecks.flatMap(({ command }) =>
    command.filter((word) => /\.(ts|sh)$/.test(word)),
  ))
    assert.ok(existsSync(join(project, path)), path)
})

test.run()
