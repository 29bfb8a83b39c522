/** How long an agent keeps the sandboxes of what has ended. */
import { GarbageQueue } from '../../actors/agent/disk/garbage.ts'
import { fetchedEntry, fetchedRecord } from '../../src/containers/fetcher/index.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { ExecutorProgram, executorInfo, executorTask } from '../support/executor-program.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: sandboxes')
const FRAMEWORK = '/a/slaves/A1/frameworks/F1'
const SANDBOXES = `${FRAMEWORK}/executors`
const hour = 3_600_000
/** Nine tenths of the delay, as one tenth of an empty disk is to stay free. */
const keptMs = 0.9 * hour
/** The disk is looked at once a minute. */
const roundMs = 60_000

function start(more: object = {}): Promise<AgentLab> {
  return AgentLab.start({ gc_delay_ms: hour, ...more })
}

/** Runs tasks that end at once. */
async function runShort(lab: AgentLab, ...ids: string[]): Promise<void> {
  await lab.run(ids.map((id) => commandTask(id, 'true')))
  await lab.world.advance(1000)
  for (const id of ids) assert.is(lab.outcome(id)[0], 'TASK_FINISHED')
}

/** Lets time pass with a master that is heard of. */
async function pass(lab: AgentLab, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= roundMs) {
    lab.master.ping(lab.node)
    await lab.world.advance(Math.min(left, roundMs))
  }
}

test('sandboxes of ended executors are kept for a while, then removed with their parent directories', async () => {
  const lab = await start()
  await lab.run([commandTask('lives', 'sleep infinity')])
  await runShort(lab, 't1')
  await pass(lab, keptMs - roundMs)
  assert.ok(await lab.exists(`${SANDBOXES}/t1/runs/latest/stdout`))
  await pass(lab, 3 * roundMs)
  assert.not(await lab.exists(`${SANDBOXES}/t1`))
  assert.ok(await lab.exists(`${SANDBOXES}/lives/runs/latest/stdout`))
  lab.master.kill(lab.node, 'lives')
  await pass(lab, keptMs + 2 * roundMs)
  assert.not(await lab.exists(FRAMEWORK))
  await lab.world.stop()
})

test('a sandbox whose removal would gain nothing stays for its whole time', async () => {
  const lab = await start()
  const { disk } = lab.world.ports('a')
  await runShort(lab, 'small', 'large')
  await put(lab, 'large', 'result', new Uint8Array(200_000))
  disk.setCapacity(10_000_000)
  await lab.world.run(disk.writeFile('/full', new Uint8Array(9_200_000)))
  await pass(lab, keptMs - roundMs)
  assert.not(await lab.exists(`${SANDBOXES}/large`))
  assert.ok(await lab.exists(`${SANDBOXES}/small`))
  await pass(lab, 3 * roundMs)
  assert.not(await lab.exists(FRAMEWORK))
  await lab.world.stop()
})

for (const restarts of [false, true])
  test(`large sandboxes go first, and those of jobs last${restarts ? ', also after a restart' : ''}`, async () => {
    const lab = await start()
    const { disk } = lab.world.ports('a')
    const environment = { variables: [{ name: 'MESETA_JOB', value: 'fit' }] }
    await lab.run([commandTask('job', '', { command: { value: 'true', environment } })])
    await runShort(lab, 'medium', 'large')
    const sizes = { job: 3_000_000, medium: 500_000, large: 2_000_000 }
    for (const [id, size] of Object.entries(sizes))
      await put(lab, id, 'result', new Uint8Array(size))
    if (restarts) await lab.restart()
    disk.setCapacity(10_000_000)
    const leftBeside = async (bytes: number) => {
      await lab.world.run(disk.writeFile('/other', new Uint8Array(bytes)))
      await pass(lab, 2 * roundMs)
      return lab.world.run(disk.list(SANDBOXES))
    }
    assert.equal(await leftBeside(3_700_000), ['job', 'medium'])
    assert.equal(await leftBeside(5_700_000), ['job'])
    await lab.world.stop()
  })

