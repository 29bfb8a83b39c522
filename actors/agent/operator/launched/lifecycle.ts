/**
 * The containers that operators started on this agent. Each runs like a command task, but its state
 * is reported only on request. It survives the agent. A nested one ends with its parent container.
 */

import {
  EndExecutor,
  type ReportStatus,
  StatusTaken,
} from '../../../../protocol/agent/container.ts'
import { containerName, containerPath } from '../../../../protocol/agent/container-names.ts'
import type { Payload } from '../../../../protocol/schemas/message.ts'
import type { ContainerId } from '../../../../protocol/v1/ids.ts'
import { isTerminal, type TaskStatus } from '../../../../protocol/v1/status.ts'
import { firstOfLargest } from '../../../../src/base/fair.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import { requireUser, sharingNetwork } from '../../../containers/index.ts'
import { commandExecutor, destroy, type ExecutorContext } from '../../../executor/index.ts'
import { commit } from '../../disk/store.ts'
import { isLive } from '../../phases.ts'
import { type AgentState, agentId, executorsOf } from '../../state.ts'
import {
  type ContainerRecord,
  deleteContainerRecord,
  makeSandbox,
  putContainerRecord,
  readContainerRecords,
  removeFiles,
} from './records.ts'
import type { LaunchedContainer } from './state.ts'

/** Beyond this number the results of the first ended ones are forgotten; their sandboxes stay. */
export const launchedMax = 1000

export const hasEnded = ({ record }: LaunchedContainer) => record.end !== undefined

export function launchedOf(
  { launched }: AgentState,
  id: ContainerId,
): LaunchedContainer | undefined {
  return launched.containers.get(containerName(id))
}

/** The context of a container, with the framework whose user it runs as. */
export function contextOfLaunched(
  state: AgentState,
  { id, run, framework, network, teams, shared = [] }: ContainerRecord,
): ExecutorContext {
  const { options, support } = state
  return {
    agent_id: agentId(state),
    framework,
    switchUser: options.switch_user,
    executor_id: containerName(id),
    sandbox: run.sandbox,
    shutdownGraceMs: options.executor_shutdown_grace_ms,
    recoveryTimeoutMs: options.recovery_timeout_ms,
    subscriptionBackoffMs: options.executor_reregistration_timeout_ms,
    support: network === undefined ? support : sharingNetwork(support, network),
    teams,
    shared,
  }
}

/** Starts a container once it is on disk. Calls `failed` if it cannot be prepared. */
export function launch(
  state: AgentState,
  record: ContainerRecord,
  cx: Context,
  failed: (reason: string) => void,
) {
  const { containers } = state.launched
  const name = containerName(record.id)
  const launched: LaunchedContainer = { record, pid: undefined, status: undefined, orphaned: false }
  containers.set(name, launched)
  const { disk, host } = cx.ports
  cx.job(
    async () => {
      const { command, container } = record.task
      const { framework, teams } = record
      const switchUser = state.options.switch_user
      const user = await requireUser({ command, container, framework, switchUser, teams }, host)
      await makeSandbox(record, user.ids, disk)
      await state.store.commit([putContainerRecord(record)])
    },
    (outcome) => {
      if (outcome.ok) return start(state, launched, false, cx)
      containers.delete(name)
      failed(outcome.error.message)
    },
  )
}

function start(state: AgentState, launched: LaunchedContainer, isRecovered: boolean, cx: Context) {
  const { record, orphaned } = launched
  const { run, task } = record
  const spec = commandExecutor({
    owner: cx.self,
    task,
    context: contextOfLaunched(state, record),
    container_id: record.id.value,
    run,
    outputBytesMax: state.options.task_output_max * 1e6,
    ...(isRecovered && { recovered: 'NONE' as const }),
  })
  // Operators' ids may contain characters that are invalid for actors.
  launched.pid = cx.spawn({ ...spec, id: `container-${cx.newId()}` })
  if (orphaned) stop(launched, cx)
}

/** Recovers containers from before the agent restarted. */
export function recoverLaunched(state: AgentState, cx: Context) {
  const { launched: book, store, bootId } = state
  cx.job(
    () => readContainerRecords(store),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const roots = new Set(
        executorsOf(state)
          .filter(isLive)
          .map(({ container }) => container),
      )
      for (const { id, end } of outcome.value)
        if (id.parent === undefined && end === undefined) roots.add(id.value)
      for (const record of outcome.value) {
        const orphaned =
          record.id.parent !== undefined && !roots.has(containerPath(record.id)[0] ?? '')
        const launched: LaunchedContainer = { record, pid: undefined, status: record.end, orphaned }
        book.containers.set(containerName(record.id), launched)
        if (record.end !== undefined) {
          if (orphaned) forget(state, launched, false, cx)
        } else if (record.boot === bootId) start(state, launched, true, cx)
        else closeAsFailed(state, launched, 'the host was rebooted', cx)
      }
      // The agent may have died before it could end the containers nested in them.
      for (const { id, end } of outcome.value) if (end !== undefined) endNested(state, id, cx)
      book.isRead = true
    },
  )
}

