/** The scheduler's side of the scenarios for executors. `executors.py` is its twin. */
import { isDeepStrictEqual } from 'node:util'
import { Executor, type ExecutorOptions, Room, resultOf } from '../../../src/framework/index.ts'
import type { Fields } from '../program.ts'
import { offerFor } from './framework.ts'
import type { Puppet } from './puppet.ts'

const numbers = [
  2n ** 53n + 1n,
  -(2n ** 70n) - 1n,
  2 ** 53 - 1,
  2 ** 60,
  -0,
  '12345678901234567890',
]
const executors = new WeakMap<Puppet, Executor>()

/** Before the framework starts. Returns the executor's id. */
export function define(puppet: Puppet, options: ExecutorOptions): string {
  executors.set(puppet, new Executor(options))
  puppet.callbacks.update = (status) => {
    const result = resultOf(status) ?? null
    const isBytes = result instanceof Uint8Array
    const task = status.task_id.value
    const seen =
      task === 'numbers' ? { isExact: isDeepStrictEqual(result, numbers) } : { result, isBytes }
    puppet.emit('update', { ...status, task, ...seen })
  }
  puppet.callbacks.message = ({ data }) => puppet.emit('message', { data })
  puppet.callbacks.failure = ({ executorId, status }) =>
    puppet.emit('exited', { executorId, status })
  return executors.get(puppet)!.id
}

const inputs: Fields = { bytes: new Uint8Array([0x31]), set: new Set(), numbers }

/** Launches the tasks on one offer. Returns how much memory they have taken of it. */
export async function launch(puppet: Puppet, { tasks }: { tasks: Fields[] }): Promise<number> {
  const executor = executors.get(puppet)!
  const offer = await offerFor(puppet, {
    cpus: 0.01 * tasks.length,
    mem: 16 * tasks.length,
    executor,
  })
  const room = new Room(offer)
  const before = room.left('mem')
  const infos = tasks.map(({ id, input, special, fields }) =>
    room.task(
      { cpus: 0.01, mem: 16 },
      { executor, taskId: id, input: inputs[special] ?? input, ...fields },
    ),
  )
  puppet.connected.driver.launch([offer], infos, { refuse_seconds: 0 })
  return before - room.left('mem')
}

/** Asks for all memory of an offer, which leaves none for the executor. */
export async function crowd(puppet: Puppet): Promise<unknown[]> {
  const executor = executors.get(puppet)!
  const offer = await offerFor(puppet, { cpus: 0.01, mem: 16 })
  const room = new Room(offer)
  const need = { cpus: 0.01, mem: room.left('mem') }
  const answers: unknown[] = [room.fits(need), room.fits(need, { executor })]
  try {
    room.task(need, { executor })
  } catch (error) {
    answers.push(room.lacks(need, { executor }), (error as Error).message)
  }
  puppet.connected.driver.decline([offer], { refuse_seconds: 0 })
  return answers
}

export function message(puppet: Puppet, { agent, text }: Fields): void {
  const to = { agentId: agent, executorId: executors.get(puppet)!.id }
  puppet.connected.driver.message(to, Buffer.from(text))
}

export function shutdown(puppet: Puppet, { agent }: Fields): void {
  puppet.connected.driver.shutdownExecutor({
    agentId: agent,
    executorId: executors.get(puppet)!.id,
  })
}
