/** Frameworks with the SDK, `meseta run` and `meseta mpi` give resources back, on real processes. */
import { chmodSync, writeFileSync } from 'node:fs'
import { connectScheduler, type Preemption, TaskRun } from '../../src/framework/index.ts'
import { clusterFor, type TestCluster } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('preempted work')
const slow = { timeoutMs: 240_000 }
const withGrace = (ms: number) =>
  clusterFor(test, {
    resources: 'cpus:2;mem:1024;ports:[31000-31999]',
    masterFlags: { preemption: 'shares', 'preemption-grace-ms': ms },
  })
const cluster = withGrace(3000)
/** Its master never gets to kill, however late a framework reacts. */
const patient = withGrace(3_600_000)

function beginOn({ natsUrl }: TestCluster, args: readonly string[]): Running {
  return new Running(args, { MESETA_NATS_URL: natsUrl, MESETA_REQUEST_TIMEOUT_MS: '60000' })
}

const begin = (...args: string[]) => beginOn(cluster(), args)

/** Runs a command in a role that has nothing yet. */
async function runInShop(on = cluster()): Promise<void> {
  const run = beginOn(on, 'run --role shop --cpus 1 --timeout 200s -- echo served'.split(' '))
  const { code, stdout, stderr } = await run.ended
  assert.equal([code, stdout], [0, 'served\n'], stderr)
}

test('a framework learns of a preemption, and may end another task instead', slow, async () => {
  const tasks = ['a', 'b'].map((name) => ({ name, command: 'sleep 1000', cpus: 1, mem: 32 }))
  const run = new TaskRun({ tasks })
  const notices: Preemption[] = []
  let maintenances = 0
  const { driver, ended } = await connectScheduler({
    servers: [patient().natsUrl],
    framework: { name: 'greedy', user: 'nobody', role: 'lab' },
    needs: run.needs,
    callbacks: {
      ...run.callbacks,
      inverseOffers: () => maintenances++,
      preemption(preemption, scheduler) {
        notices.push(preemption)
        scheduler.kill(preemption.taskIds.includes('a') ? 'b' : 'a')
      },
    },
  })
  try {
    const running = () => run.progress.filter(({ state }) => state === 'TASK_RUNNING')
    await until(() => running().length === 2, { what: 'both tasks', timeoutMs: 60_000 })
    await runInShop(patient())
    await until(() => running().length < 2, { what: 'the end of a task' })
    const left = running().map(({ taskId }) => taskId)
    assert.equal(
      notices.map(({ role, taskIds }) => [role, taskIds]),
      [['shop', left]],
    )
    assert.is(maintenances, 0)
  } finally {
    driver.teardown()
    await ended
  }
})

test('"run" warns of a preemption, and says for whom its task was killed', slow, async () => {
  const options = ['--role', 'lab', '--instances', '2', '--cpus', '1']
  const greedy = begin('run', ...options, '--', 'sleep', '1000')
  try {
    const running = async () => (await begin('task', 'ls').ended).stdout.match(/RUNNING/g)?.length
    await until(async () => (await running()) === 2, { what: 'both tasks', timeoutMs: 60_000 })
    await runInShop()
    await greedy.says(/the role shop waits for resources: \S+ will be killed in \d s/)
    await greedy.says(/TASK_KILLED .* preempted for role 'shop'/)
  } finally {
    greedy.child.kill('SIGINT')
    await greedy.ended
  }
})

test('"mpi" runs in a role, and follows its ranks when they start again', slow, async () => {
  const directory = temporaryDirectory('ranks')
  chmodSync(directory, 0o777)
  const scheduler = begin('start', 'scheduler', '--work-dir', temporaryDirectory('preempted'))
  let mpi: Running | undefined
  try {
    await scheduler.says(/became the leading scheduler/)
    const once = `${directory}/$OMPI_COMM_WORLD_RANK`
    // The command tells of a preemption only while its job runs.
    const again = `until [ -e ${directory}/go-on ]; do sleep 0.2; done; echo again`
    const rank = `if mkdir ${once} 2>/dev/null; then echo first; sleep 1000; else ${again}; fi`
    mpi = begin('mpi', '--role', 'lab', '-n', '2', '--cpus', '1', '--', 'sh', '-c', rank)
    await mpi.says(/first\nfirst\n/)
    assert.match((await begin('job', 'ls').ended).stdout, /^lab\/mpi-sh-/m)
    // The gang is all that its role has, so it gives way only to a guarantee.
    await begin('quota', 'set', 'shop', '--guarantee', 'cpus:1').ended
    await runInShop()
    await begin('quota', 'rm', 'shop').ended
    await mpi.says(/starts again/)
    writeFileSync(`${directory}/go-on`, '')
    const { code, stdout, stderr } = await mpi.ended
    assert.equal([code, stdout.match(/first|again/g)], [0, ['first', 'first', 'again', 'again']])
    assert.match(stderr, /preempted for the role shop.*starts again from the beginning/s)
  } finally {
    mpi?.child.kill('SIGINT')
    await mpi?.ended
    scheduler.child.kill('SIGTERM')
    await scheduler.ended
  }
})

test.run()
