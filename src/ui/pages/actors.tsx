import { Bar, Count, PageHeader, type PageProps } from '../components.tsx'
import { valueIn } from '../fields.tsx'
import { count, duration, plural } from '../format.ts'
import { Tabs } from '../links.tsx'
import { hrefWith, type PageLocation } from '../location.ts'
import { may } from '../permissions.ts'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import type { ActorRow, ActorsView, LinesView, NodeChoice } from '../view-models/index.ts'

const columns: readonly Column<ActorRow>[] = [
  {
    title: 'Actor',
    look: 'cell',
    cell: ({ id, label, depth }) => (
      <span class="tree" style={{ '--depth': String(depth) }}>
        {id} <span class="phone-only muted">{label}</span>
      </span>
    ),
  },
  { title: 'Kind', look: 'minor muted', cell: ({ label }) => label },
  { title: 'State', look: 'cell right end', cell: ({ state }) => state },
  {
    title: 'Mailbox',
    look: 'number cell line half',
    cell: ({ mailbox }) => <Count value={mailbox} />,
  },
  {
    title: 'Busy',
    look: 'cell below',
    cell: ({ busy }) => (
      <span class="usage">
        <Bar allocated={busy} total={1} />
        <span>{Math.round(100 * busy)} %</span>
        <span class="phone-only">busy</span>
      </span>
    ),
  },
  {
    title: 'Messages a second',
    look: 'number minor',
    cell: ({ rate }) => <Count value={Math.round(rate)} />,
  },
  {
    title: 'Restarts',
    look: 'number cell line half end',
    cell: ({ restarts }) => <Count value={restarts} />,
  },
  {
    title: 'Age',
    look: 'number cell below-right end',
    cell: ({ ageSeconds }) => duration(ageSeconds * 1000),
  },
]

export function ActorsPage({ view, location }: PageProps<ActorsView>) {
  const { node, total, backlog, deadLetters, lost, rows } = view
  return (
    <>
      <PageHeader title="Actors">
        {count(total)} on {node}, {plural(backlog, 'message')} waiting,{' '}
        {plural(deadLetters, 'dead letter')}
      </PageHeader>
      <NodeTools view={view} location={location} label="Name or kind" />
      {rows.length > 0 && (
        <Table
          label="Actors"
          look="long"
          recycled
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
        />
      )}
      <TableFooter part={view} location={location} noun="actor" kept={['node']} />
      {lost.length > 0 && (
        <section class="section">
          <h2>Last dead letters</h2>
          <ul class="mono">
            {lost.map((text, index) => (
              <li key={index}>{text}</li>
            ))}
          </ul>
        </section>
      )}
    </>
  )
}

interface NodeToolsProps {
  readonly view: ActorsView | LinesView
  readonly location: PageLocation
  /** The filters of the list. */
  readonly label: string
}

/** Links between a node's actors and its log, and to other nodes. */
export function NodeTools({ view, location, label }: NodeToolsProps) {
  const to = (tab: string) => hrefWith(location, { tab, q: '' })
  const actors = [to(''), 'Actors', view.page === 'actors'] as const
  const lines = [to('log'), 'Log lines', view.page === 'lines'] as const
  return (
    <>
      <Tabs
        label="Parts of the node"
        links={may('access_mesos_logs') ? [actors, lines] : [actors]}
      />
      <div class="tools">
        <Filter location={location} label={label} />
        <NodeMenu choice={view} location={location} />
      </div>
    </>
  )
}

export function NodeMenu({ choice, location }: { choice: NodeChoice; location: PageLocation }) {
  return (
    <label class="small">
      Node{' '}
      <select
        class="field"
        value={choice.node}
        onChange={(event) => {
          window.location.hash = hrefWith(location, { node: valueIn(event) })
        }}
      >
        {choice.nodes.map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
        {choice.hasMoreNodes && (
          <option disabled>For other nodes, put node=NAME in the address</option>
        )}
      </select>
    </label>
  )
}
