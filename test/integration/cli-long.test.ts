/** The command on a cluster that it started itself, as a user would. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { allGone, meseta, Running, RunningUp } from '../support/meseta.ts'
import { isRunning } from '../support/process.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('command')
const scratch = temporaryDirectory('scratch')
const slow = { timeoutMs: 180_000 }
let up: RunningUp

test.before(async () => {
  up = await new RunningUp(['--agents', '2', '--resources', 'cpus:2;mem:1024']).ready()
})

test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
})

/** A shell line that writes its process id and then waits. */
const waiting = (name: string) => `echo $$ > ${join(scratch, name)}; exec sleep 600`

async function pidIn(name: string): Promise<number> {
  const path = join(scratch, name)
  await until(() => existsSync(path) && readFileSync(path, 'utf8').endsWith('\n'), {
    what: `the process id in ${path}`,
    timeoutMs: 30_000,
  })
  return Number(readFileSync(path, 'utf8'))
}

test('a command runs as a task, with its output and its exit code', slow, async () => {
  const ended = await up.run('run', '--', 'sh', '-c', 'echo hi; echo oops >&2; exit 3')
  assert.is(ended.stdout, 'hi\n')
  assert.match(ended.stderr, /^oops$/m)
  assert.is(ended.code, 3)
})

test('Mesos clients reach each agent at the address that the list of agents gives', async () => {
  const headers = { authorization: `Basic ${btoa(`admin:${up.variables.MESETA_TOKEN}`)}` }
  const json = async (url: string) => (await fetch(url, { headers })).json()
  const { slaves } = await json(`${up.webAddress}/slaves`)
  assert.is(slaves.length, 2)
  for (const { id, pid } of slaves) {
    const state = await json(`http://${pid.split('@')[1]}/state`)
    assert.is(state.id, id)
    assert.is(state.pid, pid)
  }
})

test('a large output arrives whole and in order', slow, async () => {
  const { stdout, code } = await up.run('run', '--', 'seq', '1', '100000')
  const lines = stdout.split('\n')
  assert.is(code, 0)
  assert.is(lines.length, 100_001)
  assert.ok(lines.every((line, index) => index === 100_000 || line === String(index + 1)))
})

test(
  'a task ended by a signal gives 128 plus the signal, a missing program gives 127',
  slow,
  async () => {
    const [killed, missing] = await Promise.all([
      up.run('run', '--', 'sh', '-c', 'kill -9 $$'),
      up.run('run', '--', 'no-such-program'),
    ])
    assert.is(killed.code, 137)
    assert.is(missing.code, 127)
  },
)

test('many instances run, each once, with their variables', slow, async () => {
  const file = join(scratch, 'lines')
  const ended = await up.run(
    ...['run', '--instances', '30', '--env', 'WORD=a=b', '--shell', '--'],
    `echo "$WORD $MESOS_TASK_ID" >> ${file}`,
  )
  assert.match(ended.stdout, /^30 tasks in .*: 30 TASK_FINISHED\n$/)
  assert.is(ended.code, 0)
  const lines = readFileSync(file, 'utf8').trim().split('\n')
  assert.is(new Set(lines).size, 30)
  assert.is(lines.length, 30)
  assert.ok(lines.every((line) => line.startsWith('a=b ')))
  assert.is(ended.stderr.match(/TASK_FINISHED on agent-/g)?.length, 30)
})

test('one failure among several gives exit code 1 and is named', slow, async () => {
  const file = join(scratch, 'once')
  const ended = await up.run(
    'run',
    '-n',
    '3',
    '--shell',
    '--',
    `mkdir ${file} 2>/dev/null && exit 0 || exit 9`,
  )
  assert.is(ended.code, 1)
  assert.match(ended.stdout, /1 TASK_FINISHED/)
  assert.match(ended.stdout, /2 TASK_FAILED/)
  assert.match(ended.stderr, /\(exit 9\)/)
})

