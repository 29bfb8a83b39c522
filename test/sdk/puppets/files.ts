/** The files of tasks. `files.py` is its twin. */
import { createHash } from 'node:crypto'
import { type Command, Executor, Room, type TaskOptions } from '../../../src/framework/index.ts'
import type { Fields } from '../program.ts'
import { offerFor } from './framework.ts'
import type { Puppet } from './puppet.ts'

const need = { cpus: 0.01, mem: 32 }

interface Run extends Pick<TaskOptions, 'uris' | 'user'> {
  readonly id: string
  readonly command: Command
}

export async function run(puppet: Puppet, { id, command, ...options }: Run): Promise<void> {
  const offer = await offerFor(puppet, need)
  const task = new Room(offer).task(need, command, { taskId: id, ...options })
  puppet.connected.driver.launch([offer], [task], { refuse_seconds: 0 })
}

/** Launches the commands as one group, under their names. */
export async function group(puppet: Puppet, { commands }: Fields): Promise<void> {
  const { driver } = puppet.connected
  const offer = await offerFor(puppet, { cpus: 0.1, mem: 128, disk: 1 })
  const room = new Room(offer)
  const executor = {
    type: 'DEFAULT',
    executor_id: { value: 'group' },
    framework_id: { value: driver.frameworkId },
    resources: room.take({ ...need, disk: 1 }),
  } as const
  const tasks = Object.entries<string>(commands).map(([taskId, command]) =>
    room.task(need, command, { taskId }),
  )
  const launch_group = { executor, task_group: { tasks } }
  driver.accept([offer], [{ type: 'LAUNCH_GROUP', launch_group }], { refuse_seconds: 0 })
}

/** Launches a task on an executor that prints its input. */
export async function execute(puppet: Puppet, { id, env }: Fields): Promise<void> {
  const program = new URL('printing-executor.mjs', import.meta.url)
  const own = { ...need, executor: new Executor({ program, env, mem: 128 }) }
  const offer = await offerFor(puppet, own)
  const task = new Room(offer).task(own, { taskId: id, input: id })
  puppet.connected.driver.launch([offer], [task], { refuse_seconds: 0 })
}

export function read({ connected }: Puppet, { task, path, seconds = 30, ...range }: Fields) {
  return connected.driver.files.read(task, path, { ...range, timeoutMs: seconds * 1000 })
}

/** Reads a file many times at once. */
export async function digests(puppet: Puppet, { times, ...args }: Fields): Promise<string[]> {
  const contents = await Promise.all(Array.from({ length: times }, () => read(puppet, args)))
  return contents.map((content) => createHash('sha256').update(content).digest('hex'))
}

export function entries({ connected }: Puppet, { task, path }: Fields) {
  return connected.driver.files.list(task, path)
}

export async function follow(puppet: Puppet, { task }: Fields): Promise<void> {
  const parts = puppet.connected.driver.files.stream(task, 'stdout', { follow: true })
  for await (const text of parts) puppet.emit('output', { text })
}

/** From now on, the callback for updates reads the output of each task that has finished. */
export function collect(puppet: Puppet): void {
  puppet.callbacks.update = async (status, driver) => {
    if (status.state === 'TASK_FINISHED')
      puppet.emit('output', { text: await driver.files.read(status) })
  }
}
