/**
 * Mesos' calls about containers. Operators can remove only the containers that they started. They
 * can also wait for and signal the containers of tasks and executors, and sessions, which are
 * containers beside a task.
 */

import { EndTask } from '../../../../protocol/agent/container.ts'
import { containerName } from '../../../../protocol/agent/container-names.ts'
import { type Failure, fail } from '../../../../protocol/errors.ts'
import type { ContainerEnded, containerCalls } from '../../../../protocol/operator/containers.ts'
import { ok, type Result } from '../../../../protocol/result.ts'
import type { AnyOf } from '../../../../protocol/schemas/family.ts'
import type { ContainerId } from '../../../../protocol/v1/ids.ts'
import type { Resource } from '../../../../protocol/v1/resources.ts'
import { isTerminal, type TaskStatus } from '../../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../../protocol/v1/task.ts'
import { defined } from '../../../../src/base/defined.ts'
import { hasRoom } from '../../../../src/base/fair.ts'
import { backoff } from '../../../../src/base/time.ts'
import { withoutInput } from '../../../../src/containers/exec/input.ts'
import { isPersistentVolume } from '../../../../src/resources/index.ts'
import { type Context, type ProcessSignal, processSignals } from '../../../../src/runtime/index.ts'
import { exitStatusOf } from '../../../../src/sandbox/task.ts'
import { shareOf } from '../../../../src/security/acl/owners.ts'
import {
  containerProblem,
  mappedPortProblem,
  signalContainer,
  type TeamSettings,
  teamConfigOf,
} from '../../../containers/index.ts'
import { isLive } from '../../phases.ts'
import { type AgentState, agentId } from '../../state.ts'
import { settingsOfAdmin, teamUserProblem } from '../../tasks/teams.ts'
import {
  type Container,
  completedTaskIn,
  containerOf,
  executorOf,
  taskOf,
} from '../find-container.ts'
import { findOpen, type Respond, type Sessions, signalSession } from '../sessions.ts'
import {
  forget,
  forgetOldest,
  hasEnded,
  isAlive,
  launch,
  launchedMax,
  launchedOf,
  ownerOfContainer,
} from './lifecycle.ts'
import { type ContainerRecord, launchedPaths } from './records.ts'
import { containerIdProblem, type Launch, launchProblem } from './rules.ts'
import type { LaunchedContainer } from './state.ts'

export type ContainerCall = AnyOf<typeof containerCalls>

/** Pause before a container is checked again, ms; doubles up to the second number. */
const pauseMsMin = 10
const pauseMsMax = 250
/** After this time the caller is told that the launch is still in progress. */
const launchMs = 3000

export function callContainer(
  state: AgentState,
  sessions: Sessions,
  call: ContainerCall,
  cx: Context,
  respond: Respond,
) {
  if (!state.launched.isRead) {
    cx.after(`containers ${cx.newId()}`, pauseMsMin, () =>
      callContainer(state, sessions, call, cx, respond),
    )
    return
  }
  const fields = fieldsOf(call)
  const { container_id: id } = fields
  const problem =
    containerIdProblem(id) ??
    (call.type.includes('NESTED') && id.parent === undefined
      ? 'container_id.parent: is missing'
      : undefined)
  if (problem !== undefined) return respond(invalid(problem))
  switch (call.type) {
    case 'LAUNCH_CONTAINER':
    case 'LAUNCH_NESTED_CONTAINER':
      return launchContainer(state, fields as Launch, cx, respond)
    case 'WAIT_CONTAINER':
    case 'WAIT_NESTED_CONTAINER': {
      const { wait_ms = 0 } = fields as { wait_ms?: number }
      return pollUntil(wait_ms, cx, (isLast, again) =>
        endOf(state, sessions, id, cx, (end) => {
          if (!end.ok) respond(end)
          else if (end.value.running && !isLast) again()
          else respond(ok({ type: call.type, [call.type.toLowerCase()]: end.value }))
        }),
      )
    }
    case 'KILL_CONTAINER':
    case 'KILL_NESTED_CONTAINER':
      return kill(state, sessions, fields, cx, respond)
    case 'REMOVE_CONTAINER':
    case 'REMOVE_NESTED_CONTAINER':
      return remove(state, sessions, id, cx, respond)
  }
}

function fieldsOf(call: ContainerCall) {
  const key = call.type.toLowerCase()
  return (call as unknown as Record<string, { container_id: ContainerId; signal?: number }>)[key]!
}

function invalid(problem: string) {
  return fail('INVALID_MESSAGE', { problem })
}

