/**
 * Clears the checkpoints of a former agent when a new one begins, because the master told the
 * former one to leave, or its host restarted with other settings. Nothing of the former agent
 * continues, and nobody is told anything in its name. Reservations and volumes belong to the host,
 * and stay.
 */

import { CleanUpStreams, type StreamsRecovered } from '../../../protocol/agent/updates.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context, Ports, StoreOperation } from '../../../src/runtime/index.ts'
import { destroy } from '../../executor/index.ts'
import { forgetAll } from '../books.ts'
import {
  type Checkpoints,
  deleteAgent,
  deleteExecutor,
  deleteFramework,
  deleteTask,
} from '../disk/checkpoints.ts'
import { runPaths } from '../disk/paths.ts'
import { deleteOperations } from '../resources/ledger-store.ts'
import type { AgentState } from '../state.ts'

/**
 * Destroys all containers of an agent that was told to leave, and may have died before it had
 * finished.
 */
export async function destroyAll(
  workDir: string,
  { info, executors, tasks }: Checkpoints,
  ports: Ports,
): Promise<void> {
  const agent = info?.id?.value
  if (agent === undefined) return
  const runs = [
    ...executors.map(({ framework_id, info, container_id }) => ({
      framework: framework_id,
      executor: info.executor_id.value,
      container: container_id,
    })),
    ...tasks.flatMap(({ framework_id, executor_id, container_id }) =>
      container_id === undefined
        ? []
        : { framework: framework_id, executor: executor_id, container: container_id },
    ),
  ]
  await Promise.all(runs.map((run) => destroy(runPaths(workDir, { agent, ...run }), ports)))
}

/**
 * Drops everything that the agent has just recovered. Returns the operations that make this
 * durable. Streams are removed separately: if the agent dies in between, they are found without an
 * agent, and removed then.
 */
export function forget(
  state: AgentState,
  found: Checkpoints,
  streams: Payload<typeof StreamsRecovered>['streams'],
  cx: Context,
): StoreOperation[] {
  const former = found.info?.id?.value
  if (former !== undefined) {
    const why = found.leaving
      ? 'the master told the agent to leave'
      : 'the host was rebooted and the settings have changed'
    cx.log('warn', `${why}: starting as a new agent`, { former })
  }
  const operations = [...deleteAgent(), ...deleteOperations(state.ledger.operations.keys())]
  const { id: _, ...info } = state.info
  state.info = info
  forgetAll(state)
  state.ledger.operations.clear()
  for (const { framework_id, info: task } of found.tasks) {
    operations.push(deleteTask(framework_id, task.task_id.value))
  }
  for (const { framework_id, info: executor } of found.executors) {
    operations.push(deleteExecutor(framework_id, executor.executor_id.value))
  }
  for (const { id } of found.frameworks) {
    if (id !== undefined) operations.push(...deleteFramework(id.value))
  }
  for (const id of new Set(streams.map(({ framework_id }) => framework_id.value))) {
    if (state.updates !== undefined)
      cx.send(state.updates, CleanUpStreams, { framework_id: { value: id } })
  }
  return operations
}
