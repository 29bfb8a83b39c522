/**
 * Runs tasks through the SDK and follows them: output, progress, time limit, Ctrl-C, exit code. At
 * the end the framework is always torn down, which kills all remaining tasks.
 */

import { setTimeout as pause } from 'node:timers/promises'
import { unixUserLabel } from '../../../../protocol/audit.ts'
import { GetMaster } from '../../../../protocol/operator/index.ts'
import { systemPorts } from '../../../adapters/index.ts'
import { pinoLog } from '../../../adapters/system/pino-log.ts'
import { systemClock } from '../../../adapters/system/system-clock.ts'
import { exitCodes } from '../../../base/command-error.ts'
import { onStopSignals } from '../../../base/signals.ts'
import { exitStatusOf, sandboxPath } from '../../../client/task.ts'
import { type ClusterClient, commandTransport } from '../../../cluster/connection.ts'
import { inputOf, type Typing, typeInto } from '../../../cluster/exec.ts'
import { unixUser } from '../../../cluster/unix-user.ts'
import {
  CallError,
  connectScheduler,
  type TaskProgress,
  TaskRun,
} from '../../../framework/index.ts'
import { printStreams } from '../../../submit/task-output.ts'
import { exitCodeOf } from '../../../submit/tasks/exit-status.ts'
import { frameworkError, frameworkOf, tornDown } from '../../../submit/tasks/framework.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import { explainWaiting, usableOffers } from '../../../submit/tasks/waiting.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { durationText } from '../../../terminal/times.ts'
import { attributePatterns } from '../../../workloads/fit/attributes.ts'
import { hintFor } from './hints.ts'
import { PreemptionNotes } from './preemptions.ts'
import { countingProgress, quietProgress } from './progress.ts'
import type { Work } from './specs.ts'

export interface FollowRun {
  readonly client: ClusterClient
  readonly options: RunOptions
  readonly operands: readonly string[]
  readonly terminal: Terminal
  readonly name: string
  readonly timeoutMs: number | undefined
  readonly graceMs: number
  readonly work: Work
}

/** Time after the grace period for the statuses of killed tasks to arrive. */
const statusWaitMs = 5000
/** How long a run that timed out waits to learn why its tasks never ran. */
const reasonMs = 2000

