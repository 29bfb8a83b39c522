import { useRef, useState } from 'hono/jsx/dom'
import { read } from '../calls.ts'
import { Head, Nothing } from '../parts.tsx'
import { hrefWith, type Place } from '../place.ts'
import { Filter } from '../table.tsx'
import type { EventRow, EventsView } from '../view-models.ts'
import { count, plural, sentence } from '../words.ts'
import { EventLine } from './overview.tsx'

const kinds = ['', 'task', 'agent', 'framework', 'leader'] as const

export function EventsPage({ view, place }: { view: EventsView; place: Place }) {
  const [isPaused, setPaused] = useState(false)
  const kept = useRef(view)
  if (!isPaused) kept.current = view
  const shown = kept.current
  const missed = isPaused ? view.total - shown.total : 0
  const kind = place.query.get('kind') ?? ''
  return (
    <>
      <Head
        title="Events"
        actions={
          <button
            type="button"
            class="button"
            aria-pressed={isPaused}
            onClick={() => setPaused(!isPaused)}
          >
            {isPaused ? `Resume${missed > 0 ? `, ${count(missed)} new` : ''}` : 'Pause'}
          </button>
        }
      >
        {plural(view.total, 'event')} since this gateway started
      </Head>
      <div class="tools">
        <Filter place={place} label="Name or text" />
        <span class="choice">
          {kinds.map((each) => (
            <a
              key={each}
              href={hrefWith(place, { kind: each })}
              aria-current={each === kind ? 'true' : undefined}
            >
              {each === '' ? 'All' : `${sentence(each)}s`}
            </a>
          ))}
        </span>
      </div>
      <section class="list">
        <ul>
          {shown.rows.map((event) => (
            <WholeEvent key={event.id} event={event} />
          ))}
        </ul>
      </section>
      {shown.rows.length === 0 && <Nothing>No such event yet.</Nothing>}
    </>
  )
}

/** An event, which shows all of its fields on a click. */
function WholeEvent({ event }: { event: EventRow }) {
  const [text, setText] = useState('')
  const toggle = async () => {
    if (text !== '') return setText('')
    const whole = await read<object>('event', { id: String(event.id) }).catch(String)
    setText(typeof whole === 'string' ? whole : JSON.stringify(whole, undefined, 2))
  }
  return (
    <EventLine event={event}>
      <button type="button" class="link small" aria-expanded={text !== ''} onClick={toggle}>
        JSON
      </button>
      {text !== '' && <pre>{text}</pre>}
    </EventLine>
  )
}
