import { Spark } from '../chart.tsx'
import { Head, Nothing } from '../parts.tsx'
import type { Place } from '../place.ts'
import { type Column, Filter, Table } from '../table.tsx'
import type { MetricsView } from '../view-models.ts'
import { count, plural } from '../words.ts'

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

export function MetricsPage({ view, place }: { view: MetricsView; place: Place }) {
  return (
    <>
      <Head title="Metrics">{plural(view.total, 'metric')} of the leading master</Head>
      <div class="tools">
        <Filter place={place} label="Name" />
      </div>
      {view.rows.length > 0 ? (
        <Table
          label="Metrics"
          look="long"
          recycled
          columns={columns}
          rows={view.rows}
          keyOf={({ name }) => name}
        />
      ) : (
        <Nothing>
          {place.query.has('q')
            ? 'No metric matches.'
            : 'No metrics yet. They arrive every 5 seconds.'}
        </Nothing>
      )}
      {view.total > view.rows.length && (
        <p class="foot">
          Showing the first {count(view.rows.length)}. Filter by name to see others.
        </p>
      )}
    </>
  )
}
