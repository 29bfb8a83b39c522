/**
 * Launches tasks: checks and checkpoints them, creates their sandboxes, and passes them to an
 * executor. A task is durable before any of its effects are visible.
 */

import type { ExecutorInfo } from '../../../protocol/v1/command.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { statusLabels } from '../../../protocol/work/reasons.ts'
import { defined } from '../../../src/base/defined.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { needsCheckpoint, resources as resourcesOf } from '../../../src/resources/index.ts'
import {
  type Context,
  type Disk,
  DiskError,
  type StoreOperation,
} from '../../../src/runtime/index.ts'
import { seal } from '../../../src/security/secrets/index.ts'
import { closedMode, runsAs, unlistedMode } from '../../containers/index.ts'
import { addExecutor, addTask, frameworkOf, moveExecutor, moveTask } from '../books.ts'
import { putExecutor, putFramework, putTask } from '../disk/checkpoints.ts'
import { guardVolumes } from '../disk/close.ts'
import { executorPath, idsOf, latestPath, runPaths } from '../disk/paths.ts'
import { recordPrincipal } from '../disk/principals.ts'
import type { AgentHandlers } from '../machine.ts'
import { isLive } from '../phases.ts'
import { whenWritten } from '../resources/operations.ts'
import { noteWriter } from '../resources/reserves.ts'
import { linkVolumes, MissingVolume, requireVolumes } from '../resources/volumes.ts'
import type { AgentState, AgentTask, Executor } from '../state.ts'
import { deliver, hasWork, reportExited, startExecutor } from './executors.ts'
import { shutDownExecutor } from './kill.ts'
import { capacityRefusal, type Launch, reasonToIgnore, refusalOf } from './launch-checks.ts'
import { end } from './orders.ts'
import { forFramework } from './outcomes.ts'
import { awaitsIds, inOrder } from './reused-ids.ts'
import { endTask, storeStatus } from './statuses.ts'
import { teamSettingsOf } from './teams.ts'

export const launching: AgentHandlers = {
  RUN_TASKS(state, order, cx) {
    state.launchCount++
    const launch = seal(order)
    const id = launch.framework_info.id?.value ?? ''
    const run = () => runTasks(state, launch, cx)
    inOrder(state, id, run, () => awaitsIds(state, launch))
  },
}

function runTasks(state: AgentState, launch: Launch, cx: Context): void {
  const reason = reasonToIgnore(state, launch)
  if (reason !== undefined) {
    const tasks = launch.tasks.map(({ task_id }) => task_id.value)
    cx.log('warn', `ignoring a launch: ${reason}`, { tasks })
    return
  }
  const accepted = admitTasks(state, launch, cx)
  if (accepted.length === 0) return
  const taken = accepted.map(({ task_id }) => task_id.value)
  cx.log('debug', 'launches', { epoch: launch.epoch, tasks: taken })
  const framework = frameworkOf(state, launch.framework_info)
  framework.info = launch.framework_info
  const { executor: info, group } = launch
  const { acls } = state.access
  // Recovery does not assert this, because an older or damaged store may hold anything.
  invariant(!taken.some((id) => framework.tasks.has(id)), 'the id of a new task is free')
  if (info === undefined) {
    for (const task of accepted) {
      invariant(!framework.executors.has(task.task_id.value), 'the id of a new executor is free')
      const teams = teamSettingsOf(acls, { ...launch, tasks: [task] })
      const executor = addExecutor(framework, commandInfo(task), cx.newId(), true, teams)
      checkpoint(state, executor, [addTask(state, executor, task, undefined)], cx)
    }
    return
  }
  const ids = group ? taken : undefined
  const executor =
    framework.executors.get(info.executor_id.value) ??
    addExecutor(framework, info, cx.newId(), false, teamSettingsOf(acls, launch))
  const tasks = accepted.map((task) => addTask(state, executor, task, ids))
  checkpoint(state, executor, tasks, cx)
}

/**
 * Returns the tasks that may be launched, and reports the others as refused. A group is launched as
 * a whole or not at all.
 */