/** Resolves with the exit code. @throws CommandError if the framework is refused or ended by others */
export async function follow(run: FollowRun): Promise<number> {
  const { client, options, terminal } = run
  // Fails early, with the right exit code, if there is no leader.
  await client.master(GetMaster)
  const { specs, group, placement, helpers } = run.work
  const accepts = await usableOffers(client, placement)
  const single = specs.length === 1 && group === undefined
  const isHelper = ({ spec }: TaskProgress) => helpers.has(spec.name)
  const outputs: Promise<void>[] = []
  const isQuiet = single || group !== undefined
  const progress = isQuiet ? quietProgress(terminal) : countingProgress(terminal, specs.length)
  let done: (all: readonly TaskProgress[]) => void = () => {}
  const finished = new Promise<readonly TaskProgress[]>((resolve) => {
    done = resolve
  })
  let output: Promise<void> | undefined
  let typing: Typing | undefined
  const preemptions: PreemptionNotes = new PreemptionNotes(
    (text) => terminal.note(text),
    (id) => tasks.progress.some(({ taskId, done }) => taskId === id && !done),
  )
  const tasks = new TaskRun({
    tasks: specs,
    ...(group && { group }),
    accepts,
    ...(options.attribute.length > 0 && { on: attributePatterns(options.attribute) }),
    onUnsatisfiable: () => void explanation.tell(),
    onPreemption: (preemption) => preemptions.started(preemption),
    onPreemptionEnded: (id) => preemptions.ended(id),
    onProgress(task) {
      progress.changed(task)
      if (group !== undefined) {
        if (task.state === 'TASK_RUNNING' || task.done) show(task)
        endHelpers()
      }
      if (!single || task.state !== 'TASK_RUNNING' || output !== undefined) return
      for (const line of portLines(task)) terminal.note(line)
      output = streams(run, task, connected.frameworkId)
      // A failure is reported when the task has ended.
      output.catch(() => undefined)
      if (options.interactive) typing = typeFor(run, task)
    },
    onDone: done,
  })
  const shown = new Set<TaskProgress>()
  /** Follows the output of a task in a group, each line with its name. */
  const show = (task: TaskProgress) => {
    if (shown.has(task) || !hasSandbox(task)) return
    shown.add(task)
    outputs.push(
      noted(streams(run, task, connected.frameworkId, group?.nameOf(task.spec)), terminal),
    )
  }
  const endHelpers = () => {
    const all = tasks.progress
    if (!all.every((task) => task.done || isHelper(task))) return
    for (const { taskId, agentId, done } of all)
      if (!done && taskId !== undefined) connected.driver.kill(taskId, agentId ? { agentId } : {})
  }
  const { cluster } = options
  const connected = await connectScheduler({
    ports: systemPorts({ transport: commandTransport(options), log: pinoLog({ level: 'fatal' }) }),
    cluster,
    framework: {
      ...frameworkOf(options, run.name),
      labels: { labels: [{ key: unixUserLabel, value: unixUser() }] },
    },
    needs: tasks.needs,
    callbacks: tasks.callbacks,
  })
  const ended = connected.ended.then(() => {
    throw tornDown('run')
  })
  const stop = stopReason(run.timeoutMs, terminal)
  const explanation = explainWaiting(client, placement, terminal, () =>
    tasks.progress.every(({ state, done }) => done || state === 'WAITING'),
  )
  try {
    const first = await Promise.race([finished, ended, stop.asked])
    let all = tasks.progress
    if (typeof first === 'string') {
      if (first === 'timeout') {
        await Promise.race([explanation.tell(), pause(reasonMs)])
        const launched = all.some(({ taskId }) => taskId !== undefined)
        const after = durationText(run.timeoutMs ?? 0)
        terminal.note(`timed out after ${after}${launched ? ': killing' : ''}`)
      } else if (first !== 'closed') terminal.note('killing')
      tasks.stop(connected.driver)
      await Promise.race([finished, ended, pause(run.graceMs + statusWaitMs)])
    } else all = first
    if (first === 'closed') {
      output?.catch(() => undefined)
      return exitCodes.ok
    }
    const [task] = all
    if (single && task?.done && hasSandbox(task)) {
      // A task that ended before it was seen running also has output.
      output ??= streams(run, task, connected.frameworkId)
      await (typeof first === 'string' ? noted(output, terminal) : output)
    } else output?.catch(() => undefined)
    await Promise.all(outputs)
    // A helper counts only if it failed, because that ended the others.
    const main = all.filter((task) => !isHelper(task) || hasFailed(task))
    progress.finish(main)
    if (typeof first !== 'string') {
      const hint = wasNotFound(all) && !options.shell ? hintFor(run.operands) : undefined
      if (hint !== undefined) terminal.note(`  ${hint}`)
      return exitCodeOf(main)
    }
    noteSurvivors(all, terminal)
    return first === 'timeout' ? exitCodes.timeout : exitCodes.interrupted
  } catch (error) {
    if (error instanceof CallError) throw frameworkError(error, 'run')
    throw error
  } finally {
    typing?.stop()
    stop.forget()
    explanation.stop()
    // A turn later, because the last acknowledgement must be sent before the framework ends.
    await new Promise((resolve) => setImmediate(resolve))
    connected.driver.teardown()
    await connected.close()
  }
}

/** A task that the master refused has never reached an agent. */
function hasSandbox({ taskId, state }: TaskProgress): boolean {
  return taskId !== undefined && state !== 'TASK_ERROR'
}

