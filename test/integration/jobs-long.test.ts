/** Work that is submitted with the command: real processes, files and a real broker. */
import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { exitCodeFor } from '../../src/base/command-error.ts'
import { clusterFor } from '../support/cluster.ts'
import { Running, meseta as runCommand } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('submitted work')
const directory = temporaryDirectory('jobs')
const cluster = clusterFor(test, { agents: 1 })
const slow = { timeoutMs: 300_000 }
const meseta = (...args: string[]) => runCommand(args, { MESETA_NATS_URL: cluster().natsUrl })
const at = (...names: string[]) => join(directory, ...names)
let scheduler: Running | undefined

test.before(async () => {
  // Jobs run as a user without rights, and signal through files here.
  chmodSync(directory, 0o777)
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
  const used = /^ +1 +failed .* [\d.]+m?s +~?[\d.]+m?s +~?[\d.]+\/[\d.]+ +~?\d+\/\d+ +bad /m
  assert.match((await meseta('job', 'tasks', 'fit')).stdout, used)

  rmSync(at('project'), { recursive: true })
  const second = await meseta('job', 'retry', 'fit', '--results', at('results'))
  assert.is(second.code, 0, second.stderr)
  assert.is(readFileSync(at('results', '1', 'stdout'), 'utf8'), 'bad\n')
  assert.match(second.stderr, 'The retry uses the files that were sent for run 1')

  // The agent has the files in its cache by now.
  const [, address] =
    /"(meseta:\w+\/meseta-files[^"]+)"/.exec((await meseta('job', 'export', 'fit')).stdout) ?? []
  const foreign = await meseta('run', '--role', 'other', '--fetch', address, '--', 'true')
  assert.match(foreign.stderr, 'cannot fetch the files that were sent')
})

test('results join those of another run only with --overwrite, and say so', slow, async () => {
  file('mixed/2026/notes', 'mine')
  const results = ['--results', at('mixed')]
  await meseta('job', 'run', '-n', '2', '--cpus', '0.1', ...results, 'mixed', 'echo 1; touch old')
  const again = await meseta('job', 'wait', 'mixed', ...results)
  assert.equal([again.code, /warning/.test(again.stderr)], [0, false], again.stderr)
  const refused = await meseta('job', 'run', ...results, 'mixed', 'echo 2')
  assert.is(refused.code, exitCodeFor('CONFLICT'))
  assert.match(refused.stderr, /has the results of another run.*--overwrite/s)
  const { code, stderr } = await meseta('job', 'run', ...results, '--overwrite', 'mixed', 'echo 2')
  assert.match(stderr, 'started run 2 of mixed')
  assert.is(code, 0, stderr)
  assert.match(stderr, `replaced the content of 1 file: ${at('mixed/0/stdout')}. `)
  assert.match(stderr, `mixed with 4 files: ${at('mixed/0/old')}, ${at('mixed/1/old')}, `)
})

test('results include the files that have kept the time of a sent file', slow, async () => {
  for (const name of ['packed', 'moved', 'replaced', 'untouched']) file(`in/${name}`, name[0]!)
  file('in/windows.sh', '#!/bin/sh\r\n', 0o755)
  const line = 'cd in; gzip packed; mv moved renamed; cp -p untouched replaced'
  const options = ['--send', at('in'), '--results', at('kept')]
  const env = { MESETA_NATS_URL: cluster().natsUrl }
  const { code, stderr } = await new Running(['job', 'run', ...options, 'kept', line], env).ended
  assert.is(code, 0, stderr)
  assert.equal(readdirSync(at('kept', '0', 'in')), ['packed.gz', 'renamed', 'replaced'])
  assert.match(stderr, `warning: ${at('in/windows.sh')} has Windows line ends`)
})

test('sent files keep their times, so that a stale build shows', slow, async () => {
  utimesSync(file('build/target', ''), 1_600_000_000, 1_600_000_000)
  utimesSync(file('build/source', ''), 1_700_000_000, 1_700_000_000.9999)
  const options = ['--send', at('build'), '--results', at('dated')]
  await meseta('job', 'run', ...options, 'dated', 'stat -c %Y build/target build/source')
  assert.is(readFileSync(at('dated', '0', 'stdout'), 'utf8'), '1600000000\n1700000000\n')
})