test('a time-out kills the task and gives 124', slow, async () => {
  // On a slow machine it may be over before the task runs.
  for (let seconds = 2; !existsSync(join(scratch, 'timeout')); seconds *= 2) {
    const command = ['--', 'sh', '-c', waiting('timeout')]
    const ended = await up.run('run', '--timeout', `${seconds}s`, ...command)
    assert.is(ended.code, 124)
  }
  await allGone([await pidIn('timeout')])
})

test('a run that times out before any task ran says why', slow, async () => {
  const ended = await up.run('run', '--timeout', '0.5', '--cpus', '64', '--', 'true')
  assert.is(ended.code, 124)
  assert.match(
    ended.stderr,
    /waiting: none of 2 agents has room: lacks cpus \(wants 64, 2 of 2 free/,
  )
  assert.match(ended.stderr, /^timed out after 500ms$/m)
})

test('a shell line given as a program is reported with a hint at --shell', slow, async () => {
  const ended = await up.run('run', 'echo hi | cat')
  assert.is(ended.code, 127)
  assert.match(ended.stderr, "meseta run --shell 'echo hi | cat'")
})

test('a run ends its task when the reader of its output is gone', slow, async () => {
  const running = up.begin('run', '--', 'sh', '-c', `${waiting('unread').replace(/exec.*/, '')}yes`)
  const pid = await pidIn('unread')
  running.child.stdout?.destroy()
  assert.is((await running.ended).code, 0)
  await allGone([pid])
})

test('Ctrl-C kills the task and gives 130', slow, async () => {
  const running = up.begin('run', '--', 'sh', '-c', waiting('interrupted'))
  const pid = await pidIn('interrupted')
  running.child.kill('SIGINT')
  assert.is((await running.ended).code, 130)
  await allGone([pid])
})

test('a unique prefix of its id lists, shows, follows and kills a task', slow, async () => {
  const line = `echo begun; ${waiting('listed')}`
  const running = up.begin('run', '--name', 'listed', '--', 'sh', '-c', line)
  const pid = await pidIn('listed')
  // It prints the output once the master knows that the task runs.
  await running.says(/begun/)
  const [listed, info, logs, top] = await Promise.all([
    up.run('task', 'ls'),
    up.run('task', 'info', 'listed', '-o', 'json'),
    up.run('task', 'logs', 'listed'),
    up.run('top'),
  ])
  assert.match(top.stdout, /^ID +CPUS +OF +MEM MB .*\n(.*\n)*listed-\w+ +\d\.\d\d +\S+ +\d+ /)
  assert.match(listed.stdout, /^ID +STATE.*\n(.*\n)*listed-\w+ +TASK_RUNNING +agent-\d/)
  assert.is(JSON.parse(info.stdout).state, 'TASK_RUNNING')
  assert.is(logs.stdout, 'begun\n')
  const following = up.begin('task', 'logs', '--follow', 'listed')
  await following.says(/begun/)
  const killed = await up.run('task', 'kill', 'liste')
  assert.is(killed.code, 0)
  assert.is((await running.ended).code, 143)
  assert.equal(await following.ended, { code: 0, stdout: 'begun\n', stderr: '' })
  await allGone([pid])
  const ended = await up.run('task', 'ls', '--state', 'killed', '--sort', 'started', '-o', 'name')
  assert.match(ended.stdout, /^listed-\w+\n/)
  const unknown = await up.run('task', 'ls', '--state', 'kiled')
  assert.match(unknown.stderr, /unknown state 'kiled'\n {2}Did you mean killed\?/)
  assert.is(unknown.code, 2)
})

test(
  'a plan shows which agents could run a task and what others lack, and launches nothing',
  slow,
  async () => {
    const [fits, lacks] = await Promise.all([
      up.run('run', '--plan', '--cpus', '1'),
      up.run('run', '--plan', '--cpus', '64', '--attribute', 'rack:r7'),
    ])
    assert.is(fits.code, 0)
    assert.match(fits.stdout, /2 of 2 agents could run such a task now; there is room for 4/)
    assert.is(lacks.code, 1)
    assert.match(lacks.stdout, /lacks cpus \(wants 64, 2 of 2 free\); .*rack.*r7/)
  },
)

test('framework why explains each agent that is offered or not', slow, async () => {
  const running = up.begin('run', '--name', 'asking', '--', 'sh', '-c', waiting('asking'))
  const pid = await pidIn('asking')
  const why = await up.run('framework', 'why', 'run asking')
  assert.match(why.stdout, /^AGENT +ROLE +REASON +ENDS IN +WHY\n(agent-\d +\* +[A-Z_]+ .+\n){2}/)
  assert.match(why.stdout, /^2 agents: \d [A-Z_]+/m)
  const one = await up.run('framework', 'why', 'run asking', '--agent', 'agent-2', '-o', 'json')
  const [explanation, ...more] = JSON.parse(one.stdout)
  assert.equal([explanation.hostname, explanation.role, more], ['agent-2', '*', []])
  const stranger = await up.run('framework', 'why', 'stranger')
  assert.is(stranger.code, 3)
  running.child.kill('SIGINT')
  await running.ended
  await allGone([pid])
  for (const verb of ['why', 'teardown']) {
    const over = await up.run('framework', verb, 'run asking')
    assert.match(over.stderr, /NOT_FOUND: the framework run asking has ended\n.*framework info \S/)
    assert.is(over.code, 3)
  }
  assert.match((await up.run('framework', 'info', 'run asking')).stdout, /^state +completed$/m)
})

test('weights, quotas and reservations are removed by name, several at once', slow, async () => {
  const done = async (...args: string[]) => {
    const { code, stdout, stderr } = await up.run(...args)
    assert.is(code, 0, `${args.join(' ')}\n${stderr}`)
    return stdout + stderr
  }
  await done('weight', 'set', 'a=2,b=3')
  assert.is(await done('weight', 'rm', 'a,b'), 'a has weight 1\nb has weight 1\n')
  await done('quota', 'set', 'eng', '--limit', 'cpus:1')
  const removed = await done('quota', 'rm', 'eng', 'engg')
  assert.is(
    removed,
    'removed the quota of role eng\nwarning: role engg had no quota. Did you mean eng?\n',
  )
  await done('reservation', 'create', 'agent-1', 'cpus:0.5', '--role', 'eng')
  const name = (await done('reservation', 'ls', '-o', 'name')).trim()
  await done('reservation', 'rm', name.slice(0, -1))
  assert.is(await done('reservation', 'ls', '-o', 'name'), '')
})

test('the cluster is shown: status, agents, leader, actors, health', slow, async () => {
  const [status, agents, names, leader, doctor, frameworks, offers] = await Promise.all([
    up.run('status', '-o', 'json'),
    up.run('agent', 'ls'),
    up.run('agent', 'ls', '-o', 'name'),
    up.run('leader', '-o', 'name'),
    up.run('doctor'),
    up.run('framework', 'ls', '--all', '-o', 'json'),
    up.run('offer', 'ls', '-o', 'json'),
  ])
  const { agents: counts, resources } = JSON.parse(status.stdout)
  assert.equal(counts, { active: 2, inactive: 0, recovered: 0 })
  assert.is(resources.find(({ name }: { name: string }) => name === 'cpus').total, 4)
  assert.match(agents.stdout, /agent-1 +active/)
  assert.match(agents.stdout, /^ID +HOST +STATE +CPUS +MEM +AGE$/m)
  assert.is(names.stdout.trim().split('\n').length, 2)
  assert.match(leader.stdout, /^\S+\n$/)
  // The tree leaves out a node that answers a quarter of a second after the others.
  const showsNodes = async () => {
    const { stdout } = await up.run('actor', 'tree')
    return /master/.test(stdout) && /agent-2/.test(stdout)
  }
  await until(showsNodes, { what: 'the actors of the master and of agent-2' })
  assert.is(doctor.code, 0)
  assert.match(doctor.stdout, /^info {2}containers of type DOCKER: not supported by any agent$/m)
  assert.ok(Array.isArray(JSON.parse(frameworks.stdout)))
  assert.ok(Array.isArray(JSON.parse(offers.stdout)))
})

test('a node shows its log, and logs more for a while', slow, async () => {
  const more = await up.run('node', 'log', 'agent-1', '--level', 'debug', '--for', '1m')
  assert.is(more.stderr, 'agent-1 now logs at level debug\n')
  const { stdout } = await up.run('node', 'log', 'agent-1', '--lines', '1000')
  assert.match(stdout, /^\S+ \S+ INFO {2}agent-1 is up module=agent /m)
  const stranger = await up.run('node', 'log', 'agent-9')
  assert.match(stranger.stderr, /NOT_FOUND: the node agent-9 does not answer/)
  assert.is(stranger.code, 3)
})

test('events are printed as documents', slow, async () => {
  const following = up.begin('events', '--kind', 'task', '--count', '2', '-o', 'json')
  // It says nothing before the first event: tasks run until one was heard.
  let over = false
  const ended = following.ended.finally(() => {
    over = true
  })
  while (!over) await up.run('run', '--', 'true')
  const { stdout, code } = await ended
  assert.is(code, 0)
  const types = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).type)
  assert.is(types.length, 2)
  assert.ok(types.every((type) => /^TASK_(ADDED|UPDATED)$/.test(type)))
})

