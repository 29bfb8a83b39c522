/**
 * Recovery from the checkpoints after a restart. Containers are found by their records. Running
 * ones continue, and those that have ended report their exit status.
 */

import type { StreamsRecovered } from '../../../protocol/agent/updates.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import { hex } from '../../../src/base/uuid.ts'
import { applyCheckpointed, formatFault, resources } from '../../../src/resources/index.ts'
import type { Context, StoreOperation } from '../../../src/runtime/index.ts'
import { updates } from '../../updates/index.ts'
import { addExecutor, addTask, applyStatus, frameworkOf, moveExecutor, moveTask } from '../books.ts'
import {
  type Checkpoints,
  deleteFramework,
  deleteTask,
  putAgent,
  putBoot,
  readCheckpoints,
  readMeter,
} from '../disk/checkpoints.ts'
import { closeWhenUnused, closeWorkDirectory } from '../disk/close.ts'
import { watchDisk } from '../disk/gc.ts'
import { commit } from '../disk/store.ts'
import type { AgentHandlers } from '../machine.ts'
import { readUptime, recoverMeter } from '../meter/index.ts'
import { listen } from '../operator/operator.ts'
import { isLive } from '../phases.ts'
import { recoverLedger } from '../resources/ledger-store.ts'
import { formerAddresses } from '../start/addresses.ts'
import { type AgentState, type Executor, executorsOf } from '../state.ts'
import { startExecutor } from '../tasks/executors.ts'
import { shutDownFramework } from '../tasks/kill.ts'
import { commandInfo } from '../tasks/launch.ts'
import { endTask } from '../tasks/statuses.ts'
import { destroyAll, forget } from './forget.ts'
import { cleanUpAfterReboot, destroyOrphans } from './orphans.ts'

/** Entry of RECOVERING. The streams answer with STREAMS_RECOVERED. */
export function recover(state: AgentState, cx: Context): void {
  state.updates = cx.spawn(
    updates({
      owner: cx.self,
      store: state.store,
      retryMinMs: state.options.update_retry_min_ms,
      retryMaxMs: state.options.update_retry_max_ms,
      forget: (framework, task) => [deleteTask(framework, task)],
    }),
  )
}

export const recovery: AgentHandlers = {
  STREAMS_RECOVERED(state, { streams }, cx) {
    const { disk } = cx.ports
    cx.job(
      async () => {
        const found = await readCheckpoints(state.store)
        const rebooted = isRebooted(state, found)
        if (rebooted) await cleanUpAfterReboot(state.options.work_dir, cx)
        if (found.leaving && found.boot === state.bootId)
          await destroyAll(state.options.work_dir, found, cx.ports)
        if (found.info === undefined && !rebooted) {
          const orphans = await destroyOrphans(state.options.work_dir, cx.ports)
          if (orphans > 0)
            cx.log('warn', 'ended containers of an agent without records', { orphans })
        }
        const ledger = await recoverLedger(
          { disk, workDir: state.options.work_dir, cx },
          state.store,
        )
        return [
          found,
          ledger,
          await closeWorkDirectory(state, found, ledger.resources, cx),
          await readMeter(state.store),
          await readUptime(disk),
        ] as const
      },
      (outcome) => {
        if (!outcome.ok) throw outcome.error
        const [found, ledger, leftOpen, meter, uptimeMs] = outcome.value
        closeWhenUnused(state, leftOpen, cx)
        restoreLedger(state, ledger, found.info?.id?.value)
        restore(state, found, streams, cx)
        recoverMeter(state, meter, uptimeMs, cx)
      },
    )
  },
}

/** Whether the host was rebooted since the agent last ran. Then none of its containers runs. */
function isRebooted({ bootId }: AgentState, { boot }: Checkpoints): boolean {
  return boot !== undefined && boot !== bootId
}

/** The resources in the flags after all operations. */
function restoreLedger(
  { ledger, info }: AgentState,
  found: Awaited<ReturnType<typeof recoverLedger>>,
  agent: string | undefined,
): void {
  const flags = resources(info.resources ?? [])
  const total = applyCheckpointed(flags, resources(found.resources))
  // Checked before the agent was started (prepare.ts).
  if (!total.ok) throw new Error(formatFault(total.error))
  ledger.total = total.value
  for (const document of found.operations) {
    // Statuses of the agent from before a reboot concern nobody.
    if (document.agent_id?.value !== agent) continue
    const operation = { document, durable: true, intervalMs: 0 }
    ledger.operations.set(hex(document.uuid.value), operation)
  }
}

