import { call } from '../calls.ts'
import { Charts } from '../chart.tsx'
import { Confirm, Count, Memory, PageHeader, type PageProps } from '../components.tsx'
import { plural } from '../format.ts'
import { href } from '../location.ts'
import { may } from '../permissions.ts'
import { agentColumn, type Column, Facets, Filter, Table, TableFooter } from '../table.tsx'
import type { OfferRow, OffersView } from '../view-models/index.ts'
import { TakenOffers } from './taken-offers.tsx'

const columns: readonly Column<OfferRow>[] = [
  {
    title: 'Framework',
    look: 'cell',
    cell: ({ framework, frameworkName }) => (
      <a href={href('frameworks', framework)}>{frameworkName}</a>
    ),
  },
  { title: 'Role', look: 'cell below', cell: ({ role }) => role },
  agentColumn('cell right end plain'),
  { title: 'CPUs', look: 'number', cell: ({ cpus }) => <Count value={cpus} /> },
  { title: 'Memory', look: 'number', cell: ({ mem }) => <Memory mb={mem} /> },
  { title: 'Disk', look: 'number minor', cell: ({ disk }) => <Memory mb={disk} /> },
  {
    title: <span class="unseen">Change</span>,
    look: 'number cell below-right',
    cell: ({ id, locked }) =>
      !locked && (
        <Confirm
          sure="Yes, rescind it"
          run={() => call('RESCIND_OFFERS', { offer_ids: [{ value: id }] })}
        >
          Rescind
        </Confirm>
      ),
  },
]

export function OffersPage({ view, location }: PageProps<OffersView>) {
  return (
    <>
      <PageHeader title="Offers">
        {view.total === 0 ? 'No offer is' : plural(view.total, 'offer is', 'offers are')} waiting
        for an answer
      </PageHeader>
      {may('view_metrics') && <Charts series={view.series} />}
      <div class="tools section">
        <Filter location={location} label="Framework or host" />
        <Facets facets={view.facets} location={location} />
      </div>
      {view.rows.length > 0 && (
        <Table
          label="Offers"
          look="long"
          columns={columns}
          rows={view.rows}
          keyOf={({ id }) => id}
        />
      )}
      <TableFooter
        part={view}
        location={location}
        noun="offer"
        command="meseta offer ls"
        rows={view.rows}
      />
      <TakenOffers rows={view.taken} />
    </>
  )
}