function hasFailed({ done, state }: TaskProgress): boolean {
  return done && state !== 'TASK_FINISHED' && state !== 'TASK_KILLED'
}

/** The exit code of a shell for a program that it cannot find. */
const notFoundStatus = 127

function wasNotFound(all: readonly TaskProgress[]): boolean {
  return all.every(({ status }) => exitStatusOf(status) === notFoundStatus)
}

/** The reason of the end is known: further errors are shown and change nothing. */
async function noted(output: Promise<void>, terminal: Terminal): Promise<void> {
  try {
    await output
  } catch (error) {
    terminal.note(`could not read the rest of the output: ${(error as Error).message}`)
  }
}

/** Tasks that were told to end but did not report it, because their agents do not answer. */
function noteSurvivors(all: readonly TaskProgress[], terminal: Terminal): void {
  const left = all.filter(({ done }) => !done)
  if (left.length === 0) return
  const hosts = [...new Set(left.map(({ hostname }) => hostname ?? 'an unknown host'))]
  const who = left.length === 1 ? left[0]?.taskId : `${left.length} tasks`
  const where = `${hosts.slice(0, 5).join(', ')}${hosts.length > 5 ? ', ...' : ''}`
  terminal.note(
    `${who} may still be running on ${where}, which did not confirm the kill. The agent ends remaining tasks as soon as it ` +
      'answers again; see "meseta agent ls".',
  )
}

/** Prints the task's ports on the host, which may be any that were free. */
function portLines({ hostname, status }: TaskProgress): string[] {
  const networks = status?.container_status?.network_infos ?? []
  return networks.flatMap(({ port_mappings = [] }) =>
    port_mappings.map(
      ({ host_port, container_port }) =>
        `port ${host_port} of ${hostname} is forwarded to port ${container_port} of the task`,
    ),
  )
}

/** Passes standard input on. */
function typeFor({ client, options, terminal }: FollowRun, { agentId, status }: TaskProgress) {
  const containerId = status?.container_status?.container_id ?? { value: '' }
  const write = inputOf({ client, agentId: agentId ?? '', containerId })
  const typing = typeInto(write, { terminal: options.tty, closes: true })
  typing.trouble.catch(({ message }: Error) => terminal.note(`cannot forward input: ${message}`))
  return typing
}

/** Prints both outputs of a task as they grow; resolves once all of both has been printed. */
function streams(
  run: FollowRun,
  task: TaskProgress,
  frameworkId: string,
  name?: string,
): Promise<void> {
  const { client, terminal } = run
  const { taskId = '', status } = task
  const path = sandboxPath({
    framework_id: { value: frameworkId },
    ...(status?.executor_id && { executor_id: status.executor_id }),
    ...(status && { statuses: [status] }),
    task_id: { value: taskId },
  })
  const inGroup = name !== undefined && { taskId, prefix: `${oneLine(name)} | ` }
  const stream = { tail: -1, ended: () => task.done, ...inGroup }
  return printStreams(client, { agentId: task.agentId ?? '', path }, stream, terminal)
}

/**
 * Resolves with `timeout`, with `closed` if nobody reads the output any more, or with the name of a signal. A
 * second signal ends the program immediately.
 */
function stopReason(timeoutMs: number | undefined, terminal: Terminal) {
  let resolveAsked: (why: string) => void = () => {}
  const asked = new Promise<string>((resolve) => {
    resolveAsked = resolve
  })
  let count = 0
  const forgetSignals = onStopSignals((signal) => {
    if (++count > 1) process.exit(exitCodes.interrupted)
    resolveAsked(signal)
  })
  terminal.onClosed(() => resolveAsked('closed'))
  const timer =
    timeoutMs === undefined
      ? undefined
      : // Node's own timers fire immediately if they are longer than 24.8 days.
        systemClock.setTimeout(() => resolveAsked('timeout'), timeoutMs)
  return {
    asked,
    forget() {
      systemClock.clearTimeout(timer)
      forgetSignals()
    },
  }
}
