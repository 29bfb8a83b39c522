import { Command, EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { count } from '../format.ts'
import { href } from '../location.ts'
import { type Column, Table } from '../table.tsx'
import type { EntityServicesView } from '../view-models/index.ts'

const columns: readonly Column<EntityServicesView['rows'][number]>[] = [
  { title: 'Name', look: 'cell', cell: ({ name }) => <a href={href('entities', name)}>{name}</a> },
  {
    title: 'Started',
    look: 'cell right end',
    cell: ({ isByHand }) => (isByHand ? 'by hand' : 'as a service'),
  },
  { title: 'Nodes', look: 'number minor', cell: ({ nodes }) => count(nodes) },
  { title: 'Types', look: 'remark muted', cell: ({ types }) => types.join(', ') },
]

export function EntityServicesPage({ view: { rows } }: PageProps<EntityServicesView>) {
  return (
    <>
      <PageHeader title="Entities">Actors by id, whose state survives a crash</PageHeader>
      {rows.length > 0 ? (
        <Table label="Entities" columns={columns} rows={rows} keyOf={({ name }) => name} />
      ) : (
        <EmptyState>
          <p>No entities were found. Start a module that hosts some:</p>
          <Command>meseta start ./shop.mjs</Command>
        </EmptyState>
      )}
      <p class="foot">The entities of a team are on the page of their service.</p>
    </>
  )
}
