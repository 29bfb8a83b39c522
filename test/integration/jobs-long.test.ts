/** Work that is submitted with the command: real processes, files and a real broker. */
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { Running, meseta as runCommand } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('submitted work')
const directory = temporaryDirectory('jobs')
const cluster = clusterFor(test, { agents: 1 })
const slow = { timeoutMs: 300_000 }
const meseta = (...args: string[]) => runCommand(args, { MESETA_NATS_URL: cluster().natsUrl })
const at = (...names: string[]) => join(directory, ...names)
let scheduler: Running | undefined

test.before(async () => {
  const args = ['start', 'scheduler', '--work-dir', at('scheduler'), '--lease-ms', '20000']
  scheduler = new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
  await scheduler.says(/became the leading scheduler/)
})
test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

function file(name: string, content: string | Uint8Array, mode = 0o644): string {
  mkdirSync(dirname(at(name)), { recursive: true })
  writeFileSync(at(name), content, { mode })
  return at(name)
}

test('local files and a list go to the agents, and results come back', slow, async () => {
  const data = randomBytes(1_200_000)
  file('project/data.bin', data)
  const script = `#!/bin/sh
test "$1" != bad || test "$MESETA_ATTEMPT" = 2 || exit 7
mkdir out; cat project/data.bin >out/copy; ln -s copy out/link; echo "$1"\n`
  file('project/fit', script, 0o755)
  const inputs = ['--send', at('project'), '--each', file('list', "it's one\r\nbad\r\n")]
  const options = [...inputs, '--retries', '0', '--results', at('results')]
  const first = await meseta('job', 'run', ...options, 'fit', '--', 'project/fit', '{}')
  assert.is(first.code, 7, first.stderr)
  assert.match(first.stderr, 'run 1 of fit failed: 1 of 2 finished, 1 failed\n  task 1 (bad) on ')
  assert.match(first.stderr, `symbolic links are left out: ${at('results', '0', 'out', 'link')}\n`)
  assert.equal(readdirSync(at('results', '0')), ['out', 'stderr', 'stdout'])
  assert.is(readFileSync(at('results', '0', 'stdout'), 'utf8'), "it's one\n")
  assert.ok(data.equals(readFileSync(at('results', '0', 'out', 'copy'))))
  assert.is((await meseta('job', 'tasks', 'fit', '--state', 'failed', '-o', 'name')).stdout, '1\n')

  rmSync(at('project'), { recursive: true })
  const second = await meseta('job', 'retry', 'fit', '--results', at('results'))
  assert.is(second.code, 0, second.stderr)
  assert.is(readFileSync(at('results', '1', 'stdout'), 'utf8'), 'bad\n')

  // The agent has the files in its cache by now.
  const [, address] =
    /"(meseta:\w+\/meseta-files[^"]+)"/.exec((await meseta('job', 'export', 'fit')).stdout) ?? []
  const foreign = await meseta('run', '--role', 'other', '--fetch', address, '--', 'true')
  assert.match(foreign.stderr, 'cannot fetch the files that were sent')
})

test('submissions at the same time each run their own command', slow, async () => {
  const words = ['a', 'b', 'c']
  const submit = (word) =>
    meseta('job', 'run', '--results', at(`sweep-${word}`), 'sweep', '--', 'echo', word)
  for (const { code, stderr } of await Promise.all(words.map(submit))) assert.is(code, 0, stderr)
  for (const word of words)
    assert.is(readFileSync(at(`sweep-${word}`, '0', 'stdout'), 'utf8'), `${word}\n`)
})

test('waiting for the last job of a graph waits for the whole round', slow, async () => {
  const graph = `[job.first]
command = 'until test -s ${at('code')}; do sleep 0.1; done; exit $(cat ${at('code')})'
retries = 0
[job.second]
command = "true"
after = "first"
[job.last]
command = "true"
after = "second"`
  for (const code of [0, 1]) {
    file('code', '')
    await meseta('job', 'run', file('graph.toml', graph))
    const waiting = new Running(['job', 'wait', 'last'], { MESETA_NATS_URL: cluster().natsUrl })
    await waiting.says(/last waits for first/)
    file('code', `${code}`)
    assert.is((await waiting.ended).code, code, waiting.stderr)
    assert.match(waiting.stderr, code === 0 ? 'run 1 of last finished' : 'last did not run')
  }
})

test('work that will not run has an exit code that says so', slow, async () => {
  const alone = file('alone.toml', '[job.alone]\ncommand = "sleep 1000"\noverlap = "skip"')
  assert.is((await meseta('job', 'run', alone)).code, 0)
  const skipped = await meseta('job', 'start', 'alone')
  assert.equal([skipped.code, /run 1 had not ended/.test(skipped.stderr)], [1, true])
  assert.is((await meseta('job', 'wait', 'alone', '--timeout', '100ms')).code, 124)
  await meseta('job', 'stop', 'alone', '--all')
  assert.is((await meseta('job', 'wait', 'alone', '1')).code, 1)

  const circle = await meseta('job', 'run', file('a.toml', '[job.a]\ncommand = "x"\nafter = "a"'))
  assert.equal([circle.code, /runs after the next one: a, a/.test(circle.stderr)], [2, true])
  const absent = await meseta('job', 'run', '--send', at('absent'), 'none', '--', 'true')
  assert.equal([absent.code, /absent does not exist/.test(absent.stderr)], [2, true])
})

test.run()