test('private results stay private, also if they replace an earlier copy', slow, async () => {
  file('private/0/again', '')
  const line = 'mkdir -m 700 keys; touch key again keys/one; chmod 600 key again'
  await meseta('job', 'run', '--overwrite', '--results', at('private'), 'private', line)
  for (const name of ['key', 'again', 'keys/one'])
    assert.is(statSync(at('private', '0', name)).mode & 0o777, 0o600, name)
})

test('results and children wait for a task that saves while its gang stops', slow, async () => {
  const line = `await() { until test -e $1; do sleep 0.1; done; }
test $MESETA_INDEX = 0 || { await ${at('armed')}; exit 3; }
trap 'await ${at('save')}; echo all >saved; touch ${at('saved')}; exit' TERM
touch ${at('armed')}; while :; do sleep 0.1; done`
  const gang = ['--together', '-n', '2', '--cpus', '0.1', '--kill-grace', '5m', '--retries', '0']
  const run = (...args: string[]) =>
    new Running(['job', 'run', ...args], { MESETA_NATS_URL: cluster().natsUrl })
  const parent = run(...gang, '--results', at('gang'), 'gang', '--', 'sh', file('gang.sh', line))
  await parent.says(/waiting for its tasks to end/)
  const child = run('--after', 'gang:end', '--wait', 'heir', `test -e ${at('saved')}`)
  await child.says(/heir waits for gang/)
  file('save', '')
  assert.is((await parent.ended).code, 3, parent.stderr)
  assert.is(readFileSync(at('gang', '0', 'saved'), 'utf8'), 'all\n')
  assert.is((await child.ended).code, 0, child.stderr)
})

test(
  'results have the shared folder and the output once, and name what they lack',
  slow,
  async () => {
    const job = `[job.odd]
command = '''echo m >shared/model; ln -s x a; ln -s x b; mkfifo pipe; mkdir void; touch "$(printf 'caf\\351')"; seq 500000'''
output_max = "1MB"
init.data.command = "true"`
    const { code, stderr } = await meseta(
      'job',
      'run',
      '--results',
      at('odd'),
      file('odd.toml', job),
    )
    const own = (name: string) => at('odd', '0', name)
    assert.is(code, 1, stderr)
    assert.equal(readdirSync(own('.')), ['shared', 'stderr', 'stdout'], stderr)
    assert.is(readFileSync(own('shared/model'), 'utf8'), 'm\n')
    assert.match(stderr, `links are left out: ${own('a')}, ${own('b')}\n`)
    const dropped = 3_388_895 - statSync(own('stdout')).size
    for (const name of ['pipe', 'void', 'caf\uFFFD', `stdout (${dropped} bytes)`])
      assert.match(stderr, `: ${own(name)}\n`, stderr)
  },
)

test('logs --follow waits until the run has a task', slow, async () => {
  await meseta('job', 'run', '--mem', '1TB', 'late', '--', 'echo', 'at last')
  const logs = new Running(['job', 'logs', 'late', '-F'], { MESETA_NATS_URL: cluster().natsUrl })
  await logs.says(/waiting, because run 1 of late has no task yet/)
  await meseta('job', 'update', 'late', '--mem', '32')
  const { code, stdout, stderr } = await logs.ended
  assert.equal([code, stdout], [0, 'at last\n'], stderr)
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
    const late = await meseta('job', 'wait', 'last')
    assert.is(late.code, code, late.stderr)
    assert.is(late.stderr.includes('last did not run after run 2 of first'), code === 1)
    assert.is((await meseta('job', 'status', 'last')).stdout, code ? 'failed\n' : 'success\n')
  }
  const changed = await meseta('job', 'run', '-e', 'DRY_RUN=1', at('graph.toml'))
  assert.match(changed.stderr, '--env: cannot change the jobs that')
})

