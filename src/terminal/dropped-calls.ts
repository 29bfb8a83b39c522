/** Describes the calls of a framework that the master has dropped, or has ignored in part. */
import { summaryOf } from '../../protocol/scheduler/dropped-calls.ts'
import type { FrameworkState } from '../../protocol/v1/state.ts'
import { oneLine } from './plain-text.ts'
import { age, timeMs } from './times.ts'

/** The count, and then the latest first. */
export function droppedCallFacts({ dropped_calls }: FrameworkState): Array<[string, string]> {
  if (dropped_calls === undefined) return []
  const lines = dropped_calls.latest.map((each) => {
    const times = each.count > 1 ? ` (${each.count} times)` : ''
    return oneLine(`${age(timeMs(each.time))} ago, ${summaryOf(each)}${times}: ${each.message}`)
  })
  const total =
    dropped_calls.count === 1
      ? '1 call or part of one'
      : `${dropped_calls.count} calls or parts of calls`
  return [['dropped', [total, ...lines.reverse()].join('\n')]]
}
