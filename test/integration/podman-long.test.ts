/** Containers of type DOCKER on Podman's service, which offers docker's API. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { DockerDaemon, hasPodman } from '../support/docker.ts'
import { allGone } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('podman')
const slow = { timeoutMs: 120_000 }
/** Needs root and the Debian packages `podman` and `docker.io`. */
const withPodman = test.skipIf(!hasPodman && 'this needs root and Podman')

const daemon = new DockerDaemon()
let lab: ContainerLab
if (hasPodman) {
  test.before(async () => {
    await daemon.startPodman()
    daemon.build('meseta/test:1')
    const options = { containerizers: 'mesos,docker', docker_socket: daemon.socket }
    lab = await ContainerLab.start(options)
  })
  test.after(async () => {
    await lab.stop()
    await daemon.stop()
  })
}

const inPodman: Partial<TaskInfo> = {
  container: { type: 'DOCKER', docker: { image: 'meseta/test:1', network: 'NONE' } },
}
const output = ({ sandbox }: LabTask) => readFileSync(join(sandbox, 'stdout'), 'utf8')

withPodman('a task has its output, its sandbox and its exit code', slow, async () => {
  const task = await lab.run('t', 'echo out; test -w $MESOS_SANDBOX && exit 7', inPodman)
  assert.is((await task.ended()).message, 'Command exited with status 7')
  assert.is(output(task), 'out\n')
})

withPodman('a task that ignores SIGTERM ends with all of its processes', slow, async () => {
  const script = 'trap "" TERM; echo up; while :; do sleep 0.05; done'
  const task = await lab.run('deaf', script, inPodman)
  await until(() => output(task) === 'up\n', { what: 'its start' })
  const pid = Number(daemon.call('inspect', '--format={{.State.Pid}}', 'meseta-deaf'))
  task.kill(200)
  assert.is((await task.ended()).state, 'TASK_KILLED')
  await allGone([pid])
  assert.is(daemon.call('ps', '--all', '--quiet'), '')
})

test.run()