test('sandboxes stay on a file system that reports no size', async () => {
  const lab = await start()
  await runShort(lab, 't1')
  lab.world.ports('a').disk.space = async () => ({ total: 0, free: 0 })
  await pass(lab, 2 * roundMs)
  assert.ok(await lab.exists(`${SANDBOXES}/t1`))
  await lab.world.stop()
})

/** Puts a file into the sandbox of an ended task. Resolves with its entry for the record of downloads. */
async function put(lab: AgentLab, task: string, name: string, data: Uint8Array): Promise<string> {
  const { disk } = lab.world.ports('a')
  const path = `${SANDBOXES}/${task}/runs/latest/${name}`
  await lab.world.run(disk.writeFile(path, data))
  const { size, mtimeMs } = await lab.world.run(disk.stat(path))
  return fetchedEntry(name, size, mtimeMs)
}

test('a disk that fills up loses the oldest of similar sandboxes, and only until there is room', async () => {
  const lab = await start()
  for (const id of ['t1', 't2', 't3']) {
    await runShort(lab, id)
    await put(lab, id, 'result', new Uint8Array(310_000))
  }
  lab.world.ports('a').disk.setCapacity(1_000_000)
  await pass(lab, 2 * roundMs)
  assert.not(await lab.exists(`${SANDBOXES}/t1`))
  for (const id of ['t2', 't3'])
    assert.ok(await lab.exists(`${SANDBOXES}/${id}/runs/latest/result`))
  await lab.world.stop()
})

for (const restarts of [false, true])
  test(`unchanged downloads go before any output or result${restarts ? ', also after a restart' : ''}`, async () => {
    const lab = await start()
    await runShort(lab, 't1')
    const entries = [
      await put(lab, 't1', 'torch', new Uint8Array(930_000)),
      await put(lab, 't1', 'changed', new Uint8Array(1)),
    ]
    await put(lab, 't1', 'changed', new Uint8Array(2))
    await put(lab, 't1', fetchedRecord, Buffer.from(JSON.stringify(entries)))
    if (restarts) await lab.restart()
    const has = (name: string) => lab.exists(`${SANDBOXES}/t1/runs/latest/${name}`)
    await pass(lab, 2 * roundMs)
    assert.ok(await has('torch'))
    lab.world.ports('a').disk.setCapacity(1_000_000)
    await pass(lab, 2 * roundMs)
    assert.equal(
      [await has('torch'), await has('changed'), await has('stdout')],
      [false, true, true],
    )
    await lab.world.stop()
  })

test('a sandbox that is small without its downloads stays on a full disk', async () => {
  const lab = await start()
  const { disk } = lab.world.ports('a')
  await runShort(lab, 't1')
  const entries = [await put(lab, 't1', 'torch', new Uint8Array(300_000))]
  await put(lab, 't1', fetchedRecord, Buffer.from(JSON.stringify(entries)))
  disk.setCapacity(10_000_000)
  await lab.world.run(disk.writeFile('/full', new Uint8Array(9_100_000)))
  await pass(lab, 2 * roundMs)
  assert.equal(await lab.world.run(disk.list(`${SANDBOXES}/t1/runs/latest`)), ['stdout'])
  await lab.world.stop()
})

test('an executor keeps its sandbox while it lives, idle or not', async () => {
  const lab = await start()
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await program.subscribe()
  await program.update('t1', 'TASK_FINISHED')
  await pass(lab, 3 * hour)
  assert.ok(await lab.exists(`${SANDBOXES}/e1/runs/latest`))
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.stop()
})

test('an older run of the same executor is removed, the live one stays', async () => {
  const lab = await start()
  const { disk } = lab.world.ports('a')
  await runShort(lab, 't1')
  const older = await lab.world.run(disk.readlink(`${SANDBOXES}/t1/runs/latest`))
  await pass(lab, hour / 2)
  await lab.run([commandTask('t1', 'sleep infinity')])
  await pass(lab, hour)
  assert.not(await lab.exists(`${SANDBOXES}/t1/runs/${older}`))
  assert.ok(await lab.exists(`${SANDBOXES}/t1/runs/latest/stdout`))
  await lab.world.stop()
})

