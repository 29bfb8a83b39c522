/**
 * A framework may use a task's id again as soon as it has acknowledged the task's end. The agent
 * forgets the former task a moment later, when the acknowledgement is on disk. A command that needs
 * the id waits until then. The framework's later commands wait behind it, to keep their order.
 */
import type { RunTasks } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { isLive } from '../phases.ts'
import type { AgentState, HeldCommand } from '../state.ts'

const keyOf = (framework: string, task: string): string => `${framework}/${task}`

/** Counts an acknowledgement that goes to the update streams (1), or that they have handled (-1). */
export function countAcknowledgement(
  { acknowledging }: AgentState,
  framework: string,
  task: string,
  change: 1 | -1,
): void {
  const key = keyOf(framework, task)
  const count = (acknowledging.get(key) ?? 0) + change
  if (count > 0) acknowledging.set(key, count)
  else acknowledging.delete(key)
}

/** Whether a former task with this id, or its command executor, may be about to be forgotten. */
export function isIdReleasing(state: AgentState, framework: string, task: string): boolean {
  if (state.acknowledging.has(keyOf(framework, task))) return true
  const executor = state.frameworks.get(framework)?.executors.get(task)
  return executor?.command === true && executor.tasks.size === 0
}

/** The same for all ids of a launch. An executor that has ended is forgotten with its last task. */
export function awaitsIds(state: AgentState, launch: Payload<typeof RunTasks>): boolean {
  const framework = launch.framework_info.id?.value ?? ''
  const ids = launch.tasks.map(({ task_id }) => task_id.value)
  const former =
    launch.executor &&
    state.frameworks.get(framework)?.executors.get(launch.executor.executor_id.value)
  const ofFormer = former === undefined || isLive(former) ? [] : [...former.tasks.keys()]
  return [...ids, ...ofFormer].some((id) => isIdReleasing(state, framework, id))
}

/** Runs a command of the leading master after the framework's earlier ones, once it need not wait. */
export function inOrder(
  state: AgentState,
  framework: string,
  run: () => void,
  mustWait?: () => boolean,
): void {
  const held = state.held.get(framework)
  if (held === undefined && !mustWait?.()) {
    run()
    return
  }
  const command: HeldCommand = { epoch: state.epoch, run, mustWait }
  if (held === undefined) state.held.set(framework, [command])
  else held.push(command)
}

/** Runs the next command that need no longer wait. Returns whether there was one. */
export function releaseCommand(state: AgentState): boolean {
  for (const [framework, held] of state.held) {
    const { epoch, run, mustWait } = held[0]!
    if (mustWait?.()) continue
    held.shift()
    if (held.length === 0) state.held.delete(framework)
    // Otherwise it counts as lost on its way, which the next registration reveals.
    const isValid = epoch === state.leader?.epoch && state.phase !== 'TERMINATING'
    if (isValid && state.stop !== 'CLOSING') run()
    return true
  }
  return false
}
