/** What `meseta entity get` prints of an entity. */

import { toJson } from '../../../../protocol/encoding/json.ts'
import type { SentMessage } from '../../../../protocol/entities/history.ts'
import { counted } from '../../../base/counted.ts'
import type { Inspection, Sent, ShownPromise } from '../../../cluster/entities.ts'
import { renderJson } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import { age } from '../../../terminal/times.ts'

const SENT_SHOWN = 20
const INPUT_LENGTH_MAX = 500

export function factsOf(found: Inspection, { sent, gaps }: Sent): Array<readonly [string, string]> {
  const { since_ms, problem } = found
  const timers = found.timers.map(({ id, at_ms, failures, error }) => {
    const failed = failures
      ? `, has failed ${failures} times: ${error}`
      : error
        ? `, waits: ${error}`
        : ''
    return oneLine(`${id} at ${timeOf(at_ms)}${failed}`)
  })
  const messages = sent
    .slice(0, SENT_SHOWN)
    .map((each) => `${each.event} to ${each.to.entity}/${each.to.id}, ${each.kind}: ${whyOf(each)}`)
  if (sent.length > SENT_SHOWN)
    messages.push(
      `and ${sent.length - SENT_SHOWN} more, which "meseta entity stuck" lists with --sent`,
    )
  if (gaps.length > 0) messages.push(`(may be incomplete: ${gaps.join('; ')})`)
  return [
    ['node', found.node],
    ['version', String(found.version)],
    ...(problem === undefined
      ? []
      : [[found.is_set_aside ? 'set aside' : 'unreadable', oneLine(problem)] as const]),
    ['state', renderJson(found.state ?? null).trimEnd()],
    [
      'since',
      since_ms === undefined
        ? 'not stored by its release'
        : `${timeOf(since_ms)}, for ${age(since_ms)}`,
    ],
    ['timers', timers.join('\n') || '-'],
    ['invocations', [found.invocations, ...invocationsOf(found).map(oneLine)].join('\n')],
    ['deferred', oneLine(found.deferred.join(', ')) || '-'],
    ['sent', messages.map(oneLine).join('\n') || '-'],
  ]
}

export function whyOf({ reason, failures, next_ms }: SentMessage): string {
  if (failures === undefined || next_ms === undefined) return reason
  return `${reason} (${counted(failures, 'attempt')}, the next at ${timeOf(next_ms)})`
}

/** An entity with a problem has no `promises`, and tells only of those that have failed. */
function invocationsOf({ promises, failing_invocations = [] }: Inspection): string[] {
  return (
    promises?.flatMap(linesOf) ??
    failing_invocations.map(
      ({ id, failures, error, is_given_up }) =>
        `${id} ${is_given_up ? 'was given up' : 'has failed'} at attempt ${failures}: ${error}`,
    )
  )
}

function linesOf(promise: ShownPromise): string[] {
  const { name, status, failures, error, next_ms, job_run, job_state, job_reason, obstacle } =
    promise
  const end = promise.has_succeeded ? 'succeeded, but the turn with its result threw' : 'failed'
  const statuses = {
    running: promise.is_job && !job_run ? 'submits its job' : `runs attempt ${failures + 1}`,
    queued: `waits for its limit, before attempt ${failures + 1}`,
    pausing: `starts attempt ${failures + 1} at ${timeOf(next_ms ?? 0)}`,
    'given-up': 'was given up, and waits for "meseta entity retry"',
  }
  const input = JSON.stringify(toJson(promise.input))
  const isLong = input?.length > INPUT_LENGTH_MAX
  return [
    `${name} ${statuses[status]}`,
    ...(job_run ? [`  run ${job_run} (meseta job logs ${job_run})`] : []),
    ...(job_reason ? [`  ${job_state}: ${job_reason}`] : []),
    ...(obstacle && !job_reason?.includes(obstacle) ? [`  waits: ${obstacle}`] : []),
    ...(input
      ? [`  input ${isLong ? `${input.slice(0, INPUT_LENGTH_MAX)} ... (-o json has all)` : input}`]
      : []),
    ...(failures > 0 ? [`  attempt ${failures} ${end}: ${error}`] : []),
  ]
}

function timeOf(ms: number): string {
  return new Date(ms).toJSON()
}
