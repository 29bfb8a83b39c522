/** The output of tasks, from real agents through a real broker: whole, as it comes, and its last part. */

import { createHash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GetTasks } from '../../protocol/operator/index.ts'
import { followFile } from '../../src/cluster/sandbox.ts'
import { sandboxPath } from '../../src/sandbox/task.ts'
import { clusterFor } from '../support/cluster.ts'
import { type Ended, meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('output of tasks')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test, { agentFlags: { 'output-times-interval-ms': 100 } })

const environment = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const run = (...args: string[]): Promise<Ended> => meseta(args, environment())

/** The task of a run by its name, once its agent has seen it. */
async function taskOf(name: string, state: RegExp) {
  return until(
    async () => {
      const { get_tasks } = await cluster().client.master(GetTasks)
      const all = [...get_tasks.tasks, ...get_tasks.completed_tasks]
      return all.find((task) => task.name.startsWith(name) && state.test(task.state))
    },
    { what: `${name} to be ${state}` },
  )
}

test('a large binary output is complete right after its task has ended', slow, async () => {
  const megabytes = 40
  const script =
    'const { writeSync } = require("fs"), { createHash } = require("crypto");' +
    'const block = Buffer.from(Array.from({ length: 65536 }, (_, i) => (i * 7 + (i >> 8)) & 255));' +
    `for (let i = 0; i < ${megabytes * 16}; i++) { block.writeUInt32LE(i); writeSync(1, block) }`
  const file = join(cluster().directory, 'writes.cjs')
  writeFileSync(file, script)
  const framework = new Running(
    ['run', '--name', 'binary', '--', process.execPath, file],
    environment(),
  )
  framework.child.stdout?.pause()
  const task = await taskOf('binary', /RUNNING|FINISHED/)
  const hash = createHash('sha256')
  let length = 0
  await followFile({
    client: cluster().client,
    agentId: task.agent_id.value,
    path: `${sandboxPath(task)}/stdout`,
    taskId: task.task_id.value,
    write(data) {
      hash.update(data)
      length += data.length
    },
    ended: () => false,
  })
  assert.is(length, megabytes * 2 ** 20)
  const expected = createHash('sha256')
  const block = Buffer.from(Array.from({ length: 65536 }, (_, i) => (i * 7 + (i >> 8)) & 255))
  for (let i = 0; i < megabytes * 16; i++) {
    block.writeUInt32LE(i)
    expected.update(block)
  }
  assert.is(hash.digest('hex'), expected.digest('hex'))
  framework.child.stdout?.resume()
  assert.is((await framework.ended).code, 0)
})

test('the last lines are printed, and then new ones until the end', slow, async () => {
  const script = 'seq 1 1000; echo later; until [ -e go ]; do sleep 0.1; done; echo last'
  const framework = new Running(['run', '--name', 'lines', '--shell', script], environment())
  await framework.says(/later/)
  const { task_id, agent_id, ...ids } = await taskOf('lines', /RUNNING/)
  const logs = (...more: string[]) => run('task', 'logs', ...more, task_id.value)
  assert.is((await logs('--tail', '3')).stdout, '999\n1000\nlater\n')
  assert.is((await logs('--tail', '0')).stdout, '')
  assert.match((await logs('--since', '1h')).stdout, /^1\n2\n/)
  const { code, stderr } = await logs('--since', 'yesterday')
  assert.is(code, 2)
  assert.match(stderr, /--since: 'yesterday'/)

  const following = new Running(['task', 'logs', '-f', '--tail', '1', task_id.value], environment())
  await following.says(/later/)
  const path = sandboxPath({ ...ids, task_id })
  const sandbox = join(cluster().directory, 'agent-1', 'slaves', agent_id.value, path)
  writeFileSync(join(sandbox, 'go'), '')
  assert.equal(await following.ended, { code: 0, stdout: 'later\nlast\n', stderr: '' })
  await framework.ended
  assert.is((await logs('--tail', '1')).stdout, 'last\n')

  await run('run', '--name', 'other', '--', 'echo', 'two')
  const other = await taskOf('other', /FINISHED/)
  const both = await logs('--tail', '1', other.task_id.value)
  const ofEach = [`${task_id.value} | last`, `${other.task_id.value} | two`]
  assert.equal(both.stdout.trim().split('\n').sort(), ofEach.sort())
})

test.run()
