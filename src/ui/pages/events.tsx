import { useState } from 'hono/jsx/dom'
import { read } from '../calls.ts'
import { PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { Choice, fieldLinks } from '../links.tsx'
import { hrefWith, replaceLocation } from '../location.ts'
import { Filter, TableFooter } from '../table.tsx'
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
  const { total, newer, latest, hasDropped, rows } = view
  const isPaused = location.query.has('until')
  const toggle = () =>
    replaceLocation(hrefWith(location, { until: isPaused ? '' : String(latest) }))
  return (
    <>
      <PageHeader
        title="Events"
        actions={
          <button type="button" class="button" aria-pressed={isPaused} onClick={toggle}>
            {isPaused ? `Resume${newer > 0 ? `, ${count(newer)} new` : ''}` : 'Pause'}
          </button>
        }
      >
        {hasDropped
          ? `The latest ${plural(total + newer, 'event')}. This gateway has dropped older ones`
          : `${plural(total + newer, 'event')} since this gateway started`}
      </PageHeader>
      <div class="tools">
        <Filter location={location} label="Name or text" />
        <Choice links={fieldLinks(location, 'kind', kinds)} />
      </div>
      <section class="list">
        <ul>
          {rows.map((event) => (
            <WholeEvent key={event.id} event={event} />
          ))}
        </ul>
      </section>
      <TableFooter part={view} location={location} noun="event" kept={['until']} />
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
