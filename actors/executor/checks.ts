/**
 * Checks a running task from the agent's host, by a command in its container, a GET request, or a
 * connection. A health check that fails too often ends the task; other checks only report their
 * results.
 */

import type { CheckInfo, CommandInfo, HealthCheck } from '../../protocol/v1/command.ts'
import type { CheckStatusInfo } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { defined } from '../../src/base/defined.ts'
import type { Context, Ports } from '../../src/runtime/index.ts'
import { lastPlainLines } from '../../src/sandbox/check-failure.ts'
import { READY_FILE } from '../../src/workloads/module.ts'
import { type ContainerPaths, type Program, probe, runCheck } from '../containers/index.ts'
import { CheckFailureFile, type Failed } from './check-failure.ts'
import { argvOf, commandVariables } from './environment.ts'
import { applyCheckResult, type Health, isInGrace } from './health.ts'
import { healthyMarker } from './healthy-mark.ts'

const defaults = { delay_seconds: 15, interval_seconds: 10, timeout_seconds: 20 }
/** A task that ends makes its check fail, and that result can arrive before its exit status. */
const EXIT_MS = 1000

/** The last results, which every status of the task contains. */
export interface CheckResults {
  health: Health | undefined
  check: CheckStatusInfo | undefined
}

export interface CheckedTask {
  readonly task: TaskInfo
  readonly run: ContainerPaths
  readonly program: Program
  /** In its own network; absent: it shares the host's. */
  readonly address: string | undefined
  readonly results: CheckResults
  readonly isOver: () => boolean
  /** A result to report to the framework. */
  readonly tell: (what: 'health' | 'check') => void
  /** The health check has failed too often. */
  readonly unhealthy: () => void
}

/** Names of a task's checks, which identify the records of their programs. */
export function checkNames({ health_check, check }: TaskInfo): string[] {
  return [...(health_check ? ['health'] : []), ...(check ? ['check'] : [])]
}

/** Every status of a task with a check contains the type of that check. */
export function emptyCheckResults({ check }: TaskInfo): CheckResults {
  return { health: undefined, check: check && emptyStatus(check) }
}

/** Starts when the task runs. */
export function startChecks(checked: CheckedTask, cx: Context): void {
  const { task, results } = checked
  const { health_check, check } = task
  if (health_check !== undefined) {
    const health: Health = { sinceMs: cx.monotonic(), healthy: undefined, failures: 0 }
    results.health = health
    const file = new CheckFailureFile(checked.run.sandbox, task.task_id.value, cx)
    const markHealthy = healthyMarker(task, checked.run.sandbox, cx)
    let isUnhealthy = false
    const isOver = () => isUnhealthy || checked.isOver()
    repeat('health', { ...checked, isOver }, health_check, cx, (attempt) => {
      const succeeded = isHealthy(attempt.found, health_check)
      const nowMs = cx.monotonic()
      const verdict = applyCheckResult(health, succeeded, nowMs, health_check, attempt.isUnready)
      if (succeeded) markHealthy()
      if (succeeded) file.passed()
      else file.failed(failureOf(attempt, health_check), verdict.kill)
      if (verdict.tell) checked.tell('health')
      isUnhealthy = verdict.kill
      if (isUnhealthy)
        cx.after('unhealthy', EXIT_MS, () => {
          if (!checked.isOver()) checked.unhealthy()
        })
      const isStarting = isInGrace(health, nowMs, health_check)
      return isStarting ? health_check.start_interval_seconds : undefined
    })
  }
  if (check !== undefined) {
    repeat('check', checked, check, cx, ({ found }) => {
      const status = { ...emptyStatus(check), ...found }
      if (JSON.stringify(status) === JSON.stringify(results.check)) return undefined
      results.check = status
      checked.tell('check')
      return undefined
    })
  }
}

type Found = Omit<CheckStatusInfo, 'type'>

/** One check. */
interface Attempt {
  /** Absent: it failed to run, or took too long. */
  found?: Found
  error?: string
  output?: string
  isUnready?: boolean
}

/**
 * The next check starts one interval after the end of the last one.
 * @param take may return another interval, in seconds
 */