type Streams = Payload<typeof StreamsRecovered>['streams']

function restore(state: AgentState, found: Checkpoints, streams: Streams, cx: Context): void {
  const rebooted = isRebooted(state, found)
  if (found.info?.id !== undefined) state.info = { ...state.info, id: found.info.id }
  state.diskAge = found.diskAge
  const operations: StoreOperation[] = [putBoot(state.bootId)]
  rebuild(state, found, streams)
  for (const id of [...found.frameworks.map(({ id }) => id?.value ?? ''), ...found.over]) {
    if (!state.frameworks.has(id)) operations.push(...deleteFramework(id))
  }
  const isNew = found.leaving || found.info === undefined || (rebooted && state.differs)
  if (isNew) operations.push(...forget(state, found, streams, cx))
  else {
    // Measured values may change, and are compared at the next start.
    operations.push(putAgent(state.info))
    state.formerAddresses = formerAddresses(found.info!, state.info)
    for (const framework of [...state.frameworks.values()]) {
      const isOver = found.over.has(framework.id)
      for (const executor of [...framework.executors.values()]) {
        revive(state, executor, { rebooted, isOver }, cx)
      }
      // Frameworks that do not checkpoint lose their tasks with the agent.
      if (isOver || (!rebooted && framework.info.checkpoint !== true))
        shutDownFramework(state, framework, cx)
    }
  }
  commit(state, operations, cx, () => {
    watchDisk(state, cx)
    if (awaitsExecutors(state)) listen(state, cx)
    // Executors that do not return are destroyed by their own actors after the same time.
    cx.after('recovered', state.options.executor_reregistration_timeout_ms, () => finish(state, cx))
    state.restored = true
    state.moved = true
  })
}

/** Rebuilds the state from the records. */
function rebuild(state: AgentState, found: Checkpoints, streams: Streams): void {
  const infos = new Map(found.frameworks.map((info) => [info.id?.value ?? '', info]))
  const statuses = new Map<string, readonly TaskStatus[]>(
    streams.map((each) => [`${each.framework_id.value}/${each.task_id.value}`, each.statuses]),
  )
  for (const { framework_id, info, container_id, used = false, teams } of found.executors) {
    const framework = infos.get(framework_id)
    if (framework === undefined) continue
    addExecutor(frameworkOf(state, framework), info, container_id, false, teams).used = used
  }
  for (const { framework_id, executor_id, info, container_id, teams } of found.tasks) {
    const frameworkInfo = infos.get(framework_id)
    if (frameworkInfo === undefined) continue
    const framework = frameworkOf(state, frameworkInfo)
    const executor =
      container_id === undefined
        ? framework.executors.get(executor_id)
        : addExecutor(framework, commandInfo(info), container_id, true, teams)
    if (executor === undefined) continue
    executor.used = true
    const task = addTask(state, executor, info, undefined)
    moveTask(task, 'launched')
    for (const status of statuses.get(`${framework_id}/${info.task_id.value}`) ?? []) {
      applyStatus(task, status)
    }
  }
}

function revive(
  state: AgentState,
  executor: Executor,
  { rebooted, isOver }: { readonly rebooted: boolean; readonly isOver: boolean },
  cx: Context,
): void {
  const { command, tasks } = executor
  const over = [...tasks.values()].every((task) => isTerminal(task.state))
  if (rebooted || (command && over)) {
    moveExecutor(state, executor, 'terminated')
    for (const task of [...tasks.values()]) {
      if (!isLive(task) || isOver) continue
      const message = 'the host was rebooted'
      const reason = 'REASON_EXECUTOR_TERMINATED'
      endTask(state, task, { state: 'TASK_FAILED', reason, message }, cx)
    }
    return
  }
  startExecutor(state, executor, true, cx)
}

/** Recovery ends when no executor from before the restart is awaited. */
export function endRecovery(state: AgentState, cx: Context): void {
  if (state.restored && !awaitsExecutors(state)) finish(state, cx)
}

function awaitsExecutors(state: AgentState): boolean {
  return executorsOf(state).some(({ command, phase }) => !command && phase === 'registering')
}

function finish(state: AgentState, cx: Context): void {
  if (state.phase !== 'RECOVERING') return
  cx.cancel('recovered')
  state.recoveryMs = cx.monotonic() - state.startedMs
  cx.raise({ type: 'RECOVERED' })
  if (state.stop === 'ENDING') cx.raise({ type: 'END_TASKS' })
}
