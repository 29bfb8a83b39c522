import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { clusterFor, userEnvironment } from '../support/cluster.ts'
import { copiedExamples } from '../support/examples.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('examples of frameworks')
const cluster = clusterFor(test, { agents: 1, resources: 'cpus:4;mem:4096' })
const root = resolve(import.meta.dirname, '..', '..')
const run = promisify(execFile)
const slow = { timeoutMs: 180_000 }
const copies = copiedExamples()

/** Runs an example as the guide says, against the cluster; its output by lines. */
async function output(name: string, folder = copies): Promise<string[]> {
  const program = join(folder, name)
  const args = name.endsWith('.mts') ? ['--import', 'tsx', program] : [program]
  const { stdout } = await run(process.execPath, args, {
    cwd: root,
    env: { ...userEnvironment(), MESETA_NATS_URL: cluster().natsUrl },
    timeout: 80_000,
  })
  // On a busy machine, a status is repeated before its acknowledgement arrives.
  return [...new Set(stdout.trim().split('\n'))]
}

test("with the SDK: the guide's own program runs in a checkout and as a copy", slow, async () => {
  for (const folder of [join(root, 'examples'), copies]) {
    const lines = await output('hello-framework.mts', folder)
    assert.match(lines[0] ?? '', /^framework [0-9a-f-]{36}$/)
    assert.is(lines.filter((line) => /^hello-\w+ TASK_FINISHED$/.test(line)).length, 5)
  }
})

test('with the SDK: an executor in one file answers the inputs of a TaskRun', slow, async () => {
  assert.equal(await output('model-framework.mts'), [
    'a great day { score: 2 }',
    'bad food and awful wine { score: -3 }',
    'good enough { score: 1 }',
  ])
})

test('with the SDK: one task reads what another wrote to a volume', slow, async () => {
  const lines = await output('volume-framework.mts')
  const ends = lines.filter((line) => /FINISHED|FAILED|ERROR|LOST|DROPPED/.test(line))
  assert.equal(ends.map((line) => line.replace(/-\w+/, '')).sort(), [
    'create OPERATION_FINISHED',
    'destroy OPERATION_FINISHED',
    'reader TASK_FINISHED',
    'reserve OPERATION_FINISHED',
    'unreserve OPERATION_FINISHED',
    'writer TASK_FINISHED',
  ])
})

test('with the SDK: two tasks of a group talk over loopback', slow, async () => {
  const lines = await output('pod-framework.mts')
  assert.match(lines.join('\n'), /^client-1 TASK_FINISHED/m)
  assert.match(lines.at(-1) ?? '', /^server-1 TASK_KILLED/)
})

test(
  'with the SDK: a framework with requests is offered only matching resources',
  slow,
  async () => {
    assert.equal(await output('sized-framework.mts'), ['offered cpus:1.5 mem:192 for 3 tasks'])
  },
)

test('with TaskRun: a list of commands runs to completion', slow, async () => {
  const finished = ['monday', 'tuesday', 'wednesday'].map((day) => `${day} TASK_FINISHED`)
  assert.equal(await output('batch-framework.mts'), finished)
})

test('with a state: a framework continues where it stopped', slow, async () => {
  const workDir = temporaryDirectory('state')
  const args = ['start', '--name', 's1', 'state', '--work-dir', workDir]
  const node = new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
  try {
    await node.says(/replica is VOTING/)
    const numbered = (numbers: number[]) => numbers.map((n) => `numbered-${n} TASK_FINISHED`)
    assert.equal((await output('state-framework.mts')).sort(), numbered([1, 2, 3]))
    assert.equal((await output('state-framework.mts')).sort(), numbered([4, 5, 6]))
  } finally {
    node.child.kill('SIGTERM')
    await node.ended
  }
})

test('with a NATS client and MessagePack alone: a task runs and finishes', slow, async () => {
  const lines = await output('plain-framework.mts')
  assert.match(lines[0] ?? '', /^framework /)
  assert.match(lines.slice(-2).join(), /^(plain-\S+) TASK_RUNNING,\1 TASK_FINISHED$/)
})

test('with a NATS client and JSON alone, in at most 100 lines', slow, async () => {
  const source = readFileSync(join(root, 'examples/json-framework.mjs'), 'utf8')
  assert.ok(source.split('\n').length <= 100)
  const imported = [...source.matchAll(/from '([^']+)'/g)].map(([, name]) => name)
  assert.equal(imported, ['node:fs', 'nats'])
  const lines = await output('json-framework.mjs')
  assert.match(lines[0] ?? '', /^subscribed /)
  assert.match(lines.at(-1) ?? '', /^json-\S+ TASK_FINISHED$/)
})

test.run()