function admitTasks(state: AgentState, launch: Launch, cx: Context): readonly TaskInfo[] {
  const id = launch.framework_info.id?.value ?? ''
  const framework = state.frameworks.get(id)
  const full = capacityRefusal(state, launch)
  const refusals = launch.tasks.map((task) => refusalOf(state, framework, launch, task) ?? full)
  const first = refusals.find((refusal) => refusal !== undefined)
  const accepted = launch.tasks.filter((task, index) => {
    const refusal = launch.group ? first : refusals[index]
    if (refusal === undefined) return true
    const executor = launch.executor?.executor_id ?? { value: task.task_id.value }
    storeStatus(state, id, { task_id: task.task_id, executor_id: executor, ...refusal }, cx)
    return false
  })
  const wanted = launch.launch_executor ? launch.executor?.executor_id : undefined
  if (accepted.length > 0 || wanted === undefined) return accepted
  const known = framework?.terminating ? undefined : framework?.executors.get(wanted.value)
  // The master has allocated resources for an executor that will not exist.
  if (known === undefined || !isLive(known)) reportExited(state, id, wanted, -1, cx)
  // Master and agent disagree on which executor runs. The live one is ended, so that both agree.
  else shutDownExecutor(state, known, cx)
  return accepted
}

/** The executor created for a command task. */
export function commandInfo(task: TaskInfo): ExecutorInfo {
  const text = task.command?.value ?? ''
  const shown = text.length <= 15 ? text : `${text.slice(0, 12)}...`
  return {
    executor_id: { value: task.task_id.value },
    name: `Command Executor (Task: ${task.task_id.value}) (Command: sh -c '${shown}')`,
    source: task.task_id.value,
    ...defined({ command: task.command, labels: task.labels, discovery: task.discovery }),
  }
}

/**
 * Writes tasks to disk and creates their directories. The first tasks of an executor also create
 * its sandbox and start it.
 */
function checkpoint(
  state: AgentState,
  executor: Executor,
  tasks: readonly AgentTask[],
  cx: Context,
): void {
  const { framework, info, teams } = executor
  const isFirst = executor.pid === undefined && executor.tasks.size === tasks.length
  const ids = idsOf(state, executor)
  const { work_dir } = state.options
  const { sandbox } = runPaths(work_dir, ids)
  const consumers = [...(isFirst ? [info] : []), ...tasks.map((task) => task.info)]
  const used = consumers.flatMap(({ resources = [] }) => resources)
  const { disk, host } = cx.ports
  const switchUser = state.options.switch_user
  const makePlace = async () => {
    if (isFirst) {
      if (disk.setMode) await disk.makeDirectory(executorPath(work_dir, ids), unlistedMode)
      await makeSandbox(disk, sandbox, latestPath(work_dir, ids))
      await recordPrincipal(disk, sandbox, framework.info.principal)
      await disk.setMode?.(executorPath(work_dir, ids), closedMode)
    }
    // An executor that cannot run is refused at its start, with the reason.
    const { container } = (executor.command && tasks[0]?.info) || info
    const userRequest = { command: info.command, container, framework: framework.info, switchUser }
    const user = await runsAs({ ...userRequest, teams }, host)
    const owner = user.ok ? user.value.ids : undefined
    // Root creates the sandboxes of a group there, while other tasks of the group run.
    const isGuarded = info.type === 'DEFAULT' && teams?.isInTeam === true
    if (isFirst && owner !== undefined && !isGuarded) await disk.giveTo(sandbox, owner)
    await requireVolumes(disk, work_dir, used)
    await noteWriter(work_dir, sandbox, used, cx.ports)
    const isOfTeam = user.ok && user.value.isOfTeam === true
    await linkVolumes(disk, { workDir: work_dir, sandbox, owner, isOfTeam }, used)
    await guardVolumes(state, executor, container, owner, used, disk)
  }
  const start = () => {
    // The record of a task that was killed meanwhile would stay, because it may already be
    // acknowledged and forgotten.
    if (framework.terminating || !hasWork(executor)) {
      checkpointed(state, executor, tasks, { isFirst, failure: undefined }, cx)
      return
    }
    const operations = recordsOf(executor, tasks, isFirst)
    cx.job(
      async () => {
        // Both at the same time. The sandbox may fail, but the commit must not.
        const placing = makePlace().then(
          () => undefined,
          (error: Error) => error,
        )
        const [failure] = await Promise.all([placing, state.store.commit(operations)])
        return failure
      },
      (outcome) => {
        if (!outcome.ok) throw outcome.error
        checkpointed(state, executor, tasks, { isFirst, failure: outcome.value }, cx)
      },
    )
  }
  // Its volumes may come from a preceding operation. Other tasks need not wait for that.
  if (resourcesOf(used).some(needsCheckpoint)) whenWritten(state, start)
  else start()
}