test('sandboxes from before a restart keep their age', async () => {
  const lab = await start()
  await lab.run([commandTask('lives', 'sleep infinity')])
  await runShort(lab, 't1')
  await pass(lab, hour / 2)
  await lab.restart()
  await pass(lab, hour / 4)
  assert.ok(await lab.exists(`${SANDBOXES}/t1`))
  await pass(lab, hour / 4)
  assert.not(await lab.exists(`${SANDBOXES}/t1`))
  assert.ok(await lab.exists(`${SANDBOXES}/lives`))
  await lab.world.stop()
})

test('after a restart, the age of a sandbox still counts from the end of its task', async () => {
  const lab = await start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  await pass(lab, hour)
  lab.master.kill(lab.node, 't1')
  await pass(lab, roundMs)
  await lab.restart()
  await pass(lab, hour / 2)
  assert.ok(await lab.exists(`${SANDBOXES}/t1/runs/latest/stdout`))
  await pass(lab, hour / 2)
  assert.not(await lab.exists(`${SANDBOXES}/t1`))
  await lab.world.stop()
})

test('a directory from before a restart stays for a later run, live or ended', async () => {
  const lab = await start()
  await runShort(lab, 'lives', 'ends')
  await lab.restart()
  await pass(lab, hour / 2)
  await lab.run([commandTask('lives', 'sleep infinity')])
  await runShort(lab, 'ends')
  await pass(lab, hour / 2)
  assert.ok(await lab.exists(`${SANDBOXES}/ends/runs/latest/stdout`))
  await pass(lab, hour / 2)
  assert.not(await lab.exists(`${SANDBOXES}/ends`))
  assert.ok(await lab.exists(`${SANDBOXES}/lives/runs/latest/stdout`))
  await lab.world.stop()
})

test('the queue of sandboxes keeps a thousand in the order of their age', () => {
  const all = Array.from({ length: 1000 }, (_, index) => [`/a/"отчёт"\n${index}`, index - 0.5])
  const queue = new GarbageQueue()
  for (const each of all.slice(300)) queue.push(each)
  queue.merge(all.slice(0, 300).reverse())
  for (const count of [0, 1, 255, 300, 220, 1000, 1]) {
    assert.equal([queue.size, ...queue], [all.length, ...all])
    assert.equal(queue.shift(count), all.splice(0, count))
  }
})

test('sandboxes of a former agent id are removed as well', async () => {
  const lab = await start()
  const { disk } = lab.world.ports('a')
  await lab.world.run(disk.makeDirectory('/a/slaves/A0/frameworks/F1/executors/t1'))
  await lab.restart()
  await pass(lab, keptMs - roundMs)
  assert.ok(await lab.exists('/a/slaves/A0'))
  await pass(lab, 3 * roundMs)
  assert.not(await lab.exists('/a/slaves/A0'))
  await lab.world.stop()
})

test('no executor starts under a name whose sandbox is being removed', async () => {
  const lab = await start()
  await runShort(lab, 't1')
  const latencyMs = (operation: string) => (operation === 'removeTree' ? 10_000 : 0)
  lab.world.ports('a').disk.setFaults({ latencyMs })
  await pass(lab, keptMs - 5000)
  await lab.world.until(
    () => lab.world.ports('a').log.lines.some(({ message }) => /^removing/.test(message)),
    2 * roundMs,
  )
  await lab.run([commandTask('t1', 'sleep infinity')])
  assert.equal(lab.outcome('t1'), ['TASK_DROPPED', 'REASON_GC_ERROR'])
  await pass(lab, 2 * roundMs)
  await lab.run([commandTask('t1', 'sleep infinity')])
  assert.is(lab.outcome('t1')[0], 'TASK_RUNNING')
  await lab.world.stop()
})

test.run()
