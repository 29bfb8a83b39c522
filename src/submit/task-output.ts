/** Prints and follows the output of tasks, which the scheduler or the master lists. */

import { setTimeout as pause } from 'node:timers/promises'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { Task } from '../../protocol/v1/task.ts'
import { CommandError, codeOf, commandError, exitCodes } from '../base/command-error.ts'
import { forEachAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { followCall, followFile } from '../cluster/sandbox.ts'
import { allTasks, currentTask } from '../cluster/tasks.ts'
import { OutputStamps } from '../sandbox/output-stamps.ts'
import { offsetOfLast } from '../sandbox/sandbox-file.ts'
import { sandboxPath } from '../sandbox/task.ts'
import { idOf, type RecordedTask, type Sandbox } from '../sandbox/task-files.ts'
import { PrefixedLines } from '../terminal/prefixed-lines.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { findSandbox, lookForSandbox } from './sandboxes.ts'

export interface ListedTask extends RecordedTask {
  /** It may write more. */
  readonly isLive: boolean
  /** It may never have started, or be unknown to the version of its instance. */
  readonly mayBeMissing?: boolean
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
  /** Leaves out what was written before this time. */
  readonly sinceMs?: number
  /** Leaves out what was written after this time. */
  readonly untilMs?: number
  /** Begins each line with its time. */
  readonly timestamps?: boolean
  /** Prints several tasks one after the other. */
  readonly inOrder?: boolean
}

/** Where output and warnings go. */
type Printer = Pick<Terminal, 'out' | 'note'>

export interface OutputSource {
  readonly client: ClusterClient
  readonly terminal: Terminal
  /** Rejects with NOT_FOUND once the service or job is removed. */
  list(): Promise<TaskList>
}

/** How often to ask the scheduler for new and ended tasks. */
const lookMs = 1000
/** How often to ask the master. An agent reports the end of a task sooner, unless that is lost. */
const masterPollMs = 5000
/** How long a task that has just been launched may be unknown to the master. */
const unknownMs = 10_000
/** How often to look for the sandbox of a task that is starting. */
const startMs = 200
/** Number of tasks that are read at the same time, unless they are followed. */
const readersMax = 8

/** Prints one stream of one task as it is; with `follow` until the task has ended. */
export function printTask(
  { client, terminal, list }: OutputSource,
  task: ListedTask,
  options: OutputOptions,
): Promise<void> {
  const lives = ({ tasks }: TaskList) =>
    tasks.some((each) => each.task_id === task.task_id && each.isLive)
  const check = async () => lives(await list())
  return whileLive(options.follow && task.isLive, check, lookMs, async (ended) => {
    const sandbox = await sandboxOf(client, task, ended)
    await printStream(client, sandbox, { ...options, ended }, terminal)
  })
}

/**
 * Like `printTask`, for a task that the master lists.
 * @param prefix for each line
 * @throws CommandError NOT_FOUND if the task has left no output
 */
export function printMasterTask(
  client: ClusterClient,
  task: Task,
  options: OutputOptions & { readonly prefix?: string | undefined },
  printer: Printer,
): Promise<void> {
  // A task that the master has forgotten has ended.
  const lives = (now: Task | undefined) => now !== undefined && !isTerminal(now.state)
  const check = async () => lives(await currentTask(client, task))
  const sandbox = { agentId: task.agent_id.value, path: sandboxPath(task) }
  return whileLive(options.follow && lives(task), check, masterPollMs, (ended) => {
    const stream = { ...options, ended, taskId: task.task_id.value, mustExist: true }
    return printStream(client, sandbox, stream, printer)
  })
}

/** Prints one stream of a task that has just been launched. */
export async function followTask(
  client: ClusterClient,
  taskId: string,
  options: Omit<OutputOptions, 'tail'>,
  printer: Printer,
): Promise<void> {
  // The master may not know the task yet, or another is being elected.
  const untilMs = performance.now() + (options.follow ? unknownMs : 0)
  for (; ; await pause(lookMs / 2)) {
    const isLate = performance.now() >= untilMs
    const tasks = await allTasks(client, taskId).catch((error) => {
      if (isLate) throw error
    })
    const task = tasks?.find(({ task_id }) => task_id.value === taskId)
    if (task !== undefined) return printMasterTask(client, task, { ...options, tail: -1 }, printer)
    if (isLate) throw commandError('NOT_FOUND', { kind: 'task', id: taskId })
  }
}

/** Runs `print`, and meanwhile asks from time to time whether its task still lives. */
async function whileLive(
  isLiveAtFirst: boolean,
  check: () => Promise<boolean>,
  pollMs: number,
  print: (ended: () => boolean) => Promise<void>,
): Promise<void> {
  const watch = new AbortController()
  let isLive = isLiveAtFirst
  const update = async () => {
    for await (const now of answersOf(check, false, pollMs, watch.signal)) isLive = now
  }
  const updated = isLive ? update() : undefined
  // Its error is reported below.
  updated?.catch(() => {
    isLive = false
  })
  await print(() => !isLive).finally(() => watch.abort())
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
  { follow, stderr, tail, inOrder, ...times }: OutputOptions,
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
      const paint = name === 'stderr' ? terminal.color.yellow : terminal.color.dim
      const prefix = paint(`${idOf(task).padEnd(width)} ${name} | `)
      const stream = { ...times, stderr: name === 'stderr', tail: lines, ended, prefix }
      await printStream(client, sandbox, stream, terminal)
    })
    await Promise.all(streams)
  }
  // One lost agent must not end the output of the others.
  const printOrWarn = (task: ListedTask, lines: number) =>
    print(task, lines).catch((error) => {
      if (!(error instanceof CommandError)) throw error
      if (task.mayBeMissing && error.code === 'NOT_FOUND') return
      terminal.note(`warning: could not read the output of ${task.task_id}: ${error.message}`)
      code = exitCodes.failure
    })

  const complete = shown.filter(({ task_id }) => !live.has(task_id))
  await forEachAtOnce(complete, inOrder ? 1 : readersMax, (task) => printOrWarn(task, tail))
  if (!follow || first.isOver) return code

  const following = new Set<Promise<void>>()
  const begin = (task: ListedTask, lines: number) => {
    const printed = printOrWarn(task, lines).finally(() => following.delete(printed))
    following.add(printed)
  }
  for (const task of shown) if (live.has(task.task_id)) begin(task, tail)
  const seen = new Set(first.tasks.map(idOf))
  try {
    for await (const list of answersOf(source.list, { tasks: [], isOver: true }, lookMs)) {
      live = liveIn(list)
      for (const task of list.tasks) {
        if (!seen.has(idOf(task))) begin(task, -1)
        seen.add(idOf(task))
      }
      if (list.isOver) break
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

/**
 * Asks from time to time. It outlasts changes of the leader.
 * @param removed the answer once the service or job is removed
 */
async function* answersOf<T>(
  ask: () => Promise<T>,
  removed: T,
  pollMs: number,
  signal?: AbortSignal,
): AsyncGenerator<T> {
  for (;;) {
    await pause(pollMs, undefined, { signal }).catch(() => undefined)
    if (signal?.aborted) return
    const now = await ask().catch((error): T | undefined => {
      if (codeOf(error) === 'NOT_FOUND') return removed
      if (!(error instanceof CommandError) || error.code === 'DENIED') throw error
    })
    if (now !== undefined) yield now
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

interface Stream extends Omit<OutputOptions, 'follow'> {
  readonly ended: () => boolean
  /** For each line. */
  readonly prefix?: string | undefined
  /** The task whose end is the end of the stream; default: its executor. */
  readonly taskId?: string | undefined
  /** Whether a missing file is an error once the task has ended. */
  readonly mustExist?: boolean
  /** Called if a rotation has removed output before it was read. */
  readonly onLoss?: () => void
}

/** Prints standard output and standard error of a sandbox to our own, until the task has ended. */
export async function printStreams(
  client: ClusterClient,
  sandbox: Sandbox,
  stream: Omit<Stream, 'stderr'>,
  { out, err, note }: Terminal,
): Promise<void> {
  await Promise.all([
    printStream(client, sandbox, { ...stream, stderr: false }, { out, note }),
    printStream(client, sandbox, { ...stream, stderr: true }, { out: err, note }),
  ])
}

/** EXDEV, as glibc, musl, Go and Node word it. They differ in the case of its first letter. */
const CROSS_DEVICE = 'ross-device link'
const renameWarning =
  'warning: the task could not rename or link a file across two mounts. Storage is a mount of its own, also in a ' +
  'service of root once a process has changed its user. Create the temporary file in the storage, or use mv.'

async function printStream(
  client: ClusterClient,
  { agentId, path: sandbox }: Sandbox,
  {
    stderr,
    tail,
    sinceMs = 0,
    untilMs,
    timestamps,
    ended,
    prefix,
    taskId,
    mustExist,
    onLoss,
  }: Stream,
  { out, note }: Printer,
): Promise<void> {
  const path = `${sandbox}/${stderr ? 'stderr' : 'stdout'}`
  const file = { client, agentId, path, ...(taskId && { taskId }) }
  const call = followCall(file)
  const stamps = new OutputStamps(call, path)
  let end = Number.POSITIVE_INFINITY
  const start = async () => {
    if (untilMs !== undefined) {
      const last = await call({ path, offset: 0, length: 0, since: untilMs / 1000 })
      end = (await stamps.offsetAfter(untilMs, last.size)) ?? last.offset
    }
    const asks = (mustExist && ended()) || sinceMs > 0
    const found = asks && (await call({ path, offset: 0, length: 0, since: sinceMs / 1000 }))
    // Without stamps, the agent estimates the offset.
    const first =
      found && sinceMs > 0 ? ((await stamps.offsetSince(sinceMs, found.size)) ?? found.offset) : 0
    return tail < 0 ? first : Math.max(first, await offsetOfLast(call, path, tail))
  }
  const offset = await start().catch((error) => {
    if (codeOf(error) !== 'NOT_FOUND') throw error
    if (!mustExist || !ended()) return 0
    throw commandError('NOT_FOUND', { kind: 'file', id: `${path} on ${agentId}` })
  })
  const lines = prefix === undefined ? undefined : new PrefixedLines(prefix)
  let hasWarned = false
  let hasExplained = false
  const write = async (read: Uint8Array, offset: number) => {
    if (offset >= end) return
    const given = read.subarray(0, end - offset)
    const stamped = timestamps ? await stamps.withTimes(given, offset) : given
    if (stamped === undefined && !hasWarned) note(`warning: no times are recorded for ${path}`)
    hasWarned ||= stamped === undefined
    const data = stamped ?? given
    out(lines?.add(data) ?? data)
    if (hasExplained || !Buffer.from(given).includes(CROSS_DEVICE)) return
    hasExplained = true
    note(renameWarning)
  }
  const warn = (text: string) => {
    note(text)
    onLoss?.()
  }
  await followFile({ ...file, offset, write, ended, warn }).finally(
    () => lines && out(lines.rest()),
  )
}
