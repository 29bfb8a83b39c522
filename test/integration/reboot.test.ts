/** An agent whose host was rebooted gives back what its former containers held. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import Value from 'typebox/value'
import agent from '../../actors/agent/index.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import { startNode } from '../../src/runtime/index.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { commandTask, scriptedMaster } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('reboot')
const withImages = test.skipIf(imagesProblem())

const work_dir = temporaryDirectory('reboot')
const master = scriptedMaster()
const broker = memoryBroker({ clock: systemClock })

/** Starts the agent and its master as after the given boot of the host. */
async function boot(bootId: string) {
  const system = systemPorts({ transport: broker.transport(bootId), log: { level: 'fatal' } })
  const ports = { ...system, host: { ...system.host, bootId: async () => bootId } }
  const resources = 'cpus:4;mem:1024;disk:1000'
  const given = { work_dir, resources, hostname: 'test', gpu_devices: '/dev/null' }
  const options = Value.Default(agent.options, given) as Parameters<typeof agent.children>[0]
  const context = { ports, cluster: 'meseta', node: 'a' }
  const children = [master.spec, ...(await agent.children(options, context))]
  master.agents.clear()
  const node = await startNode({ name: 'a', ports, children })
  await until(() => master.agents.size > 0, { what: 'the agent' })
  const stop = async () => {
    await node.stop()
    system.processes.close()
  }
  return { node, stop }
}

/** Kills every process that belongs to the work directory, as a power failure does. */
async function killAll() {
  const read = (pid: string, name: string) => {
    try {
      return readFileSync(`/proc/${pid}/${name}`, 'utf8')
    } catch {
      return ''
    }
  }
  const belongs = (pid: string) =>
    ['mountinfo', 'cmdline', 'environ'].some((name) => read(pid, name).includes(work_dir))
  const isEmpty = () => {
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && belongs(name))
    for (const pid of pids) process.kill(Number(pid), 'SIGKILL')
    return pids.length === 0
  }
  await until(isEmpty, { what: 'the end of all processes' })
}

const held = () =>
  ['images/users', 'gpus']
    .map((name) => join(work_dir, name))
    .flatMap((folder) => (existsSync(folder) ? readdirSync(folder) : []))

withImages(
  'an agent gives back the layers and GPUs of containers that ended with the host',
  { timeoutMs: 120_000 },
  async () => {
    const before = await boot('before')
    const image = { type: 'DOCKER', docker: { name: dockerArchive({}) } } as const
    const tasks: TaskInfo[] = [
      commandTask('image', 'sleep 600', { container: { type: 'MESOS', mesos: { image } } }),
      commandTask('gpu', 'sleep 600', {
        resources: [{ name: 'gpus', type: 'SCALAR', scalar: { value: 1 } }],
      }),
    ]
    master.run(before.node, tasks)
    const state = (task: string) => master.lastStatus(task)?.state
    for (const { name } of tasks)
      await until(() => state(name) === 'TASK_RUNNING', { what: `the start of ${name}` })
    assert.is(held().length, 2)
    await before.stop()
    await killAll()

    const after = await boot('after')
    for (const { name } of tasks)
      await until(() => state(name) === 'TASK_FAILED', { what: `the end of ${name}` })
    assert.equal(held(), [])
    await after.stop()
  },
)

test.run()