test('errors have a code, a next step and an exit code', slow, async () => {
  const cases: ReadonlyArray<readonly [args: string[], code: number, sentence: RegExp]> = [
    [['agent', 'info', 'nobody'], 3, /error: NOT_FOUND: There is no agent nobody\.\n {2}\S/],
    [['task', 'kill', 'nothing'], 3, /error: NOT_FOUND/],
    [['status', '--cluster', 'other'], 4, /error: NO_LEADER: .*other.*\n {2}.*"meseta doctor"/],
    [['status', '--nats', 'nats://127.0.0.1:1'], 1, /error: CONNECTION_FAILED: .*127\.0\.0\.1:1/],
    [['run', '--cpus', 'many', '--', 'true'], 2, /error: USAGE: --cpus: .*number/],
    [['run', '--instancs', '3', '--', 'true'], 2, /--instances/],
    [['stats'], 2, /status/],
    [['start', 'agnet'], 3, /There is no module agnet.*\n.*agent/],
  ]
  await Promise.all(
    cases.map(async ([args, code, sentence]) => {
      const ended = await up.run(...args)
      assert.match(ended.stderr, sentence, args.join(' '))
      assert.is(ended.code, code, args.join(' '))
    }),
  )
})

test('the configuration file is used, and an unknown key is named', slow, async () => {
  const file = join(scratch, 'meseta.toml')
  writeFileSync(file, `nats_url = "${up.file.nats}"\n[run]\ncpuss = 1\n`)
  const wrong = await meseta(['status', '--config', file])
  assert.is(wrong.code, 2)
  assert.match(wrong.stderr, /meseta\.toml: run\.cpuss.*\n.*run\.cpus\?/)
  writeFileSync(file, `nats_url = "${up.file.nats}"\n[run]\ncpus = 1\n`)
  assert.is((await meseta(['status', '--config', file])).code, 0)
})

