/** Changes that take many writes, on a whole cluster in memory whose disks take time. */
import { SendFile } from '../../protocol/work/files.ts'
import { StopRun } from '../../protocol/work/index.ts'
import { clientOf } from '../../src/cluster/connection.ts'
import { callScheduler } from '../../src/submit/client.ts'
import { fileToSend } from '../../src/submit/sending.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('changes that take long to store')

async function start() {
  const w = await WorkWorld.start({ agents: 1, ioMs: 50 })
  const { world } = w
  const connection = await world.run(world.broker.transport('admin').connect({ name: 'command' }))
  const client = clientOf(connection, 'meseta', 5000, world.ports('admin'))
  /** Each progress that the scheduler gives for a change, from the first to the answer. */
  const progressOf = async (call, fields: object) => {
    const request_id = 'slow'
    const seen = new Set<number>()
    const ask = async () =>
      (await w.call({ type: 'GET_SCHEDULER', get_scheduler: { request_id } })).get_scheduler
    let isAnswered = false
    const answer = callScheduler(client, call, { ...fields, request_id }).finally(() => {
      isAnswered = true
    })
    while (!isAnswered) {
      seen.add((await ask()).progress)
      await world.advance(5)
    }
    await answer
    assert.is((await ask()).progress, undefined)
    return [...seen].filter((each) => each !== undefined)
  }
  return { w, progressOf }
}

test('most of an array stops in a few rounds of writes, which its sender can follow', async () => {
  const { w, progressOf } = await start()
  await w.apply({ job: { j: { command: 'sleep 1000', count: 40_000, parallelism: 1 } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'j' } })
  const indexes = Array.from({ length: 39_981 }, (_, at) => 10 + at)
  const seen = await progressOf(StopRun, { stop_run: { name: 'j', run: 1, indexes } })
  assert.ok(seen.length > 1 && seen.length < 20, `${seen}`)
  await w.crash('s1')
  await w.boot('s1')
  const run = async () =>
    (await w.call({ type: 'GET_RUN', get_run: { name: 'j', run: 1 } }))?.get_run
  await w.until(async () => (await run()) !== undefined)
  assert.is((await run()).run.progress.stopped, 39_981)
  await w.removeJobs()
  await w.stop()
})

test('the sender of a file can follow how it is stored', async () => {
  const { w, progressOf } = await start()
  const { sha256, data } = fileToSend(new Uint8Array(1000), 'file', '--send')
  const send_file = { name: 'j', sha256, size: data.length, offset: 0, data }
  const seen = await progressOf(SendFile, { send_file })
  assert.ok(seen.length > 1, `${seen}`)
  await w.stop()
})

test.run()
