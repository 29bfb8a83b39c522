/** What an entity waits for besides its timers: its promises and jobs, and the messages that it has sent. */
import type { SentMessage } from '../../../protocol/entities/history.ts'
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { parseRunId } from '../../../protocol/work/run-ids.ts'
import { useFirst } from '../components.tsx'
import { count, plural } from '../format.ts'
import { href } from '../location.ts'
import { Age, Until } from '../times.tsx'
import type { Entity, EntityView } from '../view-models/index.ts'

const SENT_SHOWN = 50

export function EntityLink({ service, to }: { service: string; to: EntityAddress }) {
  return <a href={href('entities', service, to.entity, to.id)}>{`${to.entity}/${to.id}`}</a>
}

/** The run of an entity is the only one of its job. */
export function RunLink({ id }: { id: string }) {
  return <a href={href('jobs', parseRunId(id)?.name ?? id)}>{id}</a>
}

const statuses = {
  running: 'is running',
  queued: 'waits for its limit',
  pausing: 'pauses',
  'given-up': 'was given up',
}

export function EntityWaits({ view }: { view: EntityView }) {
  const promises = (view.found.exists && view.found.entity.promises) || []
  const { sent, gaps } = view.sent
  const equal = Map.groupBy(sent, ({ to, event, kind, reason }) =>
    JSON.stringify([to, event, kind, reason]),
  )
  const { shown, more } = useFirst([...equal], SENT_SHOWN)
  if (promises.length + sent.length === 0) {
    if (gaps.length === 0 || !view.found.exists) return null
    return <p class="foot">No waiting message from it was found, but {gaps.join(', and ')}.</p>
  }
  return (
    <section class="waits" aria-label="Waits for">
      <h2>Waits for</h2>
      <ul>
        {promises.map((promise, index) => (
          <Awaited key={`promise ${index}`} promise={promise} />
        ))}
        {shown.map(([key, messages]) => (
          <Sent key={key} service={view.service} messages={messages} isCut={gaps.length > 0} />
        ))}
      </ul>
      {(more || gaps.length > 0) && (
        <p class="foot">
          {more}
          {gaps.length > 0 && `The list of sent messages may be incomplete: ${gaps.join('; ')}.`}
        </p>
      )}
    </section>
  )
}

interface SentProps {
  readonly service: string
  readonly messages: readonly SentMessage[]
  /** The search may have missed some. */
  readonly isCut: boolean
}

/** Equal messages to one receiver. The times are those of the first. */
function Sent({ service, messages, isCut }: SentProps) {
  const { to, event, kind, reason, since_ms, failures = 0, next_ms } = messages[0]!
  const words =
    messages.length === 1
      ? { subject: 'The message', has: 'has', is: 'is' }
      : {
          subject: `${isCut ? 'At least ' : ''}${count(messages.length)} messages`,
          has: 'have',
          is: 'are',
        }
  return (
    <li>
      <p>
        {words.subject} <b>{event}</b> to <EntityLink service={service} to={to} />
        {kind === 'given-up' ? ` ${words.has} been given up` : ` ${words.is} not handled`}
        {since_ms !== undefined && (
          <span>
            {kind === 'given-up' ? ' for ' : ' after '}
            <Age since={since_ms} />
          </span>
        )}
        <Attempts failures={failures} nextMs={next_ms} />
      </p>
      <p class={kind === 'waiting' || kind === 'deferred' ? 'muted' : 'fail'}>{reason}</p>
    </li>
  )
}

function Awaited({ promise }: { promise: NonNullable<Entity['promises']>[number] }) {
  const { name, input, status, failures, error, has_succeeded, next_ms } = promise
  const { is_job, job_run, obstacle } = promise
  return (
    <li>
      <p>
        The {is_job ? 'job' : 'promise'} <b>{name}</b> {statuses[status]}
        <Attempts failures={failures} nextMs={next_ms} />
      </p>
      {job_run && (
        <p>
          Run <RunLink id={job_run} />
        </p>
      )}
      {obstacle && <p class="fail">{obstacle}</p>}
      {error && (
        <p class="fail">
          {has_succeeded && 'It succeeded, but the turn with its result threw: '}
          {error}
        </p>
      )}
      {input && <p class="mono muted">Input: {input}</p>}
    </li>
  )
}

function Attempts({ failures, nextMs }: { failures: number; nextMs: number | undefined }) {
  if (failures === 0) return null
  return (
    <span class="muted">
      {` · ${plural(failures, 'failed attempt')}`}
      {nextMs !== undefined && ', the next '}
      {nextMs !== undefined && <Until at={nextMs} />}
    </span>
  )
}
