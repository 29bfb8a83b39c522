import { useRef, useState } from 'hono/jsx/dom'
import { read } from '../calls.ts'
import { EmptyState, PageHeader } from '../components.tsx'
import { count, plural, sentence } from '../format.ts'
import { hrefWith, type PageLocation } from '../location.ts'
import { Filter } from '../table.tsx'
import type { EventRow, EventsView } from '../view-models.ts'
import { EventLine } from './overview.tsx'

const kinds = ['', 'task', 'agent', 'framework', 'leader'] as const

export function EventsPage({ view, location }: { view: EventsView; location: PageLocation }) {
  const [isPaused, setPaused] = useState(false)
  const kept = useRef(view)
  if (!isPaused) kept.current = view
  const shown = kept.current
  const missed = isPaused ? view.total - shown.total : 0
  const kind = location.query.get('kind') ?? ''
  return (
    <>
      <PageHeader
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
      </PageHeader>
      <div class="tools">
        <Filter location={location} label="Name or text" />
        <span class="choice">
          {kinds.map((each) => (
            <a
              key={each}
              href={hrefWith(location, { kind: each })}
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
      {shown.rows.length === 0 && <EmptyState>No such event yet.</EmptyState>}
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
      {text !== '' && <pre tabindex={0}>{text}</pre>}
    </EventLine>
  )
}
