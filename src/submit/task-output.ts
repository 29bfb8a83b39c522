/** Prints and follows the output of the tasks that a service or a run lists. */
import { setTimeout as pause } from 'node:timers/promises'
import { CommandError, codeOf, exitCodes } from '../base/command-error.ts'
import { offsetOfLast } from '../client/sandbox-file.ts'
import { idOf, type RecordedTask, type Sandbox } from '../client/task-files.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { followCall, followFile } from '../cluster/sandbox.ts'
import { PrefixedLines } from '../terminal/prefixed-lines.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { findSandbox, lookForSandbox } from './sandboxes.ts'

export interface ListedTask extends RecordedTask {
  /** It may write more. */
  readonly isLive: boolean
}

/** What the scheduler currently says about a service or a run. */
export interface TaskList {
  readonly tasks: readonly ListedTask[]
  /** No further tasks will start. */
  readonly isOver: boolean
}

export interface OutputOptions {
  readonly follow: boolean
  readonly stderr: boolean
  /** Number of last lines; -1: all. */
  readonly tail: number
}

export interface OutputSource {
  readonly client: ClusterClient
  readonly terminal: Terminal
  /** Rejects with NOT_FOUND once the service or job is removed. */
  list(): Promise<TaskList>
}

/** How often to ask the scheduler for new and ended tasks. */
const lookMs = 1000
/** How often to look for the sandbox of a task that is starting. */
const startMs = 200
/** Number of tasks that are read at the same time, unless they are followed. */
const readersMax = 8

/** Prints one stream of one task as it is; with `follow` until the task has ended. */
export async function printTask(
  source: OutputSource,
  task: ListedTask,
  { follow, stderr, tail }: OutputOptions,
): Promise<void> {
  const { client, terminal } = source
  const watch = new AbortController()
  let isLive = follow && task.isLive
  const update = async () => {
    for await (const { tasks } of changesOf(source, watch.signal)) {
      isLive = tasks.some((each) => each.task_id === task.task_id && each.isLive)
    }
  }
  const updated = isLive ? update() : undefined
  // Its error is reported below.
  updated?.catch(() => {
    isLive = false
  })
  try {
    const ended = () => !isLive
    const sandbox = await sandboxOf(client, task, ended)
    const stream = { name: stderr ? 'stderr' : 'stdout', tail, ended } as const
    await printStream(source, sandbox, stream, terminal.out)
  } finally {
    watch.abort()
  }
  await updated
}

/**
 * Prints both streams of several tasks, each line with the id of its task. With `follow`, tasks that
 * start later are added.
 * @param first the list that `shown` were chosen from. Its other tasks are left out.
 * @returns the exit code
 */
export async function printTasks(
  source: OutputSource,
  first: TaskList,
  shown: readonly ListedTask[],
  { follow, stderr, tail }: OutputOptions,
): Promise<number> {
  const { client, terminal } = source
  const names = stderr ? (['stderr'] as const) : (['stdout', 'stderr'] as const)
  const width = shown.reduce((most, task) => Math.max(most, idOf(task).length), 0)
  let live = follow ? liveIn(first) : new Set<string>()
  let code: number = exitCodes.ok
  const print = async (task: ListedTask, lines: number) => {
    const ended = () => !live.has(task.task_id)
    const sandbox = await sandboxOf(client, task, ended)
    const streams = names.map(async (name) => {
      const prefix = `${idOf(task).padEnd(width)} ${name} | `
      const paint = name === 'stderr' ? terminal.color.yellow : terminal.color.dim
      const prefixed = new PrefixedLines(paint(prefix))
      const write = (data: Uint8Array) => terminal.out(prefixed.add(data))
      await printStream(source, sandbox, { name, tail: lines, ended }, write).finally(() =>
        terminal.out(prefixed.rest()),
      )
    })
    await Promise.all(streams)
  }
  // One lost agent must not end the output of the others.
  const printOrWarn = (task: ListedTask, lines: number) =>
    print(task, lines).catch((error) => {
      if (!(error instanceof CommandError)) throw error
      terminal.note(`warning: could not read the output of ${task.task_id}: ${error.message}`)
      code = exitCodes.failure
    })

  const complete = shown.filter(({ task_id }) => !live.has(task_id)).values()
  const reader = async () => {
    for (const task of complete) await printOrWarn(task, tail)
  }
  await Promise.all(Array.from({ length: readersMax }, reader))
  if (!follow || first.isOver) return code

  const following = new Set<Promise<void>>()
  const begin = (task: ListedTask, lines: number) => {
    const printed = printOrWarn(task, lines).finally(() => following.delete(printed))
    following.add(printed)
  }
  for (const task of shown) if (live.has(task.task_id)) begin(task, tail)
  const seen = new Set(first.tasks.map(({ task_id }) => task_id))
  try {
    for await (const list of changesOf(source)) {
      live = liveIn(list)
      for (const task of list.tasks) {
        if (!seen.has(task.task_id)) begin(task, -1)
        seen.add(task.task_id)
      }
    }
  } finally {
    live = new Set()
    await Promise.all(following)
  }
  return code
}

function liveIn({ tasks }: TaskList): Set<string> {
  return new Set(tasks.filter(({ isLive }) => isLive).map(({ task_id }) => task_id))
}

/** The list from time to time, until it is over. It outlasts changes of the leading scheduler. */
async function* changesOf({ list }: OutputSource, signal?: AbortSignal): AsyncGenerator<TaskList> {
  for (;;) {
    await pause(lookMs, undefined, { signal }).catch(() => undefined)
    if (signal?.aborted) return
    const now = await list().catch((error): TaskList | undefined => {
      if (codeOf(error) === 'NOT_FOUND') return { tasks: [], isOver: true }
      if (!(error instanceof CommandError) || error.code === 'DENIED') throw error
    })
    if (now !== undefined) yield now
    if (now?.isOver) return
  }
}

/** Waits while the task starts, or its agent is away. */
async function sandboxOf(
  client: ClusterClient,
  task: RecordedTask,
  ended: () => boolean,
): Promise<Sandbox> {
  while (!ended()) {
    const found = await lookForSandbox(client, task).catch((error) => {
      if (!(error instanceof CommandError) || error.code === 'DENIED') throw error
    })
    if (found !== undefined) return found
    await pause(startMs)
  }
  return findSandbox(client, task)
}

interface Stream {
  readonly name: 'stdout' | 'stderr'
  readonly tail: number
  readonly ended: () => boolean
}

async function printStream(
  { client, terminal }: OutputSource,
  { agentId, path: sandbox }: Sandbox,
  { name, tail, ended }: Stream,
  write: (data: Uint8Array) => void,
): Promise<void> {
  const file = { client, agentId, path: `${sandbox}/${name}` }
  const startOfTail = () =>
    offsetOfLast(followCall(file), file.path, tail).catch((error) => {
      if (codeOf(error) !== 'NOT_FOUND') throw error
      return 0
    })
  const offset = tail < 0 ? 0 : await startOfTail()
  await followFile({ ...file, offset, write, ended, warn: terminal.note })
}
