/**
 * Runs tasks through the SDK and follows them: output, progress, time limit, Ctrl-C, exit code. At
 * the end the framework is always torn down, which kills all remaining tasks.
 */

import { setTimeout as pause } from 'node:timers/promises'
import { unixUserLabel } from '../../../../protocol/access/audit.ts'
import { GetMaster } from '../../../../protocol/operator/index.ts'
import { systemPorts } from '../../../adapters/index.ts'
import { pinoLog } from '../../../adapters/system/pino-log.ts'
import { systemClock } from '../../../adapters/system/system-clock.ts'
import { exitCodes } from '../../../base/command-error.ts'
import { onStopSignals } from '../../../base/signals.ts'
import { commandTransport } from '../../../cluster/connection.ts'
import { unixUser } from '../../../cluster/unix-user.ts'
import {
  CallError,
  connectScheduler,
  type TaskProgress,
  TaskRun,
} from '../../../framework/index.ts'
import { exitStatusOf } from '../../../sandbox/task.ts'
import { exitCodeOf } from '../../../submit/tasks/exit-status.ts'
import { frameworkError, frameworkOf, tornDown } from '../../../submit/tasks/framework.ts'
import { explainWaiting, usableOffers } from '../../../submit/tasks/waiting.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { durationText } from '../../../terminal/times.ts'
import { attributePatterns } from '../../../workloads/fit/attributes.ts'
import { hintFor } from './hints.ts'
import { Outputs } from './outputs.ts'
import { PreemptionNotes } from './preemptions.ts'
import { countingProgress, quietProgress } from './progress.ts'
import type { FollowRun, Work } from './specs.ts'

/** Time after the grace period for the statuses of killed tasks to arrive. */
const statusWaitMs = 5000
/** How long a run that timed out waits to learn why its tasks never ran. */
const reasonMs = 2000

/** Resolves with the exit code. @throws CommandError if the framework is refused or ended by others */
export async function follow(run: FollowRun): Promise<number> {
  const { client, terminal, work } = run
  // Fails early, with the right exit code, if there is no leader.
  await client.master(GetMaster)
  const { specs, group, placement } = work
  const accepts = await usableOffers(client, placement)
  const isQuiet = specs.length === 1 || group !== undefined
  const progress = isQuiet ? quietProgress(terminal) : countingProgress(terminal, specs.length)
  const outputs = new Outputs(run, () => connected.frameworkId)
  const { tasks, finished } = taskRunOf(run, {
    accepts,
    onUnsatisfiable: () => void explanation.tell(),
    onProgress(task) {
      progress.changed(task)
      outputs.changed(task)
      if (group !== undefined) endHelpers(work, tasks.progress, connected)
    },
  })
  const connected: Connected = await connect(run, tasks)
  const ended = connected.ended.then(() => {
    throw tornDown('run')
  })
  const stop = stopReason(run.timeoutMs, terminal)
  const explanation = explainWaiting(
    client,
    placement,
    terminal,
    () => tasks.progress.every(({ state, done }) => done || state === 'WAITING'),
    () => connected.frameworkId,
  )
  try {
    const why = await Promise.race([finished, ended, stop.asked])
    const all = tasks.progress
    if (why !== undefined) {
      if (why === 'timeout') await Promise.race([explanation.tell(), pause(reasonMs)])
      if (why !== 'closed') terminal.note(why === 'timeout' ? timeoutLine(run, all) : 'killing')
      tasks.stop(connected.driver)
      await Promise.race([finished, ended, pause(run.graceMs + statusWaitMs)])
    }
    if (why === 'closed') return exitCodes.ok
    await outputs.finish(all, why !== undefined)
    // A helper counts only if it failed, because that ended the others.
    const main = all.filter((task) => !work.helpers.has(task.spec.name) || hasFailed(task))
    progress.finish(main)
    if (why === undefined) {
      const hint = wasNotFound(all) && !run.options.shell ? hintFor(run.operands) : undefined
      if (hint !== undefined) terminal.note(`  ${hint}`)
      return exitCodeOf(main) || (outputs.isComplete ? exitCodes.ok : exitCodes.failure)
    }
    noteSurvivors(all, terminal)
    return why === 'timeout' ? exitCodes.timeout : exitCodes.interrupted
  } catch (error) {
    throw error instanceof CallError ? frameworkError(error, 'run') : error
  } finally {
    outputs.stop()
    stop.forget()
    explanation.stop()
    // A turn later, because the last acknowledgement must be sent before the framework ends.
    await new Promise((resolve) => setImmediate(resolve))
    connected.driver.teardown()
    await connected.close()
  }
}

type Hooks = Pick<
  ConstructorParameters<typeof TaskRun>[0],
  'accepts' | 'onUnsatisfiable' | 'onProgress'
>

function taskRunOf({ work: { specs, group }, options, terminal }: FollowRun, hooks: Hooks) {
  const { promise: finished, resolve } = Promise.withResolvers<undefined>()
  const preemptions: PreemptionNotes = new PreemptionNotes(
    (text) => terminal.note(text),
    (id) => tasks.progress.some(({ taskId, done }) => taskId === id && !done),
  )
  const tasks = new TaskRun({
    ...hooks,
    tasks: specs,
    ...(group && { group }),
    ...(options.attribute.length > 0 && { on: attributePatterns(options.attribute) }),
    onPreemption: (preemption) => preemptions.started(preemption),
    onPreemptionEnded: (id) => preemptions.ended(id),
    onDone: () => resolve(undefined),
  })
  return { tasks, finished }
}

type Connected = Awaited<ReturnType<typeof connect>>

function connect({ options, name }: FollowRun, { needs, callbacks }: TaskRun) {
  return connectScheduler({
    ports: systemPorts({ transport: commandTransport(options), log: pinoLog({ level: 'fatal' }) }),
    cluster: options.cluster,
    framework: {
      ...frameworkOf(options, name),
      labels: { labels: [{ key: unixUserLabel, value: unixUser() }] },
    },
    needs,
    callbacks,
  })
}

/** The helpers of a group end with its last main task. */
function endHelpers({ helpers }: Work, all: readonly TaskProgress[], { driver }: Connected): void {
  if (!all.every(({ done, spec }) => done || helpers.has(spec.name))) return
  for (const { taskId, agentId, done } of all)
    if (!done && taskId !== undefined) driver.kill(taskId, agentId ? { agentId } : {})
}

function timeoutLine({ timeoutMs = 0 }: FollowRun, all: readonly TaskProgress[]): string {
  const launched = all.some(({ taskId }) => taskId !== undefined)
  return `timed out after ${durationText(timeoutMs)}${launched ? ': killing' : ''}`
}

function hasFailed({ done, state }: TaskProgress): boolean {
  return done && state !== 'TASK_FINISHED' && state !== 'TASK_KILLED'
}

/** The exit code of a shell for a program that it cannot find. */
const notFoundStatus = 127

function wasNotFound(all: readonly TaskProgress[]): boolean {
  return all.every(({ status }) => exitStatusOf(status) === notFoundStatus)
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

/**
 * Resolves with `timeout`, with `closed` if nobody reads the output any more, or with the name of a signal. A
 * second signal ends the program immediately.
 */
function stopReason(timeoutMs: number | undefined, terminal: Terminal) {
  const { promise: asked, resolve: resolveAsked } = Promise.withResolvers<string>()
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
