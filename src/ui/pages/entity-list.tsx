import { useRef } from 'hono/jsx/dom'
import { EmptyState, InTerminal, PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { href, hrefWith } from '../location.ts'
import { Statechart } from '../statechart/statechart.tsx'
import { type Column, Filter, PageLinks, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { EntitiesView, StuckList } from '../view-models/index.ts'
import { StuckEntities } from './stuck-entities.tsx'

type Row = EntitiesView['listing']['entities'][number] & { readonly link: string }

const idColumn: Column<Row> = {
  title: 'Id',
  look: 'rest cell',
  cell: ({ id, link }) => <a href={link}>{id}</a>,
}
const ageColumn: Column<Row> = {
  title: 'In this state for',
  look: 'number cell right end',
  cell: ({ since_ms }) => <Age since={since_ms} />,
}

export function EntitiesPage(props: PageProps<EntitiesView>) {
  const { service, isByHand, type, types, listing, stuck, commands } = props.view
  const { chart, counts } = listing
  const state = props.location.query.get('state')
  const linkOf = (path: string) => hrefWith(props.location, { state: path, q: '' })
  const belowChart = useRef<HTMLDivElement>(null)
  // A tall statechart would hide the list that a click on one of its states has asked for.
  const showList = () => state && belowChart.current?.scrollIntoView({ block: 'nearest' })
  const above = (
    <a href={isByHand ? href('entities') : href('services', service)} data-key="u">
      {service}
    </a>
  )
  return (
    <>
      <PageHeader above={above} title="Entities">
        {stuckSummary(stuck)}
      </PageHeader>
      <StuckEntities service={service} stuck={stuck} />
      <nav class="tabs" aria-label="Types">
        {types.map((each) => (
          <a
            key={each}
            href={href('entities', service, each)}
            aria-current={each === type ? 'page' : undefined}
          >
            {each}
          </a>
        ))}
      </nav>
      {chart && (
        <Statechart
          key={type}
          chart={chart}
          active={state ? [state] : []}
          onMarked={showList}
          {...(counts && { counts: new Map(counts), linkOf })}
        />
      )}
      <div class="below-chart" ref={belowChart} />
      <div class="columns">
        <Ids {...props} />
        <aside class="side">
          <Counts {...props} />
          <InTerminal commands={commands} />
        </aside>
      </div>
    </>
  )
}

function stuckSummary({ total, gaps }: StuckList): string {
  if (total > 0)
    return `${gaps.length > 0 ? 'At least ' : ''}${plural(total, 'entity is', 'entities are')} stuck`
  return gaps.length > 0
    ? `Nothing is known to be stuck, but ${gaps.join(', and ')}`
    : 'Nothing is stuck'
}

function Counts({ view, location }: PageProps<EntitiesView>) {
  const { counts, chart } = view.listing
  if (!counts?.length)
    return chart ? (
      <p class="muted">
        To count by state, give this type <code>index: true</code>.
      </p>
    ) : null
  const chosen = location.query.get('state') ?? ''
  const linkTo = (state: string) => ({
    href: hrefWith(location, { state, q: '' }),
    'aria-current': state === chosen ? ('true' as const) : undefined,
  })
  return (
    <nav class="state-counts" aria-label="States">
      <h2>By state</h2>
      <a {...linkTo('')}>All</a>
      {counts.map(([path, entities]) => {
        const names = path.split('.')
        return (
          <a
            key={path}
            {...linkTo(path)}
            title={path}
            style={{ paddingLeft: `${names.length * 14 - 6}px` }}
          >
            {names.at(-1)} <span>{count(entities)}</span>
          </a>
        )
      })}
    </nav>
  )
}

function Ids({ view: { service, type, listing }, location }: PageProps<EntitiesView>) {
  const { query } = location
  const state = query.get('state')
  const rows = listing.entities.map((row) => ({
    ...row,
    link: href('entities', service, type, row.id),
  }))
  return (
    <div>
      <div class="tools">
        <h2>{state ? `In ${state}, longest first` : 'All, by id'}</h2>
        <span class="gap" />
        {!state && <Filter location={location} label="Id begins with" />}
      </div>
      {rows.length === 0 ? (
        <EmptyState>There are no {query.size > 0 && 'such '}entities.</EmptyState>
      ) : (
        <Table
          label="Entities"
          columns={state ? [idColumn, ageColumn] : [idColumn]}
          rows={rows}
          keyOf={({ id }) => id}
        />
      )}
      {(query.has('page') || listing.next) && (
        <footer class="foot">
          <PageLinks
            links={{
              First: query.has('page') ? hrefWith(location, {}) : undefined,
              Next: listing.next && hrefWith(location, { page: listing.next }),
            }}
          />
        </footer>
      )}
    </div>
  )
}