function repeat(
  name: 'health' | 'check',
  checked: CheckedTask,
  given: HealthCheck | CheckInfo,
  cx: Context,
  take: (attempt: Attempt) => number | undefined,
): void {
  const { delay_seconds, interval_seconds, timeout_seconds } = { ...defaults, ...given }
  const check = () => {
    if (checked.isOver()) return
    const late = new AbortController()
    const attempt: Attempt = {}
    if (timeout_seconds > 0) {
      cx.after(`${name} time-out`, timeout_seconds * 1000, () => cx.job(async () => late.abort()))
    }
    cx.job(
      (died) =>
        checkOnce(name, checked, given, attempt, cx.ports, AbortSignal.any([died, late.signal])),
      (outcome) => {
        cx.cancel(`${name} time-out`)
        if (checked.isOver()) return
        if (outcome.ok) attempt.found = outcome.value
        else if (late.signal.aborted) attempt.error = `timed out after ${timeout_seconds} s`
        else attempt.error = messageOf(outcome.error)
        const seconds = take(attempt) ?? interval_seconds
        // At least a moment, so that a check that fails at once cannot occupy the agent.
        cx.after(name, Math.max(1, seconds * 1000), check)
      },
    )
  }
  cx.after(name, delay_seconds * 1000, check)
}

/** @param attempt gets the details that explain a failure */
async function checkOnce(
  name: string,
  { run, program, address }: CheckedTask,
  given: HealthCheck | CheckInfo,
  attempt: Attempt,
  ports: Ports,
  signal: AbortSignal,
): Promise<Found> {
  if ((given as HealthCheck).needs_ready_file) {
    attempt.isUnready = (await ports.disk.stat(`${run.sandbox}/${READY_FILE}`)) === undefined
    if (attempt.isUnready) throw new Error('the node is not ready')
  }
  if (given.type === 'HTTP' && given.http !== undefined) {
    const { scheme = 'http', port, path = '' } = given.http as NonNullable<HealthCheck['http']>
    const from = { port, path: path || '/', address }
    // There may be no program for TLS, so the host connects to the task's address.
    const inside = scheme === 'http' ? await probe(run, name, from, ports, signal) : undefined
    const host = address?.includes(':') ? `[${address}]` : address
    const url = `${scheme}://${host ?? loopbackOf(given.http)}:${port}${path}`
    return { http: { status_code: inside ?? (await ports.http.statusOf(url, signal)) } }
  }
  if (given.type === 'TCP' && given.tcp !== undefined) {
    const tcp = given.tcp
    const { port } = tcp
    const connect = async () =>
      (await probe(run, name, { port, address }, ports, signal)) ??
      (await ports.http.connect(address ?? loopbackOf(tcp), port, signal))
    const succeeded = await connect().then(
      () => true,
      (error: Error) => {
        attempt.error = messageOf(error)
        return false
      },
    )
    signal.throwIfAborted()
    return { tcp: { succeeded } }
  }
  const command = (given as HealthCheck).command as CommandInfo | { command: CommandInfo }
  const own = 'command' in command ? command.command : command
  const keep = (output: string) => {
    attempt.output = output
  }
  const printed = name === 'health' ? keep : undefined
  const exit_code = await runCheck(run, name, withCommand(program, own), ports, signal, printed)
  return { command: { exit_code } }
}

function loopbackOf(tcp: object): string {
  return 'protocol' in tcp && tcp.protocol === 'IPv6' ? '[::1]' : '127.0.0.1'
}

/** Runs as the task's user, with its variables. */
function withCommand(program: Program, command: CommandInfo): Program {
  const argv = argvOf(command)
  const variables = commandVariables(command, program.containerConfig.command)
  if (!argv.ok) throw new Error(argv.error)
  if (!variables.ok) throw new Error(variables.error)
  return { ...program, argv: argv.value, env: { ...program.env, ...variables.value } }
}

function isHealthy(found: Found | undefined, { http }: HealthCheck): boolean {
  const status = found?.http?.status_code
  if (status !== undefined) {
    const wanted = http?.statuses ?? []
    return wanted.length > 0 ? wanted.includes(status) : status >= 200 && status < 400
  }
  return found?.command?.exit_code === 0 || found?.tcp?.succeeded === true
}

function failureOf({ found, error, output = '' }: Attempt, { http }: HealthCheck): Failed {
  const status_code = found?.http?.status_code
  const exit_code = found?.command?.exit_code
  const request = http === undefined ? '' : `GET ${http.path || '/'}: `
  const exit = exit_code === undefined ? error : `exited with ${exit_code}`
  const result = status_code === undefined ? exit : `status ${status_code}`
  return {
    problem: lastPlainLines(`${request}${result}`).join(' '),
    ...defined({ status_code, exit_code }),
    output: lastPlainLines(output),
  }
}

/** The error of a connection to several addresses has no message of its own. */
function messageOf({ message, name }: Error): string {
  return message || name
}

function emptyStatus({ type = 'UNKNOWN' }: CheckInfo): CheckStatusInfo {
  const kind = type === 'COMMAND' ? 'command' : type === 'HTTP' ? 'http' : 'tcp'
  return { type, [kind]: {} }
}
