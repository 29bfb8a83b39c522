/** Publishes the events of a custom executor, and fails the tasks that cannot reach it. */

import { ReportStatus } from '../../protocol/agent/container.ts'
import type * as api from '../../protocol/agent/executor.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { excessText } from '../../protocol/sizes.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { uuidBytes } from '../../src/base/uuid.ts'
import type { Context } from '../../src/runtime/index.ts'
import { hasLost, unseal } from '../../src/security/secrets/index.ts'
import { addressOf, type CustomState } from './custom-state.ts'
import { idsOf } from './environment.ts'

/** Returns why the event could not be sent. */
export function publish(
  state: CustomState,
  event: api.Event,
  cx: Context,
  options?: { readonly reply: string },
): string | undefined {
  const data = encode(
    { ...unseal(event), mark: `${markPrefix(cx)}${state.launches}` },
    state.format,
  )
  if (data.length > cx.maxPayload) {
    const problem = `the event ${event.type} for the executor has ${excessText(data.length, cx.maxPayload)}`
    cx.log('warn', problem, { executor: state.args.context.executor_id })
    return problem
  }
  cx.publish(subjects(cx.cluster).executorEvent(addressOf(state)), data, options)
  return undefined
}

/** Sends tasks to the executor, or else fails them. Returns those that were sent. */
export function publishLaunch(
  state: CustomState,
  event: api.EventOf<'LAUNCH' | 'LAUNCH_GROUP'>,
  cx: Context,
): readonly TaskInfo[] {
  const tasks =
    event.type === 'LAUNCH' ? [event.launch.task] : (event.launch_group.task_group.tasks ?? [])
  // The agent counts those that fail, too.
  state.launches++
  if (hasLost(tasks)) {
    // The agent restarted before it could deliver them, and secrets are never stored.
    const message = 'the secrets of the task were lost when the agent restarted'
    fail(state, tasks, { state: 'TASK_FAILED', reason: 'REASON_AGENT_RESTARTED', message }, cx)
    return []
  }
  const message = publish(state, event, cx)
  if (message === undefined) return tasks
  fail(state, tasks, { state: 'TASK_ERROR', reason: 'REASON_TASK_INVALID', message }, cx)
  return []
}

function fail(
  state: CustomState,
  tasks: readonly TaskInfo[],
  outcome: Pick<TaskStatus, 'state' | 'reason' | 'message'>,
  cx: Context,
): void {
  for (const { task_id } of tasks) {
    const status = {
      task_id,
      ...outcome,
      source: 'SOURCE_AGENT',
      timestamp: cx.now() / 1000,
      uuid: uuidBytes(cx.newId()),
    } as const
    cx.send(state.args.owner, ReportStatus, { ...idsOf(state.args), status })
  }
}

/** Prefix of this actor's marks, followed by the number of launches that it has published. */
function markPrefix({ self }: Context): string {
  return `${self} `
}

/**
 * Number of launches by this actor that precede the event with that mark. The broker keeps the
 * order of one actor's messages, so launches that did not arrive before the event are lost.
 */
export function launchesSeen(mark: string | undefined, cx: Context): number | undefined {
  const life = markPrefix(cx)
  if (!mark?.startsWith(life)) return undefined
  const launches = Number(mark.slice(life.length))
  return Number.isSafeInteger(launches) ? launches : undefined
}
