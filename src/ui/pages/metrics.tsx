import { Spark } from '../chart.tsx'
import { EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import type { MetricsView } from '../view-models/index.ts'

type Row = MetricsView['rows'][number]

const columns: readonly Column<Row>[] = [
  { title: 'Name', look: 'cell mono', cell: ({ name }) => name },
  { title: 'Value', look: 'number cell right end', cell: ({ value }) => count(value) },
  {
    title: 'Last hour',
    look: 'third cell below-wide',
    cell: ({ values }) => <Spark values={values} />,
  },
]

export function MetricsPage({ view, location }: PageProps<MetricsView>) {
  return (
    <>
      <PageHeader title="Metrics">
        {plural(view.total, 'metric')} of the leading master
        {view.omitted > 0 &&
          `. It has ${count(view.omitted)} more, which only /metrics/snapshot lists`}
      </PageHeader>
      <div class="tools">
        <Filter location={location} label="Name" />
      </div>
      {view.rows.length > 0 && (
        <Table
          label="Metrics"
          look="long"
          recycled
          columns={columns}
          rows={view.rows}
          keyOf={({ name }) => name}
        />
      )}
      {view.total > 0 ? (
        <TableFooter part={view} location={location} noun="metric" />
      ) : (
        <EmptyState>No metrics yet. They arrive every 5 seconds.</EmptyState>
      )}
    </>
  )
}
