import { useRef, useState } from 'hono/jsx/dom'
import { read } from '../calls.ts'
import { EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { Choice, fieldLinks } from '../links.tsx'
import { Filter } from '../table.tsx'
import type { EventRow, EventsView } from '../view-models/index.ts'
import { EventLine } from './overview.tsx'

const kinds = {
  '': 'All',
  task: 'Tasks',
  agent: 'Agents',
  framework: 'Frameworks',
  leader: 'Leaders',
}

export function EventsPage({ view, location }: PageProps<EventsView>) {
  const [isPaused, setPaused] = useState(false)
  const kept = useRef(view)
  if (!isPaused) kept.current = view
  const shown = kept.current
  const missed = isPaused ? view.total - shown.total : 0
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
        <Choice links={fieldLinks(location, 'kind', kinds)} />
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
