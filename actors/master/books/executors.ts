/**
 * Transitions of executors. Executors of command tasks are not in the books, because their tasks
 * account for all resources.
 */
import { RecoverResources } from '../../../protocol/allocator/index.ts'
import type { ExecutorInfo } from '../../../protocol/v1/index.ts'
import { withReservations } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { sharesOf } from './shares.ts'
import type { Agent, MasterState } from './state.ts'
import { withEntry, withoutEntry } from './tables.ts'
import { open } from './write.ts'

export function hasExecutor(agent: Agent, frameworkId: string, executorId: string): boolean {
  return agent.executors.get(frameworkId)?.has(executorId) === true
}

export function addExecutor(agent: Agent, frameworkId: string, info: ExecutorInfo): void {
  const entry = open(agent)
  let executors = entry.executors.get(frameworkId)
  if (executors === undefined) {
    executors = new Map()
    entry.executors = withEntry(entry.executors, frameworkId, executors)
  }
  executors.set(info.executor_id.value, withReservations(info))
}

/** Removes an ended executor and frees its resources. */
export function endExecutor(
  state: MasterState,
  agent: Agent,
  frameworkId: string,
  executorId: string,
  cx: Context,
): void {
  const entry = open(agent)
  const executors = entry.executors.get(frameworkId)
  const info = executors?.get(executorId)
  if (executors === undefined || info === undefined) return
  executors.delete(executorId)
  if (executors.size === 0) entry.executors = withoutEntry(entry.executors, frameworkId)
  const shares = sharesOf(frameworkId, agent.id, info.resources)
  if (shares.length > 0) cx.send(state.allocator, RecoverResources, { shares, used: true })
}

/** Removes all executors of a framework. */
export function endExecutors(state: MasterState, frameworkId: string): void {
  for (const agent of state.agents.values()) {
    open(agent).executors = withoutEntry(open(agent).executors, frameworkId)
  }
}