function recordsOf(
  { framework, command, info, container, teams }: Executor,
  tasks: readonly AgentTask[],
  isFirst: boolean,
): StoreOperation[] {
  const framework_id = framework.id
  const executor_id = info.executor_id.value
  const operations = [putFramework(framework.info)]
  const own = { container_id: container, ...(teams && { teams }) }
  if (isFirst && !command) operations.push(putExecutor({ framework_id, info, ...own }))
  for (const task of tasks) {
    if (task.phase !== 'pending') continue
    const record = { framework_id, executor_id, info: task.info }
    operations.push(putTask(command ? { ...record, ...own } : record))
  }
  return operations
}

/** The link `latest` points to the newest run. */
async function makeSandbox(disk: Disk, sandbox: string, latest: string): Promise<void> {
  const link = () => disk.symlink(sandbox.slice(sandbox.lastIndexOf('/') + 1), latest)
  await disk.makeDirectory(sandbox, 0o755)
  await link().catch(async (error: unknown) => {
    if (!(error instanceof DiskError && error.code === 'EXISTS')) throw error
    await disk.unlink(latest)
    await link()
  })
}

function checkpointed(
  state: AgentState,
  executor: Executor,
  tasks: readonly AgentTask[],
  { isFirst, failure }: { readonly isFirst: boolean; readonly failure: Error | undefined },
  cx: Context,
): void {
  const { framework, command, info } = executor
  if (framework.terminating) {
    end(state, executor, cx)
    return
  }
  if (failure !== undefined) {
    // Without a sandbox there is no executor, whoever else waits for it.
    for (const task of isFirst ? [...executor.tasks.values()] : tasks) {
      if (isLive(task)) failWithoutSandbox(state, task, failure, cx)
    }
  }
  // Tasks that were killed meanwhile are terminated.
  for (const task of tasks) {
    if (task.phase === 'pending') moveTask(task, command ? 'launched' : 'queued')
  }
  if (executor.pid !== undefined) deliver(state, executor, cx)
  // Its first tasks start it, together with everything queued by then.
  else if (!isFirst) return
  else if (hasWork(executor)) startExecutor(state, executor, false, cx)
  else {
    if (!command) reportExited(state, framework.id, info.executor_id, -1, cx)
    moveExecutor(state, executor, 'terminated')
  }
}

function failWithoutSandbox(state: AgentState, task: AgentTask, failure: Error, cx: Context): void {
  if (failure instanceof MissingVolume) {
    // Not dropped: frameworks launch those again at once, and only this agent has the volume.
    const reason = 'REASON_CONTAINER_LAUNCH_FAILED'
    const { message, volume } = failure
    const labels = volume && { labels: [{ key: statusLabels.missingVolume, value: volume }] }
    endTask(state, task, { state: 'TASK_FAILED', reason, message, ...(labels && { labels }) }, cx)
    return
  }
  const status = {
    state: forFramework(task.executor.framework.info, 'TASK_DROPPED'),
    reason: 'REASON_EXECUTOR_TERMINATED',
    message: `could not create the sandbox: ${failure.message}`,
  } as const
  endTask(state, task, status, cx)
}
