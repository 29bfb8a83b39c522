import { EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { linkTo } from '../links.tsx'
import { href } from '../location.ts'
import { type Column, Filter, Table } from '../table.tsx'
import type { EntitySearchView } from '../view-models/index.ts'

type Row = EntitySearchView['rows'][number]

const addressOf = ({ service, type, id }: Row): string => href('entities', service, type, id)

const columns: readonly Column<Row>[] = [
  { title: 'Id', look: 'cell', cell: (row) => <a href={addressOf(row)}>{row.id}</a> },
  { title: 'Type', look: 'cell right end', cell: ({ type }) => type },
  {
    title: 'Service',
    look: 'cell below plain',
    cell: ({ service }) => <a href={href('entities', service)}>{service}</a>,
  },
]

export function EntitySearchPage({ view: { rows, gaps }, location }: PageProps<EntitySearchView>) {
  const prefix = location.query.get('q')
  return (
    <>
      <PageHeader title="Find entities">In all services whose entities you may see</PageHeader>
      <div class="tools">
        <Filter location={location} label="Id begins with" />
      </div>
      {rows.length > 0 && (
        <Table label="Entities" columns={columns} rows={rows} keyOf={addressOf} />
      )}
      {prefix && rows.length + gaps.length === 0 && (
        <EmptyState>No entity has an id that begins with “{prefix}”.</EmptyState>
      )}
      {gaps.map(({ name, text, link }) => (
        <p key={link} class="foot">
          <span>
            {linkTo(`#${link}`, name)}: {text}.
          </span>
        </p>
      ))}
    </>
  )
}
