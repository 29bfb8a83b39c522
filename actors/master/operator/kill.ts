/** KILL_TASK. The id of the framework is optional, because most task ids are unique. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Framework, MasterState, Task } from '../books/state.ts'
import { killTask } from '../tasks/kill.ts'
import type { Body } from './answer.ts'

type Selection = Pick<Body<'KILL_TASK'>, 'framework_id' | 'task_id'>

/** Frameworks with a task of that id, which may have ended. */
export function ownersOf(
  { frameworks }: MasterState,
  { framework_id, task_id: { value } }: Selection,
): Framework[] {
  const one = framework_id && frameworks.get(framework_id.value)
  const candidates = framework_id === undefined ? [...frameworks.values()] : one ? [one] : []
  const live = candidates.filter((each) => liveTask(each, value) !== undefined)
  if (live.length > 0) return live
  return candidates.filter((each) => taskIn(each, value) !== undefined)
}

/** The task, even if it has ended. */
export function taskIn(framework: Framework, id: string): Task | undefined {
  return (
    liveTask(framework, id) ?? framework.completed.findLast(({ task_id }) => task_id.value === id)
  )
}

function liveTask({ tasks, unreachable }: Framework, id: string): Task | undefined {
  return tasks.get(id) ?? unreachable.get(id)
}

export function kill(
  state: MasterState,
  { kill_policy, ...selection }: Body<'KILL_TASK'>,
  cx: Context,
): Result<object, Failure> {
  const id = selection.task_id.value
  const owners = ownersOf(state, selection)
  const found = owners.flatMap((framework) => liveTask(framework, id) ?? [])
  const [task] = found
  if (task === undefined) {
    // It may have ended since it was listed, which is what the operator wants anyway.
    return owners.length > 0 ? ok({}) : err(failure('NOT_FOUND', { kind: 'task', id }))
  }
  if (found.length > 1) {
    const candidates = found.slice(0, 10).map((each) => `in framework ${each.framework_id.value}`)
    return err(failure('AMBIGUOUS_ID', { id, count: found.length, candidates }))
  }
  killTask(state, task, kill_policy, cx)
  return ok({})
}