/** Checks repeatedly; `isLast` means that the time is up. */
function pollUntil(
  waitMs: number,
  cx: Context,
  poll: (isLast: boolean, again: () => void) => void,
) {
  const deadlineMs = cx.monotonic() + waitMs
  const timer = `containers ${cx.newId()}`
  const next = (pauseMs: number) =>
    poll(cx.monotonic() >= deadlineMs, () =>
      cx.after(timer, pauseMs, () => next(backoff(pauseMs, pauseMsMax))),
    )
  next(pauseMsMin)
}

function launchContainer(state: AgentState, request: Launch, cx: Context, respond: Respond) {
  const id = request.container_id
  const known = launchedOf(state, id)
  if (known !== undefined) return respondLaunched(known, true, cx, respond)
  const executor = executorOf(state, id)
  const isTaken = executor !== undefined && (id.parent === undefined || taskOf(executor, id))
  if (isTaken) return respond(ok({ already_launched: true }))
  forgetOldest(state, cx)
  const record = recordOf(state, request)
  if (!record.ok) return respond(record)
  let failure: string | undefined
  launch(state, record.value, cx, (reason) => {
    failure = reason
  })
  const launched = launchedOf(state, id)
  if (launched !== undefined) respondLaunched(launched, false, cx, respond, () => failure)
}

/** The container to launch, or the reason for a refusal. */
function recordOf(state: AgentState, request: Launch): Result<ContainerRecord, Failure> {
  const { container_id: id, command = { shell: false }, container, resources, limits } = request
  const problem = launchProblem(request)
  if (problem !== undefined) return invalid(problem)
  if (state.stop !== undefined) return fail('NOT_AVAILABLE', { problem: 'the agent is stopping' })
  const alive = new Set([...state.launched.containers.values()].filter(isAlive))
  const share = shareOf(state.access.acls, ownerOfContainer(state, id))
  if (!hasRoom(share, launchedMax, alive, ({ record }) => ownerOfContainer(state, record.id))) {
    const problem = `the agent is at its limit of ${launchedMax} running containers of operators`
    return fail('NOT_AVAILABLE', { problem })
  }
  const parent = id.parent && containerOf(state, id.parent)
  if (id.parent !== undefined && parent === undefined)
    return invalid(`container_id.parent: the container ${containerName(id.parent)} is not running`)
  if (parent?.task?.container?.type === 'DOCKER')
    return invalid('container_id.parent: containers cannot be nested in a Docker container')
  const user = command.user || parent?.command?.user
  const { id: _, ...framework } = parent?.context.framework ?? { name: '', user: '' }
  const { acls } = state.access
  const name = user || framework.user
  const teams = nestedSettings(parent) ?? settingsOfAdmin(acls, [name])
  if (
    teams?.team !== undefined &&
    parent?.executor?.info.type === 'DEFAULT' &&
    parent.task === undefined
  )
    return invalid(
      'container_id.parent: a team can nest containers in its tasks, but not in their group',
    )
  const switchUser = state.options.switch_user
  const ofTeam = teamConfigOf({ command: { user: name }, container, framework, switchUser, teams })
  const containerConfig = {
    ...ofTeam,
    command,
    container: withoutInput(container),
    resources: resources ?? [],
    limits,
  }
  const missing =
    teamUserProblem(acls, teams, name) ??
    (ofTeam.confinement && unaccounted(request)) ??
    containerProblem(containerConfig, state.support)
  if (missing !== undefined) return invalid(missing)
  const task: TaskInfo = {
    name: containerName(id),
    task_id: { value: containerName(id) },
    agent_id: { value: agentId(state) },
    command: { ...command, ...(user !== undefined && { user }) },
    ...defined({ container, resources, limits }),
  }
  const run = launchedPaths(state.options.work_dir, id, teams?.isInTeam ? undefined : parent?.run)
  const shared =
    parent &&
    [...(parent.task?.resources ?? []), ...(parent.context.shared ?? [])].filter(isPersistentVolume)
  const network = parent?.network
  return ok({ id, task, framework, run, network, teams, shared, boot: state.bootId })
}

/** A container in a team's task belongs to the team, and shares the limits of that task. */
function nestedSettings(parent: Container | undefined): TeamSettings | undefined {
  const { teams } = parent?.context ?? {}
  return teams?.isInTeam ? { ...teams, within: teams.within ?? parent?.run } : undefined
}

/** No master has allocated the resources that a nested container names. */
function unaccounted({ container, resources = [] }: Launch): string | undefined {
  const isExclusive = (each: Resource) => each.name === 'gpus' || isPersistentVolume(each)
  if (resources.some(isExclusive))
    return 'resources: a nested container of a team cannot have GPUs or volumes'
  return mappedPortProblem(container, [])
}

