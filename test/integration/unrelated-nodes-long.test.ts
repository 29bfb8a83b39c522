/** Nodes that do the same job without being replicas of each other. All have relative paths. */
import { join, relative } from 'node:path'
import { meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { pause } from '../support/process.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('unrelated nodes')
const server = natsServerFor(test)
const directory = relative(process.cwd(), temporaryDirectory('unrelated'))
const started: Running[] = []

const run = (...args: string[]) => meseta(args, { MESETA_NATS_URL: server().url })

async function start(module: string, name: string): Promise<Running> {
  const args = ['start', '--name', name, module, '--work-dir', join(directory, name)]
  const node = new Running(args, { MESETA_NATS_URL: server().url })
  started.push(node)
  await node.says(/is up/)
  return node
}

test.after.each(async () => {
  for (const { child } of started) child.kill('SIGKILL')
  await Promise.all(started.splice(0).map(({ ended }) => ended))
})

test('the command does not choose between two states of one name', async () => {
  await Promise.all([start('state', 'a'), start('state', 'b')])
  for (const args of [
    ['store', 'set', 'greeting', 'hello'],
    ['log', 'append', '--log', 'state-log', 'hello'],
  ]) {
    const { code, stderr } = await run(...args)
    assert.match(stderr, /unrelated .*: on a and on b[\s\S]*--node/)
    assert.is(code, 2)
  }
  await until(async () => (await run('store', 'set', '--node', 'b', 'k', 'v')).code === 0, {
    what: 'the state on b to store',
  })
  assert.is((await run('store', 'get', '--node', 'b', 'k')).stdout, 'v')
})

test('a second scheduler exits, and says why', async () => {
  await start('scheduler', 's1')
  await until(async () => (await run('job', 'ls')).code === 0, { what: 'the first scheduler' })
  const { code, stderr } = await (await start('scheduler', 's2')).ended
  assert.match(stderr, /already has a scheduler on the node s1/)
  assert.is(code, 78)
  assert.is((await run('job', 'ls')).code, 0)
})

test('a master that was replaced while it was suspended exits when it continues', async () => {
  const file = join(directory, 'registry.json')
  const old = await start('master', 'old')
  await old.says(/leads/)
  assert.is((await run('registry', 'save', file)).code, 0)
  await pause(old.child.pid!)
  await (await start('master', 'new')).says(/leads/)
  assert.is((await run('registry', 'restore', file)).code, 0)
  old.child.kill('SIGCONT')
  const { code, stderr } = await old.ended
  assert.match(stderr, /is led by new, which does not know a master called old/)
  assert.is(code, 78)
  assert.is((await run('leader')).code, 0)
})

test.run()
