/** The file that tells why a health check fails, and who reads it. */
import { CheckFailureFile } from '../../../actors/executor/check-failure.ts'
import type { ServiceFailure, WorkTask } from '../../../protocol/work/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { checkFailurePath, readCheckFailure } from '../../../src/sandbox/check-failure.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { suspectTasks } from '../../../src/workloads/unhealthy-tasks.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('failures of health checks')
const runs = '/frameworks/f/executors/e/runs'

test('the agent and its readers agree on a place outside the sandbox, also in a group', () => {
  for (const sandbox of ['c1', 'latest', 'c1/containers/c2', 'latest/tasks/t'])
    assert.is(checkFailurePath(`${runs}/${sandbox}`, 't'), `${runs}/health/t`)
})

test('output that differs at each check is rarely written, but always before a kill', async () => {
  const written: string[] = []
  const jobs: Array<Promise<unknown>> = []
  let nowMs = 0
  const writeFile = async (_path: string, data: Uint8Array) =>
    void written.push(JSON.parse(new TextDecoder().decode(data)).output[0])
  const cx = {
    now: () => nowMs,
    monotonic: () => nowMs,
    job: (work: () => Promise<unknown>) => jobs.push(work()),
    ports: { disk: { makeDirectory: async () => {}, writeFile } },
  }
  const file = new CheckFailureFile(`${runs}/c1`, 't', cx as unknown as Context)
  for (; nowMs <= 100_000; nowMs += 1000)
    file.failed({ problem: 'exited with 1', output: [`${nowMs / 1000} s`] }, nowMs === 100_000)
  await Promise.all(jobs)
  assert.equal(written, ['0 s', '1 s', '2 s', '62 s', '100 s'])
})

test('a reader gets short plain text, whatever the file contains', async () => {
  const read = (text: string) =>
    readCheckFailure(`${runs}/latest`, 't', async () => ({ data: Buffer.from(text) }))
  for (const text of ['', '{"since', 'null', '{"since":1e99,"problem":"","output":[]}'])
    assert.is(await read(text), undefined)
  const output = ['x'.repeat(1000), '\u001b[2Jred\u001b]0;title\u0007', 7]
  assert.equal(await read(JSON.stringify({ since: 1, problem: 'bad', output, more: 1 })), {
    since: 1,
    problem: 'bad',
    output: [`${'x'.repeat(297)}...`, 'red\\u001b]0;title\\u0007'],
  })
})

test('agents are asked about instances that have not passed, and the last unhealthy one', () => {
  const document = { health: {}, sidecar: { db: { health: {} }, log: {} } }
  const instances = [
    { task_id: 'well', state: 'running', healthy: true },
    { task_id: 'in grace', state: 'running' },
    { task_id: 'waiting', state: 'starting' },
    { task_id: 'ill', state: 'running', healthy: false },
  ]
  const failures = [
    { task_id: 'killed', reason: 'its health check failed', unhealthy: true },
    { task_id: 'crashed', reason: 'Command exited with status 1' },
  ]
  const tasks = suspectTasks(
    document as unknown as ServiceDocument,
    instances as WorkTask[],
    failures as ServiceFailure[],
  )
  assert.equal(
    tasks.map(({ task_id, part }) => (part ? `${task_id}.${part}` : task_id)),
    ['ill', 'in grace', 'waiting.db', 'killed'],
  )
})

test.run()
