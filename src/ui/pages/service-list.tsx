import type { Child } from 'hono/jsx'
import { Bar, Command, EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import type { ServiceRow, ServicesView } from '../view-models/index.ts'

/** `▓▓░ 2 of 3` */
function Available({ of: { available, count: all, completed = 0 } }: { of: ServiceRow }) {
  const wanted = all - completed
  if (completed > 0 && wanted <= 0) return <span class="muted">–</span>
  return (
    <span class="usage">
      <Bar allocated={available} total={wanted} />
      <span>{count(available)}</span>
      <span class="muted">of {count(wanted)}</span>
    </span>
  )
}

const columns: readonly Column<ServiceRow>[] = [
  { title: 'Name', look: 'cell', cell: ({ name }) => <a href={href('services', name)}>{name}</a> },
  { title: 'State', look: 'cell right end', cell: ({ state }) => <State state={state} /> },
  { title: 'Available', look: 'cell below', cell: (service) => <Available of={service} /> },
  { title: 'Version', look: 'number minor', cell: ({ version }) => count(version) },
  {
    title: 'Remark',
    look: 'remark muted',
    cell: ({ reason, description }) => <span title={reason}>{reason ?? description}</span>,
  },
]

export function ServicesPage({ view, location }: PageProps<ServicesView>) {
  const { rows, total, lacking, hasScheduler } = view
  return (
    <>
      <PageHeader title="Services">
        {total === 0
          ? 'Programs that are kept running'
          : `${plural(total, 'service')}, ${lacking === 0 ? 'all available' : `${count(lacking)} not fully available`}`}
      </PageHeader>
      {total > 0 && (
        <div class="tools">
          <Filter location={location} label="Name or description" />
        </div>
      )}
      {rows.length > 0 && (
        <Table label="Services" columns={columns} rows={rows} keyOf={({ name }) => name} />
      )}
      {total > 0 ? (
        <TableFooter part={view} location={location} noun="service" />
      ) : (
        <NoWorkloads hasScheduler={hasScheduler} noun="service">
          meseta service run --count 3 --port http web 'python3 -m http.server $PORT'
        </NoWorkloads>
      )}
    </>
  )
}

interface NoWorkloadsProps {
  readonly hasScheduler: boolean
  readonly noun: string
  /** The command that creates one. */
  readonly children: string
}

/** Why a list of services or jobs is empty, with advice. */
export function NoWorkloads({ hasScheduler, noun, children }: NoWorkloadsProps): Child {
  if (!hasScheduler) return <NoScheduler />
  return (
    <EmptyState>
      <p>No {noun}s yet. Start one from a terminal:</p>
      <Command>{children}</Command>
    </EmptyState>
  )
}

export function NoScheduler() {
  return (
    <EmptyState>
      <p>This cluster has no scheduler for services and jobs. Start one on any host:</p>
      <Command>meseta start scheduler</Command>
    </EmptyState>
  )
}
