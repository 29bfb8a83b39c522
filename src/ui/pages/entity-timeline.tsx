/** The history of an entity, newest first. The statechart shows the states of the chosen entry. */
import { useRef } from 'hono/jsx/dom'
import type { ShownEntry } from '../../../protocol/entities/pages.ts'
import { useEffect } from '../effect.ts'
import { count, momentTime, plural } from '../format.ts'
import { now } from '../live.ts'
import type { Entity } from '../view-models/index.ts'
import { EntityLink, RunLink } from './entity-waits.tsx'

const GAP = 'Turns may be missing here.'

interface TimelineProps {
  readonly service: string
  readonly history: NonNullable<Entity['history']>
  readonly chosen: ShownEntry | undefined
  /** Absent if there is no statechart. */
  readonly choose: ((entry: ShownEntry | undefined) => void) | undefined
}

export function Timeline({ service, history, chosen, choose }: TimelineProps) {
  const { entries, has_missed, ends_with_gap } = history
  const list = useRef<HTMLOListElement>(null)
  // The statechart now stays at the top of the window, where it must not cover the chosen entry.
  useEffect(() => {
    list.current?.querySelector('.chosen')?.scrollIntoView({ block: 'nearest' })
  }, [chosen?.cursor])
  return (
    <section class="turns" aria-label="History">
      <h2>History</h2>
      {ends_with_gap && <p class="muted">{GAP}</p>}
      <ol ref={list}>
        {entries.toReversed().map((entry) => {
          const isChosen = entry.cursor === chosen?.cursor
          const toggle = () => choose?.(isChosen ? undefined : entry)
          return (
            <li
              key={entry.cursor}
              class={`${entry.outcome ?? 'taken'}${isChosen ? ' chosen' : ''}`}
            >
              <button
                type="button"
                aria-pressed={isChosen ? 'true' : 'false'}
                disabled={!choose}
                onClick={toggle}
              >
                <time datetime={new Date(entry.time_ms).toJSON()}>
                  {momentTime(entry.time_ms, now())}
                </time>
                <span class="muted">{entry.cause}</span>
                <b>{entry.event}</b>
                <span>{statesOf(entry)}</span>
              </button>
              <Details service={service} entry={entry} />
            </li>
          )
        })}
      </ol>
      {(has_missed || entries.length === 0) && (
        <p class="muted">
          {entries.length > 0 ? 'Earlier turns are not kept.' : 'Its history has no turns yet.'}
        </p>
      )}
    </section>
  )
}

export function statesOf({ before, after }: ShownEntry): string {
  // Parallel states that stay would hide the one that changes.
  const from = before.filter((path) => !after.includes(path)).join(', ')
  const to = after.filter((path) => !before.includes(path)).join(', ')
  if (from + to !== '') return `${from} → ${to}`.trim()
  return after.length > 0 ? `in ${after.join(', ')}` : ''
}

function Details({ service, entry }: { service: string; entry: ShownEntry }) {
  const {
    from,
    key,
    job_run,
    sent,
    sent_count = sent.length,
    outcome,
    error,
    failures = 1,
    body,
    body_bytes,
  } = entry
  const outcomes = {
    deferred: 'Deferred',
    discarded: 'Discarded by an operator',
    failed: `Failed ${plural(failures, 'time')}`,
    'given-up': `Given up at attempt ${failures}`,
  }
  return (
    <div>
      {from && (
        <p>
          From <EntityLink service={service} to={from} />
        </p>
      )}
      {job_run && (
        <p>
          Run <RunLink id={job_run} />
        </p>
      )}
      {key !== undefined && <p class="muted">Key {key}</p>}
      {sent.map(({ event, to }, index) => (
        <p key={index}>
          Sent {event} to {typeof to === 'string' ? to : <EntityLink service={service} to={to} />}
        </p>
      ))}
      {sent_count > sent.length && <p class="muted">and {count(sent_count - sent.length)} more</p>}
      {(outcome ?? error) && (
        <p class={error ? 'fail' : 'muted'}>
          {[outcome && outcomes[outcome], error].filter(Boolean).join(': ')}
        </p>
      )}
      {body && <p class="mono muted">{body}</p>}
      {body_bytes !== undefined && <p class="muted">A body of {count(body_bytes)} bytes</p>}
      {entry.follows_gap && <p class="muted">{GAP}</p>}
    </div>
  )
}