test("a user's module runs under a name that no other node has", slow, async () => {
  const module = join(scratch, 'idle.mjs')
  writeFileSync(
    module,
    `export default {
      name: 'idle', summary: 'Does nothing.', children: ({ word }) => { console.log('word ' + word); return [] },
      options: { type: 'object', properties: { word: { type: 'string', default: 'none', description: 'to say' } } },
    }`,
  )
  const idle = up.begin('start', '--name', 'idle-1', module, '--word', 'hello')
  await idle.says(/idle-1 is up/)
  assert.match(idle.stdout, /word hello/)
  const twin = await up.run('start', '--name', 'idle-1', module)
  assert.is(twin.code, 1)
  assert.match(twin.stderr, /error: DUPLICATE_NODE: .*idle-1/)
  idle.child.kill('SIGTERM')
  assert.is((await idle.ended).code, 0)
  const help = await up.run('start', module, '--help')
  assert.match(help.stdout, /--word <string> +to say/)
})

test('a killed agent is restarted, and its task does not notice', slow, async () => {
  const go = join(scratch, 'go')
  const line = `echo $$ > ${join(scratch, 'survivor')}; while [ ! -e ${go} ]; do sleep 0.05; done`
  const running = up.begin('run', '--', 'sh', '-c', line)
  const pid = await pidIn('survivor')
  const before = up.file.pids
  process.kill(before['agent-1'] ?? 0, 'SIGKILL')
  process.kill(before['agent-2'] ?? 0, 'SIGKILL')
  await until(
    () =>
      ['agent-1', 'agent-2'].every(
        (name) => up.file.pids[name] && up.file.pids[name] !== before[name],
      ),
    { what: 'the agents to be started again', timeoutMs: 30_000 },
  )
  assert.ok(isRunning(pid), 'the task was lost with its agent')
  writeFileSync(go, '')
  assert.is((await running.ended).code, 0)
})