test(
  'a task is warned behind its script, killed at its limit, and retried with more',
  slow,
  async () => {
    // The outer shell and `cat` have no handler. Only the second attempt ends when it is warned.
    const inner = file(
      'warned',
      `trap 'echo warned; test $MESETA_ATTEMPT = 1 || exit 0' USR1; while :; do sleep 0.1; done`,
    )
    const limits = ['--task-time-limit', '6s', '--warn-signal', 'USR1', '--warn-before', '3s']
    const results = ['--results', at('timed')]
    const command = ['timed', '--', `sh ${inner} | cat`]
    const first = await meseta('job', 'run', ...limits, '--retries', '0', ...results, ...command)
    assert.match(first.stderr, 'failed: it ran for more than its task_time_limit of 6 s')
    assert.is(readFileSync(at('timed', '0', 'stdout'), 'utf8'), 'warned\n')

    const child = await meseta('job', 'run', '--after', 'timed', 'then', '--', 'true')
    assert.match(child.stderr, 'run 1 of timed has failed, so then waits until you retry it')
    const bare = await meseta('job', 'retry', 'timed', '--task-time-limit', '30')
    assert.match(bare.stderr, '--task-time-limit 30 needs a unit, as in 30s, 30m or 30h')
    const more = ['--mem', '64MB', '--task-time-limit', '7s']
    const second = await meseta('job', 'retry', 'timed', ...more, '--wait')
    assert.is(second.code, 0, second.stderr)
    const { stderr: hint } = await meseta('job', 'logs', 'timed')
    const [, earlier = ''] = /For earlier ones: meseta task logs (\S+)\n/.exec(hint) ?? []
    assert.is((await meseta('task', 'logs', earlier)).stdout, 'warned\n', hint)
    const { stdout } = await meseta('job', 'info', 'timed')
    assert.match(stdout, /time limit +6s for each task, with SIGUSR1 3s before\n/)
    assert.match(stdout, /run 1 +mem 64 MB, task_time_limit 7s\n/)
    const last = await meseta(
      'job',
      'run',
      '--after',
      'then',
      '--retries',
      '0',
      '--wait',
      'end',
      '--',
      'exit 5',
    )
    assert.is(last.code, 5, last.stderr)
  },
)

