/** What the author of an executor calls. It runs the author's functions on the main thread. */
import { inspect } from 'node:util'
import { excessText } from '../../../protocol/sizes.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { startThread, takeVariable } from '../../adapters/system/own-process.ts'
import { installedFile } from '../../installed.ts'
import { type Order, type Outcome, type Report, type Start, takeClaim } from './orders.ts'
import { decodeValue, encodeValue } from './values.ts'

/**
 * Sends bytes, or a text in UTF-8, to the scheduler, at most once.
 * @throws RangeError for more than half of the broker's limit
 */
export type SendMessage = (data: Uint8Array | string) => void

/** A task, as the function of its executor gets it. */
export interface ExecutorTask<Input = unknown> {
  readonly id: string
  /** The `input` that the scheduler has given it. */
  readonly input: Input
  /** Aborted when the task is killed. Pass it to whatever the function waits for. */
  readonly signal: AbortSignal
  readonly send: SendMessage
  readonly document: TaskInfo
}

export interface ServeOptions {
  /** Runs once before the first task, for as long as it needs. If it throws, the tasks fail. */
  readonly setup?: () => unknown
  /** Gets each message of the scheduler. An exception is printed. */
  readonly onMessage?: (data: Uint8Array, send: SendMessage) => unknown
  /** How long the executor stays without a task. Default 60; `Infinity`: as long as its framework. */
  readonly idleSeconds?: number
}

/**
 * Makes this program an executor: calls `run` for each task, and exits the process when the agent
 * shuts it down. The function's value is the task's result, and its exception fails the task.
 * @example
 * const model = await load()
 * await serveTasks<string>((task) => model.predict(task.input))
 */
export function serveTasks<Input = unknown>(
  run: (task: ExecutorTask<Input>) => unknown,
  { setup, onMessage, idleSeconds = 60 }: ServeOptions = {},
): Promise<never> {
  if (typeof run !== 'function') throw new TypeError(`expected a function, not ${inspect(run)}`)
  if (!(idleSeconds >= 0))
    throw new TypeError(`idleSeconds must be a number from 0 up, not ${inspect(idleSeconds)}`)
  // A child process that runs this program again must not take the same tasks.
  const calls = takeVariable('MESETA_EXECUTOR_CALL')
  if (!calls)
    throw new Error('only an agent can start an executor: name it in a task of your framework')
  const file = installedFile('src/framework/executor/session-main')
  const session = startThread<Report, Order>(file, { calls, idleSeconds } satisfies Start)
  const report = (news: Report) => session.postMessage(news)
  let dataBytesMax = 0
  const send: SendMessage = (given) => {
    const data = bytesOf(given)
    if (data.length > dataBytesMax)
      throw new RangeError(`the message has ${excessText(data.length, dataBytesMax)}`)
    report({ type: 'message', data })
  }
  const running = new Map<number, AbortController>()
  const subscribed = Promise.withResolvers<void>()
  const ready = subscribed.promise.then(setup).catch((error: unknown) => {
    report({ type: 'failed', message: `the setup has failed: ${describe(error)}` })
    // The session ends the tasks that wait.
    return new Promise(() => {})
  })

  async function start({ run: number, task, claim }: Order & { type: 'launch' }): Promise<void> {
    if (!takeClaim(claim)) return
    const kill = new AbortController()
    running.set(number, kill)
    report({ type: 'started', run: number })
    const input = decodeValue(task) as Input
    const given = { id: task.task_id.value, input, signal: kill.signal, send, document: task }
    const outcome = await Promise.try(run, given).then(finished, failed)
    running.delete(number)
    report({ type: 'ended', run: number, outcome })
  }

  session.on('message', (order: Order) => {
    if (order.type === 'launch') void ready.then(() => start(order))
    else if (order.type === 'kill') running.get(order.run)?.abort()
    else if (order.type === 'subscribed') {
      dataBytesMax = order.dataBytesMax
      subscribed.resolve()
    } else if (order.type === 'exit') process.exit(order.code)
    else ready.then(() => onMessage?.(order.data, send)).catch(console.error)
  })
  session.on('error', (error) => {
    console.error(error)
    process.exit(1)
  })
  // One task's forgotten promise must not fail its neighbours.
  process.on('unhandledRejection', (error) => console.error('Unhandled rejection:', error))
  // This one may have left any function half done, so all fail, unless the author handles it.
  process.on('uncaughtException', (error) => {
    if (process.listenerCount('uncaughtException') > 1) return
    console.error(error)
    report({
      type: 'failed',
      message: `the executor has an uncaught exception: ${describe(error)}`,
    })
  })
  process.on('SIGTERM', () => report({ type: 'stop' }))
  return new Promise(() => {})
}

function finished(value: unknown): Outcome {
  try {
    return { state: 'TASK_FINISHED', ...encodeValue(value) }
  } catch (error) {
    const cause = error instanceof Error ? error.message : describe(error)
    return { state: 'TASK_FAILED', message: `the result cannot be encoded: ${cause}` }
  }
}

function failed(error: unknown): Outcome {
  return { state: 'TASK_FAILED', message: describe(error) }
}

/** With the stack and the causes. */
function describe(error: unknown): string {
  return inspect(error)
}

function bytesOf(data: Uint8Array | string): Uint8Array {
  if (typeof data === 'string') return new TextEncoder().encode(data)
  if (data instanceof Uint8Array) return data
  throw new TypeError(`a message must be bytes or a text, not ${inspect(data)}`)
}