test('a killed broker and a killed master are restarted, and work continues', slow, async () => {
  const running = up.begin('run', '--instances', '60', '--', 'sleep', '0.3')
  await running.says(/TASK_FINISHED/)
  for (const name of ['nats-server', 'master-1']) {
    const before = up.file.pids[name] ?? 0
    process.kill(before, 'SIGKILL')
    await until(() => ![undefined, before].includes(up.file.pids[name]), {
      what: `${name} to be started again`,
      timeoutMs: 30_000,
    })
  }
  const { stdout, stderr, code } = await running.ended
  assert.match(stdout, /60 TASK_FINISHED/, `${stdout}${stderr}`)
  assert.is(code, 0)
})

test(
  'SIGTERM to up ends everything, tasks included, and keeps a given directory',
  slow,
  async () => {
    const other = await new RunningUp(['--agents', '1']).ready()
    const run = other.begin('run', '--', 'sh', '-c', waiting('stopped'))
    const pids = [...other.pids, await pidIn('stopped')]
    assert.ok(pids.every(isRunning))
    other.child.kill('SIGTERM')
    const ended = await other.ended
    assert.is(ended.code, 0)
    await allGone(pids)
    assert.ok(existsSync(join(other.directory, 'logs', 'master-1.log')))
    run.child.kill('SIGKILL')
    await run.ended
  },
)

test('kill -9 of up ends its nodes, the broker and the tasks too', slow, async () => {
  const other = await new RunningUp(['--agents', '1']).ready()
  const run = other.begin('run', '--', 'sh', '-c', waiting('orphan'))
  const pids = [...other.pids, await pidIn('orphan')]
  assert.ok(pids.every(isRunning))
  other.child.kill('SIGKILL')
  await other.ended
  await allGone(pids)
  run.child.kill('SIGKILL')
  await run.ended
})

test('the demo runs once, reports its result, and leaves no directory', slow, async () => {
  // As `npx meseta up` runs it.
  const ended = await meseta(['up', '--port', '0', '--demo', '--once'], { npm_command: 'exec' })
  assert.is(ended.code, 0)
  assert.match(ended.stdout, /^ {2}npx meseta status/m)
  assert.match(ended.stdout, /12 of 12 tasks finished, on 3 agents/)
  const directory = /work dir +(\S+) \(removed/.exec(ended.stdout)?.[1] ?? ''
  assert.match(directory, /meseta-up-/)
  assert.not.ok(existsSync(directory))
})

test(
  'a cluster ends and leaves no directory when nobody reads its output any more',
  slow,
  async () => {
    const directory = temporaryDirectory('tmp')
    const running = new Running(['up', '--temporary', '--port', '0', '--agents', '1'], {
      TMPDIR: directory,
    })
    await running.says(/^broker /m)
    running.child.stdout?.destroy()
    assert.is((await running.ended).code, 0)
    assert.equal(readdirSync(directory), [])
  },
)

test('without nats-server everything runs in one process, and up says so', slow, async () => {
  const ended = await meseta(['up', '--demo', '--once'], { NATS_SERVER_BIN: '/no/such/program' })
  assert.match(ended.stderr, /There is no nats-server/)
  assert.match(ended.stdout, /12 of 12 tasks finished/)
  assert.is(ended.code, 0)
})

test.run()