test('a pipeline of commands follows one run, and says why a step has not run', slow, async () => {
  const inRole = (...args: string[]) => meseta('job', args[0]!, '--role', 'lab', ...args.slice(1))
  const gate = file('gate', '')
  const prepare = `until test -s ${gate}; do sleep 0.1; done; exit $(cat ${gate})`
  await inRole('run', 'prep', '--', prepare)
  const child = ['job', 'run', '--role', 'lab', '--after', 'prep', '--wait', 'step', '--', 'true']
  const waiting = new Running(child, { MESETA_NATS_URL: cluster().natsUrl })
  await waiting.says(/step waits for lab\/prep/)
  const second = await inRole('run', 'step', '--', 'false')
  assert.match(second.stderr, /waits for its --after.*--generate-name.*--overwrite/)
  file('gate', '0')
  assert.is((await waiting.ended).code, 0, waiting.stderr)

  assert.match((await inRole('ls')).stdout, 'once, after lab/prep')
  assert.match((await inRole('export', 'step')).stdout, /^# \S*step follows only one run of each/)
  const alarm = await inRole('run', '--after', 'prep:failure', 'alarm', '--', 'true')
  assert.match(alarm.stderr, 'run 1 of lab/prep has not failed, so alarm will not run')

  await inRole('run', '--wait', 'prep', '--', 'true')
  const stale = await inRole('wait', 'step')
  assert.is(stale.code, 1, stale.stderr)
  assert.match(stale.stderr, /did not run after run 2 of lab\/prep.*write "after" in a document/)
  await inRole('run', '--retries', '0', '--wait', 'prep', '--', 'exit 4')
  assert.is((await inRole('status', 'step')).stdout, 'failed\n')
  assert.match((await inRole('wait', 'step', '1')).stderr, /^run 1 of \S*step finished\n$/)
  await inRole('run', '--after', 'prep', 'plot', '--', 'true')
  const why = 'run 3 of lab/prep has failed: Command exited with status 4'
  assert.match((await inRole('wait', 'plot')).stderr, why)
  assert.match((await inRole('info', 'plot')).stdout, why)
  assert.is((await inRole('status', 'plot')).stdout, 'failed\n')
  const tooLarge = await inRole('retry', 'prep', '--mem', '9TB')
  assert.is(tooLarge.code, 0, tooLarge.stderr)
  assert.match(tooLarge.stderr, 'warning: run 3 of lab/prep fits nowhere')
  const { stderr } = await inRole('rm', 'prep', '--yes')
  assert.equal(stderr.match(/\S+(?= follows lab\/prep and has not run)/g), [
    'lab/alarm',
    'lab/plot',
  ])
  const slurm = await inRole('run', '--after', 'afterok:prep', 'x', '--', 'true')
  assert.match(slurm.stderr, '--after afterok:prep: write the job first')
})

test('the tasks and the output of a run that waits say why there are none', slow, async () => {
  await meseta('job', 'run', '--cpus', '9999', 'huge', '--', 'true')
  const why = /run 1 of huge has no task yet: fits nowhere.*\n *"meseta queue" shows/
  await until(async () => why.test((await meseta('job', 'tasks', 'huge')).stdout), {
    what: 'the reason',
  })
  const json = await meseta('job', 'tasks', 'huge', '-o', 'json')
  assert.equal([json.code, JSON.parse(json.stdout)], [0, []])
  const logs = await meseta('job', 'logs', 'huge')
  assert.is(logs.code, exitCodeFor('NOT_FOUND'))
  assert.match(logs.stderr, why)
  await meseta('job', 'stop', 'huge')
  await meseta('job', 'wait', 'huge', '1')
  assert.match((await meseta('job', 'logs', 'huge')).stderr, /is stopped.*; it started no task/)

  await meseta('job', 'run', '--wait', 'huge', '--', 'echo small')
  const filtered = await meseta('job', 'tasks', 'huge', '--state', 'failed')
  assert.is(filtered.stdout, 'There are no such tasks.\n')
  await meseta('job', 'run', '--cpus', '9999', 'huge', '--', 'true')
  const earlier = await meseta('job', 'logs', 'huge')
  assert.is(earlier.stdout, 'small\n')
  assert.match(earlier.stderr, 'showing run 2, because run 3 of huge has no task yet')
  await meseta('job', 'rm', 'huge', '--yes')

  const array = ['--count', '2', '--parallelism', '1']
  await meseta('job', 'run', ...array, 'pair', '--', 'sleep 1000')
  await until(async () => (await meseta('job', 'tasks', 'pair', '-o', 'name')).stdout === '0\n', {
    what: 'the first task',
  })
  const second = await meseta('job', 'logs', 'pair', '1', '1')
  assert.match(second.stderr, 'task 1 of run 1 of pair has not started yet')
  const refused = await meseta('job', 'rm', 'pair')
  assert.is(refused.code, exitCodeFor('CONFLICT'))
  assert.match(refused.stderr, 'pair has 1 active run. To remove it anyway, add --yes')
  assert.is((await meseta('job', 'rm', 'pair', '--yes')).stdout, 'pair is removed\n')
})

test('a new limit says that running tasks keep theirs, and how to restart them', slow, async () => {
  await meseta('job', 'run', '--task-time-limit', '10:00:00', 'long', '--', 'sleep 1000')
  const hasOne = async (state: string) =>
    (await meseta('job', 'tasks', 'long', '--state', state, '-o', 'name')).stdout === '0\n'
  await until(() => hasOne('running'), { what: 'the task' })
  const { stderr } = await meseta('job', 'update', 'long', '--task-time-limit', '1D')
  assert.match(stderr, /1 running task will keep the old task_time_limit.* job stop long 1, then/)
  await meseta('job', 'stop', 'long', '1')
  await until(() => hasOne('stopped'), { what: 'its end' })
  const retried = await meseta('job', 'retry', 'long', '1')
  assert.match(retried.stdout, 'with task_time_limit 1d', retried.stderr)
  await meseta('job', 'rm', 'long', '--yes')
})

test('an id means its submission, whatever takes the name later', slow, async () => {
  const submit = async (...args: string[]) =>
    (await meseta('job', 'run', '--print-id', '--retries', '0', ...args)).stdout.trim()
  const first = await submit('step', 'echo first; exit 7')
  const child = await submit('--generate-name', '--after', `${first}:failure`, '_next', 'true')
  assert.match(child, /^next-[0-9a-f]{8}@\w+\.1$/)
  assert.is((await meseta('job', 'wait', child)).code, 0)
  const second = await submit('step', 'echo second')
  assert.is((await meseta('job', 'wait', second, first)).code, 7)
  const never = await submit('--after', first, 'never', 'true')
  assert.match(
    (await meseta('job', 'wait', never)).stderr,
    `success of ${first}, which ended as failed\nRetry each step that did not finish, in order. The first: meseta job retry ${first}\n`,
  )
  assert.match((await meseta('job', 'stop', `${first}_7`)).stderr, `${first} --index 7`)
  assert.is((await meseta('job', 'status', first, second)).stdout, 'failed\nsuccess\n')
  assert.is((await meseta('job', 'logs', first)).stdout, 'first\n')
  assert.is((await meseta('job', 'stop', first)).stdout, `${first} has already ended\n`)
  assert.match((await meseta('job', 'rm', first)).stderr, 'step has other runs')
  assert.is((await meseta('job', 'rm', 'job/step', child, never)).code, 0)
  await submit('step', 'true')
  assert.is((await meseta('job', 'wait', first)).code, exitCodeFor('NOT_FOUND'))
})

test('a name is never taken for a longer one, and failed tasks come first', slow, async () => {
  const line = 'echo task $MESETA_INDEX; case $MESETA_INDEX in 1) sleep 1000;; 2) exit 3;; esac'
  await meseta('job', 'run', '-n', '3', '--cpus', '0.1', '--retries', '0', 'part-12', line)
  const failed = ['job', 'tasks', 'part-12', '--state', 'failed', '-o', 'name']
  await until(async () => (await meseta(...failed)).stdout === '2\n', { what: 'the failure' })
  for (const verb of ['job stop', 'job retry', 'job pause', 'job rm --yes', 'task kill --yes']) {
    const { code, stderr } = await meseta(...verb.split(' '), 'part-1')
    assert.is(code, exitCodeFor('NOT_FOUND'), stderr)
  }
  assert.is((await meseta('job', 'stop', 'part-12', '--index', '')).code, 2)
  await meseta('job', 'stop', 'part-12', '--index', '1')
  const { stderr } = await meseta('job', 'wait', 'part-12')
  assert.match(stderr, 'failed: 1 of 3 finished, 1 failed, 1 stopped')
  assert.match((await meseta('job', 'tasks', 'part-12')).stdout, /^INDEX.*\n +2 +failed/)
  const logs = await meseta('job', 'logs', 'part-12')
  assert.is(logs.stdout, 'task 0\n', 'scripts get task 0')
  assert.match(logs.stderr, 'task 2 has failed on')
})

test('many jobs are stopped and removed at once, but not those with a schedule', slow, async () => {
  const inRole = (line: string) => meseta('job', ...line.split(' '), '--role', 'many')
  const jobs = Array.from({ length: 1000 }, (_, at) => `[job.j${at}]\ncommand = "true"\n`)
  const nightly = '[job.nightly]\ncommand = "true"\nschedule = "0 0 29 2 *"\n'
  const path = file('many.toml', `role = "many"\n${nightly}${jobs.join('')}`)
  await meseta('apply', '-f', path, '--request-timeout-ms', '60000')
  await meseta('job', 'run', '--cpus', '9999', 'many/waits', 'true')
  assert.match((await inRole('stop --state waiting')).stderr, 'would stop 1 run of many/waits')
  assert.is((await inRole('stop --state Waiting --yes')).stdout, 'ending run 1 of many/waits\n')
  assert.match((await inRole('rm --older-than 7 --yes')).stderr, 'needs a unit')
  assert.match((await inRole('rm --older-than 1d --yes')).stderr, 'Nothing matches')
  assert.is((await inRole('rm --state ended --yes')).stdout, 'many/waits is removed\n')
  assert.is((await inRole('rm --older-than 1ms --yes')).code, 0)
  assert.is((await inRole('ls -o name')).stdout, 'many/nightly\n')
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
