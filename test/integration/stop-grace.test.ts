/** All processes of a task get its grace period, whatever has started them. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { systemProcesses } from '../../src/adapters/processes/system-processes.ts'
import { systemClock } from '../../src/adapters/system/system-clock.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the grace of a stopped task')
const slow = { timeoutMs: 120_000 }
/** It outlasts the test, so each task must end by itself. */
const longMs = 600_000

/** Saves when the test lets it, so that a launcher which does not wait has time to kill it. */
const server = `trap 'echo stopping; until [ -e go ]; do sleep 0.05; done; echo saved; exit' TERM
echo ready
while :; do sleep 0.05; done`
const env = { PATH: '/usr/bin:/bin', SERVER: server }
const environment = { variables: [{ name: 'SERVER', value: server }] }

const nested = `sh -c 'sh -c "$SERVER"; true'; true`
const forms = [
  'sh -c "$SERVER"; echo went on',
  'sh -c "$SERVER" & wait',
  nested,
  'timeout 600 sh -c "$SERVER"; true',
  'setsid -f sh -c "$SERVER"; sleep 600',
]

function outputIn(sandbox: string): string {
  const path = join(sandbox, 'stdout')
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}

function untilLine(sandbox: string, line: string): Promise<boolean> {
  return until(() => outputIn(sandbox).includes(`${line}\n`), { what: `${line} in ${sandbox}` })
}

const launchers = {
  'the usual launcher': {},
  'a launcher without control groups': { cgroups: [] },
  'the launcher in Node': { perl: '' },
  'the launcher in Node without control groups': { perl: '', cgroups: [] },
}

for (const [launcher, options] of Object.entries(launchers))
  test(`${launcher} waits for all that a stopped command has started`, slow, async () => {
    const processes = systemProcesses({ clock: systemClock, ...options })
    const stopped = async (script: string) => {
      const record = join(temporaryDirectory('grace'), 'run')
      const cwd = temporaryDirectory('grace')
      const { pid, exited } = await processes.spawn({
        ...{ command: '/bin/sh', args: ['-c', script], env: { ...env, MESOS_SANDBOX: record } },
        ...{ cwd, record, stdoutPath: join(cwd, 'stdout'), pipesOutput: true, detached: true },
      })
      await untilLine(cwd, 'ready')
      await processes.keepRemains?.(record, 'SIGTERM')
      processes.kill(pid, 'SIGTERM', true)
      await untilLine(cwd, 'stopping')
      writeFileSync(join(cwd, 'go'), '')
      await exited
      assert.match(outputIn(cwd), /stopping\nsaved\n$/, script)
    }
    await Promise.all(forms.map(stopped)).finally(() => processes.close())
  })

let lab: ContainerLab
let count = 0
test.before(async () => {
  lab = await ContainerLab.start()
})
test.after(() => lab.stop())

async function started(value: string, more: object = {}): Promise<LabTask> {
  const task = await lab.run(`task-${++count}`, '', { command: { value, environment }, ...more })
  await untilLine(task.sandbox, 'ready')
  return task
}

async function assertSaves(task: LabTask, meanwhile?: () => Promise<void>): Promise<void> {
  task.kill(longMs)
  await untilLine(task.sandbox, 'stopping')
  await meanwhile?.()
  writeFileSync(join(task.sandbox, 'go'), '')
  await task.ended()
  assert.match(outputIn(task.sandbox), /stopping\nsaved\n$/)
}

test('a task keeps its grace through restarts of its agent', slow, async () => {
  const task = await started('sh -c "$SERVER"; true')
  await lab.restart()
  await assertSaves(task, async () => {
    await lab.restart()
    await task.running()
  })
})

test('the end of the grace period kills a daemon that has outlived its shell', slow, async () => {
  const task = await started('setsid -f sh -c "$SERVER"; sleep 600')
  task.kill(longMs)
  await untilLine(task.sandbox, 'stopping')
  task.kill(0)
  assert.is((await task.ended()).state, 'TASK_KILLED')
})

test.skipIf(imagesProblem())('in an image, the shell waits for the program', slow, async () => {
  const layer = temporaryDirectory('layer')
  copyPrograms(['timeout', 'setsid'], layer)
  const name = dockerArchive({ Env: ['PATH=/bin'] }, layer)
  const container = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name } } } }
  for (const script of forms) await assertSaves(await started(script, { container }))
  const withInit = { ...container, linux_info: { init_process: true } }
  await assertSaves(await started(nested, { container: withInit }))
})

test.run()
