/** Agents out of service, quotas and weights through the command, on real processes. */
import { execFile } from 'node:child_process'
import { GetAgent } from '../../protocol/operator/index.ts'
import { clusterFor, mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { type Ended, meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('administration')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test, {
  resources: 'cpus:4;mem:1024;disk:1000;gpus:2',
  masterFlags: { 'lease-ms': 2000 },
})

function run(...args: string[]): Promise<Ended> {
  return meseta(args, { MESETA_NATS_URL: cluster().natsUrl })
}

async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args)
  assert.is(code, 0, `meseta ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

/** What `agent ls` says of the only agent. */
async function state(): Promise<string | undefined> {
  const listed = await done('agent', 'ls')
  return /^\S+ +agent-1 +(\S+)/m.exec(listed)?.[1]
}

test('the list of agents shows their GPUs, and no other column moves', slow, async () => {
  const listed = await done('agent', 'ls')
  assert.match(listed, /^ID +HOST +STATE +CPUS +MEM +AGE +GPUS$/m)
  assert.match(listed, / agent-1 +active +0\/4 +0\/1024 +\S+ +0\/2$/m)
})

test('draining kills tasks within the grace period and survives the master', slow, async () => {
  // Deaf to SIGTERM: only the grace period of the operator ends it.
  const task = run('run', '--shell', '--', "trap '' TERM; while :; do sleep 0.1; done")
  await until(async () => (await done('task', 'ls')).includes('TASK_RUNNING'), { what: 'the task' })
  const begunMs = Date.now()
  assert.is(await done('agent', 'drain', 'agent-1', '--grace', '1s'), 'agent-1 is draining\n')
  const ended = await task
  assert.is.not(ended.code, 0)
  assert.match(ended.stderr + ended.stdout, /TASK_KILLED/)
  await until(async () => (await state()) === 'drained', { what: 'the end of draining' })
  const [id = ''] = (await done('agent', 'ls', '-o', 'name')).split('\n')
  const { get_agent } = await cluster().client.agent(id, GetAgent)
  const startedMs = (get_agent.estimated_drain_start_time?.nanoseconds ?? 0) / 1e6
  assert.ok(startedMs > begunMs && startedMs < Date.now(), `${startedMs}`)
  assert.equal(get_agent.drain_config?.max_grace_period, { nanoseconds: 1e9 })
  assert.match(await done('agent', 'info', 'agent-1'), /^draining since +\d{4}-/m)

  await cluster().kill('master')
  await cluster().start('master')
  await until(async () => (await state().catch(() => '')) === 'drained', { what: 'the agent' })
  const waiting = run('run', '--', 'true')
  await until(async () => (await done('framework', 'ls')).includes('active'), { what: 'it' })
  assert.match(await done('offer', 'ls'), /no offers/)
  assert.is(await done('agent', 'activate', 'agent-1'), 'agent-1 is active\n')
  assert.is((await waiting).code, 0)
  assert.is(await state(), 'active')
})

test('a drain says that it waits for an agent that is down', slow, async () => {
  const task = run('run', '--', 'sleep', '600')
  await until(async () => (await done('task', 'ls')).includes('TASK_RUNNING'), { what: 'the task' })
  await cluster().kill('agent-1')
  const env = { MESETA_NATS_URL: cluster().natsUrl }
  const drain = new Running(['agent', 'drain', 'agent-1', '--wait'], env)
  await drain.says(/the agent is disconnected/)
  await cluster().start('agent-1')
  assert.is((await drain.ended).stdout, 'agent-1 is drained\n')
  await task
  await done('agent', 'activate', 'agent-1')
  await until(async () => (await state()) === 'active', { what: 'the agent' })
})

test('a quota limits the resources of a role', slow, async () => {
  await done('quota', 'set', 'small', '--limit', 'cpus:1')
  assert.match(await done('quota', 'ls'), /^small +- +cpus:1 +-$/m)
  const small = run('run', '--role', 'small', '--cpus', '2', '--', 'true')
  await until(async () => (await done('framework', 'ls')).includes('small'), { what: 'it' })
  const [framework = ''] = (await done('framework', 'ls', '-o', 'name')).split('\n')
  assert.match(await done('task', 'ls'), /^No task is running\. To see the \d+ that ended: /)
  assert.ok(framework)
  await done('quota', 'rm', 'small')
  assert.is((await small).code, 0)
})

test('planning maintenance of a host without an agent prints a warning', slow, async () => {
  const planned = await run('maintenance', 'schedule', 'agnet-1', 'AGENT-1', '--in', '2h')
  assert.is(planned.code, 0)
  assert.match(planned.stderr, /^warning: no agent .* agnet-1\. Did you mean agent-1\?\n$/)
  await done('maintenance', 'cancel', 'agnet-1', 'agent-1')
})

test(
  'a prefix of its id drains an agent: in a script at once, on a terminal after a question',
  slow,
  async () => {
    const [id = ''] = (await done('agent', 'ls', '-o', 'name')).split('\n')
    const prefix = id.slice(0, 5)
    const onTerminal = (input: string, before = 'exec', after = '') => {
      const words = [process.execPath, ...mesetaCommand(), 'agent', 'drain', prefix]
      const line = [before, ...words, after].join(' ')
      const env = { ...userEnvironment(), MESETA_NATS_URL: cluster().natsUrl }
      return new Promise<string>((resolve) => {
        const child = execFile('script', ['-qec', line, '/dev/null'], { env }, (_, shown) =>
          resolve(shown),
        )
        child.stdin?.write(input)
      })
    }
    const declined = await onTerminal('n\n')
    assert.match(
      declined,
      `matches the agent ${id}, on agent-1: its tasks would be killed. Continue?`,
    )
    assert.match(declined, 'not confirmed')
    assert.is(await state(), 'active')
    assert.match(await onTerminal('y\n'), 'agent-1 is draining')
    // A script asks nothing, even if it runs on a terminal.
    for (const before of ['', 'timeout 60'])
      assert.match(await onTerminal('', before, '; true'), /^agent-1 is draining/)
    await done('agent', 'drain', prefix, '--grace', '30s', '--wait')
    await done('agent', 'activate', prefix)
  },
)

test('a filter that matches nothing gives an empty list and a warning', slow, async () => {
  const listed = await run('task', 'ls', '--framework', 'x', '--agent', 'agnet-1', '-o', 'json')
  assert.equal([listed.code, JSON.parse(listed.stdout)], [0, []])
  assert.match(listed.stderr, /^warning: .* framework x\..*\nwarning: .* Did you mean agent-1\?\n$/)
})

test('an empty --user means the caller, with a warning', slow, async () => {
  const { code, stderr } = await run('run', '--plan', '--user', '')
  assert.match(stderr, /^warning: --user is empty, so the task runs as \w+/)
  assert.is(code, 0)
})

test('a second master with its own log does not take over the cluster', slow, async () => {
  const own = ['--work-dir', temporaryDirectory('second')]
  const { code, stderr } = await run('start', '--name', 'second', 'master', ...own)
  assert.match(stderr, /is led by \S+, which does not know a master called second/)
  // With 78 if the leader answers only after the start.
  assert.ok(code === 1 || code === 78, stderr)
})

test('impossible changes are refused, and irreversible ones need --yes', slow, async () => {
  const refusals: Array<[number, RegExp, string[]]> = [
    [1, /NOT_AVAILABLE.*guarantee/, ['quota', 'set', 'eng', '--guarantee', 'cpus:99']],
    [2, /USAGE.*--guarantee/, ['quota', 'set', 'eng']],
    [2, /USAGE.*weight/i, ['weight', 'set', 'eng=0']],
    [2, /USAGE.*--yes/, ['agent', 'gone', 'agent-1']],
    [3, /NOT_FOUND/, ['agent', 'gone', 'nobody', '--yes']],
    [1, /CONFLICT.*not deactivated/, ['agent', 'activate', 'agent-1']],
    [2, /INVALID_MESSAGE.*not in the schedule/, ['maintenance', 'start', 'agent-1', '--yes']],
    [3, /NOT_FOUND/, ['maintenance', 'cancel', 'agent-1']],
  ]
  const ended = await Promise.all(refusals.map(([, , args]) => run(...args)))
  for (const [index, [code, pattern, args]] of refusals.entries()) {
    assert.match(ended[index]?.stderr ?? '', pattern, args.join(' '))
    assert.is(ended[index]?.code, code, args.join(' '))
  }
  await done('weight', 'set', 'eng=2.5')
  assert.match(await done('weight', 'ls'), /^eng +2.5$/m)
  const { code, stderr } = await run('reservation', 'ls', '--role', 'engg')
  assert.match(stderr, 'The role engg is not in use. Did you mean eng?')
  assert.is(code, 0)
  await done('quota', 'set', 'eng', '--guarantee', 'cpus:99', '--force')
  await done('quota', 'rm', 'eng')
})

test.run()
