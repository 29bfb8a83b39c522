/** Describes what became of a framework's offers: what others took, and which operations failed. */
import type { FrameworkState } from '../../protocol/v1/state.ts'
import { counted } from '../base/counted.ts'
import { amountsText } from './amounts.ts'
import { oneLine } from './plain-text.ts'
import { age, timeMs } from './times.ts'

/** @param agentId lists only the offers that were taken on this agent */
export function lendingFacts(
  { lending }: FrameworkState,
  agentId?: string,
): Array<[string, string]> {
  if (lending === undefined) return []
  const { offers_lent, offers_taken, taken } = lending
  const latest = taken
    .filter(({ agent_id }) => agentId === undefined || agent_id.value === agentId)
    .reverse()
    .map(({ time, hostname, resources, by }) => {
      const taker = by ? oneLine(by.name || by.framework_id.value) : 'other tasks'
      return `${age(timeMs(time))} ago by ${taker} on ${hostname}: all or part of ${amountsText(resources)}`
    })
  return [
    ['lent', `${counted(offers_lent, 'offer')} that others may use, because it was slow to answer`],
    ['taken', [`${counted(offers_taken, 'offer')} that others have used`, ...latest].join('\n')],
  ]
}

/** The failed operations of which no status has told the framework, latest first. */
export function failureFacts({ failed_operations = [] }: FrameworkState): Array<[string, string]> {
  const lines = failed_operations.map(
    ({ type, message, time }) => `${type}, ${age(timeMs(time))} ago: ${oneLine(message)}`,
  )
  return lines.length === 0 ? [] : [['failed', lines.reverse().join('\n')]]
}