type Report = Payload<typeof ReportStatus>

/** Handles a status that does not belong to a framework. */
export function onLaunchedStatus(state: AgentState, { executor_id, status }: Report, cx: Context) {
  const launched = state.launched.containers.get(executor_id.value)
  if (launched?.pid === undefined || launched.pid !== cx.from) return
  const { task_id, uuid } = status
  const taken = () => {
    if (launched.pid !== undefined && uuid !== undefined)
      cx.send(launched.pid, StatusTaken, { task_id, uuid })
  }
  launched.status = status
  if (isTerminal(status.state)) close(state, launched, status, cx, taken)
  else taken()
}

/** Writes the result before its actor ends, which would otherwise determine it again. */
function close(
  state: AgentState,
  launched: LaunchedContainer,
  { uuid: _, ...end }: TaskStatus,
  cx: Context,
  then?: () => void,
) {
  const record = { ...launched.record, end }
  commit(state, [putContainerRecord(record)], cx, () => {
    launched.record = record
    launched.status = end
    endNested(state, record.id, cx)
    then?.()
  })
}

function closeAsFailed(
  state: AgentState,
  launched: LaunchedContainer,
  message: string,
  cx: Context,
) {
  const { task_id } = launched.record.task
  const reason = 'REASON_EXECUTOR_TERMINATED'
  close(state, launched, { task_id, state: 'TASK_FAILED', reason, message }, cx)
}

/** Its actor has ended. */
export function onLaunchedEnded(state: AgentState, name: string, cx: Context) {
  const launched = state.launched.containers.get(name)
  if (launched?.pid !== cx.from) return
  launched.pid = undefined
  state.moved = true
  if (launched.orphaned) forget(state, launched, false, cx)
}

/** Its actor crashed, so nobody watches the container any more. */
export function onLaunchedCrashed(state: AgentState, pid: Pid, detail: string, cx: Context) {
  const found = [...state.launched.containers.values()].find((each) => each.pid === pid)
  if (found === undefined) return
  found.pid = undefined
  cx.job(
    () => destroy(found.record.run, cx.ports),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      closeAsFailed(state, found, `the executor actor crashed: ${detail}`, cx)
    },
  )
}

/** A container has ended. Ends those nested in it, and drops their results. */
export function endNested(state: AgentState, id: ContainerId, cx: Context) {
  const prefix = `${containerName(id)}.`
  for (const [name, launched] of [...state.launched.containers]) {
    if (!name.startsWith(prefix) || launched.orphaned) continue
    launched.orphaned = true
    if (launched.pid !== undefined) stop(launched, cx)
    else if (hasEnded(launched)) forget(state, launched, false, cx)
  }
}

function stop({ pid }: LaunchedContainer, cx: Context, max_grace_ms = 0): void {
  if (pid !== undefined) cx.send(pid, EndExecutor, { max_grace_ms })
}

/** Ends them together with the agent's tasks. */
export function endAllLaunched({ launched, options }: AgentState, cx: Context) {
  for (const each of launched.containers.values()) stop(each, cx, options.stop_grace_max_ms)
}

export const isAlive = ({ pid }: LaunchedContainer) => pid !== undefined

export function isAnyAlive({ launched }: AgentState): boolean {
  return [...launched.containers.values()].some(isAlive)
}

/** A nested container counts for the team of the running task that it is in. */
export function ownerOfContainer(state: AgentState, { parent }: ContainerId): string {
  if (parent === undefined || state.access.acls.teamRoles.size === 0) return ''
  if (parent.parent !== undefined) return ownerOfContainer(state, parent)
  const executor = executorsOf(state).find(({ container }) => container === parent.value)
  return executor?.teams?.team?.name ?? ''
}

/** Makes room for another container. */
export function forgetOldest(state: AgentState, cx: Context): void {
  const { containers } = state.launched
  if (containers.size < launchedMax) return
  const ended = [...containers.values()].filter((each) => hasEnded(each) && each.pid === undefined)
  const oldest = firstOfLargest(ended, ({ record }) => ownerOfContainer(state, record.id))
  if (oldest !== undefined) forget(state, oldest, false, cx)
}

/** Removes an ended container. */
export function forget(
  state: AgentState,
  { record }: LaunchedContainer,
  hasSandbox: boolean,
  cx: Context,
  then: (failure: string | undefined) => void = () => undefined,
) {
  cx.job(
    async () => {
      await removeFiles(record, hasSandbox, cx.ports.disk)
      await state.store.commit([deleteContainerRecord(record)])
    },
    (outcome) => {
      if (outcome.ok) state.launched.containers.delete(containerName(record.id))
      then(outcome.ok ? undefined : outcome.error.message)
    },
  )
}
