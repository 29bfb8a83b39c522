/** What holds for a container whatever dies, and whenever it is killed: one end, and nothing left on the host. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { ownCgroups } from '../../src/runtime/index.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive } from '../support/image.ts'
import { isBetween, load, peakMb } from '../support/load.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('promises of containers')
const slow = { timeoutMs: 300_000 }
const withImages = test.skipIf(imagesProblem())

const labs: ContainerLab[] = []
async function start(
  options: Parameters<typeof ContainerLab.start>[0] = {},
): Promise<ContainerLab> {
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  return lab
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const inImage = (archive: string): Partial<TaskInfo> => ({
  limits: { mem: { value: 64 }, pids: { value: 50 } },
  container: {
    type: 'MESOS',
    network_infos: [{ name: 'none' }],
    mesos: { image: { type: 'DOCKER', docker: { name: archive } } },
  },
})
/** Empty if the file is missing, as are those of a process that has just ended. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
const output = ({ sandbox }: LabTask) => read(join(sandbox, 'stdout'))

/** Mounts, control groups and files of a task that has ended. */
function leftOf({ sandbox }: LabTask): string[] {
  const mounts = read('/proc/self/mountinfo')
  const own = read('/proc/self/cgroup')
  const groups = [...new Set(ownCgroups(mounts, own).values())]
    .map((folder) => join(folder, 'meseta-limits', basename(sandbox)))
    .filter(existsSync)
  const mounted = mounts.split('\n').filter((line) => line.includes(sandbox))
  const files = [`${sandbox}.plan`, `${sandbox}.setup`].filter(existsSync)
  return [...groups, ...mounted, ...files]
}

withImages('a task in an image, and each task of a group, has its own usage', slow, async () => {
  const lab = await start()
  const fill = 'dd if=/dev/zero of=/dev/null bs=40M count=1'
  const layer = temporaryDirectory('layer')
  copyPrograms(['dd'], layer)
  const { limits, container } = inImage(dockerArchive({}, layer))
  const tasks = [
    await lab.run('limited', fill, { container, limits }),
    await lab.run('unlimited', fill, { container }),
    ...lab.group('g', { type: 'MESOS' }, { large: load({ mb: 40 }), small: 'true' }),
  ]
  const usages = await Promise.all(tasks.map(async (task) => (await task.ended()).usage))
  const text = JSON.stringify(usages)
  const sizes = usages.map((usage) => isBetween(peakMb(usage), 40, 64))
  assert.equal(sizes, [true, true, true, false], text)
  assert.ok(
    usages.every((usage) => usage?.cpu_secs !== undefined),
    text,
  )
})

withImages('a container whose runtime is killed ends, with all that runs in it', slow, async () => {
  const lab = await start()
  const script = 'sleep 600 & echo up; sleep 600'
  // The id names its control group, among those of all tests on this machine.
  const id = `orphan-${process.pid}`
  const task = await lab.run(id, script, inImage(dockerArchive({})))
  await until(() => output(task) === 'up\n', { what: 'its start' })
  const pid = Number.parseInt(read(`${task.sandbox}.pid`), 10)
  assert.match(read(`/proc/${pid}/cmdline`), /^crun\0/)
  const inner = () =>
    readdirSync('/proc').filter((each) =>
      read(`/proc/${each}/cgroup`).includes(`meseta-limits/${id}`),
    )
  assert.ok(inner().length > 1)
  process.kill(pid, 'SIGKILL')
  const { state, message } = await task.ended()
  assert.equal([state, message], ['TASK_FAILED', 'Command terminated by signal 9'])
  assert.equal(leftOf(task), [])
  await until(() => inner().length === 0, { what: 'the end of its processes' })
})

withImages(
  'a task that is killed at any step of its start ends once, and leaves nothing',
  slow,
  async () => {
    const lab = await start()
    const image = inImage(dockerArchive({}))
    await (await lab.run('first', 'true', image)).ended()
    let isOver = false
    for (let step = 1; !isOver; step += 3) {
      let steps = 0
      let task: LabTask | undefined
      lab.before = async () => {
        if (++steps === step) task?.kill()
      }
      task = await lab.run(`t${step}`, 'sleep 600', image)
      // Beyond its last step it runs.
      const { statuses } = task
      await until(() => statuses.some(({ state }) => /RUNNING|KILLED|FAILED/.test(state)), {
        what: 'news',
      })
      isOver = steps < step
      lab.before = undefined
      task.kill()
      await task.ended()
      assert.is(statuses.filter(({ state }) => /KILLED|FAILED|FINISHED/.test(state)).length, 1)
      assert.is(statuses.at(-1)?.state, 'TASK_KILLED', `step ${step}: ${statuses.at(-1)?.message}`)
      assert.equal(leftOf(task), [], `step ${step}`)
    }
  },
)

withImages('a container that is destroyed twice at once ends once', slow, async () => {
  const lab = await start()
  const archive = dockerArchive({})
  const image = { type: 'DOCKER', docker: { name: archive } } as const
  const { container, ...limits } = inImage(archive)
  const volumes = [{ mode: 'RO', container_path: 'tools', image }] as const
  const more = { ...limits, container: { ...container!, volumes: [...volumes] } }
  for (let round = 0; round < 5; round++) {
    const task = await lab.run(`t${round}`, 'sleep 600', more)
    await task.running()
    await Promise.all([lab.destroy(task), lab.destroy(task)])
    await task.ended()
    assert.is(task.statuses.filter(({ state }) => isTerminal(state)).length, 1)
    assert.equal(leftOf(task), [])
  }
})

withImages('a full store keeps the layers of containers that run', slow, async () => {
  const lab = await start({ image_store_size: 0 })
  const script = 'while ! test -e $MESOS_SANDBOX/go; do sleep 0.05; done; cat /own'
  const task = await lab.run('user', script, inImage(dockerArchive({}, { own: 'kept\n' })))
  await task.running()
  await (await lab.run('other', 'true', inImage(dockerArchive({}, { other: '' })))).ended()
  await (await lab.run('go', `touch ${task.sandbox}/go`)).ended()
  assert.is((await task.ended()).state, 'TASK_FINISHED')
  assert.is(output(task), 'kept\n')
})

test.run()
