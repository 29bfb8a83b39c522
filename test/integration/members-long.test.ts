/** An operator changes the members of running masters, schedulers and states. */
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('changing members')
const slow = { timeoutMs: 300_000 }
const directory = temporaryDirectory('members')
const lease = ['--lease-ms', '3000']
const nodes = new Map<string, Running>()
test.after(async () => {
  for (const name of [...nodes.keys()]) await kill(name)
})
// One master, called master.
const cluster = clusterFor(test, {
  agents: 0,
  secured: false,
  masterFlags: { 'lease-ms': 3000 },
})

function start(name: string, module: string, ...flags: string[]): void {
  const args = ['start', '--name', name, module, '--work-dir', join(directory, name), ...flags]
  nodes.set(name, new Running(args, { MESETA_NATS_URL: cluster().natsUrl }))
}

async function kill(name: string): Promise<void> {
  nodes.get(name)?.child.kill('SIGKILL')
  await nodes.get(name)?.ended
  nodes.delete(name)
}

function attempt(...args: string[]) {
  return meseta(args, { MESETA_NATS_URL: cluster().natsUrl })
}

/** Repeats a command while nodes start, or leaders change. */
async function eventually(pattern: RegExp, ...args: string[]): Promise<void> {
  const says = async () => {
    const { stdout, stderr } = await attempt(...args)
    return pattern.test(stdout + stderr)
  }
  const what = `meseta ${args.join(' ')} to say ${pattern}`
  await until(says, { what, timeoutMs: 120_000, intervalMs: 500 })
}

test('one master grows to three', slow, async () => {
  await eventually(/web/, 'quota', 'set', 'web', '--limit', 'cpus:2', '--force')
  start('m2', 'master', '--join', ...lease)
  start('m3', 'master', '--join', ...lease)
  await eventually(/master,m2 +2\n.*both must be up/s, 'log', 'add', 'm2')
  await eventually(/master,m2,m3 +2\n/, 'log', 'add', 'm3')
  await eventually(/"masters": \[\s*"master",\s*"m2",\s*"m3"/, 'leader', '-o', 'json')
})

test('a dead master is replaced, but a live one cannot leave meanwhile', slow, async () => {
  await kill('m3')
  await eventually(/would lose its quorum.*m3 does not answer/, 'log', 'remove', 'm2')
  start('m4', 'master', '--join', ...lease)
  await eventually(/master,m2,m4 +2\n/, 'log', 'replace', 'm3', 'm4')
  start('m3', 'master', '--join', ...lease)
  await eventually(/master,m2,m4 +2 +m3 \(REMOVED\)/, 'log', 'members')
  await kill('m3')
})

test('the first master leaves, and the last one has the registry', slow, async () => {
  await eventually(/ m2,m4 +2\n/, 'log', 'remove', 'master')
  await eventually(/ m4 +1\n/, 'log', 'remove', 'm2')
  await kill('m2')
  await eventually(/web/, 'quota', 'ls')
  await eventually(/m4 cannot be removed .* it is the last member/, 'log', 'remove', 'm4')
  const unknown = await attempt('log', 'remove', 'm9')
  assert.is(unknown.code, 3, unknown.stderr)
})

test('a scheduler moves to another node with both of its logs', slow, async () => {
  start('s1', 'scheduler', ...lease)
  start('s2', 'scheduler', '--join', ...lease)
  await eventually(/\bidle\b/, 'service', 'run', '--count', '0', 'idle', '--', 'sleep', '1')
  await eventually(/scheduler-election +s2 +1\nscheduler-log +s2 +1/, 'log', 'replace', 's1', 's2')
  await kill('s1')
  await eventually(/\bidle\b/, 'service', 'ls')
})

test('a state moves to another node, and commands follow it', slow, async () => {
  start('t1', 'state')
  start('t2', 'state', '--join')
  await eventually(/state-log +t1 +1 +t2 \(EMPTY\)\n/, 'log', 'members')
  assert.is((await attempt('store', 'set', 'greeting', 'hello')).code, 0)
  await eventually(/state-log +t2 +1/, 'log', 'replace', 't1', 't2')
  await eventually(/^hello/, 'store', 'get', 'greeting')
})

test.run()