/** Answers when it runs or has failed, or after a while if it is still being prepared. */
function respondLaunched(
  launched: LaunchedContainer,
  isKnown: boolean,
  cx: Context,
  respond: Respond,
  failed: () => string | undefined = () => undefined,
) {
  pollUntil(launchMs, cx, (isLast, again) => {
    const { status, record } = launched
    const failure =
      failed() ??
      (record.end?.reason === 'REASON_CONTAINER_LAUNCH_FAILED' ? record.end.message : undefined)
    const isStarting = status === undefined || status.state === 'TASK_STARTING'
    if (failure !== undefined) respond(fail('LAUNCH_FAILED', { reason: failure }))
    // If it has ended without a result, it may have failed to start, which is on disk after a
    // moment.
    else if ((isStarting || (isTerminal(status.state) && !hasEnded(launched))) && !isLast) again()
    else
      respond(
        ok({ ...(isKnown && { already_launched: true }), ...(isStarting && { starting: true }) }),
      )
  })
}

/** The end of a container, or the fact that it runs. */
function endOf(
  state: AgentState,
  sessions: Sessions,
  id: ContainerId,
  cx: Context,
  then: (end: Result<ContainerEnded, Failure>) => void,
) {
  const launched = launchedOf(state, id)
  if (launched !== undefined)
    return then(ok(hasEnded(launched) ? endIn(launched.record.end!) : { running: true }))
  const executor = executorOf(state, id)
  const task = executor && taskOf(executor, id)
  if (executor !== undefined && (id.parent === undefined || task !== undefined)) {
    const status = task?.statuses.at(-1)
    const runs = isLive(executor) && (task === undefined || isLive(task))
    return then(ok(runs ? { running: true } : status === undefined ? {} : endIn(status)))
  }
  const past = completedTaskIn(state, id)?.statuses.at(-1)
  if (past !== undefined) return then(ok(endIn(past)))
  if (id.parent === undefined) return then(fail('NOT_FOUND', { kind: 'container', id: id.value }))
  findOpen(state, sessions, { container_id: id }, cx, (found) => {
    if (!found.ok) return then(found)
    const { exitCode } = found.value
    if (exitCode === undefined) then(ok({ running: true }))
    else then(ok(exitCode < 0 ? {} : { exit_status: exitCode * 256 }))
  })
}

function endIn(status: TaskStatus): ContainerEnded {
  const { state, reason, message, limitation } = status
  const code = exitStatusOf(status)
  const exit_status = code === undefined ? undefined : code * 256
  return defined({ exit_status, state, reason, limitation, message })
}

function kill(
  state: AgentState,
  sessions: Sessions,
  { container_id: id, signal = 9 }: ReturnType<typeof fieldsOf>,
  cx: Context,
  respond: Respond,
) {
  const known = Object.entries(processSignals) as Array<[ProcessSignal, number]>
  const [name] = known.find(([, number]) => number === signal) ?? []
  if (name === undefined) {
    const numbers = known.map(([each, number]) => `${number} (${each})`).join(', ')
    return respond(invalid(`signal: must be one of ${numbers}, not ${signal}`))
  }
  const launched = launchedOf(state, id)
  if (launched?.pid !== undefined && name === 'SIGKILL') {
    // A container that is still being prepared does not start.
    cx.send(launched.pid, EndTask, { kill_policy: { grace_period: { nanoseconds: 0 } } })
    return respond(ok({}))
  }
  const found = containerOf(state, id)
  const notFound = fail('NOT_FOUND', { kind: 'running container', id: containerName(id) })
  if (found !== undefined) {
    cx.job(
      () => signalContainer(found.run, name, cx.ports),
      (outcome) => {
        if (!outcome.ok) respond(fail('INTERNAL', { reason: outcome.error.message }))
        else respond(outcome.value ? ok({}) : notFound)
      },
    )
    return
  }
  if (id.parent === undefined || launched !== undefined) return respond(notFound)
  findOpen(state, sessions, { container_id: id }, cx, (session) => {
    if (session.ok) signalSession(sessions, session.value, name, cx, respond)
    else respond(session)
  })
}

function remove(
  state: AgentState,
  sessions: Sessions,
  id: ContainerId,
  cx: Context,
  respond: Respond,
) {
  const runs = fail('CONFLICT', {
    problem: `the container ${containerName(id)} is still running: kill it first`,
  })
  const launched = launchedOf(state, id)
  if (launched !== undefined) {
    if (!hasEnded(launched) || launched.pid !== undefined) return respond(runs)
    return forget(state, launched, true, cx, (failure) =>
      respond(failure === undefined ? ok({}) : fail('INTERNAL', { reason: failure })),
    )
  }
  endOf(state, sessions, id, cx, (end) => {
    // Containers that others started are removed automatically.
    if (end.ok ? !end.value.running : end.error.code === 'NOT_FOUND') respond(ok({}))
    else respond(end.ok ? runs : end)
  })
}
