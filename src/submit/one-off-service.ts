/**
 * A service of Compose that runs once is a service that completes, or a job if the cluster has stored it
 * as one. A script cannot know which, so `job wait` and `job logs` take both.
 */

import { setTimeout as pause } from 'node:timers/promises'
import type { RunState, RunTask } from '../../protocol/work/index.ts'
import { codeOf, exitCodes } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreCodes } from '../cluster/refusals.ts'
import { type OutputFormat, renderListing } from '../terminal/listing.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { mayComplete } from '../workloads/lifecycle.ts'
import { describeService, unlessMissing } from './client.ts'
import { runListing } from './job-listings.ts'
import { copyResults, deadlineOf, type ResultsOptions, timeIsUp } from './job-wait.ts'
import { resolveWorkload } from './names.ts'
import { passing } from './runs.ts'
import { tasksOfService } from './service-tasks.ts'

const LOOK_MS = 500

/** The full name of a service that completes, if no job has the given name. */
export async function oneOffService(
  client: ClusterClient,
  given: string,
): Promise<string | undefined> {
  // The caller looks for the job again, and reports what is wrong with the name.
  const find = (kind: 'service' | 'job') =>
    resolveWorkload(client, kind, given).then(
      (name) => (`/${name}`.endsWith(`/${given}`) ? name : undefined),
      (error) => (passing.includes(codeOf(error)) ? Promise.reject(error) : undefined),
    )
  const name = await find('service')
  if (name === undefined || (await find('job')) !== undefined) return undefined
  const found = await unlessMissing(describeService(client, name))
  return found !== undefined && mayComplete(found.document) ? name : undefined
}

/** The present version as a run. It has failed once an instance has, unless a later attempt has completed. */
async function runOfService(client: ClusterClient, name: string) {
  const { service, failures = [], completed = [], created } = await describeService(client, name)
  // After a failed update, the service has gone back to a version that had completed.
  const tried = Math.max(service.version, service.outcome?.version ?? 0)
  const failed = failures.filter(({ version }) => version === tried)
  // A version that only changes settings takes over the completions of the former one.
  const isSettled =
    service.state === 'running' && (tried === service.version || failed.length === 0)
  const finished = completed.filter(({ version }) => isSettled || version === tried)
  const last = new Map<number, RunTask>([
    ...failed.map((task) => [task.index, { ...task, state: 'failed', failures: 1 }] as const),
    ...finished.map((task) => [task.index, { ...task, state: 'finished', failures: 0 }] as const),
  ])
  const ended = [...last.values()].sort((a, b) => a.index - b.index)
  const failure = ended.find(({ state }) => state === 'failed')
  const { count, running } = service
  const failedCount = ended.filter(({ state }) => state === 'failed').length
  const waiting = Math.max(0, count - running - ended.length)
  const run: RunState = {
    id: name,
    number: 1,
    due: created,
    cause: 'applied',
    failures: failed.length,
    progress: {
      count,
      finished: ended.length - failedCount,
      failed: failedCount,
      running,
      waiting,
    },
    tasks: ended,
    state: failure ? 'failed' : ended.length >= service.count ? 'finished' : 'running',
    ...(failure?.reason && { reason: failure.reason }),
  }
  return { run, ended }
}

/** The task of each instance that has its result, or else the one that runs. */
export async function tasksOfOneOff(client: ClusterClient, name: string) {
  const live = (await tasksOfService(client, name)).filter(({ isLive }) => isLive)
  const { run, ended } = await runOfService(client, name)
  const tasks = [
    ...ended.map((task) => ({ ...task, isLive: false })),
    ...live.filter(({ index }) => !ended.some((task) => task.index === index)),
  ]
  return { tasks, isOver: run.state !== 'running' }
}

interface WaitOptions extends ResultsOptions {
  /** 0: none. */
  readonly timeout_ms: number
  readonly output: OutputFormat
}

/** Resolves with the exit code of the command, as for the run of a job. */
export async function waitForService(
  client: ClusterClient,
  name: string,
  { timeout_ms, output, ...to }: WaitOptions,
  terminal: Terminal,
): Promise<number> {
  const endMs = deadlineOf(timeout_ms)
  for (; ; await pause(LOOK_MS)) {
    const now = await runOfService(client, name).catch(ignoreCodes(...passing))
    const isActive = now === undefined || now.run.state === 'running'
    if (isActive && performance.now() < endMs) continue
    if (output === 'json' || output === 'name')
      terminal.out(renderListing(runListing, now ? [now.run] : [], output, terminal))
    if (isActive) {
      terminal.note(timeIsUp)
      return exitCodes.timeout
    }
    const { run, ended } = now
    terminal.note(
      run.state === 'finished'
        ? `the service ${name} has completed`
        : `the service ${name} failed: ${run.reason}\nA service is restarted when it fails. To run it only once, write "deploy: { mode: replicated-job }" in its Compose file.`,
    )
    // Every run of a service has the same id, but its tasks differ.
    const own = { id: ended.map(({ task_id }) => task_id).join(), tasks: ended }
    const isComplete = to.results === '' || (await copyResults(client, own, to, terminal))
    const least = run.state === 'finished' && isComplete ? exitCodes.ok : exitCodes.failure
    return Math.max(least, ...ended.map(({ exit_code = 0 }) => exit_code))
  }
}
